package io.coppice.embedded;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;

/** Ports of 127.0.0.1. Probes them before anything starts on them. */
final class LoopbackPorts {

  static final String HOST = "127.0.0.1";

  private LoopbackPorts() {}

  static boolean isFree(int port) {
    try (ServerSocket _ = bind(port)) {
      return port != 0;
    } catch (IOException | IllegalArgumentException _) {
      return false;
    }
  }

  /**
   * Two different ports for the broker's listener and the controller's.
   *
   * @param brokerPort the wanted port, or 0 for a free one
   */
  static Pair choose(int brokerPort) {
    // Opens both at once. Otherwise the system may return the same port twice.
    try (ServerSocket broker = bind(brokerPort);
        ServerSocket controller = bind(0)) {
      return new Pair(broker.getLocalPort(), controller.getLocalPort());
    } catch (IOException e) {
      throw taken(HOST, brokerPort, e);
    }
  }

  static InetSocketAddress address(int port) {
    return new InetSocketAddress(InetAddress.ofLiteral(HOST), port);
  }

  /**
   * @throws EmbeddedClusterException if there is no such port
   */
  static void requireValid(int port) {
    if (port < 0 || port > 65_535) {
      throw new EmbeddedClusterException(
          "A port must be from 1 to 65535, or 0 for a free one, not " + port + ".");
    }
  }

  static EmbeddedClusterException taken(String host, int port, Throwable cause) {
    return new EmbeddedClusterException(
        cause,
        "Port %d of %s cannot be opened (%s): stop the program that uses it, or choose another"
            + " port.",
        port,
        host,
        cause.getMessage());
  }

  /** Whether a port that could not be opened caused a failure. */
  static boolean isBindFailure(Throwable failure) {
    return failure instanceof BindException
        || (failure != null && isBindFailure(failure.getCause()));
  }

  private static ServerSocket bind(int port) throws IOException {
    return new ServerSocket(port, 0, address(port).getAddress());
  }

  /** The two ports of a combined broker and controller. */
  record Pair(int broker, int controller) {}
}
