package io.coppice.console.access;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.yaml.snakeyaml.Yaml;

/** Compose's files for real partners close the log. deploy/docker/try-upgrade starts them. */
class ComposeAccessTest {

  private static JsonNode services(String file) throws IOException {
    Object yaml = new Yaml().load(Files.readString(Repository.file(file)));
    return new ObjectMapper().valueToTree(yaml).path("services");
  }

  @ParameterizedTest
  @ValueSource(strings = {"relay.yml", "secure.yml"})
  void everyServiceOfTheDemoGetsALoginAndThePageAToken(String file) throws IOException {
    JsonNode closed = services("deploy/docker/" + file);
    Set<String> servers = Set.of("kafka", "registry");
    assertThat(services("docker-compose.yml").fieldNames())
        .toIterable()
        .filteredOn(name -> !closed.path(name).path("environment").has("COPPICE_COMMAND_CONFIG"))
        .containsExactlyInAnyOrderElementsOf(servers);
    assertThat(closed.at("/registry/environment").has("QUARKUS_CONFIG_LOCATIONS")).isTrue();

    JsonNode page =
        services("deploy/docker/common.yml").path(closed.at("/page/extends/service").asText());
    assertThat(page.path("command").toString()).contains("--token-file");
  }

  /** A broker that starts before the key exists would be open. */
  @Test
  void everyBrokerWaitsForTheKey() throws IOException {
    assertThat(services("deploy/docker/relay.yml").at("/kafka/depends_on/keys/condition").asText())
        .isEqualTo("service_completed_successfully");
    assertThat(services("deploy/docker/three-brokers.yml"))
        .filteredOn(service -> service.at("/extends/service").asText().equals("broker"))
        .hasSize(2)
        .allMatch(broker -> broker.path("depends_on").has("kafka"));
  }
}
