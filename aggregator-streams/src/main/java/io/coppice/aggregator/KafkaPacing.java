package io.coppice.aggregator;

import io.coppice.aggregator.observe.Fences;
import io.coppice.aggregator.task.Pacing;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.streams.KafkaClientSupplier;

/** Paces the tasks of an instance through the clients that it supplies to Kafka Streams. */
/*
 * Streams tells a processor nothing about transactions, and cannot pause a single task.
 * KafkaStreams.pause() would stop all of them, and in Kafka 4.3, resuming a standby task throws.
 */
final class KafkaPacing implements Pacing, KafkaClientSupplier, AutoCloseable {

  /** After so long without a record, timers may go off later, so that an idle instance rests. */
  private static final Duration QUIET = Duration.ofSeconds(20);

  private static final Duration QUIET_POLL = Duration.ofSeconds(1);

  private final Fences fences;
  private final ExecutorService restorers;
  private final ExecutorService rereaders;
  private final Set<TopicPartition> held = ConcurrentHashMap.newKeySet();

  @SuppressWarnings("ThreadLocalUsage") // an instance lives as long as its stream threads
  private final ThreadLocal<MainConsumer> consumer = new ThreadLocal<>();

  @SuppressWarnings("ThreadLocalUsage")
  private final ThreadLocal<Allowance> allowance = ThreadLocal.withInitial(Allowance::new);

  /**
   * @param threads of each kind. Every thread has a consumer and the sums of a partition
   */
  KafkaPacing(int threads, Fences fences) {
    this.fences = fences;
    this.restorers = pool("aggregator-restore-", threads);
    this.rereaders = pool("aggregator-reread-", threads);
  }

  private static ExecutorService pool(String name, int threads) {
    return Executors.newFixedThreadPool(
        threads, Thread.ofPlatform().name(name, 1).daemon().factory());
  }

  @Override
  public void restore(Runnable work) {
    restorers.execute(work);
  }

  @Override
  public void reread(Runnable work) {
    rereaders.execute(work);
  }

  @Override
  public void hold(Collection<TopicPartition> inputs) {
    held.addAll(inputs);
  }

  @Override
  public void release(Collection<TopicPartition> inputs) {
    held.removeAll(inputs);
    consumer.get().resume(inputs.stream().filter(consumer.get().assignment()::contains).toList());
  }

  /** Whether a task has not finished its start. */
  boolean isHolding() {
    return !held.isEmpty();
  }

  @Override
  public boolean claim(long bytes) {
    return allowance.get().claim(bytes);
  }

  /** Streams pauses the inputs of a new task, and resumes them after its {@code init()}. */
  private final class MainConsumer extends KafkaConsumer<byte[], byte[]> {

    private long lastBusy = System.nanoTime();

    MainConsumer(Map<String, Object> settings) {
      super(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    @Override
    public ConsumerRecords<byte[], byte[]> poll(Duration timeout) {
      consumer.set(this);
      boolean isQuiet = !timeout.isZero() && System.nanoTime() - lastBusy > QUIET.toNanos();
      ConsumerRecords<byte[], byte[]> records =
          super.poll(isQuiet ? Collections.max(List.of(timeout, QUIET_POLL)) : timeout);
      lastBusy = records.isEmpty() && !isHolding() ? lastBusy : System.nanoTime();
      return records;
    }

    @Override
    public void resume(Collection<TopicPartition> inputs) {
      super.resume(inputs.stream().filter(input -> !held.contains(input)).toList());
    }
  }

  @Override
  public Consumer<byte[], byte[]> getConsumer(Map<String, Object> settings) {
    return new MainConsumer(settings);
  }

  @Override
  public Producer<byte[], byte[]> getProducer(Map<String, Object> settings) {
    return new WatchedProducer(settings, allowance::get, fences);
  }

  @Override
  public Consumer<byte[], byte[]> getRestoreConsumer(Map<String, Object> settings) {
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  @Override
  public Consumer<byte[], byte[]> getGlobalConsumer(Map<String, Object> settings) {
    return getRestoreConsumer(settings);
  }

  @Override
  public Admin getAdmin(Map<String, Object> settings) {
    return Admin.create(settings);
  }

  @Override
  public void close() {
    restorers.shutdownNow();
    rereaders.shutdownNow();
  }
}
