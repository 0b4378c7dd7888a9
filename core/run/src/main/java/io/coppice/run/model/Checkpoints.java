package io.coppice.run.model;

import io.coppice.common.encoding.ZeroRuns;
import io.coppice.common.model.Shards;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntPredicate;

/** Converts models to {@link CheckpointShard} records and back. */
public final class Checkpoints {

  private Checkpoints() {}

  /**
   * Cuts a model into shards.
   *
   * @param round the round that starts from this model
   * @param values the parameters and the optimiser's state, from {@link ModelFold#checkpoint}
   * @param aggregatePositions for every partition, the offset where the aggregates of this and
   *     later rounds begin
   */
  public static List<CheckpointShard> cut(
      TrainingPlan run, int round, int maskVersion, float[] values, List<Long> aggregatePositions) {
    Shards shards = run.shards();
    int count = shards.count(values.length);
    List<CheckpointShard> records = new ArrayList<>();
    for (int s = 0; s < count; s++) {
      int length = shards.length(values.length, s);
      CheckpointShard record =
          CheckpointShard.newBuilder()
              .setRunId(run.id())
              .setRound(round)
              .setMaskVersion(maskVersion)
              .setShard(s)
              .setShards(count)
              .setValueCount(length)
              .setValues(ZeroRuns.encodeFloats(values, shards.from(s), length))
              .setAggregatePositions(aggregatePositions)
              .setDigest(ByteBuffer.allocate(0))
              .build();
      record.setDigest(ContentDigest.of(record));
      records.add(record);
    }
    return records;
  }

  /**
   * The newest complete checkpoint in the log now; empty if there is none. Logs a warning for
   * invalid records.
   */
  public static Optional<Checkpoint> newest(EventLog log, TrainingPlan run) {
    return newest(log, run, Topic.CHECKPOINTS);
  }

  /**
   * The newest complete checkpoint in a topic, which is that of checkpoints or that of initial
   * models.
   */
  static Optional<Checkpoint> newest(EventLog log, TrainingPlan run, Topic topic) {
    Collector found = new Collector();
    try (LogReader reader = log.reader(run.id())) {
      RunRecords records =
          new RunRecords(log.serdes(), run, reader.partitions(Topic.AGGREGATES), new IgnoredLog());
      reader.followSince(List.of(topic), run.searchedSince());
      EventLog.readToEnd(
          reader,
          entry -> {
            if (LogKeys.isOfRun(entry.key(), run.id())) {
              records.checkpoint(entry).ifPresent(found::add);
            }
          });
    }
    return found.latest();
  }

  /**
   * A model from which a reader can start, instead of replaying all earlier rounds.
   *
   * @param round the round that starts from this model
   * @param values the parameters and the optimiser's state, from {@link ModelFold#checkpoint}
   */
  public record Checkpoint(
      int round, int maskVersion, float[] values, List<Long> aggregatePositions) {}

  /**
   * Identifies a checkpoint within a run. Older ones sort first.
   *
   * @param round the round that starts from this checkpoint
   */
  public record Id(int round, int maskVersion) implements Comparable<Id> {

    public static Id of(CheckpointShard shard) {
      return new Id(shard.getRound(), shard.getMaskVersion());
    }

    @Override
    public int compareTo(Id other) {
      return Comparator.comparingInt(Id::round)
          .thenComparingInt(Id::maskVersion)
          .compare(this, other);
    }
  }

  /**
   * Assembles the newest checkpoint from shards in any order. It keeps only the digests of older
   * checkpoints, so that its memory hardly grows with their number.
   */
  public static final class Collector {
    private final IntPredicate maskKnown;

    /** Digests of all shards by index, because a checkpoint may be in the log twice. */
    private final Map<Id, Map<Integer, ByteBuffer>> digests = new HashMap<>();

    private final TreeMap<Id, SortedMap<Integer, CheckpointShard>> shards = new TreeMap<>();

    /** The newest complete one; null before the first. */
    private Id latest;

    /** Accepts checkpoints with any mask. */
    public Collector() {
      this(maskVersion -> true);
    }

    /**
     * @param maskKnown whether the mask with a version has been read. Only checkpoints with a known
     *     mask count, so this is asked again as further records arrive
     */
    Collector(IntPredicate maskKnown) {
      this.maskKnown = maskKnown;
    }

    /**
     * Adds a shard. If several have the same checkpoint and index, the first one counts.
     *
     * @return false if a different shard came first; a repetition of the same shard is accepted
     */
    public boolean add(CheckpointShard shard) {
      Id id = Id.of(shard);
      ByteBuffer before =
          digests
              .computeIfAbsent(id, k -> new HashMap<>())
              .putIfAbsent(shard.getShard(), shard.getDigest());
      if (before != null) {
        return before.equals(shard.getDigest());
      }
      if (latest == null || id.compareTo(latest) > 0) {
        shards.computeIfAbsent(id, k -> new TreeMap<>()).put(shard.getShard(), shard);
        if (isComplete(id)) {
          dropOlder();
        }
      }
      return true;
    }

    private boolean isComplete(Id id) {
      SortedMap<Integer, CheckpointShard> found = shards.get(id);
      return found.size() == found.values().iterator().next().getShards();
    }

    private void dropOlder() {
      shards.descendingKeySet().stream()
          .filter(this::isComplete)
          .filter(id -> maskKnown.test(id.maskVersion()))
          .findFirst()
          .ifPresent(
              id -> {
                latest = id;
                shards.headMap(id).clear();
              });
    }

    /** The newest complete checkpoint, if there is any. */
    Optional<Id> latestId() {
      dropOlder();
      return Optional.ofNullable(latest);
    }

    /** The newest complete checkpoint, if there is any. */
    public Optional<Checkpoint> latest() {
      return latestId().map(id -> join(List.copyOf(shards.get(id).values())));
    }

    int size() {
      return shards.values().stream().mapToInt(SortedMap::size).sum();
    }

    private static Checkpoint join(List<CheckpointShard> found) {
      float[] values = new float[found.stream().mapToInt(CheckpointShard::getValueCount).sum()];
      int next = 0;
      for (CheckpointShard shard : found) {
        float[] block = ZeroRuns.decodeFloats(shard.getValues(), shard.getValueCount());
        System.arraycopy(block, 0, values, next, block.length);
        next += shard.getValueCount();
      }
      CheckpointShard first = found.getFirst();
      return new Checkpoint(
          first.getRound(), first.getMaskVersion(), values, first.getAggregatePositions());
    }
  }
}
