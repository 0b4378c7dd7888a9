package io.coppice.aggregator.shards;

import io.coppice.run.ledger.PartitionShards;
import io.coppice.run.ledger.ShardValues;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * An open round on the heap: the shards of each update, and the sums so far. All of it can be
 * rebuilt from the store and the log.
 *
 * <p>A sum has only each agent's first update. This is almost always what the round closes with. If
 * not, the shards are read again, so the result is always right.
 */
final class OpenRound {

  private final Map<AttemptId, Attempt> attempts = new HashMap<>();
  private final Map<ShardId, Accumulator> accumulators = new HashMap<>();
  private long values;

  /** The attempt of a summand; created if it is new. */
  Attempt attempt(Summand summand) {
    return attempts.computeIfAbsent(summand.attempt(), id -> new Attempt(summand.reference()));
  }

  Optional<Attempt> attempt(AttemptId id) {
    return Optional.ofNullable(attempts.get(id));
  }

  /** Whether there are so many updates or more, none with a missing shard. */
  boolean hasAll(int updates, PartitionShards own) {
    return attempts.size() >= updates
        && attempts.values().stream().allMatch(attempt -> attempt.isComplete(own));
  }

  Optional<Accumulator> accumulator(ShardId shard) {
    return Optional.ofNullable(accumulators.get(shard));
  }

  /** Number of values in all sums. */
  long values() {
    return values;
  }

  /**
   * Adds a summand to its sum. Skips it if the sum already has its agent, it does not fit the
   * others, or there is no space for another sum.
   *
   * @param room how many values further sums may have
   */
  void accumulate(Summand summand, ShardValues data, long room) {
    int count = summand.reference().getValueCount();
    Accumulator accumulator = accumulators.get(summand.shard());
    if (accumulator == null) {
      if (count > room) {
        return;
      }
      accumulator = new Accumulator(summand, data.encoding());
      accumulators.put(summand.shard(), accumulator);
      values += count;
    }
    if (accumulator.takes(summand, data.encoding())) {
      accumulator.add(summand, data, 1);
    }
  }
}
