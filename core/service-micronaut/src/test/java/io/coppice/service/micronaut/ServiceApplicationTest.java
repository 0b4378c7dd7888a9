package io.coppice.service.micronaut;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.service.Health;
import io.coppice.service.HealthServer;
import io.coppice.testing.FreePorts;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class ServiceApplicationTest {

  private final int port = FreePorts.next();
  @AutoClose private final HttpClient client = HttpClient.newHttpClient();
  @AutoClose private final HealthServer server = open(port);

  private static HealthServer open(int port) {
    return HealthServer.open("127.0.0.1", port, new ServiceApplication("sums"));
  }

  /** Accepts what Prometheus 3 accepts. */
  private HttpResponse<String> get(String path) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
            .header(
                "Accept",
                "application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.2,*/*;q=0.1")
            .build();
    return client.sendAsync(request, BodyHandlers.ofString()).join();
  }

  private List<Integer> statuses(String... paths) {
    return Stream.of(paths).map(path -> get(path).statusCode()).toList();
  }

  @Test
  void healthFollowsTheService() {
    String[] paths = {"/health", "/health/readiness", "/health/liveness"};
    assertThat(statuses(paths)).as("while it starts").containsExactly(503, 503, 200);

    server.show("sums", () -> new Health(Map.of("activeRuns", 2), List.of()));
    assertThat(statuses(paths)).containsExactly(200, 200, 200);
    assertThat(get("/health").body()).contains("\"name\":\"sums\"", "\"activeRuns\":2");

    server.show("sums", () -> new Health(Map.of(), List.of("A shard is missing.")));
    assertThat(statuses(paths)).containsExactly(503, 503, 200);
    assertThat(get("/health").body()).contains("\"faults\":[\"A shard is missing.\"]");

    server.show("sums", () -> new Health(false, false, Map.of(), List.of()));
    assertThat(statuses(paths)).containsExactly(503, 503, 503);
  }

  @Test
  void servesMetricsButNoOtherEndpoint() {
    server.meters().counter("coppice.test").increment();

    HttpResponse<String> metrics = get("/prometheus");

    assertThat(metrics.headers().firstValue("Content-Type").orElseThrow()).startsWith("text/plain");
    assertThat(metrics.body()).contains("coppice_test_total 1.0\n", "jvm_memory_used_bytes{");
    assertThat(statuses("/beans", "/env", "/info", "/routes", "/threaddump")).containsOnly(404);
  }

  @Test
  void onlyTheDefaultPortMayBeTaken() {
    assertThatThrownBy(() -> open(port))
        .isInstanceOf(UserError.class)
        .hasMessageEndingWith("(--http-port): Address already in use.");
    try (HealthServer first = open(HealthServer.DEFAULT_PORT);
        HealthServer second = open(HealthServer.DEFAULT_PORT)) {
      assertThat(second.port()).isPositive().isNotEqualTo(first.port());
    }
  }
}
