package io.coppice.audit;

import io.coppice.common.Figures;
import io.coppice.protocol.ledger.ShardSum;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.SumReceipt;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.DoubleConsumer;
import java.util.stream.Collectors;

/**
 * Checks the sums of a private run together with its keepers. It accepts the shards for which their
 * keeper has signed a {@link Receipt}, and recomputes all others. Used by one thread.
 */
/*
 * A keeper that works with the operator can get wrong shards past this check. It could also choose
 * the whole sum by a false unblinding, so it gains nothing as long as its values are ones that a
 * sum can have. A receipt that seems wrong is never a violation. It only causes a download.
 */
final class SharedCheck implements AutoCloseable {

  /** The operator chooses the deadline, and must not be able to block a partner for days. */
  private static final Duration MAX_WAIT = Duration.ofMinutes(30);

  private static final Duration QUIET_WAIT = Duration.ofSeconds(10);

  private final EvidenceSource source;
  private final TrainingPlan run;
  private final AggregateVerifier sums;
  private final Optional<LiveVerifier.Keeper> own;
  private final InstantSource clock;

  /** The first genuine receipt of each round and keeper, so that no keeper can revise one. */
  private final NavigableMap<Integer, Map<String, SumReceipt>> receipts = new TreeMap<>();

  /** Null until the first receipt is needed. */
  private PeekingCursor metrics;

  /** The round whose receipts may still be on their way. */
  private int awaitedRound = -1;

  /**
   * @param own empty for a reader that signs nothing
   */
  SharedCheck(
      EvidenceSource source,
      TrainingPlan run,
      AggregateVerifier sums,
      Optional<LiveVerifier.Keeper> own) {
    this.source = source;
    this.run = run;
    this.sums = sums;
    this.own = own;
    this.clock = own.map(LiveVerifier.Keeper::clock).orElse(InstantSource.system());
  }

  /** Waits for this round's receipts. Keepers have signed those of earlier rounds long ago. */
  void expectReceiptsOf(int round) {
    awaitedRound = round;
  }

  /**
   * Checks the aggregates that were read last.
   *
   * @return how many are zero because their sum was out of range
   * @throws Violation if a recomputed one is wrong
   */
  int check(RoundEvidence round, DoubleConsumer progress) throws InterruptedException {
    RoundClosed closed = round.closed();
    if (closed.getUnblindings().isEmpty()) {
      return sums.recompute(round, _ -> true, progress); // a dropped round has no updates to read
    }
    signOwnShards(round, progress);
    Map<String, List<AggregateShard>> shares =
        sums.shards().stream()
            .collect(
                Collectors.groupingBy(
                    shard -> Receipt.checker(closed, shard), TreeMap::new, Collectors.toList()));
    if (round.round() == awaitedRound
        && shares.keySet().stream().anyMatch(keeper -> find(awaitedRound, keeper).isEmpty())
        && (own.isPresent() || !isLongAgo(closed))) {
      await(shares.keySet());
    }

    int voided = 0;
    List<String> unsigned = new ArrayList<>();
    for (var share : shares.entrySet()) {
      Optional<SumReceipt> receipt =
          receipt(closed, share.getKey())
              .filter(signed -> isPossible(closed, share.getValue(), signed.getVoided()));
      if (receipt.isPresent()) {
        voided += receipt.get().getVoided();
      } else {
        unsigned.add(share.getKey());
      }
    }
    if (unsigned.isEmpty()) {
      return voided;
    }
    source.tellProgress(
        "Round %d of run %s lacks a valid receipt of %s, so that part of its sum is downloaded and checked here."
            .formatted(round.round(), run.id(), String.join(", ", unsigned)));
    return voided
        + sums.recompute(
            round, shard -> unsigned.contains(Receipt.checker(closed, shard)), progress);
  }

