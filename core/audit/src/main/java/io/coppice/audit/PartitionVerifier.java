package io.coppice.audit;

import io.coppice.common.encoding.Encoding;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.ledger.ModelRules;
import io.coppice.protocol.ledger.PartitionShards;
import io.coppice.protocol.ledger.ShardSum;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Summands;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.function.DoubleConsumer;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Recomputes the aggregates of one partition, round by round. Each aggregate names the updates in
 * its sum. These are read once, in order, and summed again. Memory holds a round's aggregates, but
 * never all its updates.
 */
final class PartitionVerifier implements AutoCloseable {

  /**
   * A round's records in the partition.
   *
   * @param updateBytes bytes of the updates that were summed
   * @param firstOffset offset of the round's first record in topic aggregates; empty if there is
   *     none here
   * @param voided aggregates that are zero because their sum was out of range
   */
  record Part(long updateBytes, OptionalLong firstOffset, int voided) {}

  private final EvidenceSource source;
  private final TrainingPlan run;
  private final int partition;
  private final PartitionShards own;

  /** False once the updates of a round were skipped. */
  private boolean fromStart = true;

  /** The offset after the last aggregate that was read, by topic. */
  private final Map<Topic, Long> positions = new EnumMap<>(Topic.class);

  private final Map<Topic, PeekingCursor> cursors = new EnumMap<>(Topic.class);
  private final ShardValues values = new ShardValues();

  /** The aggregates of the round that was read last. */
  private final List<Claim> claims = new ArrayList<>();

  /** An aggregate, and the updates that it is said to contain. */
  private record Claim(
      LogRecord record, AggregateShard aggregate, List<Contribution> contributions) {}

  /** An update and the aggregate that contains it. */
  private record Summand(Claim into, ShardSum sum, Contribution contribution) {}

  PartitionVerifier(EvidenceSource source, TrainingPlan run, int partition) {
    this.source = source;
    this.run = run;
    this.partition = partition;
    this.own = PartitionShards.in(run.id(), partition, source.partitions(Topic.UPDATES));
  }

  /**
   * Verifies a round's records in the partition.
   *
   * @param sumsAgain false takes the values of the aggregates on trust, and reads no updates
   * @param progress receives the share of each update that is summed
   * @throws Pending if an aggregate is not in the log yet
   * @throws Violation at the first wrong record
   */
  Part verify(RoundEvidence round, boolean sumsAgain, DoubleConsumer progress) {
    claims.clear();
    claims.addAll(read(Topic.AGGREGATES, ShardKind.DELTA, round));
    claims.addAll(read(Topic.IMPORTANCE, ShardKind.IMPORTANCE, round));
    fromStart &= sumsAgain;
    return sum(round, _ -> sumsAgain, offsets -> stream(offsets.first()), progress);
  }

  /**
   * Recomputes some aggregates of the round that was read last, and downloads only their updates.
   */
  Part recompute(RoundEvidence round, Predicate<AggregateShard> chosen, DoubleConsumer progress) {
    try {
      return sum(
          round,
          chosen,
          offsets ->
              cursors.computeIfAbsent(
                  Topic.UPDATES,
                  topic -> new PeekingCursor(source.readAt(run, topic, partition, offsets))),
          progress);
    } finally {
      Optional.ofNullable(cursors.remove(Topic.UPDATES)).ifPresent(PeekingCursor::close);
    }
  }

  /** The aggregates of the round that was read last. */
  List<AggregateShard> shards() {
    return claims.stream().map(Claim::aggregate).toList();
  }

  /** The next unverified aggregate; empty if there is none. */
  Optional<LogRecord> more() {
    return cursor(Topic.AGGREGATES).peek();
  }

  /**
   * Checks that no aggregates are left.
   *
   * @throws Violation if there is one
   */
  void checkEnd(Junk junk) {
    cursor(Topic.AGGREGATES).expectEnd(junk, "The run has no further aggregate.");
    cursor(Topic.IMPORTANCE).expectEnd(junk, "The run has no further aggregate.");
    if (run.hasShortLedger()) {
      cursor(Topic.SUMMANDS).expectEnd(junk, "The run has no further aggregate.");
    }
  }

  /** The cursor of a topic, which is opened at its first use. */
  private PeekingCursor cursor(Topic topic) {
    return cursors.computeIfAbsent(
        topic,
        _ ->
            new PeekingCursor(
                positions.containsKey(topic)
                    ? source.readFrom(run, topic, partition, positions.get(topic))
                    : source.read(run, topic, partition)));
  }

  Map<Topic, Long> positions() {
    return Map.copyOf(positions);
  }

  /** Skips to the {@link #positions} of an earlier pass. Call it before anything is read. */
  void resume(Map<Topic, Long> earlier) {
    positions.putAll(earlier);
    fromStart = false;
  }

  // Aggregates

