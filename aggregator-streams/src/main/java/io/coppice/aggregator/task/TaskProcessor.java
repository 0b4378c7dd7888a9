package io.coppice.aggregator.task;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.records.StateCodec;
import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.state.InputPosition;
import io.coppice.aggregator.state.TaskPosition;
import io.coppice.aggregator.task.History.Offsets;
import io.coppice.protocol.Fault;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.SchemaRegistry.RegistryException;
import io.coppice.schemas.Topic;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.streams.processor.Cancellable;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.processor.api.RecordMetadata;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A processor that never writes a ledger entry or an aggregate twice, wherever the consumer group's
 * offsets are. It rejects a record whose handling fails, and rebuilds a lost or outdated store.
 */
/*
 * Exactly-once processing keeps offsets, store and output in step only while Kafka keeps all three.
 * But offsets expire, operators reset them, and changelogs get deleted. So the log is the truth,
 * the store is a cache of it, and the group's offsets are only a hint:
 *
 * - The store has the position in each input. Records before it are skipped.
 * - The task numbers the evidence that it writes, in a header. If the log has a higher number than
 *   the store, the store is outdated.
 * - If the group's offsets or the topic's retention have passed an unprocessed record, Streams will
 *   never deliver it. The store counts as outdated then, too.
 *
 * A start may read for minutes, which no transaction survives. So it runs on another thread while
 * the task gets no records, and a rebuild stays in memory until input records publish it in pieces.
 * It must be a record and not a timer: Kafka fences an instance that has lost its task only in
 * transactions that commit offsets. The task sends itself an empty wake-up record, in case no other
 * one comes. Wake-up records also drive the backlog, one piece per transaction.
 */
public abstract class TaskProcessor implements Processor<byte[], byte[], byte[], SpecificRecord> {

  private static final Logger log = LoggerFactory.getLogger(TaskProcessor.class);

  /**
   * The key that is written first, and only once. A changelog that has lost its oldest records
   * lacks it.
   */
  private static final String ORIGIN = "#origin";

  /** It is absent until a rebuilt store is complete. */
  private static final String POSITION = "#position";

  /** After so many warnings about rejected records, only every thousandth gets one. */
  private static final int ALL_WARNINGS = 20;

  /**
   * Limits the records that a rebuild sends to {@code rejects}. A rebuild holds its output in
   * memory, and most of those records were rejected before.
   */
  private static final int MAX_REBUILD_REJECTS = 1000;

  /** The key of a wake-up record is this and the task's partition. */
  public static final String WAKE_UP = "#wake-up/";

  /** The handling of one record. */
  @FunctionalInterface
  protected interface Step {
    void run() throws UnusableRecordException;
  }

  /** Work that a record has caused, but that was too much for its transaction. */
  protected enum Backlog {
    NONE,
    /** Another thread prepares it. */
    WAITING,
    READY
  }

  /** The store refers to records that the log does not have. */
  public static final class OutdatedStoreException extends RetriableException {
    public OutdatedStoreException(String reason) {
      super(reason);
    }
  }

  private record Output(String sink, Record<byte[], SpecificRecord> record, boolean isEvidence) {}

  protected final TaskSetup setup;
  protected final LogSerdes serdes;
  protected ProcessorContext<byte[], SpecificRecord> context;
  protected int partition;
  protected History history;
  protected TaskStore store;

  private final String storeName;
  private final String rejectsSink;
  private final String wakeUpSink;
  private final Map<String, Topic> inputs = new HashMap<>();
  private final List<Topic> evidence;
  private final List<Output> outputs = new ArrayList<>();
  private TaskPosition position;

  /** Null once the task has started. */
  private FutureTask<Void> restoring;

  /** Held by the thread that restores the task. */
  private final Object restoreLock = new Object();

  /** Runs while the task waits for another thread; otherwise null. */
  private Cancellable timer;

  private Cancellable sweeper;
  private boolean awaitsWakeUp;

  /** The number of outputs that stay if the current step fails. */
  private int keptOutputs;

  private long rejected;
  private boolean hasSkipped;
  private boolean isRebuilding;

  /**
   * @param wakeUpSink writes to one of the inputs, in the partition that the key names
   * @param evidence the topics in which only this task writes to its partition
   */
  protected TaskProcessor(
      TaskSetup setup,
      String storeName,
      String rejectsSink,
      String wakeUpSink,
      List<Topic> inputs,
      List<Topic> evidence) {
    this.setup = setup;
    this.serdes = setup.serdes();
    this.storeName = storeName;
    this.rejectsSink = rejectsSink;
    this.wakeUpSink = wakeUpSink;
    this.evidence = evidence;
    inputs.forEach(topic -> this.inputs.put(topic.name(setup.prefix()), topic));
  }

