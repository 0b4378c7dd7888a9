package io.coppice.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.schemas.ConfluentSchemaRegistry;
import io.coppice.schemas.ReleasedSchemas;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Map;
import org.apache.avro.Schema;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class EmbeddedRegistryTest {

  private static final ObjectMapper JSON = new ObjectMapper();

  private static EmbeddedRegistry registry;

  @BeforeAll
  static void start() {
    registry = EmbeddedRegistry.start(0);
  }

  @AfterAll
  static void stop() {
    registry.close();
  }

  @Test
  void refusesForeignSchemas() {
    SchemaRegistry client = new ConfluentSchemaRegistry(registry.url(), Map.of());
    for (String subject : List.of("coppice.runs-value", "mine-value")) {
      assertThatThrownBy(() -> client.idOf(subject, Schema.create(Schema.Type.INT)))
          .isInstanceOf(SchemaRegistry.RegistryException.class)
          .hasMessageContaining("has only the schemas of its version of Coppice");
      assertThat(client.find(subject, Schema.create(Schema.Type.INT))).isEmpty();
    }
    for (int garbage : new int[] {987_654, -1, Integer.MAX_VALUE}) {
      assertThatThrownBy(() -> client.schemaOf(garbage))
          .isInstanceOf(SchemaRegistry.UnknownSchemaException.class);
    }
  }

  /** Any page in a browser on this machine can send this. */
  @Test
  void foreignPageRegistersNothing() throws Exception {
    JsonNode before = get("/subjects");
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(registry.url() + "/subjects/planted/versions"))
            .headers("Origin", "http://evil.example", "Content-Type", "text/plain")
            .POST(HttpRequest.BodyPublishers.ofString("{\"schema\": \"\\\"string\\\"\"}"))
            .build();
    try (HttpClient client = HttpClient.newHttpClient()) {
      assertThat(client.send(request, BodyHandlers.discarding()).statusCode()).isBetween(400, 499);
    }
    assertThat(get("/subjects")).isEqualTo(before);
  }

  @Test
  void showsSubjectsAndTheirVersions() throws Exception {
    assertThat(get("/subjects")).hasSize(Topic.values().length);
    assertThat(get("/apis/ccompat/v7/subjects")).isEqualTo(get("/subjects"));
    String ticks = "/subjects/coppice.internal.ticks-value/versions";
    assertThat(get(ticks).toString()).isEqualTo("[1]");
    JsonNode first = get(ticks + "/1");
    assertThat(first.path("subject").asText()).isEqualTo("coppice.internal.ticks-value");
    assertThat(new Schema.Parser().parse(first.path("schema").asText()))
        .isEqualTo(ReleasedSchemas.byId().get(first.path("id").asInt()));
    int latest = get(ticks + "/latest").path("id").asInt();
    assertThat(ReleasedSchemas.byId().get(latest).getName()).isEqualTo("Tick");
    assertThat(get(ticks + "/99").path("error_code").asInt()).isEqualTo(40402);
    assertThat(get("/subjects/mine-value/versions").path("error_code").asInt()).isEqualTo(40401);
    assertThat(get("/nowhere").path("error_code").asInt()).isEqualTo(404);
  }

  private static JsonNode get(String path) throws Exception {
    try (HttpClient client = HttpClient.newHttpClient()) {
      HttpRequest request = HttpRequest.newBuilder(URI.create(registry.url() + path)).build();
      return JSON.readTree(client.send(request, BodyHandlers.ofString()).body());
    }
  }

  @Test
  void namesTheTakenPort() throws IOException {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      assertThatThrownBy(() -> EmbeddedRegistry.start(taken.getLocalPort()))
          .isInstanceOf(EmbeddedClusterException.class)
          .hasMessageContaining("Port " + taken.getLocalPort() + " of 127.0.0.1 cannot be opened");
    }
  }

  /** Takes connections and never answers. */
  @Test
  void clientGivesUpOnASilentRegistry() throws IOException {
    try (ServerSocket silent = new ServerSocket(0, 16, InetAddress.getByName("127.0.0.1"))) {
      SchemaRegistry client =
          new ConfluentSchemaRegistry(
              "http://127.0.0.1:" + silent.getLocalPort(), Map.of("http.read.timeout.ms", "200"));
      assertThatThrownBy(() -> client.schemaOf(1))
          .isInstanceOf(SchemaRegistry.UnreachableException.class)
          .hasMessageContaining("does not answer");
    }
  }
}
