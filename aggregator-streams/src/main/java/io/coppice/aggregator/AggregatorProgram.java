package io.coppice.aggregator;

import static java.util.Objects.requireNonNullElse;

import io.coppice.common.user.UserError;
import io.coppice.protocol.log.EventLog;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import io.coppice.service.TopicOptions;
import io.coppice.service.micronaut.MicronautProgram;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.streams.StreamsConfig;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice aggregator}. */
@Command(name = "aggregator", mixinStandardHelpOptions = true, sortOptions = false)
public final class AggregatorProgram extends MicronautProgram {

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

  private AggregatorConfig config;
  private Sizing partitions;

  @Override
  protected void prepare(ClusterOptions cluster) {
    AggregatorConfig file =
        UserError.reading(
            "--command-config",
            () -> AggregatorConfig.of(cluster.config(), Path.of("state"), Optional.empty()));
    try {
      config =
          new AggregatorConfig(
              file.cluster(),
              requireNonNullElse(stateDirectory, file.stateDirectory()),
              requireNonNullElse(threads, file.threads()),
              commitInterval == null ? file.commitInterval() : Duration.ofMillis(commitInterval),
              requireNonNullElse(standbyReplicas, file.standbyReplicas()),
              Optional.ofNullable(instanceId).or(file::instanceId));
      var _ = new StreamsConfig(AggregatorService.settings(config)); // refuses wrong values
    } catch (IllegalArgumentException | ConfigException e) {
      throw UserError.badInput(e, e.getMessage());
    }
  }

  @Override
  protected void checkTopics(ClusterOptions cluster) throws InterruptedException {
    TopicCatalogue catalogue =
        AggregatorConfig.topics(
            config.cluster().topicPrefix(),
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
