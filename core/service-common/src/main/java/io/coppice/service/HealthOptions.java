package io.coppice.service;

import java.util.Objects;
import picocli.CommandLine.Option;

/** The options that say where a program serves its health and metrics. */
public final class HealthOptions {

  public static final String LOOPBACK = "127.0.0.1";

  @Option(names = "--http-port", order = 100, paramLabel = "PORT")
  private Integer port;

  @Option(names = "--http-host", order = 101, paramLabel = "ADDRESS")
  private String host;

  /**
   * What holds without options.
   *
   * @param port 0 for none
   */
  public record Defaults(String host, int port) {

    /** For a container, whose monitoring comes from outside. */
    public static final Defaults EVERYWHERE = new Defaults("0.0.0.0", HealthServer.DEFAULT_PORT);

    public static final Defaults LOCAL = new Defaults(LOOPBACK, HealthServer.DEFAULT_PORT);
  }

  /** The port that is wanted; 0 for none. */
  public int port(Defaults defaults) {
    return Objects.requireNonNullElse(port, defaults.port);
  }

  /** Opens the port, as {@link HealthServer#open(String, int)} does. */
  public HealthServer open(Defaults defaults) {
    return open(defaults, HealthServer.LIGHT);
  }

  HealthServer open(Defaults defaults, HealthServer.Listener listener) {
    return HealthServer.open(
        Objects.requireNonNullElse(host, defaults.host), port(defaults), listener);
  }
}