  /** Creates metrics, before the first {@link #load}. */
  protected abstract void open();

  /** Removes the metrics that are no longer needed. */
  protected void sweep() {}

  /** Creates timers, once the task is restored. {@link #close} must cancel them. */
  protected void started() {}

  /** Replaces everything on the heap by what {@link #store} has. */
  protected abstract void load();

  /**
   * Fills the empty store from the log, and sends the output that the log still lacks. It must
   * {@link #replay} every input.
   *
   * @return how many runs the log has
   */
  protected abstract int rebuild();

  /** Handles a new record, inside {@link #attempt}. */
  protected abstract void handle(RawRecord record);

  protected Backlog backlog() {
    return Backlog.NONE;
  }

  /** Does the next piece of the {@link #backlog}, inside {@link #attempt}. */
  protected void proceed(RawRecord wakeUp) {}

  /**
   * Begins to restore the task. If the store is lost or outdated, it is rebuilt from the log, which
   * may take minutes.
   */
  @Override
  public final void init(ProcessorContext<byte[], SpecificRecord> context) {
    // After a failure, Streams may take the same processor again.
    this.context = context;
    this.partition = context.taskId().partition();
    this.store = new TaskStore(context.getStateStore(storeName));
    this.history = setup.histories().get();
    outputs.clear();
    isRebuilding = false;
    awaitsWakeUp = false;
    open();
    timer = newTimer();
    restoring =
        new FutureTask<>(
            () -> {
              synchronized (restoreLock) {
                restore();
              }
            },
            null);
    setup.pacing().hold(places());
    setup.pacing().restore(restoring);
  }

  private List<TopicPartition> places() {
    return inputs.keySet().stream().map(topic -> new TopicPartition(topic, partition)).toList();
  }

  /** Whether another thread runs this task's code. It must not create timers. */
  protected final boolean isRestoring() {
    return restoring != null;
  }

  private void finishStart() {
    if (isRestoring()) {
      setup.telemetry().watch(() -> "the start of task " + context.taskId(), () -> join(restoring));
      restoring = null;
      setup.pacing().release(places());
      sweeper = context.schedule(Telemetry.SWEEP, PunctuationType.WALL_CLOCK_TIME, _ -> sweep());
      started();
    }
  }

  /** Waits for the work of another thread, and throws what it has thrown. */
  public static <T> T join(Future<T> work) {
    try {
      return work.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof RuntimeException cause
          ? cause
          : new KafkaException(e.getCause());
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    }
  }

  private void restore() {
    long written = evidence.stream().mapToLong(this::lastSequence).max().orElseThrow();
    try {
      checkStore(written);
      load();
    } catch (OutdatedStoreException e) {
      rebuildInMemory(written, e.getMessage());
    } finally {
      history.close();
    }
  }

  /**
   * Returns the last sequence number in this task's partition of a topic, or 0. It waits for open
   * transactions, which a predecessor may still commit.
   */
  private long lastSequence(Topic topic) {
    Offsets offsets = history.offsets(topic, partition);
    for (long to = offsets.end(), length = 4; to > offsets.start(); to -= length, length *= 4) {
      OptionalLong last =
          history
              .read(topic, partition, Math.max(offsets.start(), to - length), to)
              .flatMapToLong(record -> record.sequence().stream())
              .max();
      if (last.isPresent()) {
        return last.getAsLong();
      }
    }
    return 0;
  }

  private void checkStore(long written) {
    String origin =
        Optional.ofNullable(store.get(ORIGIN)).map(b -> new String(b, UTF_8)).orElse("");
    expect(!origin.isEmpty(), "its store is empty or incomplete");
    expect(origin.startsWith(StateCodec.FORMAT), "another version of Coppice wrote its store");
    expect(store.get(POSITION) != null, "its last rebuild was interrupted");
    position = StateCodec.decode(TaskPosition.getDecoder(), store.get(POSITION));
    expect(position.getOrigin().equals(origin), "its store is a mix of two changelogs");
    expect(written <= position.getSequence(), "the log is newer than its store");
    history
        .offsets(inputs.values(), partition)
        .forEach(
            (topic, offsets) -> {
              long next = position(topic).getNext();
              String name = topic.name(setup.prefix());
              expect(
                  position(topic).getTopicId().equals(offsets.topicId()),
                  name + " was deleted and created again");
              expect(next <= offsets.end(), name + " is shorter than before");
              // The offset after a record is usually the marker of its transaction.
              expect(offsets.start() <= next + 1, "unread records of " + name + " have expired");
              long committed = Math.min(offsets.committed(), offsets.stable());
              expect(
                  history.read(topic, partition, next, committed).findAny().isEmpty(),
                  "the consumer group has skipped records of " + name);
            });
  }

