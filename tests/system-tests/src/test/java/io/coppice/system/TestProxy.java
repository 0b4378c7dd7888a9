package io.coppice.system;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.testing.Await;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Base64;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A proxy as in a hospital: HTTP/1.1, wants a user and a password, and passes on only what goes to
 * one port. A test can have it cut all connections.
 */
final class TestProxy implements AutoCloseable {

  private final ServerSocket server;
  private final int named;
  private final int target;
  private final String password;
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private final AtomicInteger tunnels = new AtomicInteger();
  private final AtomicLong passed = new AtomicLong();
  private volatile long mostUp = Long.MAX_VALUE;
  private volatile boolean hasHeld;

  /**
   * @param target the only port that it connects to
   * @param password user and password, such as {@code user:secret}
   */
  TestProxy(int target, String password) throws IOException {
    this(target, target, password);
  }

  /** Connects to {@code target} if a client asks for the port {@code named}. */
  TestProxy(int named, int target, String password) throws IOException {
    this.named = named;
    this.server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    this.target = target;
    this.password = Base64.getEncoder().encodeToString(password.getBytes(UTF_8));
    Thread.ofVirtual().start(this::accept);
  }

  int port() {
    return server.getLocalPort();
  }

  /** Connections that it has passed on. */
  int tunnels() {
    return tunnels.get();
  }

  /** Holds back each connection that has uploaded this much, until a higher limit is set. */
  void holdUploadsAfter(long bytes) {
    mostUp = bytes;
  }

  boolean hasHeld() {
    return hasHeld;
  }

  /** Cuts all connections at once. */
  void cut() {
    for (Socket socket : sockets) {
      closeQuietly(socket);
    }
    sockets.clear();
  }

  private void accept() {
    while (!server.isClosed()) {
      try {
        Socket client = server.accept();
        sockets.add(client);
        Thread.ofVirtual().start(() -> serve(client));
      } catch (IOException e) {
        return; // closed
      }
    }
  }

  private void serve(Socket client) {
    try (client) {
      String head = head(client.getInputStream());
      OutputStream answer = client.getOutputStream();
      if (!head.contains("Proxy-Authorization: Basic " + password)) {
        say(
            answer,
            "407 Proxy Authentication Required\r\nProxy-Authenticate: Basic realm=\"way out\"");
      } else if (!head.startsWith("CONNECT") || !head.contains(":" + named + " HTTP/1.")) {
        say(answer, "403 Forbidden");
      } else {
        say(answer, "200 Connection established");
        tunnel(client);
      }
    } catch (IOException e) {
      // The client or the test has cut the connection.
    }
  }

  private static void say(OutputStream answer, String status) throws IOException {
    boolean isOpen = status.startsWith("200");
    String length = isOpen ? "" : "Content-Length: 0\r\nConnection: close\r\n";
    answer.write(("HTTP/1.1 " + status + "\r\n" + length + "\r\n").getBytes(ISO_8859_1));
  }

  private static String head(InputStream in) throws IOException {
    ByteArrayOutputStream head = new ByteArrayOutputStream();
    while (!head.toString(ISO_8859_1).endsWith("\r\n\r\n")) {
      int next = in.read();
      if (next < 0) {
        throw new IOException("no request");
      }
      head.write(next);
    }
    return head.toString(ISO_8859_1);
  }

  private void tunnel(Socket client) throws IOException {
    try (Socket relay = new Socket(InetAddress.getLoopbackAddress(), target)) {
      tunnels.incrementAndGet();
      sockets.add(relay);
      Thread down =
          Thread.ofVirtual()
              .start(
                  () -> {
                    copy(relay, client, false);
                    closeQuietly(client);
                  });
      copy(client, relay, true);
      closeQuietly(relay);
      down.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The bytes of all connections so far, in both directions. */
  long bytes() {
    return passed.get();
  }

  private void copy(Socket from, Socket to, boolean isUp) {
    try {
      byte[] bytes = new byte[16 << 10];
      long all = 0;
      for (int n; (n = from.getInputStream().read(bytes)) > 0; ) {
        all += n;
        passed.addAndGet(n);
        while (isUp && all > mostUp && !from.isClosed()) {
          hasHeld = true;
          Await.pause(Duration.ofMillis(50));
        }
        to.getOutputStream().write(bytes, 0, n);
      }
    } catch (IOException e) {
      // One of the two has cut the connection.
    }
  }

  private static void closeQuietly(Socket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
    cut();
  }
}
