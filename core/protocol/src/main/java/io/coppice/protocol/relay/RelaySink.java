package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.Progress;
import io.coppice.protocol.log.RecordSink;
import io.coppice.protocol.relay.RelayClient.Request;
import io.coppice.protocol.relay.Wire.Written;
import io.coppice.schemas.Digests;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;

/**
 * Writes through a relay. A transaction travels in parts, so a broken connection costs little. The
 * relay writes nothing before it has all of them.
 */
final class RelaySink implements RecordSink {

  /** The HTTP status if the relay lacks earlier parts. The upload then starts over. */
  private static final int MISSING_PARTS = 409;

  private static final int ROUND_CLOSED = 410;

  private final RelayTransport relay;

  /** The target time for sending one part. A broken connection wastes half of that, on average. */
  private static final Duration PART_TIME = Duration.ofSeconds(5);

  /**
   * The extra time allowed for a commit, which may wait for free memory in the relay. An earlier
   * retry would only add to the load.
   */
  private static final Duration COMMIT_TIME = Duration.ofSeconds(30);

  private final List<Written> records = new ArrayList<>();

  /**
   * The encoded records. They are kept until the commit, because a relay that restarts loses the
   * parts it has received.
   */
  private final List<byte[]> pieces = new ArrayList<>();

  private long bytes;

  /** The id of the open transaction. */
  private String id;

  /** The number of parts that the relay has received. {@link #sent} counts their bytes. */
  private int parts;

  private long sent;

  /** Whether the relay may have committed the transaction already. */
  private boolean hasTriedCommit;

  /** The query parameters with an update's run and round; empty in other transactions. */
  private String purpose;

  private BooleanSupplier stopped;

  /** The size of an upload's parts, which adapts to the speed of the link. */
  private int partBytes = 2 * Wire.MIN_PART_BYTES;

  RelaySink(RelayTransport relay) {
    this.relay = relay;
  }

  @Override
  public int partitions(Topic topic) {
    return relay.partitions(topic);
  }

  @Override
  public void begin() {
    records.clear();
    pieces.clear();
    bytes = 0;
    hasTriedCommit = false;
    purpose = "";
    stopped = () -> false;
    startOver();
  }

  @Override
  public void beginUpdate(String runId, int round, BooleanSupplier stopped) {
    begin();
    this.purpose = "run=" + runId + "&round=" + round;
    this.stopped = stopped;
  }

  private void startOver() {
    id = UUID.randomUUID().toString();
    parts = 0;
    sent = 0;
  }

  @Override
  public void send(Place place, String key, byte[] value) {
    records.add(new Written(place, key, value));
    for (byte[] piece : List.of(Wire.head(records.getLast()), value)) {
      pieces.add(piece);
      bytes += piece.length;
    }
  }

  @Override
  public void flush() {
    while (sent < bytes) {
      new Part(false).send();
    }
  }

  /**
   * Sends the remaining parts, of which the last commits. If that part arrives twice, the relay
   * repeats its first answer.
   */
  @Override
  public long commit() {
    Progress progress =
        relay.progress("Sending", records.stream().limit(1).map(Written::place), bytes);
    while (true) {
      try {
        String answer = new Part(true).send();
        if (sent == bytes) {
          records.stream()
              .map(Written::value)
              .filter(value -> value.length > Wire.MAX_INLINE_BYTES)
              .forEach(value -> relay.cache().write(Digests.sha256(value), value));
          return Long.parseLong(answer);
        }
        progress.reached(sent);
      } catch (RelayException e) {
        if (e.status() == ROUND_CLOSED) {
          throw new CancellationException(e.getMessage());
        } else if (e.status() != MISSING_PARTS) {
          throw e;
        }
        startOver();
      }
    }
  }

  /**
   * The upload of a transaction's next part. Each retry sends fewer bytes, in case the link is
   * slow.
   */
  private final class Part {
    private final boolean mayCommit;

    /** The request body of the last attempt; null before the first. */
    private byte[] body;

    private long start;

    Part(boolean mayCommit) {
      this.mayCommit = mayCommit;
    }

    String send() {
      byte[] answer = relay.client().upload(this::nextTry, !purpose.isEmpty());
      double fitting = (double) PART_TIME.toNanos() / (System.nanoTime() - start);
      if (body.length >= partBytes || fitting < 1) { // a short last part is a poor speed test
        partBytes = (int) Math.min(body.length * Math.min(fitting, 8), Wire.PART_BYTES);
      }
      parts++;
      sent += body.length;
      return new String(answer, UTF_8);
    }

    private Request nextTry() {
      if (stopped.getAsBoolean()) {
        throw new CancellationException("The upload was stopped.");
      }
      int least = Math.clamp(2 * bytes / Wire.MAX_PARTS, Wire.MIN_PART_BYTES, Wire.PART_BYTES);
      partBytes = Math.max(least, body == null ? partBytes : body.length / 4);
      body = unsent((int) Math.min(partBytes, bytes - sent));
      start = System.nanoTime();
      boolean commits = mayCommit && sent + body.length == bytes;
      String path = "/v1/writes/" + id + (commits ? "?parts=" + (parts + 1) : "/" + parts);
      if (!purpose.isEmpty() && !hasTriedCommit) { // an earlier commit may have closed the round
        path += (commits ? "&" : "?") + purpose;
      }
      Request request =
          new Request(
              commits ? "POST" : "PUT",
              path,
              body,
              commits ? COMMIT_TIME : PART_TIME,
              hasTriedCommit);
      hasTriedCommit |= commits;
      return request;
    }
  }

  private byte[] unsent(int length) {
    ByteBuffer part = ByteBuffer.allocate(length);
    long skip = sent;
    for (byte[] piece : pieces) {
      int from = (int) Math.min(skip, piece.length);
      part.put(piece, from, Math.min(piece.length - from, part.remaining()));
      skip -= from;
    }
    return part.array();
  }

  @Override
  public void close() {
    // The relay forgets what was not committed.
  }
}
