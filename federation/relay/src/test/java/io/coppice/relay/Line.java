package io.coppice.relay;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/** A connection to a relay on which a test can send any bytes. */
final class Line implements AutoCloseable {

  /** What {@link #answer} returns if the relay has closed the connection. */
  static final String CLOSED = "closed";

  private static final AtomicInteger ADDRESSES = new AtomicInteger(1);
  private static SSLContext tls;

  private final SSLSocket socket;
  private int length;

  /**
   * @param groups the key exchanges that it offers; if there are none, the usual ones
   */
  Line(Coalition coalition, String from, String... groups)
      throws IOException, GeneralSecurityException {
    if (tls == null) {
      TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
      trust.init(coalition.key().store());
      tls = SSLContext.getInstance("TLS");
      tls.init(null, trust.getTrustManagers(), null);
    }
    socket = (SSLSocket) tls.getSocketFactory().createSocket(plain(coalition, from), null, 0, true);
    SSLParameters parameters = socket.getSSLParameters();
    parameters.setNamedGroups(groups.length == 0 ? null : groups);
    socket.setSSLParameters(parameters);
    socket.startHandshake();
  }

  /** An address of this machine that no other test has used. */
  static String newAddress() {
    int number = ADDRESSES.incrementAndGet();
    return "127.1." + number / 250 + "." + (number % 250 + 1);
  }

  static Socket plain(Coalition coalition, String from) throws IOException {
    Socket socket = new Socket();
    socket.setReceiveBufferSize(64 << 10);
    socket.setSoTimeout(45_000); // less than the relay lets a connection be idle
    socket.setTcpNoDelay(true);
    socket.bind(new InetSocketAddress(from, 0));
    socket.connect(new InetSocketAddress("127.0.0.1", coalition.address().getPort()));
    return socket;
  }

  /** A whole request. Each character of the body is a byte. */
  static String request(String line, String body, String... headers) {
    return line
        + " HTTP/1.1\r\n"
        + String.join("", Arrays.stream(headers).map(header -> header + "\r\n").toList())
        + "Content-Length: "
        + body.length()
        + "\r\n\r\n"
        + body;
  }

  Line send(String bytes) {
    try {
      socket.getOutputStream().write(bytes.getBytes(ISO_8859_1));
    } catch (IOException e) {
      // The relay need not read it all. The answer tells.
    }
    return this;
  }

  /** Reads an answer without its body. */
  String status() throws IOException {
    InputStream in = socket.getInputStream();
    StringBuilder head = new StringBuilder();
    try {
      while (head.indexOf("\r\n\r\n") < 0) {
        int next = in.read();
        if (next < 0) {
          return CLOSED;
        }
        head.append((char) next);
      }
    } catch (SocketException | SSLException e) {
      return CLOSED;
    }
    length =
        Integer.parseInt(head.toString().replaceFirst("(?is).*content-length: (\\d+).*", "$1"));
    return head.substring(9, 12);
  }

  /** Status and body. */
  String answer() throws IOException {
    String status = status();
    return status.equals(CLOSED)
        ? CLOSED
        : status + " " + new String(socket.getInputStream().readNBytes(length), ISO_8859_1);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
