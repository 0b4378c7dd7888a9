package io.coppice.embedded;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.PrivateDirectory;
import io.coppice.schemas.ClientConfigFile;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.LogFormat;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.commons.io.FileUtils;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;

/**
 * Broker, schema registry and topics for runs in this process. All data is in one directory, and
 * the cluster can restart on it.
 */
public final class EmbeddedCluster implements AutoCloseable {

  private final EmbeddedBroker broker;
  private final Optional<ClusterSecrets> secrets;
  private EmbeddedRegistry registry;
  private TopicCatalogue.Sizing sizing;

  /** Deleted at the end; null if the directory stays. */
  private Path temporary;

  private EmbeddedCluster(EmbeddedBroker broker, Optional<ClusterSecrets> secrets) {
    this.broker = broker;
    this.secrets = secrets;
  }

  /** One process reads all partitions, so more of them would only slow down transactions. */
  public static final TopicCatalogue.Sizing SMALL =
      new TopicCatalogue.Sizing(2, 1, Optional.empty());

  /**
   * Starts a cluster on free ports, and waits until it serves clients. Only those who can read the
   * directory can reach the log, and the directory is closed to other accounts.
   *
   * @param directory its data and its secrets; created if it is new
   * @param sizing of topics that do not exist yet
   * @throws EmbeddedClusterException if the directory cannot be used; nothing is left running
   * @throws TopicCatalogue.MismatchException if the directory holds topics that do not fit the
   *     catalogue
   */
  public static EmbeddedCluster startProtected(Path directory, TopicCatalogue.Sizing sizing) {
    prepare(directory);
    return start(directory, 0, 0, sizing, Optional.of(ClusterSecrets.in(directory)), _ -> {});
  }

  /**
   * Like {@link #startProtected}, for a server. It keeps its ports across restarts, and lets
   * standard tools read the log.
   *
   * @param warnings is told if another program has taken a port, so that the cluster has moved
   */
  public static EmbeddedCluster startServer(
      Path directory, TopicCatalogue.Sizing sizing, Consumer<Diagnostic> warnings) {
    Optional<ServerPorts> before = ServerPorts.read(directory);
    ServerPorts ports = ServerPorts.choose(before);
    EmbeddedCluster cluster = startServer(directory, sizing, ports);
    if (before.isPresent() && !before.get().equals(ports)) {
      warnings.accept(
          Diagnostic.warning(
              "ports-moved",
              "Another program has taken a port of the log, so it has moved. Your own readers may need the new addresses in %s.",
              directory.resolve(ReaderAccess.FOR_JAVA)));
    }
    return cluster;
  }

  /**
   * Starts the server of a demo. It also writes {@value ClientConfigFile#OF_OWNER}, for programs
   * that must write, such as added aggregators.
   *
   * @param readerPort where standard tools read on 127.0.0.1, or 0 for a free port
   * @throws EmbeddedClusterException also if that port is taken
   */
  public static EmbeddedCluster startDemo(Path directory, int readerPort) {
    EmbeddedBroker.checkPort(readerPort);
    ServerPorts ports = ServerPorts.choose(ServerPorts.read(directory), readerPort);
    EmbeddedCluster cluster = startServer(directory, SMALL, ports);
    try {
      ClientConfigFile.write(directory.resolve(ClientConfigFile.OF_OWNER), cluster.config());
      return cluster;
    } catch (IOException e) {
      cluster.close();
      throw unwritable(directory, e);
    }
  }

  private static EmbeddedCluster startServer(
      Path directory, TopicCatalogue.Sizing sizing, ServerPorts ports) {
    prepare(directory);
    // In parallel, because each new key takes half a second.
    var readerKey = CompletableFuture.runAsync(() -> ClusterSecrets.key(directory, "reader"));
    Optional<ClusterSecrets> secrets = Optional.of(ClusterSecrets.in(directory));
    readerKey.exceptionally(_ -> null).join(); // the next call repeats a failure
    ReaderAccess readers =
        new ReaderAccess(directory, ClusterSecrets.key(directory, "reader"), ports.readers());
    EmbeddedCluster cluster =
        start(directory, ports.broker(), ports.registry(), sizing, secrets, readers::addListener);
    try { // only now is it certain that no other server uses the directory
      ports.write(directory);
      readers.grantRights(cluster.config());
      readers.writeFiles(cluster.config());
      return cluster;
    } catch (IOException | RuntimeException e) {
      cluster.close();
      throw e instanceof RuntimeException known ? known : unwritable(directory, e);
    }
  }

  /** Tells the user how tools reach the server in a directory. */
  public static String howToRead(Path directory) {
    return "To read the log, give %s to kcat, or %s to Java's tools and Coppice's commands."
        .formatted(
            directory.resolve(ReaderAccess.FOR_LIBRDKAFKA),
            directory.resolve(ReaderAccess.FOR_JAVA));
  }

