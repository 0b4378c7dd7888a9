package io.coppice.consent;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notes;
import io.coppice.data.Preprocessing;
import io.coppice.data.source.Datasets;
import io.coppice.data.table.AllRowsErasedException;
import io.coppice.data.table.OptionFiles;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.LabelLeaks;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.engine.nn.Shape;
import io.coppice.run.AgentData;
import io.coppice.run.settings.DisclosureLimits;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Reads a data owner's file or directory, and reloads the data when they change. While the newest
 * files are unusable, new runs get no data, because an older copy may hold rows that the owner has
 * since erased.
 */
public final class LocalDataSource {

  private static final int MIN = DisclosureLimits.MIN_SAMPLES;

  /** Files that have not changed for this long count as complete when a run starts. */
  private static final Duration REST = Duration.ofSeconds(2);

  /** A value of {@link #stamp} that matches no files, and so forces the next read. */
  private static final long NO_STAMP = 0;

  private static final String NOT_READ = "Your data have not been read yet.";

  /**
   * The lock for reading the files and updating their {@linkplain #stamp stamps}, the hashes that
   * reveal changes.
   */
  private final Object reading = new Object();

  private final PartnerHome home;
  private final Path path;
  private final Duration interval;
  private final Supplier<AgentData> reader;
  private final Notifier say;
  private final SampleChooser chooser;

  private boolean hasIdentifier;

  /**
   * The most recently read data. This field and {@link #schema} are null while the files are
   * unusable.
   */
  private AgentData newest;

  private ExpectedSchema schema;

  /** Why there are no usable data. */
  private volatile String fault = NOT_READ;

  /** Whether the data are unusable because all rows were erased, or may have been. */
  private volatile boolean isErased;

  /** The files' stamp when they were last read. */
  private long stampRead;

  private long stampSeen;

  /** The files' stamp when they were last read without a mistake. */
  private volatile long stampInUse;

  /** The contents of the option files, such as data.yaml, with which the current data were read. */
  private volatile List<String> optionsInUse = List.of();

  /**
   * Whether the last read failed for a transient reason, such as an I/O error, and will be retried.
   */
  private boolean isOutage;

  /** When the newest data were written. */
  private volatile Instant writtenAt;

  /**
   * Reads the data for an interactive owner, and reports what was found and how runs may use it.
   *
   * @throws DataFormatException if the data have mistakes, or too few samples
   */
  public LocalDataSource(PartnerHome home, Path path, Notifier say) {
    this(() -> AgentData.of(read(home, path, say)), home, path, /* asksOwner= */ true, say);
    readFirst();
  }

  /**
   * Reads the data with a custom reader.
   *
   * @param reader reads the files at the path, now and after each change
   */
  public LocalDataSource(PartnerHome home, Path path, Supplier<AgentData> reader, Notifier say) {
    this(reader, home, path, /* asksOwner= */ false, say);
    readFirst();
  }

  private LocalDataSource(
      Supplier<AgentData> reader, PartnerHome home, Path path, boolean asksOwner, Notifier say) {
    this.reader = reader;
    this.say = say;
    this.home = home;
    this.path = path;
    chooser = new SampleChooser(this, home, asksOwner, say);
    long start = System.nanoTime();
    stampSeen = stamp();
    interval =
        Duration.ofNanos(
            Math.clamp(100 * (System.nanoTime() - start), 2_000_000_000L, 300_000_000_000L));
  }

  /**
   * Creates a source without reading it, so that a partner can start while its data are unusable.
   */
  public static LocalDataSource unread(PartnerHome home, Path path, Notifier say) {
    return new LocalDataSource(
        () -> AgentData.of(read(home, path, say)), home, path, /* asksOwner= */ true, say);
  }

  private void readFirst() {
    stampRead = stampSeen;
    List<String> options = OptionFiles.contents(path);
    take(reader.get(), options);
  }

  /** Gives runs their samples. All runs share it, so that they do not repeat its messages. */
  public SampleChooser chooser() {
    return chooser;
  }

  /** The time between two checks for changed files. It is longer if listing them is slow. */
  public Duration interval() {
    return interval;
  }

  /**
   * Lists the files under the data path, except those in the {@link PartnerHome}. The caller closes
   * the stream.
   */
  @SuppressWarnings("StreamResourceLeak")
  private Stream<Path> files() throws IOException {
    Path own = home.directory().toAbsolutePath().normalize();
    Path all = path.toAbsolutePath().normalize();
    return Files.walk(all, FileVisitOption.FOLLOW_LINKS)
        .filter(file -> all.startsWith(own) || !file.startsWith(own));
  }

  /** A hash of the names, sizes and times of all files. */
  private long stamp() {
    int options = OptionFiles.contents(path.toAbsolutePath().normalize()).hashCode();
    try (Stream<Path> files = files()) {
      // A replaced file may have the size and the time of the previous one.
      Object identity = Files.readAttributes(path, BasicFileAttributes.class).fileKey();
      return (long) options
          + Objects.hashCode(identity)
          + files
              .map(Path::toFile)
              .filter(File::canRead)
              .mapToLong(
                  file -> SplitMix64.seed(file.hashCode(), file.length(), file.lastModified()))
              .sum();
    } catch (IOException | UncheckedIOException e) {
      return options; // reading the data will report the error
    }
  }

