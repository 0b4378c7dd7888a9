package io.coppice.service.micronaut;

import io.coppice.service.HealthServer;
import io.coppice.service.HealthServer.OpenPort;
import io.micronaut.context.ApplicationContext;
import io.micronaut.context.env.EnvironmentPropertySource;
import io.micronaut.context.env.PropertySource;
import io.micronaut.http.server.exceptions.ServerStartupException;
import io.micronaut.runtime.server.EmbeddedServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Map;

/**
 * The Micronaut application of one service. Environment variables and system properties configure
 * it as usual, except for its name and address.
 */
record ServiceApplication(String name) implements HealthServer.Listener {

  private static final Map<String, Object> DEFAULTS =
      Map.of(
          "endpoints.all.enabled", false, // the port has no password
          "endpoints.prometheus.enabled", true,
          "endpoints.health.enabled", true,
          "endpoints.health.details-visible", "ANONYMOUS",
          "endpoints.health.disk-space.enabled", false, // the working directory may be read-only
          "endpoints.health.discovery-client.enabled", false,
          "micronaut.health.monitor.enabled", false,
          "micronaut.netty.event-loops.default.num-threads", 1,
          "micronaut.netty.event-loops.default.shutdown-quiet-period", "0s",
          "micronaut.netty.event-loops.parent.shutdown-quiet-period", "0s");

  @Override
  public OpenPort listen(String host, int port, HealthServer source) throws IOException {
    checkFree(host, port);
    ApplicationContext context =
        ApplicationContext.builder()
            .propertySources(
                PropertySource.of("defaults", DEFAULTS, EnvironmentPropertySource.POSITION - 1))
            .properties(
                Map.of(
                    "micronaut.application.name", name,
                    "micronaut.server.host", host,
                    "micronaut.server.port", port == 0 ? -1 : port))
            .singletons(this, source)
            .deduceEnvironment(false)
            .banner(false)
            .start();
    try {
      return new OpenPort(context.getBean(EmbeddedServer.class).start().getPort(), context::close);
    } catch (ServerStartupException e) {
      context.close();
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getMessage(), e);
    }
  }

  /** Micronaut would take a second to notice a taken port, and log an error. */
  private static void checkFree(String host, int port) throws IOException {
    try (ServerSocket probe = new ServerSocket()) {
      probe.bind(new InetSocketAddress(host, port));
    }
  }
}
