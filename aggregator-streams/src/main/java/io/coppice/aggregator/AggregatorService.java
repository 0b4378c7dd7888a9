package io.coppice.aggregator;

import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.records.InputRecords;
import io.coppice.aggregator.task.KafkaHistory;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.Health;
import io.coppice.service.Service;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.kafka.KafkaStreamsMetrics;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.TopicConfig;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.UnknownServerException;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.CloseOptions.GroupMembershipOperation;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.ThreadMetadata;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An aggregator instance: the topology in Kafka Streams, with exactly-once processing. */
public final class AggregatorService implements Service {

  /** The name of the threads that {@link #abandon} ends. The log omits their errors. */
  public static final String ABANDONED_THREAD = "abandoned";

  private static final Logger log = LoggerFactory.getLogger(AggregatorService.class);

  /**
   * Records may have 16 MiB and usually have 256 KiB. Kafka's default of 1000 records per partition
   * would need 250 MB.
   */
  private static final int BUFFERED_RECORDS = 16;

  /**
   * High, because the records in {@code checks} are small and many. For large records, the bytes of
   * a fetch are the limit.
   */
  private static final int MAX_POLL_RECORDS = 512;

  /** Limits the bytes per partition on the heap. A larger record is still fetched (KIP-74). */
  private static final int PARTITION_FETCH_BYTES = 1 << 20;

  private static final int FETCH_BYTES = 8 << 20;

  /**
   * Size of the state stores' cache. The coordinator changes an entry several times per update, and
   * only the last value is written.
   */
  private static final long CACHE_BYTES = 4 << 20;

  /** With Kafka's default of 45 s, a dead instance would stop its runs for that long. */
  private static final Duration SESSION_TIMEOUT = Duration.ofSeconds(10);

  /**
   * A new instance takes a task at once if it has to restore at most this many records, which takes
   * seconds. With Kafka's defaults, it would get two tasks every ten minutes.
   */
  private static final long QUICK_RESTORE_RECORDS = 1_000_000;

  /**
   * How often Streams checks whether a new instance has restored a large task in the background.
   * Kafka allows no shorter interval.
   */
  private static final Duration WARM_UP_PROBE = Duration.ofMinutes(1);

  /** How often the health check asks the brokers, and how long they may take to answer. */
  private static final Duration PROBE_INTERVAL = Duration.ofSeconds(15);

  /**
   * A transaction that stays open longer counts as a fault. Brokers abort it sooner, unless its
   * writer has raised the default timeout.
   */
  private static final Duration MAX_OPEN_TRANSACTION = Duration.ofSeconds(75);

  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(30);

  private final LogSerdes serdes;
  private final String topicPrefix;
  private final KafkaStreams streams;
  private final Telemetry telemetry;
  private final KafkaPacing pacing;
  private final Admin admin;
  private final CountDownLatch closing = new CountDownLatch(1);

  private final BrokerProbe probe;

  /** Null until {@link #showClients} is called. */
  private KafkaStreamsMetrics clientMetrics;

  private final GroupMembershipOperation whenClosed;
  private final AtomicReference<Throwable> failure = new AtomicReference<>();

  /** Whether this instance has ever had its share of the work, with its stores restored. */
  private volatile boolean hasRun;

  /** Whether the tasks of that share have also finished their start. */
  private volatile boolean hasStarted;

  /**
   * Creates an instance; {@link #start} starts it.
   *
   * @param partitions the topics' actual partitions, from {@link io.coppice.schemas.TopicCatalogue}
   */
  public AggregatorService(
      AggregatorConfig config, Sizing partitions, LogSerdes serdes, MeterRegistry meters) {
    ClusterConfig cluster = config.cluster();
    this.serdes = serdes;
    this.topicPrefix = cluster.topicPrefix();
    this.whenClosed =
        config.instanceId().isPresent()
            ? GroupMembershipOperation.REMAIN_IN_GROUP
            : GroupMembershipOperation.LEAVE_GROUP;
    this.telemetry = new Telemetry(meters);
    this.pacing = new KafkaPacing(config.threads(), telemetry.fences());
    Properties settings = settings(config);
    settings.put(
        StreamsConfig.topicPrefix(TopicConfig.MAX_MESSAGE_BYTES_CONFIG), partitions.recordBytes());

    this.admin = Admin.create(cluster.kafka());
    this.probe =
        new BrokerProbe(admin, inputs(cluster, partitions), PROBE_INTERVAL, MAX_OPEN_TRANSACTION);
    TaskSetup setup =
        new TaskSetup(
            cluster.topicPrefix(),
            serdes,
            partitions,
            () -> new KafkaHistory(cluster, admin, config.applicationId()),
            pacing,
            telemetry);
    try {
      boolean isOnDisk = config.stateDirectory().isPresent();
      Topology topology = AggregatorTopology.build(new Topology(), setup, isOnDisk);
      this.streams = new KafkaStreams(topology, settings, pacing);
    } catch (RuntimeException e) {
      admin.close(Duration.ZERO);
      throw e;
    }
    telemetry.instance(
        () -> streams.state() == KafkaStreams.State.RUNNING && !pacing.isHolding(),
        partitions.shardPartitions());
    streams.setUncaughtExceptionHandler(this::onFailure);
    streams.setStateListener(
        (now, before) -> {
          log.info("The aggregator is {} (was {})", now, before);
          if (now == KafkaStreams.State.RUNNING) {
            hasRun = true;
          }
        });
  }

