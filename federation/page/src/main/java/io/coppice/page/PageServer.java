package io.coppice.page;

import io.coppice.common.user.UserError;
import io.coppice.page.live.LiveLog;
import io.coppice.page.web.PageAccess;
import io.coppice.protocol.log.EventLog;
import io.micronaut.context.ApplicationContext;
import io.micronaut.http.server.exceptions.ServerStartupException;
import io.micronaut.http.server.netty.NettyEmbeddedServer;
import io.micronaut.runtime.server.EmbeddedServer;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;

/** Serves the page: the runs of a log, live in a browser. */
public final class PageServer implements AutoCloseable {

  /** The default port, unless another program uses it. */
  public static final int DEFAULT_PORT = 8085;

  private static final String LOOPBACK = "127.0.0.1";

  private final PageAccess access;
  private final LiveLog live;
  private final ApplicationContext context;
  private final NettyEmbeddedServer server;

  /** Serves browsers on this machine, if possible on the default port. */
  public static PageServer local(EventLog log, PageAccess access) {
    try {
      return new PageServer(log, access, LOOPBACK, DEFAULT_PORT);
    } catch (UserError taken) {
      return new PageServer(log, access, LOOPBACK, 0);
    }
  }

  /**
   * Starts the server.
   *
   * @param host address to listen on
   * @param port 0 for a free one
   * @throws UserError if it cannot listen there
   */
  public PageServer(EventLog log, PageAccess access, String host, int port) {
    this.access = access;
    this.live = new LiveLog(log);
    this.context =
        ApplicationContext.builder()
            .properties(settings(host, port, access))
            .singletons(live, access)
            .deduceEnvironment(false)
            .environmentPropertySource(false)
            .banner(false)
            .start();
    this.server = (NettyEmbeddedServer) context.getBean(EmbeddedServer.class);
    try {
      server.start();
    } catch (ServerStartupException e) {
      close();
      throw UserError.failed(
          e, "The page cannot listen on %s:%d; choose another --port.", host, port);
    }
  }

  private static Map<String, Object> settings(String host, int port, PageAccess access) {
    Map<String, Object> settings = new HashMap<>();
    settings.put("micronaut.server.host", host);
    settings.put("micronaut.server.port", port == 0 ? -1 : port);
    access.token().ifPresent(_ -> settings.put("micronaut.server.context-path", access.path()));
    settings.put("micronaut.server.netty.parent.shutdown-quiet-period", "0s");
    settings.put("endpoints.all.enabled", false); // management is not public
    String files = "micronaut.router.static-resources.page.";
    settings.put(files + "mapping", "/**");
    settings.put(files + "paths", "classpath:io/coppice/page/web");
    return settings;
  }

  /** The page's address for browsers on this machine, such as {@code http://127.0.0.1:8085}. */
  public String address() {
    return "http://" + LOOPBACK + ":" + server.getPort();
  }

  /** Like {@link #address}, with the token that a browser needs, if any. */
  public String addressWithToken() {
    return address()
        + access
            .token()
            .map(token -> "/?token=" + URLEncoder.encode(token, StandardCharsets.UTF_8))
            .orElse("");
  }

  /** Returns when the port is free again. */
  @Override
  public void close() {
    server.stopServerOnly(); // closing the context does not wait for the listener
    context.close();
    live.close();
  }
}
