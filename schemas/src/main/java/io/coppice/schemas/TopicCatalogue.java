package io.coppice.schemas;

import io.coppice.common.Failures;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/**
 * Creates missing topics and checks existing ones. Wrong partitions or a wrong clean-up policy
 * could lose evidence or misplace shards, so such topics are rejected.
 *
 * @param prefix start of all topic names, such as {@code coppice.}
 */
public record TopicCatalogue(String prefix) {

  private static final long TIMEOUT_SECONDS = 30;
  private static final Duration PAUSE = Duration.ofMillis(200);
  private static final String RETENTION = "retention.ms";

  /** A topic has a wrong configuration. The message says what it has and what it needs. */
  public static class MismatchException extends RuntimeException {
    MismatchException(String message) {
      super(message);
    }
  }

  /** A topic does not exist yet. */
  public static final class MissingException extends MismatchException {
    MissingException(String message) {
      super(message);
    }
  }

  /**
   * Number of partitions and replicas of new topics.
   *
   * @param shardPartitions partitions of topics by shard; at most this many aggregators can share
   *     the work
   * @param runPartitions partitions of topics by run; at most this many coordinators can share the
   *     runs
   * @param replication replicas of each partition; empty for the broker's default
   * @param recordBytes size of the largest record; new topics get less if the cluster refuses it
   */
  public record Sizing(
      int shardPartitions, int runPartitions, Optional<Short> replication, int recordBytes) {
    public static final Sizing DEFAULT = new Sizing(12, 4, Optional.empty());

    public Sizing(int shardPartitions, int runPartitions, Optional<Short> replication) {
      this(shardPartitions, runPartitions, replication, Topic.MAX_RECORD_BYTES);
    }

    public Sizing {
      if (shardPartitions < 1 || runPartitions < 1) {
        throw new IllegalArgumentException(
            "Topics need at least 1 partition, not "
                + Math.min(shardPartitions, runPartitions)
                + ".");
      }
    }

    int partitions(Topic topic) {
      return topic.partitioning() == Topic.Partitioning.BY_SHARD ? shardPartitions : runPartitions;
    }
  }

  /**
   * Creates missing topics and checks existing ones. Several processes may call this at once.
   *
   * @param sizing for new topics; existing ones keep their number of partitions
   * @return the actual numbers of partitions
   * @throws MismatchException if an existing topic is wrong
   */
  public Sizing ensure(Admin admin, Sizing sizing) throws InterruptedException {
    Map<Topic, Integer> present = new EnumMap<>(Topic.class);
    if (describe(admin, present).isPresent()) {
      create(admin, sizing, present);
    }
    return check(admin, Duration.ofSeconds(TIMEOUT_SECONDS));
  }

  /** New topics get as many partitions as the existing ones, whatever the sizing says. */
  private void create(Admin admin, Sizing sizing, Map<Topic, Integer> present)
      throws InterruptedException {
    Map<Topic.Partitioning, Integer> partitions = new EnumMap<>(Topic.Partitioning.class);
    present.forEach((topic, count) -> partitions.putIfAbsent(topic.partitioning(), count));
    int recordBytes = sizing.recordBytes();
    while (!create(admin, sizing, partitions, recordBytes)) {
      recordBytes /= 2;
    }
  }

  /**
   * Creates the topics that do not exist.
   *
   * @return false if the cluster has refused some, perhaps because of the size of their records
   */
  private boolean create(
      Admin admin, Sizing sizing, Map<Topic.Partitioning, Integer> partitions, int recordBytes)
      throws InterruptedException {
    List<NewTopic> wanted = new ArrayList<>();
    for (Topic topic : Topic.values()) {
      int count = partitions.getOrDefault(topic.partitioning(), sizing.partitions(topic));
      wanted.add(
          new NewTopic(topic.name(prefix), Optional.of(count), sizing.replication())
              .configs(topic.configs(recordBytes)));
    }
    boolean isDone = true;
    for (var created : admin.createTopics(wanted).values().entrySet()) {
      try {
        await(created.getValue());
      } catch (ExecutionException e) {
        boolean mayBeTooLarge =
            (e.getCause() instanceof PolicyViolationException
                    || e.getCause() instanceof InvalidConfigurationException)
                && recordBytes > Topic.MIN_RECORD_BYTES;
        if (!mayBeTooLarge && !(e.getCause() instanceof TopicExistsException)) {
          throw new IllegalStateException(
              "Topic " + created.getKey() + " cannot be created: " + e.getCause().getMessage(),
              e.getCause());
        }
        isDone &= !mayBeTooLarge;
      }
    }
    return isDone;
  }

  private ConfigResource resource(Topic topic) {
    return new ConfigResource(ConfigResource.Type.TOPIC, topic.name(prefix));
  }

