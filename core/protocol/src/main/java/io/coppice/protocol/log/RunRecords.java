package io.coppice.protocol.log;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.OutOfOrderException;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.IgnoredRecord.Reason;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.NewerRecordException;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import java.util.Optional;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;

/**
 * Decodes and checks the records of one run. Invalid ones are reported and skipped. Each
 * partition's records must be passed in offset order. Not thread-safe.
 */
public final class RunRecords {

  /** Refuses a record by throwing. */
  @FunctionalInterface
  public interface Check<T> {
    void check(T record) throws UnfitRecordException;
  }

  private final LogSerdes serdes;
  private final IgnoredRecord.Listener ignored;
  private final RecordChecks checks;
  private final RunState state;
  private int nextMask;

  /**
   * @param state the run's state before the first entry of the ledger that will be read
   * @param shardPartitions number of partitions of the topics that are partitioned by shard
   * @param ignored gets every record that is skipped
   */
  public RunRecords(
      LogSerdes serdes, RunState state, int shardPartitions, IgnoredRecord.Listener ignored) {
    this.serdes = serdes;
    this.ignored = ignored;
    this.checks = new RecordChecks(state.run(), shardPartitions);
    this.state = state;
  }

  /**
   * Starts from an empty state, for callers that read the whole ledger or none of it. It cannot
   * read a short ledger.
   */
  public RunRecords(
      LogSerdes serdes, RunDefinition run, int shardPartitions, IgnoredRecord.Listener ignored) {
    this(serdes, new RunState(run), shardPartitions, ignored);
  }

  /**
   * Omits the number of shard partitions, for callers that read neither aggregates nor checkpoints.
   */
  public RunRecords(LogSerdes serdes, RunDefinition run, IgnoredRecord.Listener ignored) {
    this(serdes, run, 1, ignored);
  }

  /** The run's state after the last ledger entry that was read. */
  public RunState state() {
    return state;
  }

  /** Decodes the next ledger entry and applies it to {@link #state}; empty if it is invalid. */
  public Optional<LedgerEvent> ledger(Entry entry) {
    return read(
            entry,
            serdes.rounds,
            event -> {
              checks.ledger(entry, event);
              state.apply(event);
            })
        .map(LedgerEvent::of);
  }

  /** Decodes a mask; empty if it is invalid or does not have the next version. */
  public Optional<MaskPublished> mask(Entry entry) {
    return read(
        entry,
        serdes.masks,
        mask -> {
          checks.mask(entry, mask);
          if (mask.getVersion() != nextMask) {
            throw new UnfitRecordException(
                mask.getVersion() < nextMask ? Reason.DUPLICATE : Reason.OUT_OF_ORDER,
                "The next mask is %d, not %d.",
                nextMask,
                mask.getVersion());
          }
          nextMask++;
        });
  }

  /**
   * A shard of an aggregate or of aggregated importance. {@code ModelFold} checks it against its
   * round.
   */
  public Optional<AggregateShard> aggregate(Entry entry) {
    return read(entry, serdes.aggregates, shard -> checks.aggregate(entry, shard));
  }

  public Optional<CheckpointShard> checkpoint(Entry entry) {
    return read(entry, serdes.checkpoints, shard -> checks.checkpoint(entry, shard));
  }

  /** A submission, admitted or not. Its signature is not checked. */
  public Optional<UpdateSubmitted> submission(Entry entry) {
    return read(entry, serdes.submissions, submission -> checks.submission(entry, submission));
  }

  public Optional<MetricEntry> metric(Entry entry) {
    return metric(entry, _ -> {});
  }

  /**
   * Decodes a metric, and also applies the caller's check, such as a comparison with the run's
   * class labels.
   */
  public Optional<MetricEntry> metric(Entry entry, Check<MetricEntry> further) {
    return read(
        entry,
        serdes.metrics,
        metric -> {
          checks.metric(entry, metric);
          further.check(metric);
        });
  }

  private <T extends SpecificRecord> Optional<T> read(
      Entry entry, RecordSerde<T> serde, Check<T> check) {
    return read(entry, serde, check, ignored);
  }

  private static <T extends SpecificRecord> Optional<T> read(
      Entry entry, RecordSerde<T> serde, Check<T> check, IgnoredRecord.Listener ignored) {
    try {
      return Optional.of(checked(decode(entry, serde), check));
    } catch (UnfitRecordException e) {
      ignored.ignored(new IgnoredRecord(LogPosition.of(entry), e.reason(), e.getMessage()));
      return Optional.empty();
    }
  }

  /**
   * Runs a check, and reports any failure as an invalid record. Checks use neither disk nor
   * network, so only the record can be the cause.
   */
  private static <T> T checked(T record, Check<T> check) throws UnfitRecordException {
    try {
      check.check(record);
      return record;
    } catch (OutOfOrderException e) {
      throw new UnfitRecordException(Reason.OUT_OF_ORDER, "%s", e.getMessage());
    } catch (RuntimeException | StackOverflowError e) {
      throw new UnfitRecordException(Reason.MALFORMED, "Its check has failed with %s.", e);
    }
  }

  /** Decodes a record without further checks. */
  static <T extends SpecificRecord> T decode(Entry entry, RecordSerde<T> serde)
      throws UnfitRecordException {
    if (entry.value() == null) {
      throw new UnfitRecordException(Reason.UNDECODABLE, "The record has no value.");
    }
    try {
      return serde.deserialize(entry.topic().suffix(), entry.value());
    } catch (NewerRecordException e) {
      throw new UnfitRecordException(Reason.NEWER, "%s", e.sentence(entry.key()));
    } catch (SerializationException e) {
      throw new UnfitRecordException(Reason.UNDECODABLE, "The record is %s.", e.getMessage());
    }
  }

  /**
   * A run's definition from {@link Topic#RUNS}; empty if it is invalid.
   *
   * @param runPartitions number of partitions of the topics that are partitioned by run
   * @param ignored gets an invalid record
   */
  public static Optional<RunDefinition> definition(
      Entry entry, LogSerdes serdes, int runPartitions, IgnoredRecord.Listener ignored) {
    Check<TrainingRun> check = found -> RecordChecks.definition(entry, found, runPartitions);
    return read(entry, serdes.runs, check, ignored)
        .map(run -> RunDefinition.stated(run, entry.timestamp()));
  }
}
