package io.coppice.audit.bundle;

import io.coppice.common.PrivateDirectory;
import io.coppice.common.Unfinished;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.ShortLedger;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Summands;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.DoubleConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Copies the records of a run into a bundle, one by one. Memory does not grow with the log.
 *
 * <p>The ledger comes first. Everything that it refers to is older, so the copy of an unfinished
 * run is complete up to the ledger's end. Aggregates of rounds that close during the export are
 * left out. Otherwise the ledger would look cut off.
 *
 * @param source the log
 * @param log where the log is, for the manifest; one line
 * @param coppice version of the program
 */
public record BundleWriter(EvidenceSource source, String log, String coppice) {

  private static final Pattern OURS = Pattern.compile("([a-z]+)-\\d+\\.avro");

  public BundleWriter {
    log = log.replaceAll("\\p{Cntrl}", "?");
  }

  /**
   * Writes the bundle of a run. The manifest comes last, because it turns the directory into a
   * bundle. After a failure or Ctrl-C nothing is left.
   *
   * @param directory is new or empty, or holds the rest of a killed export. It is created again, so
   *     that only this account can read it
   * @param progress receives the fraction of copied partitions, in [0, 1]
   * @return the bundle's manifest
   * @throws IOException if it cannot be written
   * @throws BundleFormatException if the directory is not empty
   * @throws UnreadableLogException if the log is damaged
   */
  public BundleManifest write(RunDefinition run, Path directory, DoubleConsumer progress)
      throws IOException {
    if (Files.exists(directory)) {
      removeLeftover(directory);
    }
    PrivateDirectory.create(directory);
    try (var _ = Unfinished.directory(directory)) {
      BundleManifest manifest = new Export(run, directory, progress).export();
      manifest.write(directory);
      return manifest;
    } catch (IOException | RuntimeException e) {
      if (Files.exists(directory)) {
        removeLeftover(directory);
      }
      throw e;
    }
  }

  /** Removes the directory of an unfinished bundle. Refuses if it holds other files. */
  private static void removeLeftover(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      throw new BundleFormatException(directory + " is a file; the bundle must be a directory.");
    }
    List<Path> files;
    try (Stream<Path> found = Files.list(directory)) {
      files = found.toList();
    }
    if (!files.stream().allMatch(BundleWriter::isOurs)) {
      throw new BundleFormatException(
          directory + " is not empty; a bundle needs a new or empty directory.");
    }
    for (Path file : files) {
      Files.delete(file);
    }
    Files.delete(directory);
  }

  /** Users have files with similar names, such as {@code part-0.avro}. */
  private static boolean isOurs(Path file) {
    Matcher name = OURS.matcher(String.valueOf(file.getFileName()));
    return name.matches() && Topic.bySuffix(name.group(1)).isPresent();
  }

  /** One export. */
  private final class Export {
    private final RunDefinition run;
    private final Path directory;
    private final DoubleConsumer progress;
    private final Map<Topic, Integer> partitions = new EnumMap<>(Topic.class);
    private final List<BundleFile> files = new ArrayList<>();
    private final int all;
    private int copied;
    private LedgerHead head;
    private long lastOfLedger = -1;

    /** Entries of the ledger whose copy in the short ledger is still to be exported. */
    private long copiesDue;

    /** Whether the ledger has grown since it was copied; null until that is checked. */
    private Boolean grown;

    Export(RunDefinition run, Path directory, DoubleConsumer progress) {
      this.run = run;
      this.directory = directory;
      this.progress = progress;
      for (Topic topic : Topic.values()) {
        if (!topic.isInternal() && source.partitions(topic) > 0) {
          partitions.put(topic, source.partitions(topic));
        }
      }
      this.all = partitions.values().stream().mapToInt(Integer::intValue).sum();
    }

    BundleManifest export() throws IOException {
      copy(run.ledger());
      for (Topic topic : partitions.keySet()) {
        if (topic != run.ledger()) {
          copy(topic);
        }
      }
      // Older versions refuse a manifest with a topic that they do not know.
      partitions
          .keySet()
          .removeIf(
              topic ->
                  !BundleManifest.FIRST_TOPICS.contains(topic)
                      && files.stream().noneMatch(file -> file.topic() == topic));
      files.sort(Comparator.comparing(BundleFile::topic).thenComparing(BundleFile::partition));
      return BundleManifest.of(
          coppice,
          run.id(),
          Instant.now().truncatedTo(ChronoUnit.SECONDS),
          log,
          partitions,
          head,
          files);
    }

    private void copy(Topic topic) throws IOException {
      for (int p = 0; p < partitions.get(topic); p++) {
        copy(topic, p);
        progress.accept((double) ++copied / all);
      }
    }

    private void copy(Topic topic, int partition) throws IOException {
      try (EntryFileWriter file = new EntryFileWriter(directory, run.id(), topic, partition);
          RecordCursor records = source.read(run, topic, partition)) {
        for (var found = records.next(); found.isPresent(); found = records.next()) {
          LogRecord record = found.get();
          if (isAheadOfLedger(record)) {
            continue;
          }
          file.append(record);
          takeHead(record);
        }
        file.finish().ifPresent(files::add);
      }
    }

    private void takeHead(LogRecord record) {
      boolean isCopied = record.value() instanceof LedgerEntry entry && ShortLedger.keeps(entry);
      if (record.topic() == run.ledger()) {
        lastOfLedger = record.offset();
        head = LedgerHead.after(head, record, run);
        copiesDue += isCopied ? 1 : 0;
      } else if (record.topic() == Topic.ROUNDS) {
        copiesDue--;
      }
    }

    /** Whether a record results from an entry that came after the ledger was copied. */
    private boolean isAheadOfLedger(LogRecord record) {
      boolean isAhead =
          switch (record.value()) {
            case AggregateShard aggregate -> isAfterHead(aggregate.getRound());
            case Summands list -> isAfterHead(list.getRound());
            case LedgerEntry _ -> record.topic() != run.ledger() && copiesDue <= 0;
            case null, default -> false;
          };
      return isAhead && ledgerHasGrown();
    }

    private boolean isAfterHead(int round) {
      return head == null || (!head.finished() && round > head.round());
    }

    /**
     * Whether the ledger has grown since it was copied. If not, later aggregates are exported as
     * proof that the ledger was cut off.
     */
    private boolean ledgerHasGrown() {
      if (grown == null) {
        int partition = LogKeys.runPartition(run.id(), partitions.get(Topic.ROUNDS));
        try (RecordCursor more = source.readFrom(run, run.ledger(), partition, lastOfLedger + 1)) {
          grown = more.next().isPresent();
        }
      }
      return grown;
    }
  }
}
