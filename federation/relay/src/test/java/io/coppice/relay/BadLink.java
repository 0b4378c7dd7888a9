package io.coppice.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** A proxy that counts bytes, and breaks a connection whenever a number of them has passed. */
final class BadLink implements AutoCloseable {

  final AtomicLong up = new AtomicLong();
  final AtomicLong down = new AtomicLong();
  final AtomicInteger cuts = new AtomicInteger();

  /** Bytes in one direction between two cuts. */
  volatile long cutEvery = Long.MAX_VALUE;

  /** Whether a broken connection stays open. */
  volatile boolean isSilent;

  volatile Runnable beforeCut = () -> {};

  private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());

  BadLink(int target) throws IOException {
    start(
        () -> {
          while (true) {
            Socket client = server.accept();
            start(() -> connect(client, target));
          }
        });
  }

  String address() {
    return "http://localhost:" + server.getLocalPort();
  }

  /** A failure only ends the connection. */
  private static void start(Callable<Void> work) {
    Thread.ofPlatform().daemon().start(new FutureTask<>(work));
  }

  private Void connect(Socket client, int target) throws IOException {
    try (client;
        Socket relay = new Socket(InetAddress.getLoopbackAddress(), target)) {
      new Scanner(client.getInputStream(), UTF_8).findWithinHorizon("\r\n\r\n", 0);
      client.getOutputStream().write("HTTP/1.1 200 OK\r\n\r\n".getBytes(UTF_8));
      start(() -> copy(relay, client, down));
      return copy(client, relay, up);
    }
  }

  private Void copy(Socket from, Socket to, AtomicLong count) throws IOException {
    try (from;
        to) {
      byte[] bytes = new byte[4096];
      for (int n; (n = from.getInputStream().read(bytes)) > 0; ) {
        if (count.addAndGet(n) % cutEvery < n) {
          cuts.incrementAndGet();
          beforeCut.run();
          if (!isSilent) {
            to.shutdownOutput();
          }
          from.getInputStream().transferTo(OutputStream.nullOutputStream());
          break;
        }
        to.getOutputStream().write(bytes, 0, n);
      }
      return null;
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