  private static List<TopicPartition> inputs(ClusterConfig cluster, Sizing partitions) {
    List<TopicPartition> inputs = new ArrayList<>();
    for (Topic topic : Topic.values()) {
      if (InputRecords.BY_SHARD.contains(topic) || InputRecords.BY_RUN.contains(topic)) {
        IntStream.range(0, partitions.partitions(topic.partitioning()))
            .forEach(partition -> inputs.add(new TopicPartition(cluster.name(topic), partition)));
      }
    }
    return inputs;
  }

  /** Our defaults, then the user's client properties, then the values of {@code config}. */
  static Properties settings(AggregatorConfig config) {
    Properties settings = defaults(config);
    settings.putAll(config.cluster().kafka());
    settings.put(StreamsConfig.APPLICATION_ID_CONFIG, config.applicationId());
    settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
    config
        .stateDirectory()
        .ifPresent(path -> settings.put(StreamsConfig.STATE_DIR_CONFIG, path.toString()));
    settings.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, config.threads());
    settings.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, config.commitInterval().toMillis());
    settings.put(StreamsConfig.NUM_STANDBY_REPLICAS_CONFIG, config.standbyReplicas());
    config
        .instanceId()
        .ifPresent(
            id ->
                settings.put(
                    StreamsConfig.mainConsumerPrefix(ConsumerConfig.GROUP_INSTANCE_ID_CONFIG), id));
    return settings;
  }

  /**
   * Returns our defaults for Kafka Streams. No key has a prefix such as {@code consumer.}, because
   * that would override the user's unprefixed key.
   */
  private static Properties defaults(AggregatorConfig config) {
    Properties settings = new Properties();
    if (config.standbyReplicas() == 0) { // otherwise Streams should prefer a standby replica
      settings.put(StreamsConfig.ACCEPTABLE_RECOVERY_LAG_CONFIG, QUICK_RESTORE_RECORDS);
    }
    settings.put(StreamsConfig.MAX_WARMUP_REPLICAS_CONFIG, Integer.MAX_VALUE);
    settings.put(StreamsConfig.PROBING_REBALANCE_INTERVAL_MS_CONFIG, WARM_UP_PROBE.toMillis());
    if (!config.cluster().clientProperties().containsKey("cache.max.bytes.buffering")) {
      settings.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, CACHE_BYTES); // the newer key
    }
    settings.put(StreamsConfig.ROCKSDB_CONFIG_SETTER_CLASS_CONFIG, SmallRocksDb.class);
    settings.put(StreamsConfig.BUFFERED_RECORDS_PER_PARTITION_CONFIG, BUFFERED_RECORDS);
    settings.put(ConsumerConfig.MAX_POLL_RECORDS_CONFIG, MAX_POLL_RECORDS);
    settings.put(ConsumerConfig.MAX_PARTITION_FETCH_BYTES_CONFIG, PARTITION_FETCH_BYTES);
    settings.put(ConsumerConfig.FETCH_MAX_BYTES_CONFIG, FETCH_BYTES);
    settings.put(ProducerConfig.MAX_REQUEST_SIZE_CONFIG, Topic.MAX_RECORD_BYTES);
    settings.put(ProducerConfig.BATCH_SIZE_CONFIG, ClusterConfig.BATCH_BYTES);
    // A broker that still ends the last transaction refuses the first batch of the next one.
    // Batches sent after it would be out of order, and the broker logs a stack trace for each.
    settings.put(ProducerConfig.MAX_IN_FLIGHT_REQUESTS_PER_CONNECTION, 1);
    settings.put(ProducerConfig.RETRY_BACKOFF_MS_CONFIG, ClusterConfig.FIRST_RETRY_MILLIS);
    if (config.instanceId().isEmpty()) { // static members keep the default, to allow a restart
      settings.put(
          ConsumerConfig.SESSION_TIMEOUT_MS_CONFIG, Math.toIntExact(SESSION_TIMEOUT.toMillis()));
    }
    return settings;
  }

  /**
   * Starts the threads and returns at once.
   *
   * @throws SchemaRegistry.RegistryException if the registry does not answer, refuses our schemas,
   *     or belongs to another log
   */
  public void start() {
    serdes.registerAll(topicPrefix);
    streams.start();
  }

  /** Publishes the metrics of Kafka's clients ({@code kafka.*}). */
  public void showClients(MeterRegistry meters) {
    clientMetrics = new KafkaStreamsMetrics(streams);
    clientMetrics.bindTo(meters);
  }

  /**
   * Reports the health without waiting for the brokers. The instance is alive until it fails for
   * good or is closed. It is ready once its tasks are restored, unless it has a fault or the
   * brokers are silent for 15 s.
   */
  @Override
  public Health health() {
    KafkaStreams.State state = streams.state();
    List<String> faults = new ArrayList<>(telemetry.faults());
    Optional.ofNullable(failure.get())
        .map(error -> UserError.sentence(Failures.root(error)))
        .ifPresent(cause -> faults.add("The aggregator has stopped: " + cause));
    faults.addAll(probe.faults());
    boolean alive = failure.get() == null && !state.hasStartedOrFinishedShuttingDown();
    if (hasRun && !pacing.isHolding()) {
      hasStarted = true;
    }
    boolean hasWork = hasStarted && state.isRunningOrRebalancing();
    return new Health(
        alive, alive && hasWork && faults.isEmpty(), Map.of("state", state.name()), faults);
  }

  /**
   * Commits and stops the threads. An instance without a name leaves the group, so that another one
   * takes over at once. A named instance keeps its work for the time of a restart.
   */
  @Override
  public void close() {
    closing.countDown();
    if (clientMetrics != null) {
      clientMetrics.close();
    }
    // Without this, Streams never leaves the group, which then waits 45 s for a dead instance.
    if (!streams.close(
        CloseOptions.timeout(CLOSE_TIMEOUT).withGroupMembershipOperation(whenClosed))) {
      log.warn("The aggregator has not stopped within {} s", CLOSE_TIMEOUT.toSeconds());
    }
    pacing.close();
    admin.close(Duration.ZERO);
  }

  /**
   * Stops without a last commit, because the broker is gone for good. Kafka's producer would wait
   * for it forever, so the stream threads are interrupted until they end.
   */
  void abandon() throws InterruptedException {
    List<String> names =
        streams.metadataForLocalThreads().stream().map(ThreadMetadata::threadName).toList();
    List<Thread> threads = new ArrayList<>();
    for (Thread thread : Thread.getAllStackTraces().keySet()) {
      if (names.contains(thread.getName())) {
        threads.add(thread);
      }
      if (names.stream().anyMatch(thread.getName()::contains)) { // includes their producers
        thread.setName(ABANDONED_THREAD);
      }
    }
    closing.countDown();
    streams.close(Duration.ZERO);
    for (Thread thread : threads) {
      while (!thread.join(Duration.ofMillis(100))) {
        thread.interrupt();
      }
    }
  }

  private StreamThreadExceptionResponse onFailure(Throwable error) {
    if (isTransient(error)) {
      Duration pause = telemetry.threadFailed(Failures.rootMessage(error));
      log.warn(
          "The aggregator retries in {} s: {}", pause.toSeconds(), Failures.rootMessage(error));
      log.debug("The thread's failure", error);
      try {
        if (closing.await(pause.toMillis(), TimeUnit.MILLISECONDS)) {
          return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        }
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
      }
      return StreamThreadExceptionResponse.REPLACE_THREAD;
    }
    failure.set(error);
    log.error("The aggregator stops: {}", Failures.rootMessage(error), error);
    return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
  }

  /**
   * Whether a retry may help. That is so if broker or registry did not answer, or if the broker
   * aborted a transaction at the moment when we committed it. A new thread resumes at the last
   * commit.
   */
  static boolean isTransient(Throwable error) {
    for (Throwable e = error; e != null; e = e.getCause()) {
      if (e instanceof RetriableException
          || e instanceof SchemaRegistry.RegistryException
          || e instanceof UnknownServerException
          || e instanceof InvalidTxnStateException
          || isUnclassified(e)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Whether an error is a plain {@code KafkaException} without a cause. The producer throws one for
   * unknown errors, such as "Unhandled error in EndTxnResponse".
   */
  private static boolean isUnclassified(Throwable error) {
    return error.getClass() == KafkaException.class && error.getCause() == null;
  }
}