  private static void expect(boolean holds, String otherwise) {
    if (!holds) {
      throw new OutdatedStoreException(otherwise);
    }
  }

  private void rebuildInMemory(long written, String reason) {
    position = new TaskPosition(StateCodec.FORMAT + UUID.randomUUID(), written, new HashMap<>());
    store.beginDraft();
    store.put(ORIGIN, position.getOrigin().getBytes(UTF_8));
    load();
    isRebuilding = true;
    int runs = rebuild();
    isRebuilding = false;
    store.keepChanges();
    if (runs > 0) {
      log.warn("Task {} rebuilt {} runs from the log, because {}.", context.taskId(), runs, reason);
      setup.telemetry().rebuilt();
    }
  }

  /** It goes off once in each of Streams' iterations. */
  private Cancellable newTimer() {
    return context.schedule(
        Duration.ofMillis(1),
        PunctuationType.WALL_CLOCK_TIME,
        now -> {
          if (!isRestoring() || restoring.isDone()) {
            finishStart();
            remind(now);
          }
        });
  }

  /** Makes sure that unfinished work continues, even if no input comes. */
  private void remind(long now) {
    Backlog backlog = store.isDraft() ? Backlog.READY : backlog();
    if (backlog == Backlog.READY && !awaitsWakeUp) {
      awaitsWakeUp = true;
      context.forward(new Record<>(wakeUpKey(), null, now), wakeUpSink);
      context.commit();
    }
    if (backlog == Backlog.WAITING && timer == null) {
      timer = newTimer();
    } else if (backlog != Backlog.WAITING && timer != null) {
      timer.cancel();
      timer = null;
    }
  }

  private byte[] wakeUpKey() {
    return (WAKE_UP + partition).getBytes(UTF_8);
  }

  private boolean isWakeUp(RawRecord record) {
    return record.value() == null && Arrays.equals(record.key(), wakeUpKey());
  }

  /** Sends a value of the topic of wake-ups back to this task, so that other input comes first. */
  protected final void postpone(SpecificRecord value, long at) {
    send(wakeUpSink, new Record<>(wakeUpKey(), value, at));
  }

  /** Whether an input has a record that is not processed yet. */
  protected final boolean hasUnread(Topic topic) {
    long stable = history.offsets(topic, partition).stable();
    return history.read(topic, partition, position(topic).getNext(), stable).findAny().isPresent();
  }

  /**
   * Reads an input for {@link #rebuild}. From now on, all its present records count as processed.
   *
   * @param since milliseconds since the epoch; the brokers' clocks may differ from it a little
   */
  protected final Stream<RawRecord> replay(Topic topic, long since) {
    long from = Math.max(0, since - RunDefinition.CLOCK_SLACK_MILLIS);
    Offsets offsets = history.offsets(topic, partition);
    long first = Math.min(history.offsetAt(topic, partition, from), offsets.stable());
    position.getInputs().put(topic.suffix(), new InputPosition(offsets.topicId(), first, from));
    return readAhead(topic);
  }

  /** Reads the unprocessed records of an input. From now on, they count as processed. */
  protected final Stream<RawRecord> readAhead(Topic topic) {
    InputPosition read = position(topic);
    long first = read.getNext();
    read.setNext(Math.max(first, history.offsets(topic, partition).stable()));
    return history
        .read(topic, partition, first, read.getNext())
        .peek(record -> read.setLatest(Math.max(read.getLatest(), record.timestamp())))
        .filter(record -> !isWakeUp(record));
  }

  /** Whether the records come from {@link #replay}, so that most were handled before. */
  protected final boolean isRebuilding() {
    return isRebuilding;
  }

  private InputPosition position(Topic topic) {
    return position.getInputs().get(topic.suffix());
  }

  /**
   * Handles an input record, unless it was handled before. Its changes of the store and its output
   * go into the open transaction. An invalid record goes to {@code rejects}, and does not throw.
   */
  @Override
  public final void process(Record<byte[], byte[]> message) {
    finishStart();
    RecordMetadata origin = context.recordMetadata().orElseThrow();
    RawRecord record =
        new RawRecord(
            inputs.get(origin.topic()),
            partition,
            origin.offset(),
            message.timestamp(),
            message.key(),
            message.value(),
            message.headers());
    setup.telemetry().watch(record::position, () -> process(record));
  }

