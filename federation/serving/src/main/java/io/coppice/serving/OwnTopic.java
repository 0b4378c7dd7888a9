package io.coppice.serving;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.schemas.ClientConfigFile;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListOffsetsResult.ListOffsetsResultInfo;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A topic in the partner's own Kafka cluster. Its address must name the brokers. Defaults and
 * environment variables are ignored, so that rows cannot reach the coalition's cluster by accident.
 */
public record OwnTopic(String brokers, String name, ClientConfigFile config) {

  private static final String BROKER = "[\\w.\\[\\]:-]+:\\d{1,5}";
  private static final Pattern ADDRESS =
      Pattern.compile("(?i)kafka://(%1$s(?:,%1$s)*)/([\\w.-]{1,249})".formatted(BROKER));

  private static final int ANSWER_MILLIS = 15_000;

  /**
   * Reads an address such as {@code kafka://localhost:9092/stays}.
   *
   * @param properties a file of client properties
   * @throws UserError if the address or the file is wrong
   */
  public static OwnTopic of(String option, String address, Optional<Path> properties) {
    Matcher parts = ADDRESS.matcher(address);
    if (!parts.matches()) { // the address may hold a password, so it is not repeated
      throw UserError.badInput(
          "%s: Write a topic as kafka://HOST:PORT/TOPIC. User and password go into the file of"
              + " --kafka-config.",
          option);
    }
    return new OwnTopic(
        parts.group(1),
        parts.group(2),
        properties
            .map(file -> UserError.reading("--kafka-config", () -> ClientConfigFile.read(file)))
            .orElse(ClientConfigFile.NONE));
  }

  /** The user's client properties, on top of some defaults. */
  Map<String, Object> settings(Map<String, ?> defaults) {
    Map<String, Object> settings = new HashMap<>(defaults);
    settings.putAll(cluster().kafka());
    return settings;
  }

  private ClusterConfig cluster() {
    return config.cluster(brokers, "", "");
  }

  /**
   * @param id distinguishes a topic from an earlier one with the same name; zero if it was just
   *     created
   */
  record Description(Uuid id, int partitions) {}

  /**
   * Asks the brokers for the topic.
   *
   * @throws UserError if it is missing, or the brokers refuse or do not answer
   */
  Description describe() throws InterruptedException {
    return ask(this::describe);
  }

  private Description describe(Admin admin) throws ExecutionException, InterruptedException {
    TopicDescription found = admin.describeTopics(List.of(name)).allTopicNames().get().get(name);
    return new Description(found.topicId(), found.partitions().size());
  }

  /** Like {@link #describe()}, but creates a missing topic. */
  Description create(int partitions, PrintWriter err) throws InterruptedException {
    return ask(
        admin -> {
          Set<String> topics = admin.listTopics().names().get();
          if (topics.contains(Topic.RUNS.name(ClusterConfig.DEFAULT_TOPIC_PREFIX))) {
            err.println(
                Diagnostic.warning(
                    "shared-broker",
                    "%s also holds a coalition's log, so its operator may read %s.",
                    brokers,
                    name));
          }
          if (topics.contains(name)) {
            return describe(admin);
          }
          NewTopic topic = new NewTopic(name, Optional.of(partitions), Optional.empty());
          admin.createTopics(List.of(topic)).all().get();
          err.printf("Created the topic %s.%n", name);
          return new Description(Uuid.ZERO_UUID, partitions);
        });
  }

  /**
   * The topic's {@code cleanup.policy}, such as "compact,delete"; empty if this client cannot read
   * it.
   */
  String cleanupPolicy() throws InterruptedException {
    ConfigResource topic = new ConfigResource(ConfigResource.Type.TOPIC, name);
    try {
      return ask(admin -> admin.describeConfigs(List.of(topic)).all().get())
          .get(topic)
          .get("cleanup.policy")
          .value();
    } catch (UserError _) {
      return "";
    }
  }

  /** Where the partitions end, including the records of open transactions. */
  Map<TopicPartition, ListOffsetsResultInfo> ends(List<TopicPartition> partitions)
      throws InterruptedException {
    Map<TopicPartition, OffsetSpec> latest = new HashMap<>();
    partitions.forEach(partition -> latest.put(partition, OffsetSpec.latest()));
    return ask(admin -> admin.listOffsets(latest).all().get());
  }

  /**
   * A consumer of committed records. It has no group, even if the properties name one.
   *
   * @param overrides replace settings of {@link ClusterConfig#reader}
   */
  KafkaConsumer<byte[], byte[]> newReader(Map<String, ?> overrides) {
    Map<String, Object> settings = cluster().reader();
    settings.putAll(overrides);
    settings.keySet().removeIf(key -> key.startsWith("group."));
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  private interface Request<T> {
    T send(Admin admin) throws ExecutionException, InterruptedException;
  }

  private <T> T ask(Request<T> request) throws InterruptedException {
    try (Admin admin = Admin.create(cluster().admin(ANSWER_MILLIS))) {
      return request.send(admin);
    } catch (ExecutionException | KafkaException e) {
      throw switch (Failures.root(e)) {
        case TopicExistsException _, UnknownTopicOrPartitionException _ ->
            UserError.notYet(e, "The topic %s is not available at %s.", name, brokers);
        case TimeoutException _ ->
            UserError.notYet(
                e,
                "No Kafka broker answers at %s. If it needs TLS or a password, name a file of"
                    + " client properties with --kafka-config.",
                brokers);
        default -> refusal(e);
      };
    }
  }

  UserError refusal(Exception failure) {
    return UserError.failed(
        failure,
        "The topic %s at %s cannot be used: %s",
        name,
        brokers,
        UserError.sentence(Failures.root(failure)));
  }
}
