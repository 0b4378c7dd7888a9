package io.coppice.aggregator;

import static java.util.stream.Collectors.toMap;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.ListOffsetsResult.ListOffsetsResultInfo;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;

/**
 * Finds two reasons why an aggregator is stuck although Kafka Streams says RUNNING: the brokers do
 * not answer, or a writer holds a transaction open, which hides all later records of its partition.
 */
final class BrokerProbe {

  /**
   * An open transaction.
   *
   * @param offset its first record
   * @param sinceNanos when it was first seen
   */
  private record Open(long offset, long sinceNanos) {}

  private final Admin admin;
  private final List<TopicPartition> inputs;
  private final Duration interval;
  private final Duration maxOpen;
  private final Map<TopicPartition, Open> open = new HashMap<>();

  /**
   * The last request to the brokers for the offsets of open transactions; null before the first.
   */
  private CompletableFuture<Map<TopicPartition, Long>> question;

  private long askedAt;
  private boolean areBrokersSilent;
  private List<String> stalls = List.of();

  /**
   * @param interval how often to ask the brokers, and how long they may take to answer
   * @param maxOpen how long a transaction may stay open before it counts as a fault
   */
  BrokerProbe(Admin admin, List<TopicPartition> inputs, Duration interval, Duration maxOpen) {
    this.admin = admin;
    this.inputs = inputs;
    this.interval = interval;
    this.maxOpen = maxOpen;
  }

  /** Returns one sentence per fault, as of the last answer. It never waits for the brokers. */
  synchronized List<String> faults() {
    boolean isDue = question == null || System.nanoTime() - askedAt > interval.toNanos();
    if (question != null && question.isDone() && !question.isCompletedExceptionally()) {
      areBrokersSilent = false;
      note(question.resultNow());
    } else if (question != null && isDue) {
      areBrokersSilent = true;
    }
    if (isDue) {
      askedAt = System.nanoTime();
      question = ask();
    }
    return areBrokersSilent
        ? List.of("The brokers have not answered for " + interval.toSeconds() + " s.")
        : stalls;
  }

  /**
   * Asks for the offset of the oldest open transaction in each input. End offsets are read before
   * stable offsets, so that a record written in between does not look uncommitted.
   */
  private CompletableFuture<Map<TopicPartition, Long>> ask() {
    return ends(IsolationLevel.READ_UNCOMMITTED)
        .thenCompose(
            ends ->
                ends(IsolationLevel.READ_COMMITTED)
                    .thenApply(
                        stable ->
                            inputs.stream()
                                .filter(in -> stable.get(in).offset() < ends.get(in).offset())
                                .collect(toMap(in -> in, in -> stable.get(in).offset()))));
  }

  private CompletableFuture<Map<TopicPartition, ListOffsetsResultInfo>> ends(IsolationLevel level) {
    return admin
        .listOffsets(
            inputs.stream().collect(toMap(in -> in, _ -> OffsetSpec.latest())),
            new ListOffsetsOptions(level))
        .all()
        .toCompletionStage()
        .toCompletableFuture();
  }

  private void note(Map<TopicPartition, Long> offsets) {
    open.entrySet()
        .removeIf(old -> old.getValue().offset != offsets.getOrDefault(old.getKey(), -1L));
    offsets.forEach((input, offset) -> open.putIfAbsent(input, new Open(offset, askedAt)));
    List<String> found = new ArrayList<>();
    open.forEach(
        (input, transaction) -> {
          Duration age = Duration.ofNanos(askedAt - transaction.sinceNanos);
          if (age.compareTo(maxOpen) > 0) {
            found.add(
                ("A transaction has been open at %s@%d for %d s, so later records must wait;"
                        + " 'kafka-transactions.sh describe-producers' shows its writer.")
                    .formatted(input, transaction.offset, age.toSeconds()));
          }
        });
    stalls = found.stream().sorted().toList();
  }
}
