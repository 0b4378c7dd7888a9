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
 * Keeps the records that were just read for an index, because the partner asks for their values
 * next. Also keeps digests, which all keepers need. Indexes are never answered from here, so the
 * log still decides which records exist.
 */
final class ReadCache {

  /** The memory of the Java objects around a record or a digest. */
  static final int ENTRY_BYTES = 256;

  private record Position(Place place, long offset) {}

  /** A restored log uses its offsets again, but with later timestamps. */
  private record Version(Position position, long timestamp) {}

  private final SequencedMap<Position, Entry> records = new LinkedHashMap<>();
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
    Entry replaced = records.putLast(position(entry), entry);
    room += (replaced == null ? 0 : memory(replaced)) - memory(entry);
    while (room < 0) {
      room += memory(records.pollFirstEntry().getValue());
    }
  }

  synchronized Optional<Entry> find(Place place, long offset) {
    return Optional.ofNullable(records.get(new Position(place, offset)));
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
