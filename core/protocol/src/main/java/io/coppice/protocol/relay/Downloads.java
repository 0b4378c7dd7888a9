package io.coppice.protocol.relay;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Progress;
import io.coppice.protocol.log.RecordSource.Fetched;
import io.coppice.protocol.relay.RelayClient.Request;
import io.coppice.protocol.relay.Wire.Index;
import io.coppice.protocol.relay.Wire.Named;
import io.coppice.schemas.Digests;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Gets the large values that a {@link Wire.Index} lists only by digest, from the cache or the
 * relay. A broken download resumes at its last byte. Readers that want the same value share one
 * download.
 */
final class Downloads {

  private final RelayTransport relay;

  /** Digests of the values that some reader is downloading. */
  private final Set<String> claimed = new HashSet<>();

  Downloads(RelayTransport relay) {
    this.relay = relay;
  }

  /**
   * Returns an index's records with all their values; empty if the log has lost one of them
   * meanwhile.
   */
  Optional<Fetched> complete(Index index) throws InterruptedException {
    Map<String, byte[]> values = new HashMap<>();
    List<Named> missing = readCache(index.named(), values);
    Set<String> digests = missing.stream().map(Named::digest).collect(Collectors.toSet());
    claim(digests);
    try {
      if (!download(readCache(missing, values), values)) {
        return Optional.empty();
      }
    } finally {
      release(digests);
    }
    List<Entry> entries = new ArrayList<>(index.fetched().entries());
    for (Named named : index.named()) {
      Entry e = entries.get(named.entry());
      byte[] value = values.get(named.digest());
      entries.set(
          named.entry(),
          new Entry(e.topic(), e.partition(), e.offset(), e.timestamp(), e.key(), value));
    }
    return Optional.of(new Fetched(entries, index.fetched().next(), index.fetched().lag()));
  }

  /**
   * Puts the cached bytes into {@code values} by digest, and returns the values that are still
   * incomplete.
   */
  private List<Named> readCache(List<Named> wanted, Map<String, byte[]> values) {
    Set<String> seen = new HashSet<>();
    List<Named> missing = new ArrayList<>();
    for (Named named : wanted) {
      if (seen.add(named.digest())) {
        values.put(named.digest(), relay.cache().read(named));
        if (values.get(named.digest()).length < named.length()) {
          missing.add(named);
        }
      }
    }
    return missing;
  }

  private synchronized void claim(Set<String> digests) throws InterruptedException {
    while (!Collections.disjoint(claimed, digests)) {
      wait();
    }
    claimed.addAll(digests);
  }

  private synchronized void release(Set<String> digests) {
    claimed.removeAll(digests);
    notifyAll();
  }

  private boolean download(List<Named> missing, Map<String, byte[]> values) {
    Progress progress =
        relay.progress(
            "Receiving",
            missing.stream().map(Named::place),
            missing.stream()
                .mapToLong(part -> part.length() - values.get(part.digest()).length)
                .sum());
    Set<Named> wrong = new HashSet<>();
    for (long received = 0; !missing.isEmpty(); ) {
      long before = received;
      byte[] body =
          relay
              .client()
              .download(request(missing, values), more -> progress.reached(before + more))
              .body();
      if (body.length == 0) {
        return false;
      }
      received += body.length;
      for (ByteBuffer rest = ByteBuffer.wrap(body); rest.hasRemaining() && !missing.isEmpty(); ) {
        Named first = missing.getFirst();
        byte[] start = values.get(first.digest());
        byte[] value =
            Arrays.copyOf(start, Math.min(first.length(), start.length + rest.remaining()));
        rest.get(value, start.length, value.length - start.length);
        if (value.length == first.length()) {
          missing.removeFirst();
          if (!Digests.sha256(value).equals(first.digest())) {
            if (!wrong.add(first)) {
              throw new RelayException(
                  0,
                  null,
                  "The relay sends another record for %s@%d than it has announced.",
                  first.place(),
                  first.offset());
            }
            value = new byte[0]; // start over: the cached prefix may be damaged
            missing.add(first);
          }
        }
        values.put(first.digest(), value);
        relay.cache().write(first.digest(), value);
      }
    }
    return true;
  }

  /**
   * Builds the request for the next missing values, of which only the first may resume midway. The
   * batch is small, because a killed process loses the response in flight.
   */
  private static Request request(List<Named> missing, Map<String, byte[]> values) {
    List<String> at = new ArrayList<>();
    long bytes = 0;
    for (Named named : missing) {
      boolean resumes = !at.isEmpty() && values.get(named.digest()).length > 0;
      if (resumes || bytes > Wire.PART_BYTES || at.size() == Wire.MAX_VALUES) {
        break;
      }
      at.add(named.place() + "@" + named.offset());
      bytes += named.length();
    }
    int skip = values.get(missing.getFirst().digest()).length;
    return Request.get("/v1/values?at=" + String.join(",", at) + "&skip=" + skip);
  }
}
