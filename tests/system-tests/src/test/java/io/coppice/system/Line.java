package io.coppice.system;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.protocol.ApiKeys;

/**
 * A line to one broker, whose TCP connections pass through this process. A test can cut it, or hold
 * back one kind of Kafka request to see the moment before it. A cut line is silent: connections
 * stay open and are even accepted, as if the device were out of reach. Data on the way arrives when
 * the line is mended.
 */
final class Line implements AutoCloseable {

  /** Small, so that data which has not passed stays with the sender. */
  private static final int BUFFER_BYTES = 8 << 10;

  /** The condition of all lines of a party. */
  static final class Condition {
    private boolean cut;
    private ApiKeys held;
    private int waiting;
    private int lost;

    /** Lets no byte pass until the line is {@link #mend}ed. */
    synchronized void cut() {
      cut = true;
    }

    /** Holds back requests of this type, and everything behind them on their connection. */
    synchronized void hold(ApiKeys type) {
      held = type;
    }

    /** Whether a request is held back. */
    synchronized boolean isHolding() {
      return waiting > 0;
    }

    /** Repairs the line. Everything that was held back arrives. */
    synchronized void mend() {
      cut = false;
      held = null;
      notifyAll();
    }

    /** Repairs the line, but drops what was held back together with its connection. */
    synchronized void mendAndLose() {
      lost++;
      mend();
    }

    private synchronized void admit(ApiKeys type) throws InterruptedException, IOException {
      int before = lost;
      while (held == type) {
        waiting++;
        wait();
        waiting--;
      }
      if (lost > before) {
        throw new EOFException("lost");
      }
    }

    /** Waits until data may pass. */
    private synchronized void pass() throws InterruptedException {
      while (cut) {
        wait();
      }
    }
  }

  private final ServerSocket entrance;
  private final int port;
  private final Condition condition;
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();

  private Line(ServerSocket entrance, int port, Condition condition) {
    this.entrance = entrance;
    this.port = port;
    this.condition = condition;
  }

  /**
   * Opens a line from one port of 127.0.0.1 to another. Nobody needs to listen there yet.
   *
   * @param condition shared by all lines that fail together
   */
  static Line open(int from, int to, Condition condition) {
    try {
      ServerSocket entrance = new ServerSocket();
      entrance.setReuseAddress(true);
      entrance.setReceiveBufferSize(BUFFER_BYTES);
      entrance.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), from));
      Line line = new Line(entrance, to, condition);
      Thread.ofVirtual().start(line::accept);
      return line;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private void accept() {
    while (!entrance.isClosed()) {
      try {
        Socket client = entrance.accept();
        Thread.ofVirtual().start(() -> connect(client));
      } catch (IOException e) {
        return; // closed
      }
    }
  }

  private void connect(Socket client) {
    try {
      condition.pass();
      Socket server = new Socket(InetAddress.getLoopbackAddress(), port);
      sockets.add(client);
      sockets.add(server);
      Thread.ofVirtual().start(() -> copy(() -> copyRequests(client, server), client, server));
      Thread.ofVirtual().start(() -> copy(() -> copyAnswers(server, client), client, server));
    } catch (IOException | InterruptedException e) {
      closeQuietly(client);
    }
  }

  private interface Copying {
    void run() throws IOException, InterruptedException;
  }

  private void copy(Copying copying, Socket client, Socket server) {
    try {
      copying.run();
    } catch (IOException | InterruptedException e) {
      // One of the two is gone, so the connection ends.
    } finally {
      closeQuietly(client);
      closeQuietly(server);
    }
  }

  /** A request consists of its length, its type and the rest. */
  private void copyRequests(Socket client, Socket server) throws IOException, InterruptedException {
    DataInputStream in = new DataInputStream(client.getInputStream());
    DataOutputStream out = new DataOutputStream(server.getOutputStream());
    byte[] buffer = new byte[BUFFER_BYTES];
    while (true) {
      int length = in.readInt();
      short type = in.readShort();
      condition.admit(ApiKeys.forId(type));
      condition.pass();
      out.writeInt(length);
      out.writeShort(type);
      for (int left = length - Short.BYTES; left > 0; ) {
        int n = in.read(buffer, 0, Math.min(left, buffer.length));
        if (n < 0) {
          return;
        }
        condition.pass();
        out.write(buffer, 0, n);
        left -= n;
      }
    }
  }

  private void copyAnswers(Socket server, Socket client) throws IOException, InterruptedException {
    InputStream in = server.getInputStream();
    OutputStream out = client.getOutputStream();
    byte[] buffer = new byte[BUFFER_BYTES];
    for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
      condition.pass();
      out.write(buffer, 0, n);
    }
  }

  private void closeQuietly(Socket socket) {
    sockets.remove(socket);
    try {
      socket.close();
    } catch (IOException e) {
      // The connection is useless anyway.
    }
  }

  @Override
  public void close() {
    try {
      entrance.close();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
    sockets.forEach(this::closeQuietly);
  }
}
