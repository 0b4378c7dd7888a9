package io.coppice.testing;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.Random;

/**
 * Ports of 127.0.0.1 that stay free while their owner is down. The system never uses them for
 * outgoing connections, which could take the port of a broker that restarts.
 */
public final class FreePorts {

  private static final int FIRST = 20_000;
  private static final int LAST = 32_000;

  /** Shared by all tests of a JVM, so that none gets the port of a server that is down. */
  private static int next = FIRST + new Random().nextInt(LAST - FIRST);

  private FreePorts() {}

  /** A port on which nobody listens. */
  public static synchronized int next() {
    for (int tries = FIRST; tries < LAST; tries++) {
      next = next < LAST ? next + 1 : FIRST;
      try (ServerSocket socket = new ServerSocket()) {
        socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), next));
        return next;
      } catch (IOException e) {
        // Somebody else's.
      }
    }
    throw new AssertionError("No port is free from " + FIRST + " to " + LAST + ".");
  }
}
