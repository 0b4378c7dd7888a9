package io.coppice.service;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpExchange;
import io.coppice.common.HttpPort;
import io.coppice.common.HttpPort.Answer;
import io.coppice.common.user.UserError;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.jvm.ClassLoaderMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmThreadMetrics;
import io.micrometer.core.instrument.binder.system.FileDescriptorMetrics;
import io.micrometer.core.instrument.binder.system.ProcessorMetrics;
import io.micrometer.core.instrument.binder.system.UptimeMetrics;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.net.BindException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP port of a program: {@code /health}, {@code /health/liveness}, {@code /health/readiness}
 * (JSON; status 200, or 503 if DOWN) and {@code /prometheus}. All services of the process share it.
 */
public final class HealthServer implements AutoCloseable {

  public static final int DEFAULT_PORT = 8084;

  /** The media type of {@link #scrape}. */
  public static final String METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

  /** The JDK's own server, which needs only 5 MB. */
  static final Listener LIGHT =
      (host, port, source) -> {
        HttpPort http = new HttpPort(host, port, source::answer);
        return new OpenPort(http.number(), http::close);
      };

  private static final Logger LOG = LoggerFactory.getLogger(HealthServer.class);
  private static final ObjectMapper MAPPER = new ObjectMapper();

  /** While the program waits for the cluster. */
  private static final Health STARTING = new Health(true, false, Map.of(), List.of());

  private final PrometheusMeterRegistry meters =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final JvmGcMetrics collections = new JvmGcMetrics();
  private final Map<String, Supplier<Health>> services = new ConcurrentSkipListMap<>();

  /** Null if the program has no port. */
  private OpenPort http;

  /** An HTTP server for the four paths. */
  @FunctionalInterface
  public interface Listener {

    /**
     * Starts to serve the health and metrics of {@code source}.
     *
     * @param port 0 for a free one
     * @throws BindException if the port is taken
     */
    OpenPort listen(String host, int port, HealthServer source) throws IOException;
  }

  /** A port that is served until {@code stop} is run. */
  public record OpenPort(int number, Runnable stop) {}

  private HealthServer() {}

  /**
   * Opens the port. Until {@link #show} the program is starting.
   *
   * @param port 0 for none. If the usual port is taken, a free one is used
   * @throws UserError if it cannot be opened
   */
  public static HealthServer open(String host, int port) {
    return open(host, port, LIGHT);
  }

  /** Like {@link #open(String, int)}, with another HTTP server. */
  public static HealthServer open(String host, int port, Listener listener) {
    if (port < 0 || port > 65535) {
      throw UserError.badInput("--http-port is " + port + "; it must be 0 to 65535.");
    }
    HealthServer operations = new HealthServer();
    if (port != 0) {
      try {
        operations.listen(host, port, listener);
      } catch (IOException e) {
        throw UserError.failed(
            e,
            "Port %d of %s cannot be opened for /health and /prometheus (--http-port): %s.",
            port,
            host,
            e.getMessage());
      }
    }
    return operations;
  }

  private void listen(String host, int port, Listener listener) throws IOException {
    new JvmMemoryMetrics().bindTo(meters);
    collections.bindTo(meters);
    new JvmThreadMetrics().bindTo(meters);
    new ClassLoaderMetrics().bindTo(meters);
    new ProcessorMetrics().bindTo(meters);
    new FileDescriptorMetrics(Tags.empty()).bindTo(meters);
    new UptimeMetrics().bindTo(meters);
    try {
      http = listener.listen(host, port, this);
    } catch (BindException taken) {
      if (port != DEFAULT_PORT) {
        throw taken;
      }
      http = listener.listen(host, 0, this);
    }
    LOG.info("/health and /prometheus are at port {}", port());
  }

  private Answer answer(HttpExchange request) {
    return switch (request.getRequestURI().getPath()) {
      case "/health", "/health/readiness" -> health(Health::ready);
      case "/health/liveness" -> health(Health::alive);
      case "/prometheus" -> new Answer(200, METRICS_TYPE, scrape());
      default -> new Answer(404, "text/plain", "Not found");
    };
  }

  /** The port that was opened; 0 for none. */
  public int port() {
    return http == null ? 0 : http.number();
  }

  /** The metrics that {@code /prometheus} shows. */
  public MeterRegistry meters() {
    return meters;
  }

  /** The metrics in Prometheus's text format. */
  public String scrape() {
    return meters.scrape();
  }

  /** The health of a service. Before {@link #show}, it is alive but not ready. */
  public Health healthOf(String name) {
    return services.getOrDefault(name, () -> STARTING).get();
  }

  /** Adds a service to what {@code /health} shows. */
  public void show(String name, Supplier<Health> health) {
    services.put(name, health);
  }

  /** The program is up if all its services are. */
  private Answer health(Predicate<Health> up) {
    ObjectNode details = MAPPER.createObjectNode();
    boolean allUp = !services.isEmpty() || up.test(STARTING);
    for (var service : services.entrySet()) {
      Health health = service.getValue().get();
      allUp &= up.test(health);
      ObjectNode shown = details.putObject(service.getKey()).put("status", status(up.test(health)));
      shown.putPOJO("details", health.details()).putPOJO("faults", health.faults());
    }
    ObjectNode document = MAPPER.createObjectNode().put("status", status(allUp));
    return Answer.json(allUp ? 200 : 503, document.set("details", details));
  }

  private static String status(boolean up) {
    return up ? "UP" : "DOWN";
  }

  @Override
  public void close() {
    if (http != null) {
      http.stop().run();
    }
    collections.close();
    meters.close();
  }
}
