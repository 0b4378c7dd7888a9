package io.coppice.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.protocol.relay.RelayClient;
import io.coppice.protocol.relay.Wire;
import io.micronaut.http.HttpRequest;
import io.micronaut.http.server.netty.NettyHttpRequest;
import java.io.IOException;
import java.util.Optional;

/** An HTTP request to the relay. Its accessors throw a {@link Refusal} if a part is malformed. */
record Request(NettyHttpRequest<?> http, String[] path, byte[] bytes) {

  static final int LARGEST_BODY = Wire.PART_BYTES + 1024;
  static final int STRANGERS_BODY = 4 << 10;
  static final int MAX_TEXT_BYTES = 64 << 10;
  private static final String BEARER = "Bearer ";

  static Request of(HttpRequest<?> http, byte[] body) {
    return new Request((NettyHttpRequest<?>) http, http.getPath().split("/"), body);
  }

  /** Method, and what follows the version in the path, such as {@code GET log}. */
  String route() {
    return http.getMethodName() + " " + path[2];
  }

  /** A path segment after the route. Index 0 is the first. */
  String word(int index) {
    if (path.length <= index + 3) {
      throw Refusal.of(404, "The path is not complete.");
    }
    return path[index + 3];
  }

  Optional<String> find(String name) {
    return Optional.ofNullable(http.getParameters().get(name));
  }

  String value(String name) {
    return find(name).orElseThrow(() -> Refusal.of(400, "The request needs '%s'.", name));
  }

  /** Parses a number from 0 to {@code most}, and refuses the request for any other text. */
  static long number(String text, long most) {
    try {
      long number = Long.parseLong(text);
      if (number >= 0 && number <= most) {
        return number;
      }
    } catch (NumberFormatException e) {
      // Same answer as for a number out of range, below.
    }
    throw Refusal.of(400, "'%s' must be a number from 0 to %d.", text, most);
  }

  String token() {
    return token(http.getHeaders().get("Authorization"));
  }

  /**
   * Extracts the bearer token, or returns an empty string.
   *
   * @param header the Authorization header; null if there is none
   */
  static String token(String header) {
    return header != null && header.startsWith(BEARER) ? header.substring(BEARER.length()) : "";
  }

  /** Whether the client has sent the same request before, and got no answer. */
  boolean isRepeated() {
    return http.getHeaders().contains(RelayClient.REPEATED_HEADER);
  }

  /** Reserves memory for a large answer. */
  void expect(long answerBytes) {
    if (!connection().holdAnswer(answerBytes)) {
      throw Refusal.of(429, "Read the answers to your other requests first.");
    }
  }

  ClientThrottle.Connection connection() {
    return http.getChannelHandlerContext().channel().attr(ClientThrottle.CONNECTION).get();
  }

  /** The body of a write. */
  Spool upload() throws IOException {
    Spool upload = connection().upload();
    checkSize(upload.size(), LARGEST_BODY);
    return upload;
  }

  String text(int most) {
    checkSize(bytes.length, most);
    return new String(bytes, UTF_8);
  }

  private static void checkSize(long size, int most) {
    if (size > most) {
      throw Refusal.of(413, "A request must have at most %d bytes.", most);
    }
  }
}