  /** A log must open even if its directory cannot be closed, as on a mounted volume. */
  private static void prepare(Path directory) {
    checkVersion(directory);
    try {
      PrivateDirectory.close(PrivateDirectory.create(directory));
    } catch (IOException e) {
      throw unwritable(directory, e);
    }
  }

  private static EmbeddedClusterException unwritable(Path directory, Exception e) {
    return new EmbeddedClusterException(e, "%s cannot be written: %s.", directory, e.getMessage());
  }

  private static EmbeddedCluster start(
      Path directory,
      int brokerPort,
      int registryPort,
      TopicCatalogue.Sizing sizing,
      Optional<ClusterSecrets> secrets,
      Consumer<Properties> more) {
    EmbeddedCluster cluster =
        new EmbeddedCluster(
            EmbeddedBroker.start(directory.resolve("broker"), brokerPort, secrets, more), secrets);
    try {
      cluster.registry = EmbeddedRegistry.start(registryPort, secrets);
      cluster.sizing = ensureTopics(cluster.config(), sizing);
      return cluster;
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  /**
   * Starts a cluster for tests and benchmarks. Every account can reach it, so it must never get a
   * user's data. Its directory is deleted when it is closed.
   *
   * @param sizing fewer partitions start and stop faster
   */
  public static EmbeddedCluster startTemporary(TopicCatalogue.Sizing sizing) {
    try {
      Path directory = Files.createTempDirectory("coppice-cluster-");
      EmbeddedCluster cluster = start(directory, 0, 0, sizing, Optional.empty(), _ -> {});
      cluster.temporary = directory;
      return cluster;
    } catch (IOException e) {
      throw new EmbeddedClusterException(
          e, "No temporary directory can be made for the cluster: " + e.getMessage());
    }
  }

  /**
   * Checks that this version can read the log in a directory, if there is one. It changes no file.
   *
   * @throws EmbeddedClusterException if its runs have another {@link LogFormat}
   */
  public static void checkVersion(Path directory) {
    if (segments(directory, Topic.ROUNDS).allMatch(file -> file.toFile().length() == 0)) {
      return; // without a ledger, the log holds no evidence
    }
    List<Integer> formats =
        segments(directory, Topic.RUNS)
            .flatMap(file -> batches(file).stream())
            .flatMapToInt(batch -> LogFormat.ofFixedId(batch.iterator().next().value()).stream())
            .boxed()
            .toList();
    Failures.throwIf(
        LogFormat.refusal("The log in " + directory, formats),
        sentence -> new EmbeddedClusterException("%s", sentence));
  }

  /** The first segment of each of a topic's partitions. */
  private static Stream<Path> segments(Path directory, Topic topic) {
    String name = topic.name(ClusterConfig.DEFAULT_TOPIC_PREFIX);
    return IntStream.iterate(0, partition -> partition + 1)
        .mapToObj(partition -> directory.resolve("broker", name + "-" + partition))
        .takeWhile(Files::isDirectory)
        .map(partition -> partition.resolve("00000000000000000000.log"));
  }

  private static List<RecordBatch> batches(Path segment) {
    List<RecordBatch> intact = new ArrayList<>();
    try {
      ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(segment));
      for (RecordBatch batch : MemoryRecords.readableRecords(bytes).batches()) {
        if (batch.isValid() && !batch.isControlBatch()) {
          intact.add(batch);
        }
      }
    } catch (IOException | KafkaException e) {
      // The broker repairs the file, or says what is wrong with it.
    }
    return intact;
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

  /** How to reach the cluster, with the right to write. */
  public ClusterConfig config() {
    return new ClusterConfig(
        broker.bootstrap(),
        registry.url(),
        ClusterConfig.DEFAULT_TOPIC_PREFIX,
        secrets.map(ClusterSecrets::kafkaProperties).orElse(Map.of()),
        secrets.map(ClusterSecrets::registryProperties).orElse(Map.of()));
  }

  int controllerPort() {
    return broker.controllerPort();
  }

  /** The topics' numbers of partitions. Existing topics may differ from the requested numbers. */
  public TopicCatalogue.Sizing sizing() {
    return sizing;
  }

  /** Whether the broker has failed for good, as it does on a full disk. */
  public boolean hasFailed() {
    return broker.hasFailed();
  }

  /** The free bytes on the log's disk. */
  public long freeDisk() {
    return broker.freeDisk();
  }

  /** Why the log cannot grow, in one sentence; empty if it can. */
  public Optional<String> diskFault() {
    return broker.diskFault();
  }

  @Override
  public void close() {
    Failures.closeQuietly(registry, "the registry");
    broker.close();
    if (temporary != null) {
      Failures.closeQuietly(
          () -> FileUtils.deleteDirectory(temporary.toFile()), "the cluster's directory");
    }
  }
}
