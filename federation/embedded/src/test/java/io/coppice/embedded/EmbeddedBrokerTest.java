package io.coppice.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.schemas.Topic;
import io.coppice.testing.Await;
import io.coppice.testing.Heap;
import io.coppice.testing.JavaProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.ref.WeakReference;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.metadata.bootstrap.BootstrapDirectory;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.common.MetadataVersion;
import org.assertj.core.util.introspection.FieldSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class EmbeddedBrokerTest {

  @TempDir Path temp;
  @TempDir Path output;

  @Test
  void keepsRecordsAcrossARestartOnAnotherPort() throws Exception {
    String firstBootstrap;
    try (EmbeddedBroker broker = EmbeddedBroker.start(temp, 0)) {
      firstBootstrap = broker.bootstrap();
      TestLog.create(firstBootstrap, topic());
      TestLog.write(firstBootstrap, "texts", List.of("oak", "hazel"));
    }
    // Takes the old port, so that the broker must come back on another one.
    try (ServerSocket old = new ServerSocket(port(firstBootstrap), 1, loopback());
        EmbeddedBroker broker = EmbeddedBroker.start(temp, 0)) {
      assertThat(broker.bootstrap())
          .startsWith("127.0.0.1:")
          .doesNotEndWith(":" + old.getLocalPort());
      TestLog.write(broker.bootstrap(), "texts", List.of("ash"));
      assertThat(TestLog.read(broker.bootstrap(), "texts")).containsExactly("oak", "hazel", "ash");
    }
  }

  @Test
  void startsAfterAPowerCutDuringFormattingAndSyncsEachWrite() throws Exception {
    BrokerDirectory.open(temp).close();
    Files.write(temp.resolve("bootstrap.checkpoint"), new byte[0]);

    try (EmbeddedBroker broker = EmbeddedBroker.start(temp, 0);
        Admin admin = Admin.create(Map.of("bootstrap.servers", broker.bootstrap()))) {
      Config settings = admin.createTopics(List.of(topic())).config("texts").get();
      assertThat(settings.get("flush.messages").value()).isEqualTo("1");
    }
  }

  @Test
  void aClosedBrokerIsCollected() throws Exception {
    WeakReference<Object> config;
    try (EmbeddedBroker broker = EmbeddedBroker.start(temp, 0)) {
      TestLog.create(broker.bootstrap(), topic());
      config =
          new WeakReference<>(
              FieldSupport.EXTRACTION.fieldValue("server.config", Object.class, broker));
      assertThat(config.get()).isNotNull();
    }

    Heap.awaitCollected("the configuration that all parts of the broker hold", config);
  }

  @Test
  void tellsOtherMachinesItsName() throws Exception {
    int port = LoopbackPorts.choose(0).broker();
    try (EmbeddedBroker broker =
            EmbeddedBroker.start(
                temp, InetSocketAddress.createUnresolved("localhost", port), Optional.empty());
        Admin admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:" + port))) {
      assertThat(admin.describeCluster().nodes().get())
          .extracting(node -> node.host() + ":" + node.port())
          .containsExactly("localhost:" + port);
      assertThat(broker.hasFailed()).isFalse();
    }
  }

  @Test
  void keepsAcknowledgedRecordsAndAbortsTransactionsWhenItsProcessIsKilled() throws Exception {
    try (JavaProcess killed = process()) {
      String bootstrap = bootstrapOf(killed);
      assertIsInUse(temp);
      TestLog.create(bootstrap, topic());
      TestLog.write(bootstrap, "texts", List.of("oak", "hazel"));
      TestLog.leaveOpen(bootstrap, "texts", "never committed", Duration.ofMillis(500));
    }

    Thread.sleep(500); // The transaction has timed out before the broker is back.
    try (EmbeddedBroker broker = EmbeddedBroker.start(temp, 0)) {
      TestLog.write(broker.bootstrap(), "texts", List.of("ash"));
      assertThat(TestLog.awaitCommitted(broker.bootstrap(), "texts", 3, Await.LIMIT))
          .containsExactly("oak", "hazel", "ash");
    }
  }

  private static void assertIsInUse(Path directory) {
    assertThatThrownBy(() -> EmbeddedBroker.start(directory, 0))
        .isInstanceOf(EmbeddedClusterException.class)
        .hasMessageContaining("in use by another broker");
  }

  @Test
  void acceptsTheLargestAllowedRecordAndNoLarger() throws Exception {
    try (EmbeddedBroker broker = EmbeddedBroker.start(temp, 0)) {
      NewTopic topic = new NewTopic("texts", 1, (short) 1).configs(Topic.MASKS.configs());
      TestLog.create(broker.bootstrap(), topic);
      int overhead = 200;
      TestLog.writeLarge(broker.bootstrap(), "texts", Topic.MAX_RECORD_BYTES - overhead);
      assertThatThrownBy(
              () -> TestLog.writeLarge(broker.bootstrap(), "texts", Topic.MAX_RECORD_BYTES + 1))
          .hasMessageContaining("larger than");
    }
  }

  @Test
  void namesTheTakenPortAndLeavesNothing() throws IOException {
    Path directory = temp.resolve("new");
    try (ServerSocket taken = new ServerSocket(0, 1, loopback())) {
      assertThatThrownBy(() -> EmbeddedBroker.start(directory, taken.getLocalPort()))
          .isInstanceOf(EmbeddedClusterException.class)
          .hasMessageContaining("Port " + taken.getLocalPort() + " of 127.0.0.1 cannot be opened")
          .hasMessageContaining("choose another port");
    }
    assertThat(directory).doesNotExist();
  }

  @Test
  void takesAnotherPortIfItsControllerComesTooLateAndSparesOtherBrokers() throws Exception {
    try (ServerSocket rival = new ServerSocket();
        EmbeddedBroker bystander = EmbeddedBroker.start(output, 0);
        EmbeddedBroker broker =
            EmbeddedBroker.start(temp, 0, settings -> takeControllerPort(rival, settings))) {
      assertThat(broker.controllerPort()).isNotEqualTo(rival.getLocalPort());
      assertThat(TestLog.topics(broker.bootstrap())).isEmpty();
      assertThat(broker.hasFailed()).isFalse();
      assertThat(bystander.hasFailed()).isFalse();
    }
  }

  /** Takes only the first port that the controller chooses. */
  private static void takeControllerPort(ServerSocket rival, Properties settings) {
    try {
      if (!rival.isBound()) {
        rival.bind(LoopbackPorts.address(port(settings.getProperty("controller.quorum.voters"))));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void failedStartLeavesNoThreadsAndNoLock() throws Exception {
    try (EmbeddedBroker broker = EmbeddedBroker.start(temp, 0)) {
      TestLog.create(broker.bootstrap(), topic());
    }
    Set<Thread> before = userThreads();
    // A folder that is no partition stops Kafka late, when the controller is already running.
    Path stray = Files.createDirectory(temp.resolve("stray"));
    assertThatThrownBy(() -> EmbeddedBroker.start(temp, 0))
        .isInstanceOf(EmbeddedClusterException.class)
        .hasMessageContaining(temp.toString())
        .hasMessageContaining("cannot be started");
    assertEndsWith(before);
    Files.delete(stray);
    EmbeddedBroker.start(temp, 0).close();
  }

  @Test
  void survivesARivalAndLeavesNoThreads() throws InterruptedException {
    Set<Thread> before = userThreads();
    try (EmbeddedBroker broker = EmbeddedBroker.start(temp, 0)) {
      assertIsInUse(temp);
      assertThat(TestLog.topics(broker.bootstrap())).isEmpty();
    }
    assertEndsWith(before);
  }

  @Test
  void rejectsADirectoryThatCannotBeCreated() throws IOException {
    Path file = Files.writeString(temp.resolve("file"), "");
    assertThatThrownBy(() -> EmbeddedBroker.start(file.resolve("broker"), 0))
        .isInstanceOf(EmbeddedClusterException.class)
        .hasMessageContaining(file.toString())
        .hasMessageContaining("choose one that can be written");
  }

  @Test
  void rejectsTheDataOfANewerKafka() throws Exception {
    BrokerDirectory.open(temp).close();
    new BootstrapDirectory(temp.toString())
        .writeBinaryFile(
            BootstrapMetadata.fromVersion(MetadataVersion.latestTesting(), "a newer Kafka"));
    assertThatThrownBy(() -> EmbeddedBroker.start(temp, 0))
        .isInstanceOf(EmbeddedClusterException.class)
        .hasMessageContaining("written by another version of Kafka")
        .hasMessageContaining("level " + MetadataVersion.latestTesting().featureLevel());
  }

  @Test
  void rejectsADamagedDirectory() throws IOException {
    BrokerDirectory.open(temp).close();
    Files.writeString(temp.resolve("meta.properties"), "version=1\nnode.id=7\ncluster.id=x\n");
    assertThatThrownBy(() -> EmbeddedBroker.start(temp, 0))
        .isInstanceOf(EmbeddedClusterException.class)
        .hasMessageContaining(temp.toString());
  }

  @Test
  void rejectsInvalidPorts() {
    assertThatThrownBy(() -> EmbeddedBroker.start(temp, 65_536))
        .isInstanceOf(EmbeddedClusterException.class)
        .hasMessage("A port must be from 1 to 65535, or 0 for a free one, not 65536.");
  }

  @Test
  void fatalFaultDoesNotEndTheProcess() {
    try (EmbeddedBroker broker = EmbeddedBroker.start(temp, 0)) {
      Exit.halt(1); // what Kafka does when, say, its disk is gone
      Exit.exit(1);
      assertThat(TestLog.topics(broker.bootstrap())).isEmpty();
    }
  }

  private JavaProcess process() {
    return new JavaProcess("broker", EmbeddedBroker.class, output)
        .arguments(List.of(temp.toString(), "0"))
        .start();
  }

  private static String bootstrapOf(JavaProcess broker) {
    return broker.awaitLine("bootstrap=").replace("bootstrap=", "");
  }

  private static NewTopic topic() {
    return new NewTopic("texts", Optional.of(1), Optional.empty());
  }

  private static int port(String bootstrap) {
    return Integer.parseInt(bootstrap.substring(bootstrap.indexOf(':') + 1));
  }

  private static java.net.InetAddress loopback() throws IOException {
    return java.net.InetAddress.getByName("127.0.0.1");
  }

  /** Checks that only these user threads are left. Others may take a moment to end. */
  private static void assertEndsWith(Set<Thread> before) throws InterruptedException {
    Set<Thread> left = userThreads();
    left.removeAll(before);
    for (Thread thread : left) {
      thread.join(Duration.ofSeconds(60));
    }
    left.removeIf(thread -> !thread.isAlive());
    assertThat(left).isEmpty();
  }

  private static Set<Thread> userThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.isAlive() && !thread.isDaemon())
        .collect(Collectors.toSet());
  }

  @Test
  void closesItsDirectoryToOtherUsers() throws IOException {
    Files.setPosixFilePermissions(temp, PosixFilePermissions.fromString("rwxr-xr-x"));
    BrokerDirectory.open(temp).close();
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(temp)))
        .isEqualTo("rwx------");
  }
}
