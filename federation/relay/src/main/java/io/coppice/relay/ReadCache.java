package io.coppice.relay;

import io.coppice.common.Caches;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.relay.Wire;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;

/**
 * Caches the records that were just read for an index, because the partner asks for their values
 * next. It also caches the values' digests, because all keepers need the same ones. Indexes are
 * never answered from here, so the log still decides which records exist.
 */
final class ReadCache {

  /** The memory of the Java objects around a record or a digest. */
  static final int ENTRY_BYTES = 256;

  private record Position(Place place, long offset) {}

  /** Identifies a record. It includes the timestamp, because a restored log reuses offsets. */
  private record Version(Position position, long timestamp) {}

  /** A record, and how many of the reads that found it have not sent its value yet. */
  private record Held(Entry entry, int unsent) {}

  private final SequencedMap<Position, Held> records = new LinkedHashMap<>();
  private final Map<Version, byte[]> digests;
  private long room;

  /**
   * @param bytes the limit for records and digests together
   */
  ReadCache(int bytes) {
    int digestBytes = bytes / 16;
    digests = Caches.lru(digestBytes / ENTRY_BYTES);
    room = bytes - digestBytes;
  }

  /** Adds a record, and drops the oldest ones that no longer fit. */
  synchronized void add(Entry entry) {
    Held replaced = records.get(position(entry));
    records.putLast(position(entry), new Held(entry, replaced == null ? 1 : replaced.unsent + 1));
    room += (replaced == null ? 0 : memory(replaced.entry)) - memory(entry);
    while (room < 0) {
      room += memory(records.pollFirstEntry().getValue().entry);
    }
  }

  synchronized Optional<Entry> find(Place place, long offset) {
    return Optional.ofNullable(records.get(new Position(place, offset))).map(Held::entry);
  }

  /**
   * Notes that one reader has got a record's value, and drops the record after the last reader. A
   * retry then asks the log, from which the record may have been archived meanwhile.
   */
  synchronized void sent(Entry entry) {
    Held held = records.get(position(entry));
    if (held != null && held.unsent > 1) {
      records.put(position(entry), new Held(held.entry, held.unsent - 1));
    } else if (held != null) {
      room += memory(records.remove(position(entry)).entry);
    }
  }

  /** As {@link Wire#digest}. It hashes outside the lock, so that other partners do not wait. */
  byte[] digest(Entry entry) {
    Version version = new Version(position(entry), entry.timestamp());
    byte[] digest = digests.get(version);
    if (digest == null) {
      digest = Wire.digest(entry);
      digests.put(version, digest);
    }
    return digest;
  }

  private static Position position(Entry entry) {
    return new Position(Place.of(entry), entry.offset());
  }

  private static long memory(Entry entry) {
    return (long) entry.traffic() + ENTRY_BYTES;
  }
}
