package io.coppice.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.run.log.EventLog;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

@Tag("slow")
class ProgramTest {

  /** Ends at its second attempt to open the log. */
  private static final class TriesTwice extends Program {
    private int attempts;

    @Override
    protected void checkTopics(ClusterOptions at) throws InterruptedException {
      if (++attempts == 2) {
        throw new InterruptedException("second attempt");
      }
    }

    @Override
    protected Service start(EventLog log, MeterRegistry meters) {
      throw new AssertionError("started without a registry");
    }
  }

  @Test
  void waitsForABrokerThatListensButIsSilent(@TempDir Path directory) throws Exception {
    Path impatient = directory.resolve("client.properties");
    Files.writeString(impatient, "default.api.timeout.ms=200\nrequest.timeout.ms=200\n");
    try (ServerSocket broker = new ServerSocket(0)) {
      ClusterOptions cluster =
          CommandLine.populateCommand(
              new ClusterOptions(),
              "--bootstrap=127.0.0.1:" + broker.getLocalPort(),
              "--registry=http://127.0.0.1:1",
              "--command-config=" + impatient);
      assertThatThrownBy(cluster::checkTopics)
          .hasMessageContaining("does not answer like a Kafka broker")
          .isInstanceOfSatisfying(UserError.class, error -> assertThat(error.mayCome()).isTrue());
    }
  }

  @Test
  void waitsForARegistryThatStartsLater() {
    Program program = new TriesTwice();
    StringWriter said = new StringWriter();
    new CommandLine(program)
        .setErr(new PrintWriter(said))
        .parseArgs("--http-port=0", "--bootstrap=127.0.0.1:1", "--registry=http://127.0.0.1:1");
    assertThatThrownBy(program::call).hasMessage("second attempt");
    assertThat(said.toString())
        .startsWith("The schema registry at http://127.0.0.1:1 does not answer")
        .contains("Waiting ...");
  }
}
