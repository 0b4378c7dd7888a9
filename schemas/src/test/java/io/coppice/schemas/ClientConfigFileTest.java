package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClientConfigFileTest {

  @TempDir Path directory;

  private Path file(String text) throws IOException {
    return Files.writeString(directory.resolve("client.properties"), text);
  }

  @Test
  void settingsReachTheirClient() throws IOException {
    ClientConfigFile read =
        ClientConfigFile.read(
            file(
                """
                # how to reach the cluster
                security.protocol=SASL_SSL
                sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\
                  username="agent-1" password="p=1";
                schema.registry.ssl.truststore.location=/etc/trust.p12
                basic.auth.credentials.source=USER_INFO
                """));

    assertThat(read.kafka())
        .containsOnly(
            Map.entry("security.protocol", "SASL_SSL"),
            Map.entry(
                "sasl.jaas.config",
                "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"agent-1\" password=\"p=1\";"));
    assertThat(read.registry())
        .containsOnly(
            Map.entry("schema.registry.ssl.truststore.location", "/etc/trust.p12"),
            Map.entry("basic.auth.credentials.source", "USER_INFO"));
  }

  @Test
  void namesAMissingFile() {
    assertThatThrownBy(() -> ClientConfigFile.read(directory.resolve("none.properties")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("There is no file " + directory.resolve("none.properties") + ".");
  }

  @Test
  void namesAMalformedFile() throws IOException {
    Path file = file("key=\\u12\n");

    assertThatThrownBy(() -> ClientConfigFile.read(file))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage(file + " is not a readable file of client properties.");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "processing.guarantee=at_least_once",
        "acks=1",
        "producer.enable.idempotence=false",
        "main.consumer.isolation.level=read_uncommitted",
        "enable.auto.commit=true",
        "auto.offset.reset=latest",
        "application.id=mine",
        "producer.transactional.id=mine",
        "processing.exception.handler=Skip",
        "topic.retention.ms=1"
      })
  void refusesWhatWouldLoseOrRepeatRecords(String line) throws IOException {
    Path file = file(line);
    assertThatThrownBy(() -> ClientConfigFile.readForLog(file))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageStartingWith(file + " sets " + line.substring(0, line.indexOf('=')));
  }

  @Test
  void readersAndWritersObeyOtherSettings() throws IOException {
    Path file = file("acks=-1\nlinger.ms=5\nbatch.size=6\nfetch.max.bytes=7\nfetch.max.wait.ms=8");
    ClusterConfig cluster = ClientConfigFile.readForLog(file).cluster("nowhere:1", "", "x.");

    assertThat(cluster.writer("id"))
        .containsEntry("linger.ms", "5")
        .containsEntry("batch.size", "6");
    assertThat(cluster.withFetchWait(10).reader())
        .containsEntry("fetch.max.bytes", "7")
        .containsEntry("fetch.max.wait.ms", "8");
  }
}
