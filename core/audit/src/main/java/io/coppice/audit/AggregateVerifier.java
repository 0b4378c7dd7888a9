package io.coppice.audit;

import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.DoubleAdder;
import java.util.function.BiFunction;
import java.util.function.DoubleConsumer;
import java.util.function.Predicate;

/** Recomputes the aggregates of a run, round by round and all partitions in parallel. */
final class AggregateVerifier implements AutoCloseable {

  /**
   * A round's aggregates.
   *
   * @param shards deltas in order, then uploads in order
   * @param updateBytes bytes of the updates that were summed
   * @param firstOffsets offset of the round's first record in every partition of topic aggregates;
   *     empty if there is none
   * @param voided aggregates that are zero because their sum was out of range
   */
  record Aggregates(
      List<AggregateShard> shards, long updateBytes, List<OptionalLong> firstOffsets, int voided) {}

  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private final List<PartitionVerifier> partitions = new ArrayList<>();
  private final ExecutorService pool;

  /**
   * @param threads number of threads, at least 1
   */
  AggregateVerifier(EvidenceSource source, TrainingPlan run, int threads) {
    for (int p = 0; p < source.partitions(Topic.UPDATES); p++) {
      partitions.add(new PartitionVerifier(source, run, p));
    }
    pool =
        Executors.newFixedThreadPool(
            threads, Thread.ofPlatform().daemon().name("verifier-", 0).factory());
  }

  /**
   * Verifies a round.
   *
   * @param sumsAgain false takes the values of the aggregates on trust, and reads no updates
   * @param progress receives the share that is done, every second and in the calling thread
   * @throws Pending if an aggregate is not in the log yet
   * @throws Violation at the first wrong record, lowest partition first
   */
  Aggregates verify(RoundEvidence round, boolean sumsAgain, DoubleConsumer progress)
      throws InterruptedException {
    return inAll((partition, done) -> partition.verify(round, sumsAgain, done), progress);
  }

  /**
   * Recomputes some aggregates of a round that {@link #verify} has just taken on trust.
   *
   * @return how many of them are zero because their sum was out of range
   */
  int recompute(RoundEvidence round, Predicate<AggregateShard> chosen, DoubleConsumer progress)
      throws InterruptedException {
    return inAll((partition, done) -> partition.recompute(round, chosen, done), progress).voided();
  }

  /** The aggregates of the round that was read last: deltas in order, then uploads in order. */
  List<AggregateShard> shards() {
    return partitions.stream()
        .flatMap(partition -> partition.shards().stream())
        .sorted(
            Comparator.comparing(AggregateShard::getKind).thenComparing(AggregateShard::getShard))
        .toList();
  }

  /** The digest of the {@link #shards}, which the next round's ledger entry must name. */
  ByteBuffer digest() {
    return ContentDigest.ofAll(shards().stream().map(AggregateShard::getDigest).toList());
  }

  private Aggregates inAll(
      BiFunction<PartitionVerifier, DoubleConsumer, PartitionVerifier.Part> check,
      DoubleConsumer progress)
      throws InterruptedException {
    DoubleAdder summed = new DoubleAdder();
    List<Future<PartitionVerifier.Part>> running =
        partitions.stream().map(p -> pool.submit(() -> check.apply(p, summed::add))).toList();

    List<OptionalLong> firstOffsets = new ArrayList<>();
    long bytes = 0;
    int voided = 0;
    RuntimeException failure = null;
    for (Future<PartitionVerifier.Part> part : running) {
      try {
        PartitionVerifier.Part done =
            await(part, () -> progress.accept(summed.sum() / partitions.size()));

        firstOffsets.add(done.firstOffset());
        bytes += done.updateBytes();
        voided += done.voided();
      } catch (ExecutionException e) {
        failure = worse(failure, e);
      }
    }
    if (failure != null) {
      throw failure;
    }
    return new Aggregates(shards(), bytes, firstOffsets, voided);
  }

  private static <T> T await(Future<T> result, Runnable meanwhile)
      throws InterruptedException, ExecutionException {
    while (true) {
      try {
        return result.get(1, TimeUnit.SECONDS);
      } catch (TimeoutException _) {
        meanwhile.run();
      }
    }
  }

  /** Where the next round's aggregates begin, for each partition. */
  List<Map<Topic, Long>> positions() {
    return partitions.stream().map(PartitionVerifier::positions).toList();
  }

  /** Skips to the {@link #positions} of an earlier pass. */
  void resume(List<Map<Topic, Long>> positions) {
    for (int p = 0; p < Math.min(partitions.size(), positions.size()); p++) {
      partitions.get(p).resume(positions.get(p));
    }
  }

  /**
   * Chooses the failure to report: a wrong record before a missing one, otherwise the earlier
   * failure.
   */
  private static RuntimeException worse(RuntimeException known, ExecutionException found) {
    if (found.getCause() instanceof OutOfMemoryError shortage) {
      throw shortage; // unwrapped, so that the user is told how to give Java more memory
    }
    if (!(found.getCause() instanceof RuntimeException failure)) {
      return new IllegalStateException(found.getCause());
    }
    return known == null || (known instanceof Pending && !(failure instanceof Pending))
        ? failure
        : known;
  }

  /** The next unverified aggregate; empty if there is none. */
  Optional<LogRecord> more() {
    return partitions.stream().map(PartitionVerifier::more).flatMap(Optional::stream).findFirst();
  }

  /**
   * Checks that no aggregates are left.
   *
   * @throws Violation if there is one
   */
  void checkEnd(Junk junk) {
    partitions.forEach(partition -> partition.checkEnd(junk));
  }

  @Override
  public void close() {
    pool.shutdownNow();
    try {
      if (!pool.awaitTermination(PATIENCE.toSeconds(), TimeUnit.SECONDS)) {
        return; // a thread still reads, so its connection stays open
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return;
    }
    partitions.forEach(PartitionVerifier::close);
  }
}
