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
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Settings of an aggregator instance. Instances with the same application id and topic prefix share
 * the work.
 *
 * @param applicationId name of the consumer group, and prefix of changelog topics and transactional
 *     ids
 * @param stateDirectory directory of the state stores. It makes restarts quick; if it is lost, the
 *     state is restored from the log
 * @param commitInterval time between two commits, at least 1 ms. What others wait for is committed
 *     at once
 * @param standbyReplicas ready copies of the state on other instances
 * @param instanceId name of this instance for static membership, so that a quick restart moves no
 *     work; empty for dynamic membership
 */
public record AggregatorConfig(
    ClusterConfig cluster,
    String applicationId,
    Path stateDirectory,
    int threads,
    Duration commitInterval,
    int standbyReplicas,
    Optional<String> instanceId) {

  public static final Duration DEFAULT_COMMIT_INTERVAL = Duration.ofSeconds(1);

  /**
   * @throws IllegalArgumentException if a number is out of range, or the application id is not a
   *     valid part of a topic name
   */
  public AggregatorConfig {
    checkArgument(threads >= 1, "At least 1 thread is needed, not %d.", threads);
    checkArgument(
        standbyReplicas >= 0, "Standby replicas must be at least 0, not %d.", standbyReplicas);
    checkArgument(commitInterval.toMillis() >= 1, "The commit interval must be at least 1 ms.");
    checkArgument(
        applicationId.matches("[A-Za-z0-9._-]+"),
        "The application id \"%s\" is not allowed: use letters, digits, '.', '_' and '-'.",
        applicationId);
  }

  /** The default application id: {@code coppice-aggregator} for the prefix {@code coppice.}. */
  public static String applicationId(String topicPrefix) {
    String name = topicPrefix.replaceAll("[^A-Za-z0-9]+$", "");
    return name.isEmpty() ? "aggregator" : name + "-aggregator";
  }

  /**
   * Returns the log's topics, and the two changelogs of aggregators with this application id.
   *
   * @param warnings gets the topic settings that work, but put records at risk
   */
  public static TopicCatalogue topics(
      String topicPrefix, String applicationId, Consumer<Diagnostic> warnings) {
    return TopicCatalogue.ofAggregator(
        topicPrefix,
        List.of(
            Entry.changelog(applicationId, RoundCoordinator.STORE, Partitioning.BY_RUN),
            Entry.changelog(applicationId, ShardAggregator.STORE, Partitioning.BY_SHARD)),
        warnings);
  }
}