  /** Recomputes the keeper's own shards, and publishes its receipt, unless the log has that. */
  void signOwnShards(RoundEvidence round, DoubleConsumer progress) throws InterruptedException {
    RoundClosed closed = round.closed();
    LiveVerifier.Keeper keeper = own.orElse(null);
    if (keeper == null
        || closed.getUnblindings().stream()
            .noneMatch(part -> part.getKeeper().equals(keeper.name()))
        || receipt(closed, keeper.name()).isPresent()) {
      return;
    }
    int voided =
        sums.recompute(
            round, shard -> Receipt.checker(closed, shard).equals(keeper.name()), progress);
    SumReceipt receipt =
        Receipt.sign(run, closed, sums.digest(), voided, keeper.name(), keeper.key());
    keeper.publish().accept(receipt);
    of(round.round()).put(keeper.name(), receipt);
  }

  private boolean isPossible(RoundClosed closed, List<AggregateShard> shards, int voided) {
    long zeros =
        shards.stream()
            .map(AggregateShard::getValues)
            .filter(values -> voided > 0 && values.equals(ByteBuffer.allocate(values.remaining())))
            .count();
    return voided >= 0
        && voided <= zeros
        && shards.stream().allMatch(shard -> ShardSum.isPossible(run, closed, shard));
  }

  // Reading receipts

  /**
   * Whether the log shows that a missing receipt will hardly come. It uses only the log's own
   * timestamps, because a partner's clock may be wrong.
   */
  private boolean isLongAgo(RoundClosed closed) {
    long limit = closed.getClosedAt().plus(MAX_WAIT.multipliedBy(2)).toEpochMilli();
    return source.runs().stream().anyMatch(other -> other.since() > limit);
  }

  private void await(Set<String> keepers) throws InterruptedException {
    Instant start = clock.instant();
    Duration longest = longestWait();
    int partition = LogKeys.runPartition(run.id(), source.partitions(Topic.METRICS));
    boolean hasTold = false;
    for (String keeper : keepers) {
      while (find(awaitedRound, keeper).isEmpty()) {
        if (own.filter(self -> self.isStopped().getAsBoolean()).isPresent()) {
          throw new InterruptedException("The keeper is stopped.");
        }
        Duration waited = Duration.between(start, clock.instant()).abs();
        if (waited.compareTo(longest) >= 0 || !source.awaitMore(Topic.METRICS, partition)) {
          return;
        }
        if (!hasTold && waited.compareTo(QUIET_WAIT) > 0) {
          hasTold = true;
          source.tellProgress(
              "Waiting up to %s for keeper %s to check its part of round %d of run %s."
                  .formatted(
                      Figures.duration(longest.toSeconds()), keeper, awaitedRound, run.id()));
        }
      }
    }
  }

  /** Leaves as much time to recompute, so that one lost keeper does not make the others late. */
  private Duration longestWait() {
    Duration deadline = Duration.ofMillis(run.deadlineMillis());
    Duration patience = run.mayLackKeepers() ? run.patience().orElseThrow() : deadline;
    return Collections.min(List.of(deadline.dividedBy(2), patience.dividedBy(2), MAX_WAIT));
  }

  private Optional<SumReceipt> receipt(RoundClosed closed, String keeper) {
    return find(closed.getRound(), keeper)
        .filter(receipt -> Receipt.isAbout(receipt, closed, sums.digest()));
  }

  /** Reads on until the receipt is found, or the log ends. Rounds must come in ascending order. */
  private Optional<SumReceipt> find(int round, String keeper) {
    receipts.headMap(round).clear();
    if (metrics == null) {
      metrics = PeekingCursor.ofRun(source, run, Topic.METRICS);
    }
    while (!of(round).containsKey(keeper) && metrics.peek(MetricEntry.class).isPresent()) {
      if (metrics.next(MetricEntry.class).orElseThrow().getEvent() instanceof SumReceipt receipt
          && receipt.getRound() >= round
          && receipt.getRound() <= run.lastRound()
          && Receipt.isGenuine(run, receipt)) {
        of(receipt.getRound()).putIfAbsent(receipt.getKeeper(), receipt);
      }
    }
    return Optional.ofNullable(of(round).get(keeper));
  }

  private Map<String, SumReceipt> of(int round) {
    return receipts.computeIfAbsent(round, _ -> new HashMap<>());
  }

  @Override
  public void close() {
    if (metrics != null) {
      metrics.close();
    }
  }
}
