package io.coppice.benchmarks;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Passes connections on to a port of this machine, and counts their bytes. */
final class CountedPort implements AutoCloseable {

  static final String HOST = "127.0.0.1";

  final AtomicLong up = new AtomicLong();
  final AtomicLong down = new AtomicLong();

  /** What each connection has downloaded, with a character for each byte. */
  final Queue<StringBuffer> downloads = new ConcurrentLinkedQueue<>();

  private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getByName(HOST));
  private final int target;

  CountedPort(int target) throws IOException {
    this.target = target;
    start(
        () -> {
          while (true) {
            Socket client = server.accept();
            start(() -> connect(client));
          }
        });
  }

  String address() {
    return HOST + ":" + server.getLocalPort();
  }

  /** A failure only ends the connection. */
  private static void start(Callable<Void> work) {
    Thread.ofPlatform().daemon().start(new FutureTask<>(work));
  }

  private Void connect(Socket client) throws IOException {
    try (client;
        Socket other = new Socket(HOST, target)) {
      StringBuffer download = new StringBuffer();
      downloads.add(download);
      start(() -> copy(other, client, down, download::append));
      return copy(client, other, up, _ -> {});
    }
  }

  /** A broker announces its own port. That is replaced, or its clients would bypass this one. */
  private Void copy(Socket from, Socket to, AtomicLong count, Consumer<String> seen)
      throws IOException {
    try (from;
        to) {
      to.setTcpNoDelay(true);
      byte[] bytes = new byte[1 << 16];
      for (int n; (n = from.getInputStream().read(bytes)) > 0; ) {
        count.addAndGet(n);
        String text = new String(bytes, 0, n, ISO_8859_1);
        seen.accept(text);
        text = text.replace(announced(target), announced(server.getLocalPort()));
        to.getOutputStream().write(text.getBytes(ISO_8859_1));
      }
      return null;
    }
  }

  private static String announced(int port) {
    return HOST + new String(ByteBuffer.allocate(Integer.BYTES).putInt(port).array(), ISO_8859_1);
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
