package io.coppice.embedded;

import com.yammer.metrics.core.Gauge;
import com.yammer.metrics.core.MetricsRegistry;
import io.coppice.common.Failures;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A Kafka broker inside this process: one node that is broker and KRaft controller, on 127.0.0.1.
 * It can always restart on its directory, even after a kill and on another port.
 *
 * <p>Clients of any language can connect to {@link #bootstrap()}.
 */
public final class EmbeddedBroker implements AutoCloseable {

  private static final Logger log = LoggerFactory.getLogger(EmbeddedBroker.class);

  /** Another program may take a free port before the broker does. */
  private static final int PORT_ATTEMPTS = 3;

  /**
   * A shutdown takes a second or two, but after a fatal fault it may wait for a dead controller.
   */
  private static final Duration SHUTDOWN_LIMIT = Duration.ofSeconds(30);

  private final BrokerDirectory directory;
  private final Optional<ClusterSecrets> secrets;
  private final Consumer<Properties> more;
  private final IntConsumer exitListener = this::fatalFault;
  private final AtomicBoolean faulted = new AtomicBoolean();
  private final AtomicBoolean closed = new AtomicBoolean();
  private volatile boolean running;
  private KafkaRaftServer server;
  private LoopbackPorts.Pair ports;

  private EmbeddedBroker(
      BrokerDirectory directory, Optional<ClusterSecrets> secrets, Consumer<Properties> more) {
    this.directory = directory;
    this.secrets = secrets;
    this.more = more;
  }

  /**
   * Starts a broker that every account can reach, and waits until it serves clients. If it fails
   * later, such as after losing its disk, the log says so and the process continues.
   *
   * @param directory its data; created and formatted if it is new
   * @param port port of 127.0.0.1 for clients, or 0 for a free one
   * @throws EmbeddedClusterException if the port is taken, or the directory cannot be written, is
   *     in use, belongs to a protected broker, or was written by another version of Kafka; nothing
   *     is left running
   */
  public static EmbeddedBroker start(Path directory, int port) {
    return start(directory, port, _ -> {});
  }

  /**
   * Starts a broker that also serves other machines, on all addresses of this one.
   *
   * @param name how they reach it
   * @param key a PEM file with a private key and its self-signed certificate, which the broker and
   *     its clients both show; empty for a broker that everybody can reach
   * @throws EmbeddedClusterException as {@link #start(Path, int)}
   */
  public static EmbeddedBroker start(Path directory, InetSocketAddress name, Optional<Path> key) {
    checkPort(name.getPort());
    return start(
        directory,
        0,
        key.map(file -> new ClusterSecrets(file, "")), // there is no registry
        settings -> BrokerSettings.open(settings, name, key.isPresent()));
  }

  /**
   * Starts a broker with other settings.
   *
   * @param more changes the usual settings
   */
  static EmbeddedBroker start(Path directory, int port, Consumer<Properties> more) {
    return start(directory, port, Optional.empty(), more);
  }

  /**
   * @param secrets empty for a broker that every account can reach
   */
  static EmbeddedBroker start(
      Path directory, int port, Optional<ClusterSecrets> secrets, Consumer<Properties> more) {
    checkPort(port); // before creating any file
    EmbeddedBroker broker = new EmbeddedBroker(BrokerDirectory.open(directory), secrets, more);
    try {
      broker.directory.keepProtection(secrets.isPresent());
      KafkaExits.divertTo(broker.exitListener, () -> broker.startServer(port));
      return broker;
    } catch (RuntimeException e) {
      broker.release();
      throw e;
    }
  }

  /** Runs a broker as a program. The arguments are its directory and its port. */
  public static void main(String[] args) throws InterruptedException {
    try (EmbeddedBroker broker = start(Path.of(args[0]), Integer.parseInt(args[1]))) {
      System.out.println("bootstrap=" + broker.bootstrap());
      Thread.currentThread().join();
    }
  }

  /**
   * Checks that a broker can start on a port now.
   *
   * @throws EmbeddedClusterException if there is no such port or it is taken
   */
  public static void checkPort(int port) {
    LoopbackPorts.requireValid(port);
    LoopbackPorts.choose(port);
  }

  private void startServer(int port) {
    for (int attempt = 1; ; attempt++) {
      ports = LoopbackPorts.choose(port);
      try {
        if (OldRegistration.isIn(directory.path())) {
          OldRegistration.fence(directory.path(), ports, this::protect);
        }
        Properties settings = BrokerSettings.of(directory.path(), ports);
        protect(settings);
        more.accept(settings);
        server = new KafkaRaftServer(new KafkaConfig(settings), Time.SYSTEM);
        server.startup();
        if (faulted.get()) {
          throw new IllegalStateException("a fatal fault, see the log");
        }
        running = true;
        log.info("Broker on {} serves {}", directory.path(), bootstrap());
        return;
      } catch (Exception e) { // Scala code throws checked exceptions that it does not declare.
        // Otherwise the controller's threads would keep the process alive.
        stopServer();
        if (e instanceof InterruptedException) {
          Thread.currentThread().interrupt();
        }
        if (!LoopbackPorts.isBindFailure(e) || attempt == PORT_ATTEMPTS) {
          throw new EmbeddedClusterException(
              e,
              "The broker on the directory %s cannot be started: %s",
              directory.path(),
              Failures.rootMessage(e));
        }
        faulted.set(false);
      }
    }
  }

  private void protect(Properties settings) {
    secrets.ifPresent(own -> BrokerSettings.protect(settings, own));
  }

  /** The address for clients, in the form of {@code bootstrap.servers}. */
  public String bootstrap() {
    return LoopbackPorts.HOST + ":" + ports.broker();
  }

  int controllerPort() {
    return ports.controller();
  }

  private void fatalFault(int status) {
    if (!faulted.compareAndSet(false, true) || !running) {
      return;
    }
    log.error(
        "The broker on {} has failed for good (Kafka's exit status {}); see above. Is the disk"
            + " full or"
            + " gone?",
        directory.path(),
        status);
  }

  /** Whether it has failed for good. The log says why. */
  public boolean hasFailed() {
    return faulted.get();
  }

  /** Why the log cannot grow, in one sentence; empty if it can. */
  Optional<String> diskFault() {
    return directory.diskFault();
  }

  long freeDisk() {
    return directory.freeDisk();
  }

  /** Shuts the broker down and releases its directory. */
  @Override
  public void close() {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    running = false;
    if (stopServer()) {
      server = null; // the caller may keep this object for long
      release();
    }
  }

  /** Returns false if the server did not stop in time. It may then still write to the directory. */
  private boolean stopServer() {
    if (server == null) {
      return true;
    }
    CompletableFuture<Boolean> stopped = new CompletableFuture<>();
    Runnable shutdown =
        () -> {
          try {
            server.shutdown();
            server.awaitShutdown();
          } finally {
            stopped.complete(true);
          }
        };
    Thread.ofPlatform().name("embedded-broker-shutdown").daemon().start(shutdown);
    // join() waits even if interrupted. Otherwise the next start would have to recover the logs.
    if (stopped.completeOnTimeout(false, SHUTDOWN_LIMIT.toSeconds(), TimeUnit.SECONDS).join()) {
      return true;
    }
    log.warn(
        "The broker on {} has not stopped within {} s. It will end with the process.",
        directory.path(),
        SHUTDOWN_LIMIT.toSeconds());
    return false;
  }

  private void release() {
    KafkaExits.remove(exitListener);
    removeGauges();
    directory.close();
  }

  /**
   * Kafka leaves gauges in a static registry, and they hold the whole broker (KAFKA-14433). They do
   * not say whose they are, so other brokers of this process lose theirs, too. Only JMX reads them.
   */
  private static void removeGauges() {
    MetricsRegistry registry = KafkaYammerMetrics.defaultRegistry();
    for (var metric : registry.allMetrics().entrySet()) {
      if (metric.getValue() instanceof Gauge) {
        registry.removeMetric(metric.getKey());
      }
    }
  }
}