  private List<Claim> read(Topic topic, ShardKind kind, RoundEvidence round) {
    List<Claim> found = new ArrayList<>();
    int count = own.count(run.shards(kind).count(round.shape().values(kind)));
    for (int i = 0; i < count; i++) {
      Optional<LogRecord> next = cursor(topic).peek();
      if (next.isEmpty()) {
        throw new Pending(
            topic,
            partition,
            "Round %d is closed, but %d of its %d shards are missing in this partition.",
            round.round(),
            count - i,
            count);
      }
      AggregateShard aggregate = PeekingCursor.value(next.get(), AggregateShard.class);
      check(next.get(), aggregate, kind, own.get(i), round);
      List<Contribution> contributions = contributions(next.get(), aggregate, round);
      found.add(new Claim(next.get(), aggregate, contributions));
      cursor(topic).next();
      positions.put(topic, next.get().offset() + 1);
    }
    return found;
  }

  private void check(
      LogRecord record, AggregateShard aggregate, ShardKind kind, int shard, RoundEvidence round) {
    if (aggregate.getRound() != round.round()) {
      throw Violation.at(
          record,
          "round",
          "Expected an aggregate of round %d, but found one of round %d.",
          round.round(),
          aggregate.getRound());
    }
    if (!aggregate.getDigest().equals(ContentDigest.of(aggregate))) {
      throw Violation.at(record, "digest", "The digest does not match the content.");
    }
    if (!aggregate.getRunId().equals(run.id())
        || aggregate.getKind() != kind
        || aggregate.getShard() != shard) {
      throw Violation.at(
          record,
          "shard",
          "Expected %s shard %d, but found %s shard %d.",
          kind,
          shard,
          aggregate.getKind(),
          aggregate.getShard());
    }
    Violation.throwIf(
        record, ModelRules.aggregate(run, round.closed(), round.shape().values(kind), aggregate));
    if (aggregate.getEncoding() != run.aggregateEncoding(kind, shard)) {
      throw Violation.at(record, "encoding", "The round has another encoding.");
    }
  }

  /** The updates in an aggregate. A large open run lists them in a record of their own. */
  private List<Contribution> contributions(
      LogRecord record, AggregateShard aggregate, RoundEvidence round) {
    if (!run.hasShortLedger()) {
      return inOrder(record, aggregate.getContributions());
    }
    if (cursor(Topic.SUMMANDS).peek().isEmpty()) {
      throw new Pending(
          Topic.SUMMANDS, partition, "The summands of %s are missing.", record.position());
    }
    LogRecord listed = cursor(Topic.SUMMANDS).next().orElseThrow();
    positions.put(Topic.SUMMANDS, listed.offset() + 1);
    Summands list = PeekingCursor.value(listed, Summands.class);
    if (!ContentDigest.of(list).equals(aggregate.getSummandsDigest())
        || !list.getRunId().equals(run.id())
        || list.getRound() != aggregate.getRound()
        || list.getKind() != aggregate.getKind()
        || list.getShard() != aggregate.getShard()) {
      throw Violation.at(listed, "", "These are not the summands of %s.", record.position());
    }
    Violation.throwIf(listed, ModelRules.contributions(round.closed(), list.getContributions()));
    return inOrder(listed, list.getContributions());
  }

  private static List<Contribution> inOrder(LogRecord record, List<Contribution> contributions) {
    long last = -1;
    for (Contribution contribution : contributions) {
      if (contribution.getOffset() <= last) {
        throw Violation.at(
            record, "contributions", "They must be in ascending order of their offsets.");
      }
      last = contribution.getOffset();
    }
    return contributions;
  }

  // Updates

  private Part sum(
      RoundEvidence round,
      Predicate<AggregateShard> chosen,
      Function<SortedSet<Long>, PeekingCursor> updates,
      DoubleConsumer progress) {
    List<Claim> found = claims.stream().filter(claim -> chosen.test(claim.aggregate)).toList();
    List<ShardSum> sums = new ArrayList<>();
    TreeMap<Long, Summand> wanted = new TreeMap<>();
    for (Claim aggregate : found) {
      AggregateShard shard = aggregate.aggregate;
      sums.add(
          ShardSum.of(
              shard.getKind(),
              shard.getValueCount(),
              run.encoding(shard.getKind(), shard.getShard())));
      for (Contribution contribution : aggregate.contributions) {
        if (wanted.put(
                contribution.getOffset(), new Summand(aggregate, sums.getLast(), contribution))
            != null) {
          throw Violation.at(
              aggregate.record,
              "contributions",
              "Two aggregates contain the update at offset " + contribution.getOffset() + ".");
        }
      }
    }

    long bytes = 0;
    for (Summand summand : wanted.values()) {
      try {
        bytes += add(update(summand, updates.apply(wanted.navigableKeySet())), summand, round);
      } catch (Violation wrong) {
        wrong.foundIn(summand.into().aggregate);
        throw wrong;
      }
      progress.accept(1.0 / wanted.size());
    }
    for (int i = 0; i < found.size(); i++) {
      compare(round, found.get(i), sums.get(i));
    }
    OptionalLong firstOffset =
        claims.stream()
            .map(Claim::record)
            .filter(record -> record.topic() == Topic.AGGREGATES)
            .mapToLong(LogRecord::offset)
            .findFirst();
    int voided = (int) sums.stream().filter(sum -> sum.isVoid(round.closed())).count();
    return new Part(bytes, firstOffset, voided);
  }

