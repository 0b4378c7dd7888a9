package io.coppice.aggregator.shards;

import io.coppice.protocol.ledger.ShardValues;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * An open round on the heap: the shards of each update, and the sums so far. All of it can be
 * rebuilt from the store and the log.
 *
 * <p>A sum has only each agent's first update. This is almost always what the round closes with. If
 * not, the shards are read again, so the result is always right.
 */
final class OpenRound {

  private static final int MAX_UNEXPECTED = 32;

  private final Map<AttemptId, Attempt> attempts = new HashMap<>();
  private final Map<ShardId, Accumulator> accumulators = new HashMap<>();
  private final Set<Attempt> incomplete = new HashSet<>();
  private final int partitions;
  private long values;

  OpenRound(int partitions) {
    this.partitions = partitions;
  }

  /** The attempt of a summand; created if it is new. */
  Attempt attempt(Summand summand) {
    return attempts.computeIfAbsent(summand.attempt(), id -> new Attempt(summand, partitions));
  }

  Optional<Attempt> attempt(AttemptId id) {
    return Optional.ofNullable(attempts.get(id));
  }

  /** Whether an earlier shard of the same update makes other claims about it. */
  boolean contradicts(Summand summand) {
    return attempt(summand.attempt()).filter(a -> !a.agreesWith(summand.reference())).isPresent();
  }

  Stream<Attempt> completeAttempts() {
    return attempts.values().stream().filter(Attempt::isComplete);
  }

  /**
   * Whether the expected number of updates, or a few more, have arrived with all their shards.
   * False far beyond that number, because a commit for each further update would slow the round
   * down.
   */
  boolean hasAll(int updates) {
    return attempts.size() >= updates
        && attempts.size() <= updates + MAX_UNEXPECTED
        && incomplete.isEmpty();
  }

  Optional<Accumulator> accumulator(ShardId shard) {
    return Optional.ofNullable(accumulators.get(shard));
  }

  int summands() {
    return attempts.values().stream().mapToInt(Attempt::size).sum();
  }

  /** Number of values in all sums. */
  long values() {
    return values;
  }

  /**
   * Adds a summand to its attempt and its sum. The sum skips a summand that is its agent's second,
   * or does not fit the others. A new sum is started only if there is room.
   *
   * @param room how many values further sums may have
   */
  void accumulate(Summand summand, ShardValues data, long room) {
    Attempt attempt = attempt(summand);
    attempt.add(summand, data.encoding());
    if (attempt.isComplete()) {
      incomplete.remove(attempt);
    } else {
      incomplete.add(attempt);
    }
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
      accumulator.add(summand, data);
    }
  }
}
