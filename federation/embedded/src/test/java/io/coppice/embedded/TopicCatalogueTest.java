package io.coppice.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.schemas.TopicCatalogue.MismatchException;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.server.policy.CreateTopicPolicy;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Creates the topics on a broker. Every test has its own prefix. */
@Tag("slow")
class TopicCatalogueTest {

  private static final Sizing SMALL = new Sizing(3, 2, Optional.empty());

  @TempDir static Path temp;
  private static EmbeddedBroker broker;
  private static Admin admin;

  @BeforeAll
  static void start() {
    broker =
        EmbeddedBroker.start(
            temp,
            0,
            settings ->
                settings.put("create.topic.policy.class.name", SmallRecords.class.getName()));
    admin = Admin.create(Map.of("bootstrap.servers", broker.bootstrap()));
  }

  /** Refuses topics for records of more than 8 MiB, or with a codec, as some clusters do. */
  public static final class SmallRecords implements CreateTopicPolicy {

    @Override
    public void configure(Map<String, ?> configs) {}

    @Override
    public void validate(RequestMetadata request) {
      if (request.topic().matches("(hosted|managed)\\..*")
          && Integer.parseInt(request.configs().get("max.message.bytes")) > 8 << 20) {
        throw new PolicyViolationException("max.message.bytes must be at most 8 MiB");
      }
      if (request.topic().startsWith("managed.")
          && request.configs().containsKey("compression.type")) {
        throw new PolicyViolationException("compression.type cannot be set");
      }
    }

    @Override
    public void close() {}
  }

  @AfterAll
  static void stop() {
    admin.close();
    broker.close();
  }

  @Test
  void createsOnlyMissingTopics() throws Exception {
    TopicCatalogue catalogue = new TopicCatalogue("once.");
    assertThat(catalogue.ensure(admin, SMALL)).isEqualTo(SMALL);
    for (Topic topic : Topic.values()) {
      assertThat(TestLog.topics(broker.bootstrap())).contains("once." + topic.suffix());
      assertThat(partitions("once." + topic.suffix()))
          .isEqualTo(topic.partitioning() == Topic.Partitioning.BY_SHARD ? 3 : 2);
    }
    // Asked for more partitions, it reports the existing ones.
    assertThat(catalogue.ensure(admin, Sizing.DEFAULT)).isEqualTo(SMALL);
    assertThat(catalogue.check(admin, Duration.ZERO)).isEqualTo(SMALL);
  }