  /** When the data were last modified. Edits of data.yaml do not count. */
  private Instant lastWrite() {
    try (Stream<Path> files = files()) {
      return Instant.ofEpochMilli(
          files
              .filter(file -> Files.isRegularFile(file) && !file.endsWith("data.yaml"))
              .mapToLong(file -> file.toFile().lastModified())
              .max()
              .orElse(0));
    } catch (IOException | UncheckedIOException e) {
      return Instant.EPOCH; // reading the data will report the error
    }
  }

  /**
   * Returns a message about the age of the data, so that the owner notices if the job that exports
   * them has stopped.
   */
  public String aboutAge() {
    Duration age = Duration.between(writtenAt, Instant.now());
    return "Your data are %s old."
        .formatted(
            age.toDays() > 1
                ? Figures.count(age.toDays(), "day")
                : age.toHours() > 0 ? Figures.count(age.toHours(), "hour") : "less than an hour");
  }

  private static Dataset read(PartnerHome home, Path path, Notifier say) {
    Optional<Diagnostic> ifLarge = Datasets.progress(path);
    ifLarge.ifPresent(say);
    boolean hadSchema = Files.exists(home.file(PartnerFiles.SCHEMA));
    Dataset data = new SchemaStore(home).read(path);
    // Free the parser's large arrays now, because the JVM would otherwise grow the heap.
    ifLarge.ifPresent(_ -> System.gc());
    Dataset usable = SampleChooser.labelled(data);
    // Enforce the minimum only before the owner has consented. Later, a failure would tell a
    // differentially private run whether the data have 49 or 50 people.
    if (usable.people() < MIN && !home.hasConsented() && home.limit().isEmpty()) {
      throw new DataFormatException(
          "%s has %d samples of different people; a private run needs at least %d, or the"
              + " sum could show them.%s",
          path, usable.people(), MIN, usable.aboutPeople());
    }
    boolean isSamePath = home.data().equals(Optional.of(path.toAbsolutePath().normalize()));
    home.noteData(data, isSamePath && (hadSchema || TableSamples.of(data).isEmpty()));
    Dataset chosen = new DifferencingGuard(home, data).choose(usable);
    String columns =
        data.kind().hasColumnNames() ? " with " + Figures.count(data.channels(), "column") : "";
    say.info(path + ": " + Figures.count(data.size(), "sample") + columns);
    Stream<Diagnostic> leaks = LabelLeaks.in(data, data.features()).stream();
    Notes.ordered(Stream.concat(data.notes().stream(), leaks)).forEach(say);
    SampleChooser.tellWaiting("The next run", chosen, usable, say);
    // Show the schema now, because the first run that matches it is accepted without asking the
    // owner.
    if (ConsentStore.preprocessing(home).isFirstOpen()) {
      PreprocessingText.shown(new ExpectedSchema(data)).forEach(say::info);
    }
    return data;
  }

  /**
   * Reads files that have changed, and have been stable since the last call. Returns whether runs
   * must ask for their samples again.
   */
  public boolean refresh() {
    synchronized (reading) {
      long before = stampSeen;
      stampSeen = stamp();
      boolean isDue = stampSeen != stampRead || isOutage;
      return isDue && stampSeen == before && readAgain(stampSeen);
    }
  }

  /** Like {@link #refresh}, for files that are known to be complete. */
  public boolean readNow() {
    synchronized (reading) {
      long now = stamp();
      return now != stampRead && readAgain(now);
    }
  }

  /** Like {@link #refresh}, for a run that starts now. Files that still change are not usable. */
  public boolean refreshForRun() throws InterruptedException {
    synchronized (reading) {
      long now = stamp();
      if (now == stampRead && isUnsaved()) {
        // try again to store the schema, which is needed to read later versions of the data
        readAgain(now);
        return false;
      }
      if (now == stampRead && !isOutage) {
        return false;
      }
      Thread.sleep(REST);
      return readAgain(now);
    }
  }

  /**
   * Stops using the files until they change, because their source may have erased rows.
   *
   * @param why the explanation that is shown to the owner
   * @return whether active runs may still hold erased rows; false if an erasure was already known
   */
  public boolean discard(String why) {
    synchronized (reading) {
      boolean isNews = !isErased;
      stampRead = stamp();
      isOutage = false;
      isErased = true;
      fail(why);
      return isNews;
    }
  }

  /**
   * Drops the data from memory after the owner has withdrawn consent. The next refresh reads them
   * again.
   */
  public void forget() {
    synchronized (reading) {
      stampRead = NO_STAMP;
      drop();
    }
  }

  /** Whether there are no data because all rows were erased, or may have been. */
  public boolean isErased() {
    return isErased;
  }

