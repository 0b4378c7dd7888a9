package io.coppice.embedded;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.server.SharedServer;
import kafka.server.StandardFaultHandlerFactory;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.ServerSocketFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fences the old registration of a broker before it is started again.
 *
 * <p>A single broker that is its own controller restarts with metadata in which it still leads
 * every partition. The controller then fences its old registration, which leaves the partitions
 * without a leader for a moment. The transaction coordinator mistakes such partitions for deleted
 * ones (KAFKA-20734): it drops the markers of transactions that the end interrupted, and marks them
 * complete. In some partitions their records would stay undecided forever, or be committed by the
 * next transaction. So the controller first runs alone until it has fenced the broker. The broker
 * then starts with metadata in which it leads nothing.
 *
 * <p>A controlled shutdown would fence it as well, but while the coordinator still works. It would
 * lose the same markers, so it is switched off.
 */
final class OldRegistration {

  private static final Logger log = LoggerFactory.getLogger(OldRegistration.class);

  static final String METADATA_PARTITION = "__cluster_metadata-0";
  private static final Predicate<String> PARTITION = Pattern.compile(".+-\\d+").asMatchPredicate();

  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final Duration POLL = Duration.ofMillis(50);

  private OldRegistration() {}

  /** Whether the broker of a directory has led partitions. */
  static boolean isIn(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files
          .map(file -> file.getFileName().toString())
          .anyMatch(name -> PARTITION.test(name) && !name.equals(METADATA_PARTITION));
    }
  }

  /**
   * Returns as soon as the broker is fenced. Nothing is left running.
   *
   * @param security changes the settings as it does for the broker
   * @throws EmbeddedClusterException if the controller has not fenced it within a minute
   */
  static void fence(Path directory, LoopbackPorts.Pair ports, Consumer<Properties> security)
      throws InterruptedException {
    Properties settings = BrokerSettings.controllerAlone(directory, ports);
    security.accept(settings);
    KafkaConfig config = new KafkaConfig(settings);
    var disk = KafkaRaftServer.initializeLogDirs(config, log, "");
    try (Metrics metrics = new Metrics()) {
      SharedServer shared =
          new SharedServer(
              config,
              disk._1(),
              Time.SYSTEM,
              metrics,
              CompletableFuture.completedFuture(
                  Map.of(BrokerSettings.NODE_ID, LoopbackPorts.address(ports.controller()))),
              List.of(),
              new StandardFaultHandlerFactory(),
              ServerSocketFactory.INSTANCE);
      ControllerServer controller =
          new ControllerServer(shared, KafkaRaftServer.configSchema(), disk._2());
      try {
        controller.startup();
        awaitFenced(controller, directory);
      } finally {
        controller.shutdown();
        controller.awaitShutdown();
      }
    }
  }

  private static void awaitFenced(ControllerServer controller, Path directory)
      throws InterruptedException {
    long end = System.nanoTime() + LIMIT.toNanos();
    while (!controller.metadataCache().isBrokerFenced(BrokerSettings.NODE_ID)) {
      if (System.nanoTime() > end) {
        throw new EmbeddedClusterException(
            "The broker on the directory %s cannot restart: its controller has not fenced it within"
                + " %d s; see the log.",
            directory, LIMIT.toSeconds());
      }
      Thread.sleep(POLL);
    }
  }
}
