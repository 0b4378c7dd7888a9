package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.protocol.relay.RelayClient.Request;
import io.coppice.protocol.relay.Wire.Written;
import io.coppice.schemas.ClusterConfig;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;

/** Sends requests as a test likes. */
public final class Commits {

  private Commits() {}

  /**
   * Commits a record.
   *
   * @param isRepeated whether the relay may have done it before
   * @return its timestamp, by the relay
   */
  public static long send(ClusterConfig relay, String id, Written record, boolean isRepeated)
      throws IOException {
    String path = "/v1/writes/" + id + "?parts=1";
    Request request = new Request("POST", path, body(record), Duration.ZERO, isRepeated);
    return Long.parseLong(new String(RelayTransport.of(relay).client().ask(request), UTF_8));
  }

  /** The body of a transaction. */
  public static byte[] body(Written... records) throws IOException {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    for (Written record : records) {
      body.write(Wire.head(record));
      body.write(record.value());
    }
    return body.toByteArray();
  }

  /** Asks for something that Java's client never needs. */
  public static String get(ClusterConfig relay, String path) {
    return new String(RelayTransport.of(relay).client().ask(Request.get(path)), UTF_8);
  }
}
