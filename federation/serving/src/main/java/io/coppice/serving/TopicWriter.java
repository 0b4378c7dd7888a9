package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import java.io.InterruptedIOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Sends each line as a record. All have the same key, so that they keep their order. While the
 * brokers are away, up to {@link #LIMIT} records wait in memory.
 */
public final class TopicWriter extends Writer {

  private static final int LIMIT = 50_000;

  /** A longer record counts as several, so that the limit also bounds the memory. */
  private static final int RECORD_BYTES = 1000;

  /** Where the lines come from. */
  public enum Source {
    /** It cannot wait, so lines beyond the limit are dropped and counted. */
    LIVE(Duration.ofSeconds(5)),
    /** A file or a pipe, which waits at the limit. */
    PATIENT(Duration.ofMinutes(1));

    /** How long {@link #close} waits for the next record to arrive. */
    private final Duration lastChance;

    Source(Duration lastChance) {
      this.lastChance = lastChance;
    }
  }

  private final OwnTopic topic;
  private final byte[] key;
  private final PrintWriter err;
  private final Source source;
  private final KafkaProducer<byte[], byte[]> producer;

  /** Calls the producer, which blocks while it does not know the topic's broker. */
  private final ExecutorService sender =
      Executors.newSingleThreadExecutor(Thread.ofPlatform().name("events").daemon().factory());

  private final Semaphore room = new Semaphore(LIMIT);
  private final StringBuilder line = new StringBuilder();
  private final AtomicLong delivered = new AtomicLong();
  private final AtomicBoolean isRefused = new AtomicBoolean();
  private long written;

  /** In the present outage. */
  private long dropped;

  /** Writes for a {@link Source#LIVE} source. */
  public TopicWriter(OwnTopic topic, String key, PrintWriter err) throws InterruptedException {
    this(topic, key, err, Source.LIVE);
  }

  /**
   * Creates the topic if it is missing.
   *
   * @throws UserError if the brokers refuse or do not answer
   */
  public TopicWriter(OwnTopic topic, String key, PrintWriter err, Source source)
      throws InterruptedException {
    this.topic = topic;
    this.key = key.getBytes(UTF_8);
    this.err = err;
    this.source = source;
    topic.create(1, err);
    Map<String, Object> settings =
        topic.settings(
            Map.of("delivery.timeout.ms", Integer.MAX_VALUE, "max.block.ms", Integer.MAX_VALUE));
    settings.remove("transactional.id");
    producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  @Override
  public void write(char[] text, int offset, int length) throws InterruptedIOException {
    line.append(text, offset, length);
    for (int end; (end = line.indexOf("\n")) >= 0; line.delete(0, end + 1)) {
      byte[] value = line.substring(0, end).getBytes(UTF_8);
      int places = Math.min(LIMIT, 1 + value.length / RECORD_BYTES);
      written++;
      if (reserve(places)) {
        sender.execute(() -> send(value, places));
      }
    }
  }

  private boolean reserve(int places) throws InterruptedIOException {
    if (source == Source.PATIENT) {
      try {
        room.acquire(places);
        return true;
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException();
      }
    }
    if (dropped > 0 && room.availablePermits() > LIMIT / 2) {
      warn("takes events again. Coppice has dropped " + Figures.count(dropped, "event"));
      dropped = 0;
    }
    boolean fits = room.tryAcquire(places);
    if (!fits && dropped++ == 0) {
      warn(
          "is " + Figures.count(LIMIT) + " events behind, so further ones are dropped and counted");
    }
    return fits;
  }

  private void warn(String what) {
    err.println(Diagnostic.warning("dropped-events", "The topic %s %s.", topic.name(), what));
  }

  private void send(byte[] value, int places) {
    try {
      var _ =
          producer.send(
              new ProducerRecord<>(topic.name(), key, value),
              (_, failure) -> ended(places, failure));
    } catch (KafkaException | IllegalStateException e) {
      ended(places, e);
    }
  }

  private void ended(int places, Exception failure) {
    if (failure == null) {
      delivered.incrementAndGet();
    } else if (!sender.isShutdown() && !isRefused.getAndSet(true)) {
      err.println(Diagnostic.warning("write-refused", topic.refusal(failure).getMessage()));
    }
    room.release(places);
  }

  /** Does not wait for the brokers, because a camera's frames would pile up. */
  @Override
  public void flush() {}

  /**
   * Waits for the records as long as some arrive.
   *
   * @throws UserError if a record was not delivered
   */
  @Override
  public void close() {
    try {
      for (long before = -1; before < delivered.get() && !sender.isShutdown(); ) {
        before = delivered.get();
        if (room.tryAcquire(LIMIT, source.lastChance.toMillis(), TimeUnit.MILLISECONDS)) {
          break;
        }
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    sender.shutdownNow();
    producer.close(Duration.ZERO);
    long lost = written - delivered.get();
    if (lost > 0) {
      throw UserError.failed(
          "%s did not reach the topic %s.", Figures.count(lost, "record"), topic.name());
    }
  }
}
