package io.coppice.embedded;

import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.TopicCatalogue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.utils.Utils;

/**
 * Broker, schema registry and topics for runs in this process. All data is in one directory, and
 * the cluster can restart on it.
 */
public final class EmbeddedCluster implements AutoCloseable {

  private final EmbeddedBroker broker;
  private final EmbeddedRegistry registry;
  private final TopicCatalogue.Sizing sizing;
  private final Optional<Path> temporary;

  private EmbeddedCluster(
      EmbeddedBroker broker,
      EmbeddedRegistry registry,
      TopicCatalogue.Sizing sizing,
      Optional<Path> temporary) {
    this.broker = broker;
    this.registry = registry;
    this.sizing = sizing;
    this.temporary = temporary;
  }

  /** One process reads all partitions, so more of them would only slow down transactions. */
  private static final TopicCatalogue.Sizing SMALL =
      new TopicCatalogue.Sizing(2, 1, Optional.empty());

  /**
   * Starts a cluster on a free port for the registry, with few partitions.
   *
   * @param port the broker's port on 127.0.0.1, or 0 for a free one
   * @throws EmbeddedClusterException as {@link #start(Path, int, int, TopicCatalogue.Sizing)}
   */
  public static EmbeddedCluster start(Path directory, int port) {
    return start(directory, port, 0, SMALL);
  }

  /**
   * Starts a cluster and waits until it serves clients.
   *
   * @param directory its data; created if it is new
   * @param brokerPort the broker's port on 127.0.0.1, or 0 for a free one
   * @param registryPort the registry's port on 127.0.0.1, or 0 for a free one
   * @param sizing of topics that do not exist yet
   * @throws EmbeddedClusterException if a port is taken or the directory cannot be used; nothing is
   *     left running
   * @throws TopicCatalogue.MismatchException if the directory holds topics that do not fit the
   *     catalogue
   */
  public static EmbeddedCluster start(
      Path directory, int brokerPort, int registryPort, TopicCatalogue.Sizing sizing) {
    return start(directory, brokerPort, registryPort, sizing, Optional.empty());
  }

  /**
   * Starts a cluster on free ports over a new directory, which is deleted when the cluster is
   * closed.
   *
   * @param sizing fewer partitions start and stop faster
   */
  public static EmbeddedCluster startTemporary(TopicCatalogue.Sizing sizing) {
    try {
      Path directory = Files.createTempDirectory("coppice-cluster-");
      return start(directory, 0, 0, sizing, Optional.of(directory));
    } catch (IOException e) {
      throw new EmbeddedClusterException(
          e, "No temporary directory can be made for the cluster: " + e.getMessage());
    }
  }

  private static EmbeddedCluster start(
      Path directory,
      int brokerPort,
      int registryPort,
      TopicCatalogue.Sizing sizing,
      Optional<Path> temporary) {
    EmbeddedBroker broker = null;
    EmbeddedRegistry registry = null;
    try {
      broker = EmbeddedBroker.start(directory.resolve("broker"), brokerPort);
      registry = EmbeddedRegistry.start(broker.bootstrap(), registryPort);
      ClusterConfig config = new ClusterConfig(broker.bootstrap(), registry.url());
      return new EmbeddedCluster(broker, registry, ensureTopics(config, sizing), temporary);
    } catch (RuntimeException e) {
      close(broker, registry, temporary);
      throw e;
    }
  }

  private static TopicCatalogue.Sizing ensureTopics(
      ClusterConfig config, TopicCatalogue.Sizing sizing) {
    try (Admin admin = Admin.create(config.kafka())) {
      return new TopicCatalogue(config.topicPrefix()).ensure(admin, sizing);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new EmbeddedClusterException(e, "The start of the cluster was interrupted.");
    }
  }

  /** How to reach the cluster. */
  public ClusterConfig config() {
    return new ClusterConfig(broker.bootstrap(), registry.url());
  }

  /** The topics' numbers of partitions. Existing topics may differ from the requested numbers. */
  public TopicCatalogue.Sizing sizing() {
    return sizing;
  }

  /** Why the log cannot grow, in one sentence; empty if it can. */
  public Optional<String> diskFault() {
    return broker.diskFault();
  }

  @Override
  public void close() {
    close(broker, registry, temporary);
  }

  private static void close(
      EmbeddedBroker broker, EmbeddedRegistry registry, Optional<Path> temporary) {
    if (registry != null) {
      registry.close();
    }
    if (broker != null) {
      broker.close();
    }
    temporary.ifPresent(EmbeddedCluster::delete);
  }

  private static void delete(Path directory) {
    try {
      Utils.delete(directory.toFile());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
