package io.coppice.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

@Tag("slow")
class ProgramTest {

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
}
