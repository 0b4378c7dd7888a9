package io.coppice.aggregator;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.aggregator.rounds.RoundCoordinator;
import io.coppice.aggregator.shards.ShardAggregator;
import io.coppice.common.Diagnostic;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Topic.Partitioning;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.schemas.TopicCatalogue.Entry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.kafka.streams.StreamsConfig;

/**
 * Settings of an aggregator instance. Instances with the same topic prefix share the work.
 *
 * @param stateDirectory directory of the state stores. It makes restarts quick; if it is lost, the
 *     state is restored from the log. Empty for stores in memory
 * @param commitInterval time between two commits, at least 1 ms. Output that agents or other tasks
 *     wait for is committed at once
 * @param standbyReplicas ready copies of the state on other instances
 * @param instanceId name of this instance for static membership, so that a quick restart moves no
 *     work; empty for dynamic membership
 */
public record AggregatorConfig(
    ClusterConfig cluster,
    Optional<Path> stateDirectory,
    int threads,
    Duration commitInterval,
    int standbyReplicas,
    Optional<String> instanceId) {

  private static final int DEFAULT_COMMIT_MILLIS = 1000;

  /**
   * @throws IllegalArgumentException if a number is out of range
   */
  public AggregatorConfig {
    checkArgument(threads >= 1, "At least 1 thread is needed, not %d.", threads);
    checkArgument(
        standbyReplicas >= 0, "Standby replicas must be at least 0, not %d.", standbyReplicas);
    checkArgument(commitInterval.toMillis() >= 1, "The commit interval must be at least 1 ms.");
  }

  /**
   * Takes the settings from the cluster's client properties, by the keys of Kafka Streams.
   *
   * @param stateDirectory used unless the properties set {@code state.dir}
   * @param instanceId used unless the properties set {@code group.instance.id}
   * @throws IllegalArgumentException if a number is malformed or out of range
   */
  public static AggregatorConfig of(
      ClusterConfig cluster, Path stateDirectory, Optional<String> instanceId) {
    Map<String, String> given = cluster.clientProperties();
    return new AggregatorConfig(
        cluster,
        Optional.of(
            Path.of(given.getOrDefault(StreamsConfig.STATE_DIR_CONFIG, stateDirectory.toString()))),
        // Each further thread adds its own fetches and transactions to every round.
        number(given, StreamsConfig.NUM_STREAM_THREADS_CONFIG, 1),
        Duration.ofMillis(
            number(given, StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, DEFAULT_COMMIT_MILLIS)),
        number(given, StreamsConfig.NUM_STANDBY_REPLICAS_CONFIG, 0),
        Stream.of(StreamsConfig.MAIN_CONSUMER_PREFIX, StreamsConfig.CONSUMER_PREFIX, "")
            .flatMap(prefix -> Stream.ofNullable(given.get(prefix + "group.instance.id")))
            .findFirst()
            .or(() -> instanceId));
  }

  private static int number(Map<String, String> given, String key, int byDefault) {
    String value = given.getOrDefault(key, String.valueOf(byDefault));
    checkArgument(
        value.matches("\\d{1,9}"), "%s is %s; it must be a whole number from 0.", key, value);
    return Integer.parseInt(value);
  }

  /**
   * Returns a log's application id: the name of the aggregators' consumer group, and the start of
   * their changelogs and transactional ids. The prefix {@code coppice.} gives {@code
   * coppice-aggregator}. A prefix without a final dot gets {@code .aggregator}, so that no two logs
   * share an id.
   */
  public static String applicationId(String topicPrefix) {
    return topicPrefix.endsWith(".")
        ? topicPrefix.substring(0, topicPrefix.length() - 1) + "-aggregator"
        : topicPrefix + ".aggregator";
  }

  String applicationId() {
    return applicationId(cluster.topicPrefix());
  }

  /**
   * Returns the log's topics, and the two changelogs of its aggregators.
   *
   * @param warnings gets the topic settings that work, but put records at risk
   */
  public static TopicCatalogue topics(String topicPrefix, Consumer<Diagnostic> warnings) {
    String applicationId = applicationId(topicPrefix);
    return TopicCatalogue.ofAggregator(
        topicPrefix,
        List.of(
            Entry.changelog(applicationId, RoundCoordinator.STORE, Partitioning.BY_RUN),
            Entry.changelog(applicationId, ShardAggregator.STORE, Partitioning.BY_SHARD)),
        warnings);
  }
}
