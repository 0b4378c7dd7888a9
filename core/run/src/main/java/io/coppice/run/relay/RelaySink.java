package io.coppice.run.relay;

import io.coppice.run.log.Place;
import io.coppice.run.log.RecordSink;
import io.coppice.run.relay.RelayClient.Request;
import io.coppice.run.relay.Wire.Written;
import io.coppice.schemas.Topic;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;

/**
 * Writes through a relay. A transaction travels in parts, so a broken connection costs little. The
 * relay writes nothing before it has all of them.
 */
final class RelaySink implements RecordSink {

  /** The relay asks for parts that it does not have. */
  private static final int MISSING_PARTS = 409;

  private final RelayTransport relay;

  /** Of the open transaction. */
  private String id;

  /** What was uploaded. A relay that restarts forgets it. */
  private final List<byte[]> parts = new ArrayList<>();

  private final ByteArrayOutputStream rest = new ByteArrayOutputStream();

  RelaySink(RelayTransport relay) {
    this.relay = relay;
  }

  @Override
  public int partitions(Topic topic) {
    return relay.partitions(topic);
  }

  @Override
  public void begin() {
    id = UUID.randomUUID().toString();
    parts.clear();
    rest.reset();
  }

  @Override
  public void send(Place place, String key, byte[] value) {
    try {
      Wire.write(new Written(place, key, value), rest);
    } catch (IOException e) {
      throw new UncheckedIOException(e); // in memory
    }
    if (rest.size() > Wire.PART_BYTES) {
      byte[] bytes = rest.toByteArray();
      int from = 0;
      for (; bytes.length - from > Wire.PART_BYTES; from += Wire.PART_BYTES) {
        upload(Arrays.copyOfRange(bytes, from, from + Wire.PART_BYTES));
      }
      rest.reset();
      rest.write(bytes, from, bytes.length - from);
    }
  }

  private void upload(byte[] part) {
    parts.add(part);
    upload(parts.size() - 1);
  }

  private void upload(int part) {
    relay.client().ask(request("PUT", "/" + part, parts.get(part)));
  }

  private Request request(String method, String path, byte[] body) {
    return new Request(method, "/v1/writes/" + id + path, body);
  }

  @Override
  public void flush() {
    if (rest.size() > 0) {
      upload(rest.toByteArray());
      rest.reset();
    }
  }

  /** The last part commits. If it comes twice, the relay repeats its first answer. */
  @Override
  public long commit() {
    Request last = request("POST", "?parts=" + (parts.size() + 1), rest.toByteArray());
    while (true) {
      try {
        return Long.parseLong(relay.text(last));
      } catch (RelayException e) {
        if (e.status() != MISSING_PARTS) {
          throw e;
        }
        for (int part = 0; part < parts.size(); part++) {
          upload(part);
        }
        last = last.repeated();
      }
    }
  }

  @Override
  public void close() {
    // The relay forgets what was not committed.
  }
}