  /**
   * Waits until all topics exist, and checks them as far as this client may describe them.
   *
   * @param patience how long to wait for a missing topic
   * @return the actual numbers of partitions
   * @throws MismatchException names the first topic that is still missing, or is wrong
   */
  public Sizing check(Admin admin, Duration patience) throws InterruptedException {
    long giveUp = System.nanoTime() + patience.toNanos();
    while (true) {
      try {
        return check(admin);
      } catch (MissingException e) {
        if (System.nanoTime() > giveUp) {
          throw e;
        }
        Thread.sleep(PAUSE);
      }
    }
  }

  private MissingException missing(Topic topic) {
    return new MissingException(
        "Topic " + topic.name(prefix) + " is missing; start an aggregator; it creates the topic.");
  }

  private Sizing check(Admin admin) throws InterruptedException {
    Map<Topic, Integer> partitions = new EnumMap<>(Topic.class);
    Failures.throwIf(describe(admin, partitions), this::missing);
    int byShard = sameCount(partitions, Topic.Partitioning.BY_SHARD);
    int byRun = sameCount(partitions, Topic.Partitioning.BY_RUN);
    if (byShard == 0 || byRun == 0) {
      throw new MismatchException(
          "This user may not describe topics that start with " + prefix + ".");
    }
    int recordBytes = checkConfigs(admin, partitions.keySet());
    return new Sizing(byShard, byRun, Optional.empty(), recordBytes);
  }

  /**
   * Describes the topics that exist, as far as this client may.
   *
   * @param partitions gets their numbers of partitions
   * @return the first missing topic
   */
  private Optional<Topic> describe(Admin admin, Map<Topic, Integer> partitions)
      throws InterruptedException {
    List<String> names = Arrays.stream(Topic.values()).map(t -> t.name(prefix)).toList();
    var described = admin.describeTopics(names).topicNameValues();
    Topic missing = null;
    for (Topic topic : Topic.values()) {
      try {
        TopicDescription found = await(described.get(topic.name(prefix)));
        partitions.put(topic, found.partitions().size());
      } catch (ExecutionException e) {
        if (e.getCause() instanceof UnknownTopicOrPartitionException) {
          missing = missing == null ? topic : missing;
        } else if (!(e.getCause() instanceof AuthorizationException)) {
          throw undescribed(topic, e);
        }
      }
    }
    return Optional.ofNullable(missing);
  }

  /** Returns the size of the largest record that fits into every topic. */
  private int checkConfigs(Admin admin, Collection<Topic> topics) throws InterruptedException {
    int recordBytes = Topic.MAX_RECORD_BYTES;
    var described = admin.describeConfigs(topics.stream().map(this::resource).toList()).values();
    for (Topic topic : topics) {
      try {
        Config actual = await(described.get(resource(topic)));
        checkConfigs(topic, actual);
        recordBytes =
            Math.min(recordBytes, Integer.parseInt(actual.get(Topic.RECORD_BYTES).value()));
      } catch (ExecutionException e) {
        if (e.getCause() instanceof UnknownTopicOrPartitionException) {
          throw missing(topic); // another broker has answered, which does not know it yet
        } else if (!(e.getCause() instanceof AuthorizationException)) {
          throw undescribed(topic, e);
        }
      }
    }
    return recordBytes;
  }

  private IllegalStateException undescribed(Topic topic, ExecutionException e) {
    return new IllegalStateException(
        "Topic " + topic.name(prefix) + " cannot be described: " + e.getCause().getMessage(),
        e.getCause());
  }

  /** Number of partitions of these topics; 0 if there are none. */
  private int sameCount(Map<Topic, Integer> partitions, Topic.Partitioning partitioning) {
    Topic first = null;
    for (Topic topic : partitions.keySet()) {
      if (topic.partitioning() != partitioning) {
        continue;
      }
      if (first == null) {
        first = topic;
      } else if (!partitions.get(topic).equals(partitions.get(first))) {
        throw new MismatchException(
            String.format(
                "Topic %s has %d partitions but %s has %d: both must have the same number.",
                topic.name(prefix),
                partitions.get(topic),
                first.name(prefix),
                partitions.get(first)));
      }
    }
    return first == null ? 0 : partitions.get(first);
  }

  private void checkConfigs(Topic topic, Config actual) {
    for (var wanted : topic.configs(Topic.MIN_RECORD_BYTES).entrySet()) {
      if (topic.isInternal() && wanted.getKey().equals(RETENTION)) {
        continue; // not evidence
      }
      ConfigEntry entry = actual.get(wanted.getKey());
      String value = entry == null ? "" : entry.value();
      boolean fits =
          wanted.getKey().equals(Topic.RECORD_BYTES)
              ? Long.parseLong(value) >= Long.parseLong(wanted.getValue())
              : wanted.getValue().equals(value);
      if (!fits) {
        throw new MismatchException(
            String.format(
                "Topic %s has %s=%s but needs %s.",
                topic.name(prefix), wanted.getKey(), value, wanted.getValue()));
      }
    }
  }

  private static <V> V await(org.apache.kafka.common.KafkaFuture<V> future)
      throws InterruptedException, ExecutionException {
    try {
      return future.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException e) {
      throw new IllegalStateException(
          "The Kafka cluster has not answered within " + TIMEOUT_SECONDS + " s.", e);
    }
  }
}
