package io.coppice.audit.bundle;

import static io.coppice.common.Preconditions.unless;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogPosition;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.DoubleConsumer;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The records of one run, read from a bundle.
 *
 * <p>Reading does not compare the files with the manifest; {@link #checkFiles} does.
 */
public record BundleEvidence(Path directory, BundleManifest manifest) implements EvidenceSource {

  /**
   * Opens a bundle.
   *
   * @throws BundleFormatException if the directory has no readable manifest
   */
  public static BundleEvidence open(Path directory) {
    return new BundleEvidence(directory, BundleManifest.read(directory));
  }

  /**
   * The runs that the bundle defines, oldest first.
   *
   * @throws UnreadableLogException if their file is damaged
   */
  @Override
  public List<RunDefinition> runs() {
    List<RunDefinition> runs = new ArrayList<>();
    for (int p = 0; p < partitions(Topic.RUNS); p++) {
      try (RecordCursor definitions = cursor(Topic.RUNS, p, key -> true, 0)) {
        for (var found = definitions.next(); found.isPresent(); found = definitions.next()) {
          definition(found.get()).ifPresent(runs::add);
        }
      }
    }
    runs.sort(Comparator.comparingLong(RunDefinition::since));
    return runs;
  }

  /** The run that a record defines; empty if it defines none. */
  private static Optional<RunDefinition> definition(LogRecord log) {
    if (!(log.value() instanceof TrainingRun run)) {
      return Optional.empty();
    }
    try {
      return Optional.of(RunDefinition.stated(run, log.timestamp()));
    } catch (RuntimeException e) {
      throw new UnreadableLogException(
          new LogPosition(log.topic(), log.partition(), log.offset()),
          "the definition is damaged, or needs a newer Coppice",
          e);
    }
  }

  /** A run by its id; without an id, the bundle's run. */
  @Override
  public Optional<RunDefinition> find(Optional<String> runId) {
    return EvidenceSource.super.find(Optional.of(runId.orElse(manifest.runId())));
  }

  @Override
  public int partitions(Topic topic) {
    return manifest.partitions().getOrDefault(topic, 0);
  }

  @Override
  public RecordCursor read(RunDefinition run, Topic topic, int partition) {
    return readFrom(run, topic, partition, 0);
  }

  @Override
  public RecordCursor readFrom(RunDefinition run, Topic topic, int partition, long offset) {
    return cursor(topic, partition, key -> LogKeys.isOfRun(key, run.id()), offset);
  }

  private RecordCursor cursor(Topic topic, int partition, Predicate<String> keys, long offset) {
    return manifest
        .file(topic, partition)
        .<RecordCursor>map(file -> new BundleCursor(this, file, keys, offset))
        .orElse(Optional::empty);
  }

  /**
   * Computes the digests of all files.
   *
   * @param progress receives the finished fraction, in [0, 1]
   * @return the files that differ from the manifest, and the manifest itself if its digest is wrong
   *     or the records contradict it
   * @throws IOException if a file cannot be read
   */
  public List<FileFault> checkFiles(DoubleConsumer progress) throws IOException {
    List<FileFault> faults = new ArrayList<>();
    if (!manifest.isIntact()) {
      faults.add(
          new FileFault(BundleManifest.FILE, "has a digest that does not match its content"));
    }
    AtomicLong done = new AtomicLong();
    double all = Math.max(1, manifest.bytes());
    for (BundleFile file : manifest.files()) {
      check(file, n -> progress.accept(Math.min(1, done.addAndGet(n) / all)))
          .ifPresent(problem -> faults.add(new FileFault(file.name(), problem)));
    }
    for (String extra : extraFiles()) {
      faults.add(new FileFault(extra, "is not listed in " + BundleManifest.FILE));
    }
    if (faults.isEmpty()) {
      contradiction().ifPresent(what -> faults.add(new FileFault(BundleManifest.FILE, what)));
    }
    return faults;
  }

  /**
   * Returns how the records contradict the manifest's offsets or ledger head; empty if they agree.
   * An intact manifest may still lie, because anybody can compute its digest.
   */
  private Optional<String> contradiction() {
    LedgerHead[] head = {null};
    try {
      for (BundleFile file : manifest.files()) {
        if (!offsetsFrom(file, 0, 1).equals(List.of(file.firstOffset()))
            || !offsetsFrom(file, file.lastOffset(), 2).equals(List.of(file.lastOffset()))) {
          return Optional.of("names other offsets than " + file.name() + " has");
        }
      }
      Optional<RunDefinition> own = readableRun();
      if (own.isEmpty()) {
        return Optional.empty(); // without a run, there is no ledger to compare
      }
      forEach(
          own.get(),
          own.get().ledger(),
          LedgerEntry.class,
          (record, _) -> head[0] = LedgerHead.after(head[0], record, own.get()));
    } catch (UnreadableLogException e) {
      return Optional.of("does not fit the records: " + e.getMessage());
    }
    return unless(
        Objects.equals(head[0], manifest.head()),
        "says that the ledger ends with %s, but it ends with %s",
        LedgerHead.text(manifest.head()),
        LedgerHead.text(head[0]));
  }

  /**
   * Returns the bundle's run; empty if its definition is missing or damaged. Verification reports
   * that, because it is no fault of the manifest.
   */
  private Optional<RunDefinition> readableRun() {
    try {
      return find(Optional.empty());
    } catch (UnreadableLogException e) {
      return Optional.empty();
    }
  }

  /**
   * Returns up to {@code most} offsets of a file, starting at {@code from}. Reaching the end of the
   * file also checks its number of records.
   */
  private List<Long> offsetsFrom(BundleFile file, long from, int most) {
    try (RecordCursor records = new BundleCursor(this, file, _ -> true, from)) {
      return Stream.generate(records::next)
          .limit(most)
          .flatMap(Optional::stream)
          .map(LogRecord::offset)
          .toList();
    }
  }

  private Optional<String> check(BundleFile file, IntConsumer read) throws IOException {
    Path path = directory.resolve(file.name());
    if (!Files.isRegularFile(path)) {
      return Optional.of("is missing");
    }
    long size = Files.size(path);
    if (size != file.bytes()) {
      return Optional.of(String.format("has %d bytes instead of %d", size, file.bytes()));
    }
    MessageDigest digest = ContentDigest.newSha256();
    byte[] chunk = new byte[1 << 20];
    try (InputStream in = Files.newInputStream(path)) {
      for (int n = in.read(chunk); n >= 0; n = in.read(chunk)) {
        digest.update(chunk, 0, n);
        read.accept(n);
      }
    }
    String found = HexFormat.of().formatHex(digest.digest());
    return unless(found.equals(file.sha256()), "has a different SHA-256 than the manifest says");
  }

  private Set<String> extraFiles() throws IOException {
    Set<String> extra = new TreeSet<>();
    try (DirectoryStream<Path> found = Files.newDirectoryStream(directory)) {
      found.forEach(path -> extra.add(path.getFileName().toString()));
    }
    extra.remove(BundleManifest.FILE);
    manifest.files().forEach(file -> extra.remove(file.name()));
    return extra;
  }

  @Override
  public void close() {
    // Every cursor closes its own file.
  }
}
