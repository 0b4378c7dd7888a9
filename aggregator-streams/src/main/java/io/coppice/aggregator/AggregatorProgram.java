package io.coppice.aggregator;

import static java.util.Objects.requireNonNullElse;

import io.coppice.common.user.UserError;
import io.coppice.protocol.log.EventLog;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import io.coppice.service.HealthOptions;
import io.coppice.service.TopicOptions;
import io.coppice.service.micronaut.MicronautProgram;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.streams.StreamsConfig;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice aggregator}. */
@Command(name = "aggregator", mixinStandardHelpOptions = true, sortOptions = false)
public final class AggregatorProgram extends MicronautProgram {

  private static final Logger LOG = LoggerFactory.getLogger(AggregatorProgram.class);

  @Option(names = "--instance-id", paramLabel = "ID")
  private String instanceId;

  @Option(names = "--state-dir", paramLabel = "DIR")
  private Path stateDirectory;

  @Option(names = "--threads", paramLabel = "N")
  private Integer threads;

  @Option(names = "--standby-replicas", paramLabel = "N")
  private Integer standbyReplicas;

  @Option(names = "--commit-interval", paramLabel = "MS")
  private Long commitInterval;

  @Mixin private TopicOptions topics;

  private ClusterOptions cluster;
  private Sizing partitions;
  private AggregatorService aggregator;

  @Override
  protected void prepare(ClusterOptions cluster) {
    this.cluster = cluster;
    var _ = config(cluster.config()); // reports a wrong option before the wait for the cluster
  }

  /**
   * An aggregator that is added to {@code coppice host} keeps its state in memory. So several can
   * start in one directory, and none keeps state that is newer than a restored log.
   */
  AggregatorConfig config(ClusterConfig reached) {
    AggregatorConfig file =
        UserError.reading(
            "--command-config",
            () -> AggregatorConfig.of(reached, Path.of("state"), Optional.empty()));
    try {
      AggregatorConfig config =
          new AggregatorConfig(
              file.cluster(),
              cluster.isHosted()
                  ? Optional.empty()
                  : Optional.ofNullable(stateDirectory).or(file::stateDirectory),
              requireNonNullElse(threads, file.threads()),
              commitInterval == null ? file.commitInterval() : Duration.ofMillis(commitInterval),
              requireNonNullElse(standbyReplicas, file.standbyReplicas()),
              Optional.ofNullable(instanceId).or(file::instanceId));
      var _ = new StreamsConfig(AggregatorService.settings(config)); // refuses wrong values
      return config;
    } catch (IllegalArgumentException | ConfigException e) {
      throw UserError.badInput(e, e.getMessage());
    }
  }

  /** Beside a host, the usual port must stay free for that host, also while it restarts. */
  @Override
  protected HealthOptions.Defaults healthDefaults() {
    return cluster.isHosted()
        ? new HealthOptions.Defaults(HealthOptions.LOOPBACK, 0)
        : super.healthDefaults();
  }

  @Override
  protected void checkTopics(ClusterOptions cluster) throws InterruptedException {
    TopicCatalogue catalogue =
        AggregatorConfig.topics(
            cluster.config().topicPrefix(), warning -> LOG.warn(warning.text()));
    partitions = cluster.createTopics(catalogue, topics.sizing());
  }

  @Override
  protected AggregatorService start(EventLog log, MeterRegistry meters) {
    aggregator = new AggregatorService(config(log.cluster()), partitions, log.serdes(), meters);
    aggregator.showClients(meters);
    aggregator.start();
    return aggregator;
  }

  @Override
  protected boolean mustReconnect(EventLog log) throws InterruptedException {
    boolean isLost = cluster.isHosted() && cluster.hasLost(log);
    if (isLost) {
      LOG.warn("The host does not answer. This aggregator resumes once the host runs again.");
      aggregator.abandon();
    }
    return isLost;
  }
}
