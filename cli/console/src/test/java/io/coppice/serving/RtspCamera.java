package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.testing.Await;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** A network camera on loopback. It sends raw frames of 8 x 8 pixels (RFC 4175) over RTSP. */
final class RtspCamera implements AutoCloseable {
  private static final String DESCRIPTION =
"""
v=0
m=video 0 RTP/AVP 96
a=rtpmap:96 raw/90000
a=fmtp:96 sampling=RGB; width=8; height=8; depth=8
""";

  private final ServerSocket server = new ServerSocket(0, 5, InetAddress.getByName("127.0.0.1"));
  private final List<Socket> clients = new ArrayList<>();
  private int frames;

  RtspCamera() throws IOException {
    server.setSoTimeout((int) Await.LIMIT.toMillis());
  }

  String address() {
    return "rtsp://admin:secret@127.0.0.1:" + server.getLocalPort() + "/live?password=secret";
  }

  /** Waits until the next client wants frames. Earlier ones stay connected, but get nothing. */
  void accept() throws IOException {
    Socket client = server.accept();
    clients.add(client);
    BufferedReader in = new BufferedReader(new InputStreamReader(client.getInputStream(), UTF_8));
    String request = "";
    for (int number = 1; !request.startsWith("PLAY"); number++) {
      request = in.lines().takeWhile(line -> !line.isEmpty()).toList().getFirst();
      String body = request.startsWith("DESCRIBE") ? DESCRIPTION : "";
      String answer =
          String.join(
              "\r\n",
              "RTSP/1.0 200 OK",
              "CSeq: " + number,
              "Session: 1",
              "Transport: RTP/AVP/TCP;unicast;interleaved=0-1",
              "Content-Length: " + body.length(),
              "",
              body);
      client.getOutputStream().write(answer.getBytes(UTF_8));
    }
  }

  /** Sends frames whose first pixel is red (0), green (1) or blue (2). */
  void send(int count, int colour) throws IOException {
    for (int i = 0; i < count; i++, frames++) {
      ByteBuffer packet = ByteBuffer.allocate(4 + 12 + 8 + 192);
      packet.putShort((short) 0x2400).putShort((short) (packet.capacity() - 4)); // channel 0
      packet
          .putShort((short) 0x80e0)
          .putShort((short) frames)
          .putInt(3000 * (frames + 1))
          .putInt(1);
      packet.putInt(192).putInt(0); // all pixels, from line 0
      clients
          .getLast()
          .getOutputStream()
          .write(packet.put(packet.position() + colour, (byte) 255).array());
    }
  }

  /** Ends the stream after the frames that are on their way. */
  void hangUp() throws IOException {
    clients.getLast().shutdownOutput();
  }

  @Override
  public void close() throws IOException {
    server.close();
    for (Socket client : clients) {
      client.close();
    }
  }
}
