package io.coppice.page.live;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.protocol.log.LogPosition;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.run.view.RunView;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The live state of all runs in a log. It has a version, so that browsers get only the changes
 * after the version they know. Keeps nothing per browser. Thread-safe.
 */
final class LiveRuns {

  private static final ObjectMapper JSON = new ObjectMapper();

  /** Maximum number of records to keep that arrive before their run's definition. */
  private static final int MAX_EARLY = 1_000;

  /** Distinguishes versions of this state from those before a restart. */
  private final String name = Long.toString(System.nanoTime(), Character.MAX_RADIX);

  private final MaskStore masks;
  private final Map<String, LiveRun> runs = new LinkedHashMap<>();
  private final List<Entry> early = new ArrayList<>();
  private List<RefusedRun> refused = List.of();
  private long version = 1;
  private double read;
  private long newestAt;

  LiveRuns(MaskStore masks) {
    this.masks = masks;
  }

  /** Adds a run. Its records may follow. */
  synchronized void add(RunView view) {
    String id = view.run().id();
    runs.put(id, new LiveRun(view, ++version));
    List<Entry> waiting = early.stream().filter(e -> id.equals(e.key())).toList();
    early.removeAll(waiting);
    take(waiting);
  }

  /** Sets the runs that this version cannot show. */
  synchronized void refuse(List<RefusedRun> all) {
    refused = all;
    version++;
  }

  /** Applies the next records of ledgers, masks, submissions and metrics. */
  synchronized void take(Collection<Entry> entries) {
    if (entries.isEmpty()) {
      return;
    }
    version++;
    for (Entry entry : entries) {
      newestAt = Math.max(newestAt, entry.timestamp());
      LiveRun run = runs.get(entry.key());
      if (run != null) {
        run.take(entry, version).ifPresent(mask -> masks.keep(entry.key(), mask));
      } else if (early.size() < MAX_EARLY) {
        early.add(entry);
      }
    }
  }

  /**
   * Sets the fraction of the log that was read.
   *
   * @param fraction 1 when the end has been reached
   */
  synchronized void read(double fraction) {
    if (fraction != read) {
      read = fraction;
      version++;
    }
  }

  /** The broker's time from which submissions can belong to a round that is still open. */
  synchronized long openSince() {
    return runs.values().stream()
        .flatMap(run -> run.openSince().stream())
        .reduce(newestAt, Math::min);
  }

  /** The position of a mask in the log. */
  synchronized Optional<LogPosition> maskPosition(String run, int maskVersion) {
    return Optional.ofNullable(runs.get(run)).flatMap(r -> r.maskPosition(maskVersion));
  }

  /** The version, such as {@code 1k2j-17}. */
  synchronized String version() {
    return name + "-" + version;
  }

  /**
   * The changes after a version.
   *
   * @param wanted runs to describe in detail; empty for the status of all runs
   * @param since a version; if it is not from this state, returns everything
   */
  synchronized ObjectNode changes(Set<String> wanted, String since) {
    long known =
        since.startsWith(name + "-") ? Long.parseLong(since.substring(name.length() + 1)) : 0;
    ObjectNode json = JSON.createObjectNode().put("version", version());
    json.put("whole", known == 0).put("read", read).put("now", System.currentTimeMillis());
    refused.forEach(run -> json.withObjectProperty("refused").put(run.id(), run.sentence()));
    ArrayNode statuses = json.putArray("runs");
    ObjectNode details = json.putObject("details");
    for (LiveRun run : runs.values()) {
      String id = run.run().id();
      if (run.version() > known && (wanted.isEmpty() || wanted.contains(id))) {
        statuses.add(run.status());
      }
      if (run.version() > known && wanted.contains(id)) {
        details.set(id, run.details(known));
      }
    }
    return json;
  }
}
