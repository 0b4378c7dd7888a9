package io.coppice.relay;

import io.coppice.common.Caches;
import io.coppice.common.Figures;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSink;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.Transport;
import io.coppice.protocol.relay.Wire.Written;
import io.coppice.relay.Partners.Partner;
import io.coppice.relay.Uploads.Id;
import io.coppice.relay.Uploads.Whole;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Topic;
import io.coppice.service.RestartingWorker;
import io.micrometer.core.instrument.Counter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;

/**
 * Writes the partners' transactions to Kafka. They arrive in parts, and only complete ones are
 * written, so that no slow upload keeps a Kafka transaction open. Those that are waiting share the
 * next Kafka transaction. They are read from disk only as far as they fit into a quarter of the
 * heap.
 */
final class Writes implements AutoCloseable {

  private static final long HEAP = Runtime.getRuntime().maxMemory();
  private static final int MEMORY_KB = (int) (HEAP / 4 / 1024);

  /** A transaction is in memory twice: as our records, and in the Kafka producer's buffer. */
  private static final int COPIES = 2;

  /** The number of commit results that are remembered, in case a client missed one and retries. */
  private static final int REMEMBERED = 10_000;

  /** How far back to search the log for a retried commit. Clients retry within minutes. */
  private static final Duration REPEATS = Duration.ofMinutes(15);

  private static final long TRANSACTION_BYTES = 32 << 20;
  private static final Duration POLL = Duration.ofMillis(250);

  /** Identifies a transaction by the key and digest of one record, without holding its bytes. */
  private record Mark(Place place, String key, ByteBuffer digest) {
    static Mark of(List<Written> records) {
      // A join is identified by its first record, because its last one is the same every time.
      Written record =
          records.getFirst().place().topic() == Topic.AGENTS
              ? records.getFirst()
              : records.getLast();
      return new Mark(
          record.place(), record.key(), ContentDigest.ofBytes(ByteBuffer.wrap(record.value())));
    }

    boolean matches(Entry entry) {
      return key.equals(entry.key())
          && entry.value() != null
          && digest.equals(ContentDigest.ofBytes(ByteBuffer.wrap(entry.value())));
    }
  }

  /**
   * @param done completes with the timestamp of the Kafka transaction's last record
   */
  private record Commit(List<Written> records, CompletableFuture<Long> done) {
    long bytes() {
      return records.stream().mapToLong(record -> record.value().length).sum();
    }
  }

  private final Transport kafka;
  private final String transactionalId;
  private final WriteChecks checks;
  private final WriteQuotas quotas;
  private final Reads reads;
  private final Uploads uploads;
  private final Semaphore memory = new Semaphore(MEMORY_KB, true);
  private final Map<String, Semaphore> turns = new ConcurrentHashMap<>();
  private final BlockingQueue<Commit> waiting = new LinkedBlockingQueue<>();
  private final RestartingWorker<Writer> writer;

  private final Map<Id, CompletableFuture<Long>> commits = Caches.lru(REMEMBERED);

  /**
   * @param transactionalId must stay the same after a restart, and differ between relays
   */
  Writes(
      EventLog log,
      String transactionalId,
      Uploads uploads,
      Reads reads,
      WriteQuotas quotas,
      Counter failures) {
    this.uploads = uploads;
    this.kafka = log.transport();
    this.transactionalId = transactionalId;
    this.checks = new WriteChecks(log, reads::partitions);
    this.quotas = quotas;
    this.reads = reads;
    this.writer = new RestartingWorker<>("relay-writer", () -> null, Writer::new, failures);
  }

  /** Starts the writer, which fences any earlier relay with the same transactional id. */
  void start() {
    writer.start();
  }

  Optional<String> fault() {
    return writer.fault();
  }

  /** Drops the upload and refuses the request if its round takes no more updates. */
  void checkOpen(Partner partner, String id, String run, long round) {
    if (quotas.isClosed(run, round)) {
      uploads.forget(new Id(partner.name(), id));
      throw Refusal.of(410, "Round %d of run %s takes no more updates.", round, run);
    }
  }

  /** Keeps a part until the commit. */
  void upload(Partner partner, String id, int part, Spool body) throws IOException {
    Id upload = new Id(partner.name(), id);
    if (!checks.isUseful(uploads.keep(upload, part, body))) {
      uploads.forget(upload);
      throw Refusal.of(413, "No run needs updates that are so large.");
    }
  }

