package io.coppice.relay;

import io.coppice.protocol.relay.Wire;
import io.coppice.protocol.relay.Wire.Written;
import java.io.IOException;
import java.io.SequenceInputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * Holds the uploaded parts of transactions that are not committed yet. The parts wait on disk, so
 * that they take no heap.
 */
final class Uploads implements AutoCloseable {

  /** The limit of open uploads per partner, which may have many agents. */
  static final int MAX = 100;

  /** How many of a partner's open uploads may exceed {@link Wire#PART_BYTES}. */
  static final int MAX_LARGE = 8;

  private static final Duration MAX_SILENCE = Duration.ofHours(1);

  /** How long an upload may be idle before it is dropped, if its partner has reached a limit. */
  private static final Duration CROWDED_SILENCE = Duration.ofMinutes(5);

  /** Whose transaction it is, and the id that the partner has given it. */
  record Id(String partner, String id) {}

  record Part(Spool spool, long from, long length) {}

  /**
   * All parts of a transaction.
   *
   * @param isRetried whether a commit of these parts has failed before. A retry is charged extra,
   *     because its tiny request makes the relay read all parts again
   */
  record Whole(List<Part> parts, boolean isRetried) {

    long bytes() {
      return parts.stream().mapToLong(Part::length).sum();
    }

    List<Written> read() throws IOException {
      var pieces = parts.stream().map(p -> p.spool().read(p.from(), p.length())).toList();
      return Wire.written(new SequenceInputStream(Collections.enumeration(pieces)));
    }
  }

  private static final class Upload {
    private final Spool spool;
    private final Map<Integer, Part> parts = new ConcurrentHashMap<>();
    private long touched;
    private boolean isLarge;
    private boolean wasTried;

    /**
     * The bytes counted against the limits. Even an empty part counts, as its entry takes memory.
     */
    private long counted;

    Upload(Spool spool) {
      this.spool = spool;
    }
  }

  private final Path directory;
  private final Map<Id, Upload> uploads = new HashMap<>();

  Uploads(Path directory) {
    this.directory = directory;
  }

  /**
   * Stores a part. If a part took too long, the client may resend only its start under the same
   * number. So the shortest version of a part is the valid one, in whichever order they arrive.
   *
   * @return the bytes that the upload's parts count against the limits so far
   */
  long keep(Id id, int number, Spool body) throws IOException {
    Upload upload = open(id);
    long length = body.size();
    synchronized (upload) {
      Part before = upload.parts.get(number);
      long from = before == null ? upload.spool.size() : before.from();
      if (before == null) {
        long counted = upload.counted + Math.max(length, Wire.MIN_PART_BYTES);
        if (counted > Wire.PART_BYTES) {
          enlarge(id, upload);
        }
        body.read(0, length).transferTo(upload.spool.end());
        upload.counted = counted;
      }
      if (before == null || length < before.length()) {
        upload.parts.put(number, new Part(upload.spool, from, length));
      }
      return upload.counted;
    }
  }

  private synchronized Upload open(Id id) throws IOException {
    if (!uploads.containsKey(id)) {
      forgetSilent(MAX_SILENCE, _ -> true);
      checkRoom(id.partner(), MAX, _ -> true);
      uploads.put(id, new Upload(new Spool(directory)));
    }
    uploads.get(id).touched = System.nanoTime();
    return uploads.get(id);
  }

  private synchronized void enlarge(Id id, Upload upload) {
    checkRoom(id.partner(), MAX_LARGE, other -> other.isLarge && other != upload);
    upload.isLarge = true;
  }

  private void checkRoom(String partner, int most, Predicate<Upload> which) {
    Predicate<Id> counts = id -> id.partner().equals(partner) && which.test(uploads.get(id));
    if (uploads.keySet().stream().filter(counts).count() >= most) {
      forgetSilent(CROWDED_SILENCE, counts);
      throw Refusal.of(429, "Partner %s has %d unfinished uploads.", partner, most);
    }
  }

  private void forgetSilent(Duration silence, Predicate<Id> which) {
    long oldest = System.nanoTime() - silence.toNanos();
    uploads.keySet().stream()
        .filter(which.and(id -> uploads.get(id).touched - oldest < 0))
        .toList()
        .forEach(this::forget);
  }

  synchronized void forget(Id id) {
    Optional.ofNullable(uploads.remove(id)).ifPresent(upload -> upload.spool.close());
  }

  /**
   * Joins the parts of a transaction.
   *
   * @param count the number of parts, including the last one
   * @throws Refusal if one is missing; the client then sends all again
   */
  synchronized Whole whole(Id id, int count, Spool last) throws IOException {
    Map<Integer, Part> parts = uploads.containsKey(id) ? uploads.get(id).parts : Map.of();
    List<Part> all = new ArrayList<>();
    for (int number = 0; number < count - 1; number++) {
      if (!parts.containsKey(number)) {
        forget(id);
        throw Refusal.of(409, "Part %d is missing.", number);
      }
      all.add(parts.get(number));
    }
    all.add(new Part(last, 0, last.size()));
    Whole whole = new Whole(all, count > 1 && uploads.get(id).wasTried);
    if (count > 1) {
      uploads.get(id).wasTried = true;
    }
    return whole;
  }

  @Override
  public synchronized void close() {
    List.copyOf(uploads.keySet()).forEach(this::forget);
  }
}