  @Test
  void concurrentCallersAgree() throws Exception {
    List<Callable<Sizing>> callers = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      callers.add(
          () -> {
            try (Admin own = Admin.create(Map.of("bootstrap.servers", broker.bootstrap()))) {
              return new TopicCatalogue("crowd.").ensure(own, SMALL);
            }
          });
    }
    try (ExecutorService crowd = Executors.newVirtualThreadPerTaskExecutor()) {
      for (Future<Sizing> sizing : crowd.invokeAll(callers)) {
        assertThat(sizing.get()).isEqualTo(SMALL);
      }
    }
  }

  @Test
  void rejectsDifferentPartitionCounts() throws Exception {
    create("uneven.updates", 3, Topic.UPDATES.configs());
    create("uneven.aggregates", 5, Topic.AGGREGATES.configs());
    assertThatThrownBy(() -> new TopicCatalogue("uneven.").ensure(admin, SMALL))
        .isInstanceOf(MismatchException.class)
        .hasMessage(
            "Topic uneven.aggregates: 5 partitions; there must be 3, as in uneven.updates.");
  }

  @Test
  void rejectsCompactedAuditTopics() throws Exception {
    create("lossy.updates", 3, with(Topic.UPDATES, "cleanup.policy", "compact"));
    assertThatThrownBy(() -> new TopicCatalogue("lossy.").ensure(admin, SMALL))
        .isInstanceOf(MismatchException.class)
        .hasMessage("Topic lossy.updates: cleanup.policy is compact; it must be delete.");
  }

  @Test
  void rejectsAuditTopicsWithRetention() throws Exception {
    create("short.rounds", 2, with(Topic.ROUNDS, "retention.ms", "1000"));
    assertThatThrownBy(() -> new TopicCatalogue("short.").ensure(admin, SMALL))
        .isInstanceOf(MismatchException.class)
        .hasMessage("Topic short.rounds: retention.ms is 1000; it must be -1, or at least a year.");
  }

  @Test
  void rejectsTopicsThatAreTooSmallForTheirRecords() throws Exception {
    create("narrow.masks", 2, with(Topic.MASKS, "max.message.bytes", "1000000"));
    assertThatThrownBy(() -> new TopicCatalogue("narrow.").ensure(admin, SMALL))
        .isInstanceOf(MismatchException.class)
        .hasMessage(
            "Topic narrow.masks: max.message.bytes is 1000000; it must be at least 1048576.");
  }

  @Test
  void reportsAllMismatchesAtOnceAlsoThoseOfChangelogs() throws Exception {
    create("many.runs", 2, with(Topic.RUNS, "retention.ms", "1000"));
    create("many.rounds", 2, with(Topic.ROUNDS, "retention.ms", "1000"));
    create("many.app-store-changelog", 5, Map.of());
    assertThatThrownBy(() -> ofAggregator("many.", new ArrayList<>()).ensure(admin, SMALL))
        .isInstanceOf(MismatchException.class)
        .hasMessage(
            "Topic many.app-store-changelog: 5 partitions; there must be 2, as in many.runs."
                + " Topics many.runs, many.rounds: retention.ms is 1000; it must be -1, or at"
                + " least a year."
                + " Topic many.app-store-changelog: cleanup.policy is delete; it must be compact.");
  }

  @Test
  void acceptsTenYearsWithAWarningAndAWeekForRejects() throws Exception {
    String tenYears = String.valueOf(Duration.ofDays(3650).toMillis());
    create("decade.rounds", 2, with(Topic.ROUNDS, "retention.ms", tenYears));
    create("decade.rejects", 3, with(Topic.REJECTS, "retention.ms", "604800000"));
    List<Diagnostic> warnings = new ArrayList<>();

    assertThat(ofAggregator("decade.", warnings).ensure(admin, SMALL)).isEqualTo(SMALL);

    assertThat(warnings)
        .extracting(Diagnostic::text)
        .containsExactly(
            "Topic decade.rounds: records expire after 3650 days (retention.ms), so export the"
                + " bundles of runs before then.");
  }

  /** One broker cannot hold two replicas, which shows that they were asked for. */
  @Test
  void changelogsGetTheReplicationAndThePartitionsOfTheirInputs() throws Exception {
    new TopicCatalogue("state.").ensure(admin, SMALL);
    TopicCatalogue catalogue = ofAggregator("state.", new ArrayList<>());

    assertThatThrownBy(() -> catalogue.ensure(admin, SMALL.orReplicated(Optional.of((short) 2))))
        .hasMessageContainingAll("state.app-store-changelog cannot be created", "2 time(s)");
    assertThat(catalogue.ensure(admin, Sizing.DEFAULT)).isEqualTo(SMALL);
    assertThat(partitions("state.app-store-changelog")).isEqualTo(2);
  }

  private static TopicCatalogue ofAggregator(String prefix, List<Diagnostic> warnings) {
    var changelog =
        TopicCatalogue.Entry.changelog(prefix + "app", "store", Topic.Partitioning.BY_RUN);
    return TopicCatalogue.ofAggregator(prefix, List.of(changelog), warnings::add);
  }

  private static Map<String, String> with(Topic topic, String key, String value) {
    Map<String, String> configs = new HashMap<>(topic.configs());
    configs.put(key, value);
    return configs;
  }

  @Test
  void takesSmallerRecordsWhereTheClusterWantsThem() throws Exception {
    Sizing found = new TopicCatalogue("hosted.").ensure(admin, SMALL);
    assertThat(found).isEqualTo(new Sizing(3, 2, Optional.empty(), 8 << 20));
  }

  @Test
  void warnsWhereTheClusterKeepsRecordsCompressed() throws Exception {
    List<Diagnostic> warnings = new ArrayList<>();

    Sizing found = ofAggregator("managed.", warnings).ensure(admin, SMALL);

    assertThat(found).isEqualTo(new Sizing(3, 2, Optional.empty(), 8 << 20));
    assertThat(warnings)
        .singleElement()
        .extracting(Diagnostic::text)
        .asString()
        .contains("managed.updates", "compression.type is producer, not uncompressed");
  }

  @Test
  void compressionCannotHideARecordThatIsTooLargeForReaders() throws Exception {
    new TopicCatalogue("bomb.").ensure(admin, new Sizing(3, 2, Optional.empty(), 1 << 20));
    Map<String, Object> settings =
        Map.of(
            "bootstrap.servers",
            broker.bootstrap(),
            "compression.type",
            "gzip",
            "max.request.size",
            8 << 20);

    try (var partner =
        new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
      partner.send(new ProducerRecord<>("bomb.updates", new byte[1 << 19])).get();
      assertThatThrownBy(
              () -> partner.send(new ProducerRecord<>("bomb.updates", new byte[4 << 20])).get())
          .hasCauseInstanceOf(RecordTooLargeException.class);
    }
  }

  @Test
  void newTopicGetsThePartitionCountOfTheOthers() throws Exception {
    TopicCatalogue catalogue = new TopicCatalogue("older.");
    catalogue.ensure(admin, SMALL);
    admin.deleteTopics(List.of("older.commands", "older.internal.digests")).all().get();
    while (TestLog.topics(broker.bootstrap()).contains("older.commands")) {
      Thread.sleep(50);
    }
    assertThat(catalogue.ensure(admin, Sizing.DEFAULT)).isEqualTo(SMALL);
    assertThat(partitions("older.commands")).isEqualTo(2);
  }

  @Test
  void doesNotCheckTheRetentionOfInternalTopics() throws Exception {
    TopicCatalogue catalogue = new TopicCatalogue("checked.");
    catalogue.ensure(admin, SMALL);
    ConfigResource closes =
        new ConfigResource(ConfigResource.Type.TOPIC, "checked.internal.closes");
    ConfigEntry hour = new ConfigEntry("retention.ms", "3600000");
    admin
        .incrementalAlterConfigs(
            Map.of(closes, List.of(new AlterConfigOp(hour, AlterConfigOp.OpType.SET))))
        .all()
        .get();
    awaitRetention("checked.internal.closes", "3600000");
    assertThat(catalogue.check(admin, Duration.ZERO)).isEqualTo(SMALL);
    assertThat(retention("checked.internal.closes")).isEqualTo("3600000");
  }

  /** A broker shows a new configuration a moment after the controller confirmed it. */
  private static void awaitRetention(String topic, String expected) throws Exception {
    long giveUp = System.nanoTime() + Await.LIMIT.toNanos();
    while (!retention(topic).equals(expected) && System.nanoTime() < giveUp) {
      Thread.sleep(20);
    }
    assertThat(retention(topic)).as(topic).isEqualTo(expected);
  }

  private static String retention(String topic) throws Exception {
    ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    return admin
        .describeConfigs(List.of(resource))
        .all()
        .get()
        .get(resource)
        .get("retention.ms")
        .value();
  }

  private static void create(String name, int partitions, Map<String, String> configs)
      throws Exception {
    TestLog.create(broker.bootstrap(), new NewTopic(name, partitions, (short) 1).configs(configs));
  }

  private static int partitions(String topic) throws Exception {
    return admin
        .describeTopics(List.of(topic))
        .allTopicNames()
        .get()
        .get(topic)
        .partitions()
        .size();
  }
}
