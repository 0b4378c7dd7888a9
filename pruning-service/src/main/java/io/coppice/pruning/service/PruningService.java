package io.coppice.pruning.service;

import io.coppice.data.Dataset;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.Topic;
import io.coppice.service.Health;
import io.coppice.service.RestartingWorker;
import io.coppice.service.RunService;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prunes the runs that fall to this instance. A consumer group over {@code runs} spreads them over
 * all instances, and hands them on when one goes. Each run has a {@link RunPublisher}, and a {@link
 * CentralEvaluator} if this instance has a test set.
 */
public final class PruningService extends RunService {

  private static final Logger LOG = LoggerFactory.getLogger(PruningService.class);
  private static final int SESSION_TIMEOUT_MILLIS = 10_000;

  /** Held-out data for runs that are evaluated centrally. */
  public interface TestData {
    /**
     * Returns the reader of a run's test data, which the evaluator preprocesses; empty if this
     * instance does not evaluate the run.
     */
    Optional<Supplier<Dataset>> of(TrainingPlan run);

    /** Gives every run this test set. Without one, no run is evaluated. */
    static TestData always(Optional<Dataset> test) {
      return run -> test.map(data -> () -> data);
    }
  }

  private final Optional<String> instanceId;
  private final TestData testData;
  private final PruningMetrics metrics;
  private final Semaphore historyReaders = new Semaphore(RunWorker.HISTORY_READERS, true);

  /** Whether the group has given this instance its share of the runs. */
  private volatile boolean ready;

  /**
   * Prepares an instance; {@link #start} joins the consumer group.
   *
   * @param instanceId names this instance for static group membership, so that it gets its runs
   *     back at once after a restart; empty for a dynamic member
   * @param registry gets the meters of masks, rounds and evaluations
   */
  public PruningService(
      EventLog log, Optional<String> instanceId, TestData testData, MeterRegistry registry) {
    super("pruning", log, registry);
    this.instanceId = instanceId;
    this.testData = testData;
    this.metrics = new PruningMetrics(registry);
  }

  /**
   * The instance is ready once the group has assigned it its runs, and as long as no work is
   * failing.
   */
  @Override
  public Health health() {
    return new Health(true, ready && faults().isEmpty(), super.health().details(), faults());
  }

  /** Returns no workers if this instance refuses the definition, or lacks its policy. */
  @Override
  protected List<RestartingWorker<?>> workers(RunDefinition defined) {
    TrainingPlans.refusal(defined).map(RefusedRun::sentence).ifPresent(LOG::error);
    return TrainingPlans.of(defined).map(this::workersOf).orElse(List.of());
  }

  private List<RestartingWorker<?>> workersOf(TrainingPlan run) {
    try (RunContext _ = RunContext.of(run.id())) {
      MaskPolicy.of(run.definition());
      LOG.info("run {}: looking after it", run.id());
    } catch (IllegalArgumentException e) {
      LOG.error("run {} cannot be pruned here: {}", run.id(), e.getMessage());
      return List.of();
    }
    List<RestartingWorker<?>> workers = new ArrayList<>();
    workers.add(
        worker("publisher-", run, () -> new RunPublisher(log, run, metrics, historyReaders)));
    Optional<Supplier<Dataset>> testSet = testData.of(run);
    if (testSet.isPresent()
        && run.hasLayers()
        && run.definition().getEvaluation().getMode() == EvaluationMode.CENTRAL) {
      workers.add(
          worker(
              "evaluator-",
              run,
              () -> new CentralEvaluator(log, run, metrics, historyReaders, testSet.get())));
    }
    return workers;
  }

  private RestartingWorker<RunWorker> worker(
      String task, TrainingPlan run, Supplier<RunWorker> work) {
    return new RestartingWorker<>(task + run.id(), () -> RunContext.of(run.id()), work, failures);
  }

  @Override
  protected RestartingWorker.Work finder() {
    return new GroupMember();
  }

  /** Follows the topic {@code runs} as a member of the group that shares the runs. */
  private final class GroupMember extends RestartingWorker.Work
      implements ConsumerRebalanceListener {
    private KafkaConsumer<String, byte[]> consumer;
    private int partitions;

    @Override
    public void run() {
      Map<String, Object> settings = log.cluster().forFollowing().reader();
      settings.put("group.id", log.cluster().topicPrefix() + "pruning-service");
      settings.put("auto.offset.reset", "earliest");
      settings.putIfAbsent("session.timeout.ms", SESSION_TIMEOUT_MILLIS);
      instanceId.ifPresent(id -> settings.put("group.instance.id", id));
      try (var open =
          new KafkaConsumer<String, byte[]>(
              settings, new StringDeserializer(), new ByteArrayDeserializer())) {
        consumer = open;
        String topic = log.cluster().name(Topic.RUNS);
        partitions = consumer.partitionsFor(topic).size();
        consumer.subscribe(List.of(topic), this);
        while (!stopped) {
          consumer
              .poll(POLL)
              .forEach(record -> take(LogReader.Entry.of(Topic.RUNS, record), partitions));
          metrics.forgetAllBut(activeRunIds());
          if (ready && consumer.assignment().stream().allMatch(this::isRead)) {
            progressed();
          }
        }
      } finally {
        ready = false;
        forget(runs());
      }
    }

    private boolean isRead(TopicPartition partition) {
      return consumer.currentLag(partition).equals(OptionalLong.of(0));
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
      consumer.seekToBeginning(assigned);
      ready = true;
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
      Set<Integer> numbers =
          revoked.stream().map(TopicPartition::partition).collect(Collectors.toSet());
      forget(
          runs().stream()
              .filter(run -> numbers.contains(LogKeys.runPartition(run, partitions)))
              .toList());
    }

    private void forget(Collection<String> runs) {
      List<String> released = List.copyOf(runs);
      release(released);
      released.forEach(metrics::forget);
    }
  }
}
