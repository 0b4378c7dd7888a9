package io.coppice.aggregator;

import io.coppice.common.user.UserError;
import io.coppice.run.log.EventLog;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import io.coppice.service.TopicOptions;
import io.coppice.service.micronaut.MicronautProgram;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice aggregator}. */
@Command(name = "aggregator", mixinStandardHelpOptions = true, sortOptions = false)
public final class AggregatorProgram extends MicronautProgram {

  @Option(names = "--application-id", paramLabel = "ID")
  private String applicationId;

  @Option(names = "--instance-id", paramLabel = "ID")
  private String instanceId;

  @Option(names = "--state-dir", paramLabel = "DIR", defaultValue = "state")
  private Path stateDirectory;

  @Option(names = "--threads", paramLabel = "N", defaultValue = "1")
  private int threads;

  @Option(names = "--standby-replicas", paramLabel = "N", defaultValue = "0")
  private int standbyReplicas;

  @Option(names = "--commit-interval", paramLabel = "MS", defaultValue = "1000")
  private long commitInterval;

  @Mixin private TopicOptions topics;

  private AggregatorConfig config;
  private Sizing partitions;

  @Override
  protected void prepare(ClusterOptions cluster) {
    try {
      config =
          new AggregatorConfig(
              cluster.config(),
              Optional.ofNullable(applicationId)
                  .orElseGet(() -> AggregatorConfig.applicationId(cluster.config().topicPrefix())),
              stateDirectory,
              threads,
              Duration.ofMillis(commitInterval),
              standbyReplicas,
              Optional.ofNullable(instanceId));
    } catch (IllegalArgumentException e) {
      throw UserError.badInput(e, e.getMessage());
    }
  }

  @Override
  protected void checkTopics(ClusterOptions cluster) throws InterruptedException {
    TopicCatalogue catalogue =
        AggregatorConfig.topics(
            config.cluster().topicPrefix(),
            config.applicationId(),
            warning -> LoggerFactory.getLogger(AggregatorProgram.class).warn(warning.text()));
    partitions = cluster.createTopics(catalogue, topics.sizing());
  }

  @Override
  protected AggregatorService start(EventLog log, MeterRegistry meters) {
    AggregatorService aggregator = new AggregatorService(config, partitions, log.serdes(), meters);
    aggregator.showClients(meters);
    aggregator.start();
    return aggregator;
  }
}
