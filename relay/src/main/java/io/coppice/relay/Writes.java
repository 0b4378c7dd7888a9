package io.coppice.relay;

import io.coppice.relay.Partners.Partner;
import io.coppice.run.log.Log;
import io.coppice.run.log.LogReader.Entry;
import io.coppice.run.log.Place;
import io.coppice.run.log.RecordSink;
import io.coppice.run.log.RecordSource;
import io.coppice.run.log.Transport;
import io.coppice.run.relay.Wire;
import io.coppice.run.relay.Wire.Written;
import io.coppice.schemas.Topic;
import io.coppice.service.Supervised;
import io.micrometer.core.instrument.Counter;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.common.cache.Cache;
import org.apache.kafka.common.cache.LRUCache;

/**
 * Writes for all partners. Their transactions arrive in parts. Complete ones that wait share the
 * next transaction of Kafka, so no slow upload keeps one open.
 */
final class Writes implements AutoCloseable {

  /** What a partner may have uploaded without a commit: a few updates of a large network. */
  private static final int MOST_UPLOADS = 8;

  private static final Duration LONGEST_SILENCE = Duration.ofMinutes(5);

  /** Answers that are remembered, in case a client has not got them. */
  private static final int REMEMBERED = 10_000;

  /** Clients that repeat a commit do so within minutes. */
  private static final Duration REPEATS = Duration.ofMinutes(15);

  private static final long TRANSACTION_BYTES = 32 << 20;
  private static final Duration POLL = Duration.ofMillis(250);

  /** Whose transaction it is, and the id that the partner has given it. */
  private record Id(String partner, String id) {}

  private static final class Upload {
    private final Map<Integer, byte[]> parts = new TreeMap<>();
    private long touched = System.nanoTime();

    long bytes() {
      return parts.values().stream().mapToLong(part -> part.length).sum();
    }
  }

  /**
   * @param done gets the timestamp of the last record
   */
  private record Commit(List<Written> records, CompletableFuture<Long> done) {
    long bytes() {
      return records.stream().mapToLong(record -> record.value().length).sum();
    }
  }

  private final Transport kafka;
  private final String transactionalId;
  private final WriteChecks checks;
  private final Allowances allowances;
  private final Reads reads;
  private final Map<Id, Upload> uploads = new HashMap<>();
  private final BlockingQueue<Commit> waiting = new LinkedBlockingQueue<>();
  private final Supervised<Writer> writer;

  private final Cache<Id, CompletableFuture<Long>> commits = new LRUCache<>(REMEMBERED);

  /**
   * @param transactionalId must be the same after a restart, and another one for each relay
   */
  Writes(Log log, String transactionalId, Reads reads, Allowances allowances, Counter failures) {
    this.kafka = Transport.of(log.cluster());
    this.transactionalId = transactionalId;
    this.checks = new WriteChecks(log, reads::partitions);
    this.allowances = allowances;
    this.reads = reads;
    this.writer = new Supervised<>("relay-writer", () -> null, Writer::new, failures);
  }

  /** Fences an earlier relay with the same id. */
  void start() {
    writer.start();
  }

  Optional<String> fault() {
    return writer.fault();
  }

  /** Keeps a part until the commit. */
  void upload(Partner partner, String id, int part, byte[] body) {
    // The check may read the log, so it must not hold the lock of all partners.
    if (!checks.isUseful(keep(partner, id, part, body))) {
      synchronized (this) {
        uploads.remove(new Id(partner.name(), id));
      }
      throw Refusal.of(413, "No run needs updates that are so large.");
    }
  }

  /** Returns the bytes of all parts. */
  private synchronized long keep(Partner partner, String id, int part, byte[] body) {
    forgetSilent();
    Upload upload = uploads.computeIfAbsent(new Id(partner.name(), id), i -> new Upload());
    upload.touched = System.nanoTime();
    long others = uploads.keySet().stream().filter(i -> i.partner().equals(partner.name())).count();
    if (others > MOST_UPLOADS) {
      uploads.remove(new Id(partner.name(), id));
      throw Refusal.of(429, "Partner %s has %d unfinished uploads.", partner.name(), MOST_UPLOADS);
    }
    upload.parts.put(part, body);
    return upload.bytes();
  }

  private void forgetSilent() {
    long oldest = System.nanoTime() - LONGEST_SILENCE.toNanos();
    uploads.values().removeIf(upload -> upload.touched - oldest < 0);
  }

