package io.coppice.run.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.run.log.LogReader.Entry;
import io.coppice.run.log.Place;
import io.coppice.run.log.RecordSource.Fetched;
import io.coppice.schemas.Topic;
import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UTFDataFormatException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** How records and offsets travel between a relay and its clients. */
public final class Wire {

  /** Some servers and proxies refuse bodies of more than 1 MiB. */
  public static final int PART_BYTES = 900 << 10;

  /** Below this, headers and round trips cost more than a broken part. */
  public static final int LEAST_PART_BYTES = 8 << 10;

  /** Of a transaction. */
  public static final int MOST_PARTS = 10_000;

  /** The relay answers sooner if there are records. Some proxies cut connections after 30 s. */
  public static final int LONGEST_WAIT_SECONDS = 20;

  /** Of a transaction. Tiny records take many times their bytes in memory. */
  private static final int MOST_RECORDS = 200_000;

  private static final int NULL = -1;

  /** The input is not what a client or relay sends. */
  public static final class FormatException extends IllegalArgumentException {
    FormatException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /** A record that is to be written. */
  public record Written(Place place, String key, byte[] value) {}

  private Wire() {}

  // Offsets, as text: rounds-1@17,masks-1@3

  public static String text(Map<Place, Long> offsets) {
    return offsets.entrySet().stream()
        .map(offset -> offset.getKey() + "@" + offset.getValue())
        .collect(Collectors.joining(","));
  }

  public static Map<Place, Long> offsets(String text) {
    Map<Place, Long> offsets = new LinkedHashMap<>();
    for (String word : text.split(",")) {
      int at = word.indexOf('@');
      try {
        offsets.put(place(word.substring(0, at)), Long.parseLong(word.substring(at + 1)));
      } catch (IndexOutOfBoundsException | NumberFormatException e) {
        throw new FormatException("'" + word + "' is not an offset such as rounds-1@17.", e);
      }
    }
    return offsets;
  }

  public static Place place(String text) {
    int dash = text.lastIndexOf('-');
    try {
      return new Place(
          Topic.bySuffix(text.substring(0, dash))
              .filter(topic -> !topic.isInternal())
              .orElseThrow(),
          Integer.parseUnsignedInt(text.substring(dash + 1)));
    } catch (RuntimeException e) {
      throw new FormatException("'" + text + "' is not a partition such as rounds-1.", e);
    }
  }

  // Records that were read

  public static void write(Fetched fetched, OutputStream to) throws IOException {
    DataOutputStream out = new DataOutputStream(to);
    List<Place> places = new ArrayList<>(fetched.next().keySet());
    Map<Place, Integer> numbers = new HashMap<>();
    places.forEach(place -> numbers.put(place, numbers.size()));
    out.writeUTF(text(fetched.next()));
    out.writeLong(fetched.lag());
    out.writeInt(fetched.entries().size());
    for (Entry entry : fetched.entries()) {
      out.writeInt(numbers.get(new Place(entry.topic(), entry.partition())));
      out.writeLong(entry.offset());
      out.writeLong(entry.timestamp());
      writeBytes(out, entry.key() == null ? null : entry.key().getBytes(UTF_8));
      writeBytes(out, entry.value());
    }
    out.flush();
  }

  static Fetched fetched(byte[] body) {
    try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(body))) {
      Map<Place, Long> next = offsets(in.readUTF());
      List<Place> places = List.copyOf(next.keySet());
      long lag = in.readLong();
      int count = in.readInt();
      List<Entry> entries = new ArrayList<>();
      for (int e = 0; e < count; e++) {
        Place place = places.get(in.readInt());
        long offset = in.readLong();
        long timestamp = in.readLong();
        byte[] key = readBytes(in);
        byte[] value = readBytes(in);
        entries.add(
            new Entry(
                place.topic(),
                place.partition(),
                offset,
                timestamp,
                key == null ? null : new String(key, UTF_8),
                value));
      }
      return new Fetched(entries, next, lag);
    } catch (IOException | IndexOutOfBoundsException e) {
      throw new FormatException("The relay's answer is not a list of records.", e);
    }
  }

  // Records that are to be written

  static void write(Written record, OutputStream to) throws IOException {
    DataOutputStream out = new DataOutputStream(to);
    out.writeUTF(record.place().toString());
    writeBytes(out, record.key().getBytes(UTF_8));
    writeBytes(out, record.value());
    out.flush();
  }

  public static List<Written> written(InputStream body) throws IOException {
    List<Written> records = new ArrayList<>();
    try (DataInputStream in = new DataInputStream(new BufferedInputStream(body))) {
      for (in.mark(1); in.read() >= 0; in.mark(1)) {
        in.reset();
        Place place = place(in.readUTF());
        byte[] key = readBytes(in);
        byte[] value = readBytes(in);
        if (key == null || value == null) {
          throw new FormatException("A record needs a key and a value.", null);
        }
        records.add(new Written(place, new String(key, UTF_8), value));
        if (records.size() > MOST_RECORDS) {
          throw new FormatException(
              "A transaction must have at most " + MOST_RECORDS + " records.", null);
        }
      }
      return records;
    } catch (EOFException | UTFDataFormatException e) {
      throw new FormatException("The parts are not a list of records.", e);
    }
  }

  private static void writeBytes(DataOutputStream out, byte[] bytes) throws IOException {
    out.writeInt(bytes == null ? NULL : bytes.length);
    if (bytes != null) {
      out.write(bytes);
    }
  }

  private static byte[] readBytes(DataInputStream in) throws IOException {
    int length = in.readInt();
    if (length == NULL) {
      return null;
    }
    byte[] bytes = in.readNBytes(Math.max(0, length)); // takes memory only for what is there
    if (bytes.length != length) {
      throw new EOFException("a length of " + length + " where " + bytes.length + " are left");
    }
    return bytes;
  }
}
