package io.coppice.protocol.log;

import io.coppice.common.PlainText;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.IgnoredRecord.Reason;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Reads the records of the topic {@code runs}. The first definition of an id counts, also if it
 * needs a newer Coppice. Not thread-safe.
 */
public final class DefinitionReader {

  private final LogSerdes serdes;
  private final IgnoredRecord.Listener ignored;
  private final Map<String, RunDefinition> runs = new HashMap<>();
  private final Map<String, RefusedRun> newer = new HashMap<>();

  /** The first invalid record of each id. It is only a stray record, unless it has a ledger. */
  private final Map<String, RefusedRun> invalid = new HashMap<>();

  /**
   * @param ignored gets every record that defines no run, and every second definition of a run
   */
  public DefinitionReader(LogSerdes serdes, IgnoredRecord.Listener ignored) {
    this.serdes = serdes;
    this.ignored = ignored;
  }

  /**
   * Reads the next record of a partition.
   *
   * @return the run that it adds; empty if it adds none, or an unreadable one
   */
  public Optional<RunDefinition> take(Entry entry, int partitions) {
    Optional<RunDefinition> run =
        RunRecords.definition(entry, serdes, partitions, why -> skip(entry, partitions, why));
    if (run.isPresent() && isTaken(entry.key())) {
      String detail = "Run " + entry.key() + " is already defined.";
      ignored.ignored(new IgnoredRecord(LogPosition.of(entry), Reason.DUPLICATE, detail));
      return Optional.empty();
    }
    run.ifPresent(found -> runs.put(found.id(), found));
    return run;
  }

  private void skip(Entry entry, int partitions, IgnoredRecord why) {
    String id = entry.key();
    Optional<RefusedRun> later = newer(entry, partitions, why);
    if (later.isPresent() && !isTaken(id)) {
      newer.put(id, later.get());
      return;
    }
    ignored.ignored(why);
    if (claimsId(entry, partitions)) {
      String sentence =
          "Run %s needs a newer Coppice, or its definition is damaged: %s"
              .formatted(id, PlainText.line(why.detail()));
      invalid.putIfAbsent(id, new RefusedRun(id, entry.timestamp(), sentence));
    }
  }

  /** The run that an ignored record defines for a newer Coppice; empty for all other records. */
  public static Optional<RefusedRun> newer(Entry entry, int partitions, IgnoredRecord why) {
    return why.reason() == Reason.NEWER && claimsId(entry, partitions)
        ? Optional.of(new RefusedRun(entry.key(), entry.timestamp(), why.detail()))
        : Optional.empty();
  }

  private static boolean claimsId(Entry entry, int partitions) {
    return entry.key() != null
        && LogKeys.isName(entry.key())
        && entry.partition() == LogKeys.runPartition(entry.key(), partitions);
  }

  private boolean isTaken(String id) {
    return runs.containsKey(id) || newer.containsKey(id);
  }

  /**
   * All runs so far.
   *
   * @param hasLedger whether an aggregator has accepted a run
   */
  public RunCatalogue catalogue(Predicate<RefusedRun> hasLedger) {
    List<RefusedRun> unreadable = new ArrayList<>(newer.values());
    invalid.values().stream()
        .filter(run -> !isTaken(run.id()) && hasLedger.test(run))
        .forEach(unreadable::add);
    return new RunCatalogue(List.copyOf(runs.values()), unreadable);
  }
}