  /**
   * Writes a transaction, or repeats the answer if it was written before.
   *
   * @param count of all parts
   * @param last the last part
   * @param isRepeated whether the client has asked before
   * @return the timestamp of the last record
   */
  long commit(Partner partner, String id, int count, byte[] last, boolean isRepeated)
      throws InterruptedException {
    Id commit = new Id(partner.name(), id);
    try {
      return written(partner, commit, count, last, isRepeated).get();
    } catch (ExecutionException e) {
      synchronized (this) {
        commits.remove(commit);
      }
      throw Refusal.of(503, "The log cannot be written now: %s", e.getCause().getMessage());
    }
  }

  private CompletableFuture<Long> written(
      Partner partner, Id id, int count, byte[] last, boolean isRepeated) {
    CompletableFuture<Long> before;
    byte[] all;
    synchronized (this) {
      before = commits.get(id);
      all = before == null ? assemble(id, count, last) : last;
    }
    if (before != null) {
      return before;
    }
    List<Written> records = Wire.written(all);
    Map<Allowances.Writer, Long> bytes = checks.check(partner, records);
    Commit commit = new Commit(records, new CompletableFuture<>());
    synchronized (this) {
      before = commits.get(id); // the client may have asked twice at once
      if (before != null) {
        return before;
      }
      allowances.take(bytes);
      commits.put(id, commit.done());
      uploads.remove(id);
    }
    commit
        .done()
        .whenComplete((_, failure) -> allowances.giveBack(failure == null ? Map.of() : bytes));
    try {
      Optional<Entry> found = isRepeated ? find(partner, records) : Optional.empty();
      found.ifPresentOrElse(
          entry -> commit.done().complete(entry.timestamp()), () -> waiting.add(commit));
    } catch (ExecutionException | InterruptedException | RuntimeException e) {
      commit.done().completeExceptionally(e);
    }
    return commit.done();
  }

  private byte[] assemble(Id id, int count, byte[] last) {
    Map<Integer, byte[]> parts =
        Optional.ofNullable(uploads.get(id)).map(upload -> upload.parts).orElse(Map.of());
    String missing =
        IntStream.range(0, count - 1)
            .filter(part -> !parts.containsKey(part))
            .mapToObj(Integer::toString)
            .collect(Collectors.joining(", "));
    if (!missing.isEmpty()) {
      throw Refusal.of(409, "Parts are missing: %s.", missing);
    }
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    parts.values().forEach(all::writeBytes);
    all.writeBytes(last);
    return all.toByteArray();
  }

  /** Writes what waits. A new one aborts the transaction that the old one has left open. */
  private final class Writer extends Supervised.Work {

    @Override
    public void run() {
      try (RecordSink sink = kafka.sink(transactionalId, Optional.empty())) {
        while (!stopped) {
          Commit first = waiting.poll(POLL.toMillis(), TimeUnit.MILLISECONDS);
          if (first != null) {
            write(sink, batch(first));
          }
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private List<Commit> batch(Commit first) {
      List<Commit> batch = new ArrayList<>(List.of(first));
      long bytes = first.bytes();
      while (bytes < TRANSACTION_BYTES && !waiting.isEmpty()) {
        Commit next = waiting.remove();
        batch.add(next);
        bytes += next.bytes();
      }
      return batch;
    }

    private void write(RecordSink sink, List<Commit> batch) {
      try {
        sink.begin();
        batch.stream()
            .flatMap(commit -> commit.records().stream())
            .forEach(record -> sink.send(record.place(), record.key(), record.value()));
        long timestamp = sink.commit();
        batch.forEach(commit -> commit.done().complete(timestamp));
      } catch (RuntimeException e) {
        batch.forEach(commit -> commit.done().completeExceptionally(e));
        throw e;
      }
    }
  }

  /** Finds a transaction that was written before the relay or its writer started over. */
  private Optional<Entry> find(Partner partner, List<Written> records)
      throws ExecutionException, InterruptedException {
    Commit nothing = new Commit(List.of(), new CompletableFuture<>());
    waiting.add(nothing);
    nothing.done().get(); // now the writer has ended what an earlier one left open
    // The last record of a join is the same every time.
    Written record =
        records.getFirst().place().topic() == Topic.AGENTS ? records.getFirst() : records.getLast();
    List<Place> place = List.of(record.place());
    Map<Place, Long> next =
        reads.offsets(partner, place, System.currentTimeMillis() - REPEATS.toMillis());
    Map<Place, Long> end = reads.offsets(partner, place, RecordSource.END);
    while (next.get(record.place()) < end.get(record.place())) {
      RecordSource.Fetched fetched = reads.fetch(partner, next, POLL);
      for (Entry entry : fetched.entries()) {
        if (record.key().equals(entry.key()) && Arrays.equals(record.value(), entry.value())) {
          return Optional.of(entry);
        }
      }
      next = fetched.next();
    }
    return Optional.empty();
  }

  @Override
  public void close() {
    writer.close();
  }
}