  /**
   * Reloads the files, and returns whether running runs must fetch their samples again. After a
   * mere format error they keep their rows, so that the other partners need not wait.
   */
  private boolean readAgain(long stamp) {
    stampRead = stamp;
    isOutage = false;
    List<String> options = OptionFiles.contents(path);
    try {
      if (stamp() == stamp) {
        AgentData data = reader.get();
        if (stamp() == stamp) {
          take(data, options);
          return true;
        }
      }
      stampRead = NO_STAMP;
      fail(
          path
              + " is still changing. If it grows all the time, join with a copy instead, and let a cron job replace that copy.");
      return false;
    } catch (RuntimeException | OutOfMemoryError e) {
      isOutage = isOutage(e);
      if (e instanceof AllRowsErasedException || isEmptiedSnapshot()) {
        isErased = true;
      }
      return fail(UserError.sentence(e)) && (isErased || !options.equals(optionsInUse));
    }
  }

  /** Drops the data and warns the owner. Returns whether the reason is new. */
  private boolean fail(String why) {
    boolean isNew = !why.equals(fault);
    fault = why;
    drop();
    if (isNew) {
      say.warning("unusable-data", "No new run gets your data: %s", why);
    }
    return isNew;
  }

  private synchronized void drop() {
    newest = null;
    schema = null;
  }

  /**
   * Whether the path is an empty or missing JSON Lines file. {@code coppice data pull} can leave
   * its snapshot in that state after rows were erased at the source.
   */
  private boolean isEmptiedSnapshot() {
    if (!path.toString().matches("(?i).*\\.(jsonl|ndjson)")) {
      return false;
    }
    try (Stream<String> lines = Files.lines(path)) {
      return lines.allMatch(String::isBlank);
    } catch (IOException | UncheckedIOException _) {
      return Files.notExists(path);
    }
  }

  /**
   * Whether a read failure may be transient. Most subclasses of {@link IOException} do not count,
   * because parsers throw them for malformed content.
   */
  private static boolean isOutage(Throwable failure) {
    return failure instanceof UserError
        || failure.getCause() instanceof FileSystemException
        || (failure.getCause() != null && failure.getCause().getClass() == IOException.class);
  }

  private boolean isUnsaved() {
    return usable().stream()
        .flatMap(data -> data.notes().stream())
        .anyMatch(note -> note.code().equals(SchemaStore.UNSAVED));
  }

  private synchronized void take(AgentData data, List<String> options) {
    schema = new ExpectedSchema(data.train());
    hasIdentifier = schema.hasIdentifier();
    newest = data;
    stampInUse = stampRead;
    optionsInUse = options;
    writtenAt = lastWrite();
    fault = NOT_READ;
    isErased = false;
    chooser.onNewData();
  }

  /**
   * Returns a fingerprint of the files that were last read successfully. It is stable across
   * restarts.
   */
  public long version() {
    return stampInUse;
  }

  /** The partner's test data, which no run trains on; empty if it has none. */
  public Optional<Dataset> test(DataSpec model, Shape input, Notifier say) {
    try {
      Optional<String> label = model.label();
      Datasets.Parts parts =
          Datasets.partsWith(newest().labelledBy(label, model.target()), path, label);
      if (parts.isHeldOut()) {
        return Optional.empty();
      }
      new Preprocessing(model).apply(parts.test(), input);
      return Optional.of(parts.test());
    } catch (DataFormatException e) {
      say.info("Models are compared without test data: %s", e.getMessage());
      return Optional.empty();
    }
  }

  /** The newest data; empty while they are unusable. */
  public synchronized Optional<Dataset> usable() {
    return Optional.ofNullable(newest).map(AgentData::train);
  }

  /**
   * The newest data.
   *
   * @throws DataFormatException while they are unusable
   */
  public synchronized Dataset newest() {
    checkRead();
    return newest.train();
  }

  /**
   * The newest data, for a run that asks for its samples.
   *
   * @throws DataFormatException while they are unusable, or were read with outdated options
   */
  synchronized AgentData newestForRun() {
    checkRead();
    // The new options may exclude a column that is still loaded.
    if (!OptionFiles.contents(path).equals(optionsInUse)) {
      throw new DataFormatException(
          "The options for %s have changed, but are not applied yet; 'coppice data check' shows any mistake.",
          path);
    }
    return newest;
  }

  /**
   * Returns the schema of the {@link #newest} data.
   *
   * @throws DataFormatException while the data are unusable
   */
  public synchronized ExpectedSchema schema() {
    checkRead();
    return schema;
  }

  /**
   * Whether the data have an identifier column, so that each person has their own privacy budget.
   * While the files are unusable, it returns the last known answer, so that a broken file does not
   * change what this partner reports to the operator.
   */
  public synchronized boolean hasIdentifier() {
    return hasIdentifier;
  }

  private void checkRead() {
    if (newest == null) {
      throw new DataFormatException("%s", fault);
    }
  }
}