  /**
   * Writes a transaction, or returns the earlier result if it was written before.
   *
   * @param count the number of parts, including the last one
   * @param request carries the last part
   * @return the timestamp of the Kafka transaction's last record, in epoch milliseconds
   */
  long commit(Partner partner, String id, int count, Request request)
      throws IOException, InterruptedException {
    Spool last = request.upload();
    Id commit = new Id(partner.name(), id);
    CompletableFuture<Long> own = new CompletableFuture<>();
    CompletableFuture<Long> first;
    synchronized (this) {
      first = Objects.requireNonNullElse(commits.get(commit), own);
      commits.put(commit, first);
    }
    try {
      if (first == own) {
        own.complete(write(partner, uploads.whole(commit, count, last), request));
      }
      long timestamp = first.get();
      uploads.forget(commit);
      return timestamp;
    } catch (ExecutionException e) {
      throw Refusal.of(503, "The log cannot be written now: %s", e.getCause().getMessage());
    } finally {
      if (first == own && !own.isDone()) {
        synchronized (this) {
          commits.remove(commit);
        }
        own.completeExceptionally(new IOException("the same commit has just failed."));
      }
    }
  }

  private long write(Partner partner, Whole whole, Request request)
      throws IOException, InterruptedException, ExecutionException {
    if (whole.isRetried()) {
      request.connection().reread(whole.bytes());
    }
    if (request.isRepeated()) {
      // The first attempt may be in the log already. Searching for it waits for the partner's other
      // requests, so the memory is released before the search.
      Mark mark =
          inMemory(
              partner,
              whole,
              (records, bytes) -> {
                quotas.giveBack(bytes);
                return CompletableFuture.completedFuture(Mark.of(records));
              });
      Optional<Entry> found = find(partner, mark, request.connection());
      if (found.isPresent()) {
        return found.get().timestamp();
      }
    }
    return inMemory(
        partner,
        whole,
        (records, bytes) -> {
          Commit commit = new Commit(records, new CompletableFuture<>());
          waiting.add(commit);
          return commit
              .done()
              .whenComplete((_, failure) -> quotas.giveBack(failure == null ? Map.of() : bytes));
        });
  }

  /**
   * Waits until there is memory for a transaction. Then it reads and checks the records, charges
   * the quotas, and keeps the memory reserved until the task has completed.
   */
  private <V> V inMemory(
      Partner partner,
      Whole whole,
      BiFunction<List<Written>, Map<WriteQuotas.Writer, Long>, Future<V>> task)
      throws IOException, InterruptedException, ExecutionException {
    if (whole.bytes() > HEAP / 2) {
      throw Refusal.of(
          413,
          "An update of %s needs a relay with more memory than %s: tell the operator.",
          Figures.bytes(whole.bytes()),
          Figures.bytes(HEAP));
    }
    int share = Math.clamp(COPIES * whole.bytes() / 1024, 1, MEMORY_KB);
    // Each partner decodes one transaction at a time, because unchecked records may take more
    // memory than was reserved, and so that one partner cannot fill the queue for memory.
    Semaphore turn = turns.computeIfAbsent(partner.name(), _ -> new Semaphore(1, true));
    turn.acquire();
    memory.acquireUninterruptibly(share);
    try {
      List<Written> records;
      Map<WriteQuotas.Writer, Long> bytes;
      try {
        records = whole.read();
        bytes = checks.check(partner, records);
        quotas.take(bytes);
      } finally {
        turn.release();
      }
      return task.apply(records, bytes).get();
    } finally {
      memory.release(share);
    }
  }

  /**
   * Writes the waiting commits in batches. After a restart, the new writer aborts any Kafka
   * transaction that the old one left open.
   */
  private final class Writer extends RestartingWorker.Work {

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
      } catch (RuntimeException | Error e) {
        batch.forEach(commit -> commit.done().completeExceptionally(e));
        throw e;
      }
    }
  }

  /**
   * Searches the log for a transaction that was written before the relay or its writer restarted.
   */
  private Optional<Entry> find(Partner partner, Mark record, ClientThrottle.Connection payer)
      throws ExecutionException, InterruptedException {
    Commit nothing = new Commit(List.of(), new CompletableFuture<>());
    waiting.add(nothing);
    nothing.done().get(); // now no transaction of an earlier writer is still open
    List<Place> place = List.of(record.place());
    Map<Place, Long> next =
        reads.offsets(partner, place, System.currentTimeMillis() - REPEATS.toMillis());
    Map<Place, Long> end = reads.offsets(partner, place, RecordSource.END);
    while (next.get(record.place()) < end.get(record.place())) {
      RecordSource.Fetched fetched = reads.fetch(partner, next, POLL);
      payer.searched(Deliveries.bytes(fetched));
      for (Entry entry : fetched.entries()) {
        if (record.matches(entry)) {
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
    uploads.close();
  }
}