  /** The cursor over all updates, which reads ahead, and stays open between rounds. */
  private PeekingCursor stream(long offset) {
    if (!fromStart) {
      cursors.computeIfAbsent(
          Topic.UPDATES,
          topic -> new PeekingCursor(source.readFrom(run, topic, partition, offset)));
    }
    return cursor(Topic.UPDATES);
  }

  private LogRecord update(Summand summand, PeekingCursor updates) {
    long offset = summand.contribution().getOffset();
    Optional<LogRecord> update = updates.nextAt(offset);
    if (update.isEmpty()) {
      String what =
          "The record is missing, but " + summand.into().record.position() + " contains it.";
      throw Violation.gone(Topic.UPDATES, partition, offset, what);
    }
    return update.get();
  }

  private long add(LogRecord record, Summand summand, RoundEvidence round) {
    UpdateShard update = PeekingCursor.value(record, UpdateShard.class);
    AggregateShard aggregate = summand.into().aggregate;
    String agentId = summand.contribution().getAgentId();
    UpdateSubmitted submission = round.submissions().get(agentId);
    String wrong = firstWrongField(update, aggregate, submission, round);
    if (wrong != null) {
      throw Violation.at(
          record,
          wrong,
          "This is not agent %s's %s shard %d for round %d, which %s contains.",
          agentId,
          aggregate.getKind(),
          aggregate.getShard(),
          aggregate.getRound(),
          summand.into().record.position());
    }
    if (Signatures.hasWrongCopy(update)) {
      throw Violation.at(record, "signed", "The copy of the signature is not valid.");
    }
    Encoding encoding = LogTensors.encoding(update.getEncoding());
    TensorEncoding due = run.encoding(aggregate.getKind(), aggregate.getShard());
    if (ShardValues.isBlinded(due)
        ? update.getEncoding() != due
        : ShardValues.isBlinded(update.getEncoding())) {
      throw Violation.at(record, "encoding", "The values must be in %s.", due);
    }
    if (encoding.fault(update.getValues(), update.getValueCount()).isPresent()) {
      throw Violation.at(record, "values", "The values do not fit valueCount.");
    }
    if (!ContentDigest.ofBytes(update.getValues())
        .equals(round.sha256(submission, aggregate.getKind(), aggregate.getShard()))) {
      throw Violation.at(
          record, "values", "The values differ from those that agent " + agentId + " signed.");
    }
    OptionalInt notFinite = values.read(update).notFinite();
    if (notFinite.isPresent()) {
      int i = notFinite.getAsInt();
      throw Violation.at(
          record,
          "values",
          "Value " + i + " is " + values.value(i) + "; such an update must not be counted.");
    }
    summand.sum().add(values, submission.getWeight());
    return update.getValues().remaining();
  }

  private String firstWrongField(
      UpdateShard update,
      AggregateShard aggregate,
      UpdateSubmitted submission,
      RoundEvidence round) {
    Object[][] fields = {
      {"agentId", update.getAgentId(), submission.getAgentId()},
      {"runId", update.getRunId(), run.id()},
      {"round", update.getRound(), aggregate.getRound()},
      {"kind", update.getKind(), aggregate.getKind()},
      {"shard", update.getShard(), aggregate.getShard()},
      {"submission", update.getSubmission(), round.digests().get(submission.getAgentId())},
      {"maskVersion", update.getMaskVersion(), aggregate.getMaskVersion()},
      {"weight", update.getWeight(), submission.getWeight()},
      {"deltaShards", update.getDeltaShards(), round.shape().deltaShards()},
      {"importanceShards", update.getImportanceShards(), round.shape().importanceShards()},
      {"valueCount", update.getValueCount(), aggregate.getValueCount()},
    };
    for (Object[] field : fields) {
      if (!field[1].equals(field[2])) {
        return (String) field[0];
      }
    }
    return null;
  }

  private static void compare(RoundEvidence round, Claim claim, ShardSum sum) {
    AggregateShard aggregate = claim.aggregate;
    int differs = sum.result(round.closed(), aggregate.getShard()).mismatch(aggregate.getValues());
    if (differs >= 0) {
      throw Violation.at(
          claim.record,
          "values",
          "The values are not the sum of the contributions, from byte %d on.",
          differs);
    }
  }

  @Override
  public void close() {
    cursors.values().forEach(PeekingCursor::close);
  }
}
