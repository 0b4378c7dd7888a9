package io.coppice.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.testing.FreePorts;
import io.micrometer.core.instrument.Counter;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class HealthServerTest {

  private static final String HOST = "127.0.0.1";

  private final HttpClient client = HttpClient.newHttpClient();
  private int port;
  private HealthServer operations;

  @BeforeEach
  void open() throws IOException {
    port = FreePorts.next();
    operations = HealthServer.open(HOST, port);
  }

  @AfterEach
  void close() {
    operations.close();
  }

  private HttpResponse<String> get(String path) throws Exception {
    return client.send(request(path).build(), BodyHandlers.ofString());
  }

  private HttpRequest.Builder request(String path) {
    return HttpRequest.newBuilder(URI.create("http://" + HOST + ":" + port + path));
  }

  @Test
  void startingProgramIsAliveButNotReady() throws Exception {
    assertThat(get("/health").statusCode()).isEqualTo(503);
    assertThat(get("/health/readiness").statusCode()).isEqualTo(503);
    assertThat(get("/health/liveness").statusCode()).isEqualTo(200);
  }

  @Test
  void programIsUpIfAllItsServicesAre() throws Exception {
    operations.show("agent", () -> new Health(Map.of("runs", Map.of("a", "TRAINING")), List.of()));
    HttpResponse<String> health = get("/health");
    assertThat(health.statusCode()).isEqualTo(200);
    assertThat(health.headers().firstValue("Content-Type")).contains("application/json");
    assertThat(health.body())
        .isEqualTo(
            "{\"status\":\"UP\",\"details\":{\"agent\":{\"status\":\"UP\","
                + "\"details\":{\"runs\":{\"a\":\"TRAINING\"}},\"faults\":[]}}}");

    operations.show("keeper", () -> new Health(Map.of(), List.of("Agent \"a\" is\nmissing.")));
    health = get("/health");
    assertThat(health.statusCode()).isEqualTo(503);
    assertThat(health.body())
        .contains("{\"status\":\"DOWN\"", "\"faults\":[\"Agent \\\"a\\\" is\\nmissing.\"]");
    assertThat(get("/health/liveness").statusCode()).as("a restart would not help").isEqualTo(200);
  }

  @Test
  void servesMetrics() throws Exception {
    Counter.builder("coppice.test").tag("run", "a").register(operations.meters()).increment();
    HttpResponse<String> figures = get("/prometheus");
    assertThat(figures.headers().firstValue("Content-Type").orElseThrow())
        .startsWith("text/plain; version=0.0.4");
    assertThat(figures.body())
        .contains(
            "coppice_test_total{run=\"a\"} 1.0\n", "jvm_memory_used_bytes{", "process_uptime");
  }

  @Test
  void answersOnlyItsPaths() throws Exception {
    assertThat(get("/").statusCode()).isEqualTo(404);
    assertThat(get("/health/else").statusCode()).isEqualTo(404);
    assertThat(
            client
                .send(request("/prometheus").HEAD().build(), BodyHandlers.ofString())
                .statusCode())
        .isEqualTo(200);
  }

  @Test
  void defaultPortMayBeTaken() {
    assertThatThrownBy(() -> HealthServer.open(HOST, port))
        .isInstanceOf(UserError.class)
        .hasMessage(
            "Port %d of 127.0.0.1 cannot be opened for /health and /prometheus (--http-port):"
                + " Address already in use.",
            port);
    assertThatThrownBy(() -> HealthServer.open(HOST, 70_000))
        .hasMessage("--http-port is 70000; it must be 0 to 65535.");
    try (HealthServer first = HealthServer.open(HOST, HealthServer.DEFAULT_PORT);
        HealthServer second = HealthServer.open(HOST, HealthServer.DEFAULT_PORT)) {
      assertThat(second.port()).isPositive().isNotEqualTo(first.port());
    }
  }
}
