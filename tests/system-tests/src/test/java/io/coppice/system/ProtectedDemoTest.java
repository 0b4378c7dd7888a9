package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.console.CommandRun;
import io.coppice.embedded.EmbeddedBroker;
import io.coppice.schemas.ClientConfigFile;
import io.coppice.system.Machine.Command;
import io.coppice.testing.FreePorts;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.errors.SslAuthenticationException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Other accounts reach neither the log of a demo, nor its page, nor its files. */
@Tag("slow")
class ProtectedDemoTest {

  private static final Path COPPICE = Repository.file("coppice");
  private static final Instant AFTER_THE_STORED_DEMO = Instant.parse("2027-01-20T12:00:00Z");

  @TempDir private Path directory;

  @Test
  void aRunningDemoAdmitsOnlyItsOwner() throws Exception {
    int port = FreePorts.next();
    Path log = directory.resolve("log");
    try (Machine laptop = new Machine(directory, COPPICE, Map.of())) {
      Command demo =
          laptop.type(
              "umask 0; exec coppice demo --data '%s' --agents 2 --rounds 5000 --set evaluation.patience=0 --dir log --port %d"
                  .formatted(Repository.file("data/breast-cancer"), port));
      demo.await("round 0 ");

      assertPrivate(log);
      String page = demo.output().replaceFirst("(?s).*in a browser: (\\S+).*", "$1");
      assertThat(statusOf(page)).isEqualTo(200);
      assertThat(statusOf(page.replaceFirst("\\?.*", ""))).isEqualTo(401);
      assertThat(log.resolve("reader.conf")).content().contains("127.0.0.1:" + port);
      for (String name : List.of("reader.properties", "cluster.properties")) {
        Path file = log.resolve(name);
        assertThat(CommandRun.output("run", "list", "--command-config=" + file)).contains("demo-");
        Map<String, Object> keyless = new HashMap<>(ClientConfigFile.read(file).kafka());
        keyless.keySet().removeIf(key -> key.startsWith("ssl.keystore"));
        try (Admin stranger = Admin.create(keyless)) {
          assertThatThrownBy(() -> stranger.listTopics().names().get())
              .hasCauseInstanceOf(SslAuthenticationException.class);
        }
      }
    }
  }

  @Test
  void anOpenDemoIsProtectedOnceItIsReadAndItResumes() throws Exception {
    StoredDirectories.unpack("open-demo", directory);
    Path log = directory.resolve("log");
    Duration skew = Duration.between(Instant.now(), AFTER_THE_STORED_DEMO);
    Map<String, String> clock =
        Map.of(
            "JAVA_TOOL_OPTIONS",
            SkewedClock.argument(directory, skew),
            "COPPICE_CLASS_ARCHIVES",
            "no");

    assertThat(CommandRun.output("audit", "verify", "--dir=" + log)).contains("is verified");
    assertPrivate(log);
    assertThatThrownBy(() -> EmbeddedBroker.start(log.resolve("broker"), 0))
        .hasMessageContaining("would open to other accounts");

    try (Machine laptop = new Machine(directory, COPPICE, clock)) {
      assertThat(
              laptop.shell(
                  "coppice demo --data table.csv --dir log --agents 2 --rounds 12 --model logistic --set evaluation.patience=0"))
          .contains("Resuming run demo-", "After 12 rounds", "Verified: ");
    }
  }

  private static void assertPrivate(Path directory) throws IOException {
    assertThat(Files.getPosixFilePermissions(directory))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
  }

  private static int statusOf(String address) throws IOException {
    return ((HttpURLConnection) URI.create(address).toURL().openConnection()).getResponseCode();
  }
}