  private void process(RawRecord record) {
    InputPosition read = position(record.topic());
    // A later timestamp at an old offset is a new record: a broker has lost the end of the log.
    boolean isNew = record.offset() >= read.getNext() || record.timestamp() > read.getLatest();
    if (isNew) {
      read.setNext(record.offset() + 1);
      read.setLatest(Math.max(read.getLatest(), record.timestamp()));
      if (isWakeUp(record)) {
        awaken(record);
      } else {
        handle(record);
      }
    } else if (!hasSkipped) {
      log.info(
          "{} was processed before, so it and other old records are skipped.", record.position());
      hasSkipped = true;
    }
    if (isNew || store.isDraft()) {
      flush();
      remind(record.timestamp());
    }
  }

  private void awaken(RawRecord wakeUp) {
    awaitsWakeUp = false;
    try {
      proceed(wakeUp);
    } catch (OutdatedStoreException e) {
      // First commit the store as incomplete, so that the restart at the next wake-up rebuilds it.
      if (store.get(ORIGIN) == null) {
        throw e;
      }
      store.put(ORIGIN, null);
    }
  }

  /**
   * Runs a step, and rejects the record if it is invalid. If the step fails unexpectedly, none of
   * its changes take effect, and the record is rejected, too.
   *
   * @return false if the step has failed unexpectedly
   * @throws KafkaException if a disk or a broker fails, which is not the record's fault
   * @throws RegistryException likewise
   */
  protected final boolean attempt(RawRecord record, Step step) {
    keep();
    try {
      step.run();
    } catch (UnusableRecordException e) {
      reject(record, e.fault());
    } catch (KafkaException | RegistryException | UncheckedIOException e) {
      throw e;
    } catch (RuntimeException e) {
      log.error("{} caused an error in Coppice; please report it.", record.position(), e);
      store.discardChanges();
      outputs.subList(keptOutputs, outputs.size()).clear();
      load();
      reject(record, Fault.of(RejectReason.MALFORMED, "Coppice failed while checking it: %s.", e));
      return false;
    }
    keep();
    return true;
  }

  private void keep() {
    store.keepChanges();
    keptOutputs = outputs.size();
  }

  private void reject(RawRecord record, Fault fault) {
    RejectedRecord rejection =
        InputRecords.rejected(
            record.topic().name(setup.prefix()),
            partition,
            record.offset(),
            fault,
            isRebuilding ? null : record.value());
    if (++rejected <= ALL_WARNINGS || rejected % 1000 == 0) {
      log.warn("{} is rejected: {}: {}", record.position(), fault.reason(), rejection.getDetail());
    }
    setup.telemetry().recordRejected(record.topic(), fault.reason());
    if (isRebuilding && rejected > MAX_REBUILD_REJECTS) {
      return;
    }
    byte[] key = record.key();
    if (key != null && key.length > InputRecords.MAX_KEY_BYTES) {
      key = Arrays.copyOf(key, InputRecords.MAX_KEY_BYTES);
    }
    send(rejectsSink, new Record<>(key, rejection, record.timestamp()));
  }

  /** Sends a record once the current input is handled. */
  protected final void send(String sink, Record<byte[], SpecificRecord> record) {
    outputs.add(new Output(sink, record, false));
  }

  /** Like {@link #send}, but adds a sequence number. Used for ledger entries and aggregates. */
  protected final void sendEvidence(String sink, Record<byte[], SpecificRecord> record) {
    outputs.add(new Output(sink, record, true));
  }

  /** Writes all changes and all output in the open transaction. */
  private void flush() {
    store.keepChanges();
    if (store.isDraft()) {
      store.publishDraft(ORIGIN, POSITION, setup.pacing()::claim);
      context.commit();
    }
    for (Output output : outputs) {
      if (output.isEvidence) {
        position.setSequence(position.getSequence() + 1);
        byte[] number = Long.toString(position.getSequence()).getBytes(UTF_8);
        output.record.headers().add(Topic.SEQUENCE_HEADER, number);
      }
      context.forward(output.record, output.sink);
    }
    outputs.clear();
    if (!store.isDraft()) {
      store.put(POSITION, StateCodec.encode(TaskPosition.getEncoder(), position));
      store.keepChanges();
    }
  }

  @Override
  public void close() {
    Stream.of(timer, sweeper).filter(Objects::nonNull).forEach(Cancellable::cancel);
    if (isRestoring()) {
      restoring.cancel(true);
      setup.pacing().release(places());
    }
    synchronized (restoreLock) {
      if (history != null) {
        history.close();
      }
    }
  }
}
