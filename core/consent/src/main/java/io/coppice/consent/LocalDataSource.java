package io.coppice.consent;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.data.Notes;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.source.Datasets;
import io.coppice.data.table.ExpectedSchema;
import io.coppice.data.table.LabelLeaks;
import io.coppice.data.table.OptionFiles;
import io.coppice.data.table.SchemaSkew;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.ValidationSplit;
import io.coppice.data.table.ValueGroup;
import io.coppice.run.AgentData;
import io.coppice.run.RunDefinition;
import io.coppice.run.settings.DisclosureLimits;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** A partner's file or directory. It is read again when it has changed. */
public final class LocalDataSource implements PartnerData {

  private static final int MIN = DisclosureLimits.MIN_SAMPLES;

  /** Files that have not changed for this long count as complete when a run starts. */
  private static final Duration REST = Duration.ofSeconds(2);

  /** Guards the stamps. Runs can use the earlier data while new ones are read. */
  private final Object reading = new Object();

  private final PartnerHome home;
  private final Path path;
  private final Duration interval;
  private final Supplier<AgentData> reader;
  private final Consumer<Diagnostic> say;

  /** The notes of runs on the newest data. Later runs do not repeat them. */
  private final Set<Diagnostic> told = new HashSet<>();

  /** Whether the owner's files need an answer before they count as consent. */
  private boolean asksOwner;

  private AgentData newest;
  private ExpectedSchema schema;

  /** Stay in use until the newest data have fitted a run; null after that. */
  private AgentData earlier;

  /** The files' stamp when they were last read. */
  private long stampRead;

  private long stampSeen;

  /** The files' stamp when they were last read without a mistake. */
  private long stampInUse;

  /** The owner's options when the files were last read, and those of the data in use. */
  private List<String> optionsRead;

  private volatile List<String> optionsInUse;

  /** Why the machine failed the last reading, which is then retried; null if it did not. */
  private String outage;

  /** When the newest data were written. */
  private volatile Instant writtenAt;

  /** Whether the newest data, and the files, are known to hold erased rows. */
  private volatile boolean isErasedInMemory;

  private volatile boolean isErasedInFiles;

  /**
   * For an owner who answers questions: tells what it has read, and how runs may use it.
   *
   * @throws DataFormatException if the data have mistakes, or too few samples
   */
  public LocalDataSource(PartnerHome home, Path path, Consumer<Diagnostic> say) {
    this(home, path, () -> AgentData.of(read(home, path, say)), say);
    asksOwner = true;
  }

  /**
   * @param reader reads the files at the path, now and after each change
   */
  public LocalDataSource(
      PartnerHome home, Path path, Supplier<AgentData> reader, Consumer<Diagnostic> say) {
    this.reader = reader;
    this.say = say;
    this.home = home;
    this.path = path;
    long start = System.nanoTime();
    stampRead = stamp();
    stampInUse = stampRead;
    optionsRead = OptionFiles.contents(path);
    optionsInUse = optionsRead;
    interval =
        Duration.ofNanos(
            Math.clamp(100 * (System.nanoTime() - start), 2_000_000_000L, 300_000_000_000L));
    writtenAt = lastWrite();
    newest = reader.get();
    schema = new ExpectedSchema(newest.train());
  }

  /** Time between two looks: longer for many files. */
  public Duration interval() {
    return interval;
  }

  /** All that is at the path, except for the partner's own directory. The caller closes it. */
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
      return options
          + files
              .map(Path::toFile)
              .filter(File::canRead)
              .mapToLong(
                  file -> SplitMix64.seed(file.hashCode(), file.length(), file.lastModified()))
              .sum();
    } catch (IOException | UncheckedIOException e) {
      return options; // the reader says what is wrong
    }
  }

  /** An edit of the options makes no row younger. */
  private Instant lastWrite() {
    try (Stream<Path> files = files()) {
      return Instant.ofEpochMilli(
          files
              .filter(file -> Files.isRegularFile(file) && !file.endsWith("data.yaml"))
              .mapToLong(file -> file.toFile().lastModified())
              .max()
              .orElse(0));
    } catch (IOException | UncheckedIOException e) {
      return Instant.EPOCH; // the reader says what is wrong
    }
  }

  /** Tells the owner how old the data are, because a dead export job is otherwise invisible. */
  public String aboutAge() {
    Duration age = Duration.between(writtenAt, Instant.now());
    return "Your data are %s old."
        .formatted(
            age.toDays() > 1
                ? Figures.count(age.toDays(), "day")
                : age.toHours() > 0 ? Figures.count(age.toHours(), "hour") : "less than an hour");
  }

  private static Dataset read(PartnerHome home, Path path, Consumer<Diagnostic> say) {
    Optional<Diagnostic> ifLarge = Datasets.progress(path);
    ifLarge.ifPresent(say);
    Dataset data = new SchemaStore(home).readAsked(path);
    ifLarge.ifPresent(_ -> System.gc()); // Java would rather grow the heap than free large arrays
    Dataset usable = usable(data);
    // Runs with differential privacy need no minimum, and must not be able to tell 49 people from
    // 50.
    if (usable.people() < MIN && !home.hasConsented() && home.limit().isEmpty()) {
      throw new DataFormatException(
          "%s has %d samples of different people; a private run needs at least %d, or the"
              + " sum could show them.%s",
          path, usable.people(), MIN, usable.aboutPeople());
    }
    Dataset chosen = new DifferencingGuard(home, data).choose(usable);
    String columns =
        data.features().isEmpty() ? "" : " with " + Figures.count(data.channels(), "column");
    say.accept(Diagnostic.info(path + ": " + Figures.count(data.size(), "sample") + columns));
    Stream<Diagnostic> leaks = LabelLeaks.in(data, data.features()).stream();
    Notes.ordered(Stream.concat(data.notes().stream(), leaks)).forEach(say);
    tellWaiting("The next run", chosen, usable, say);
    if (ConsentStore.preprocessing(home).isFirstOpen()) { // so the schema stands for a yes
      PreprocessingText.shown(new ExpectedSchema(data))
          .forEach(line -> say.accept(Diagnostic.info(line)));
    }
    return data;
  }

  private static Dataset usable(Dataset data) {
    return data.hasClasses() ? data.labelled() : data;
  }

  private static void tellWaiting(
      String run, Dataset chosen, Dataset all, Consumer<Diagnostic> say) {
    if (chosen.size() < all.size()) {
      say.accept(
          Diagnostic.info(
              "%s uses %d of your %d samples. The rest are held back until at least %d people change at once%s, because comparing sums could otherwise reveal one of them.",
              run,
              chosen.size(),
              all.size(),
              MIN,
              all.height() > 1 ? " (five per class, if only the last layer is trained)" : ""));
    }
  }

  /**
   * Reads files that have changed, and have rested since the last call. Returns whether runs must
   * ask for their samples again.
   */
  public boolean refresh() {
    synchronized (reading) {
      long before = stampSeen;
      stampSeen = stamp();
      boolean isDue = stampSeen != stampRead || outage != null;
      return isDue && stampSeen == before && readAgain(stampSeen);
    }
  }

  /**
   * Like {@link #refresh}, for a run that starts now. Says so if the run does not get the files as
   * they are.
   */
  public boolean refreshFor(String runId) throws InterruptedException {
    synchronized (reading) {
      long now = stamp();
      if (now == stampInUse && isUnsaved()) {
        readAgain(now); // stores the guesses, so that later exports cannot tip them
        return false;
      }
      if (now != stampRead || outage != null) {
        Thread.sleep(REST);
        if (stamp() == now && readAgain(now)) {
          return true;
        }
      }
      if (now != stampInUse && hasNewestOptions() && !isErasedInMemory) {
        say.accept(
            Diagnostic.info(
                "Run %s starts with your earlier data: %s %s.",
                runId, path, stamp() == now ? "cannot be used" : "is still changing"));
      }
      return false;
    }
  }

  /**
   * Takes note that the source of the files has erased rows. No run gets data that still hold them.
   *
   * @param isRemoved whether they are gone from the files
   */
  public void onErasure(boolean isRemoved) {
    synchronized (reading) {
      long now = stamp();
      synchronized (this) {
        earlier = null;
        isErasedInMemory = !isRemoved || now != stampInUse;
        isErasedInFiles = !isRemoved;
      }
      if (isRemoved && isErasedInMemory) {
        readAgain(now);
      }
    }
  }

  public boolean holdsErasedRows() {
    return isErasedInMemory;
  }

  private boolean readAgain(long stamp) {
    stampRead = stamp;
    String known = outage;
    outage = null;
    List<String> optionsBefore = optionsRead;
    optionsRead = OptionFiles.contents(path);
    try {
      AgentData data = reader.get();
      if (stamp() == stampRead) {
        take(data);
        stampInUse = stamp;
        optionsInUse = optionsRead;
        return true;
      }
    } catch (DataFormatException | UserError e) {
      outage = isOutage(e) ? e.getMessage() : null;
      boolean isErased = !isErasedInMemory && isEmptiedSnapshot();
      if (isErased) {
        isErasedInMemory = true;
      }
      if (!e.getMessage().equals(known)) {
        String effect =
            isErasedInMemory ? "No run gets your data: " : "Your earlier data stay in use: ";
        say.accept(
            optionsRead.equals(optionsInUse)
                ? Diagnostic.info(effect + e.getMessage())
                : Diagnostic.warning(
                    "options-unusable",
                    "No run gets your data until your new options can be applied: "
                        + e.getMessage()));
      }
      return isErased || !optionsRead.equals(optionsBefore);
    }
    return false;
  }

  /** Whether 'coppice data pull' may have erased all rows, or deleted a file with erased ones. */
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

  /** Whether the same files may be readable later. Parsers throw subclasses of IOException. */
  private static boolean isOutage(RuntimeException failure) {
    return failure instanceof UserError
        || failure.getCause() instanceof FileSystemException
        || (failure.getCause() != null && failure.getCause().getClass() == IOException.class);
  }

  private boolean hasNewestOptions() {
    return OptionFiles.contents(path).equals(optionsInUse);
  }

  private boolean isUnsaved() {
    return newest().notes().stream().anyMatch(note -> note.code().equals(SchemaStore.UNSAVED));
  }

  private synchronized void take(AgentData data) {
    earlier = earlier == null ? newest : earlier;
    if (!hidden(earlier).containsAll(hidden(data))) {
      earlier = null; // they would still show the column
    }
    earlier = isErasedInMemory ? null : earlier;
    isErasedInMemory = isErasedInFiles;
    writtenAt = lastWrite();
    newest = data;
    told.clear();
    schema = new ExpectedSchema(data.train());
  }

  private static List<String> hidden(AgentData data) {
    return TableSamples.of(data.train()).map(TableSamples::hidden).orElse(List.of());
  }

  /** The partner's test data, which no run trains on; empty if it has none. */
  public Optional<Dataset> test(RunDefinition run, Consumer<Diagnostic> say) {
    try {
      Optional<String> label = run.dataSpec().label();
      Datasets.Parts parts =
          Datasets.partsWith(newest().labelledBy(label, run.dataSpec().target()), path, label);
      if (parts.isHeldOut()) {
        return Optional.empty();
      }
      run.preprocess(parts.test());
      return Optional.of(parts.test());
    } catch (DataFormatException e) {
      say.accept(
          Diagnostic.info("Run " + run.id() + " is compared without test data: " + e.getMessage()));
      return Optional.empty();
    }
  }

  public synchronized Dataset newest() {
    return newest.train();
  }

  public synchronized ExpectedSchema schema() {
    return schema;
  }

  @Override
  public Optional<ExpectedSchema> schemaFor(RunDefinition run) throws InterruptedException {
    refreshFor(run.id());
    return Optional.of(schema());
  }

  @Override
  public synchronized boolean hasNewPeople() {
    Dataset data = newest.train();
    return new DifferencingGuard(home, data).used(usable(data), false).people() >= MIN;
  }

  /**
   * The newest data that fit a run. A run with noise gets all of them: in a cohort, the fiftieth
   * new person would let 49 others in, which is more than the noise hides.
   */
  @Override
  public synchronized AgentData samplesFor(RunDefinition run) {
    if (!hasNewestOptions()) { // they may hide a column of the earlier data
      throw new DataFormatException(
          "The options for %s have changed, but are not applied yet; 'coppice data check' shows any mistake.",
          path);
    }
    List<String> units = SchemaSkew.units(run.dataSpec());
    if (!units.isEmpty()) {
      tell(run, Diagnostic.info("It expects " + String.join(", ", units) + "."));
    }
    if (run.algorithm().trainsNetwork()) {
      SchemaSkew.unknownWords(newest.train(), run.dataSpec()).forEach(note -> tell(run, note));
      tellLeaks(run, newest.train());
    }
    boolean hasNoise = run.hasDifferentialPrivacy();
    AgentData data = fitting(run);
    checkUsable(run, data.train());
    Optional<AgentData.Split> split =
        Optional.of(data.train()).filter(_ -> run.holdsOut()).map(table -> split(run, table));
    return new AgentData(
        data.train(),
        data.holdOut(),
        data.initialPruning(),
        fitted ->
            hasNoise
                ? describe(run, data.train(), fitted)
                : choose(run, data.train(), fitted, split),
        split);
  }

  private void checkUsable(RunDefinition run, Dataset data) {
    if (isErasedInMemory) {
      throw new DataFormatException(
          "Your copy of %s still holds erased rows. Runs continue once a new export was read.",
          path);
    }
    if (asksOwner
        && data.grouping().describesNoPeople()
        && !run.hasDifferentialPrivacy()
        && !home.answer(PartnerHome.NO_PEOPLE).orElse(false)) {
      throw new DataFormatException(
          "data.yaml says 'people: none', which needs your consent. To give it, run 'coppice join' in a terminal.");
    }
  }

  private AgentData.Split split(RunDefinition run, Dataset data) {
    ValidationSplit rule = SplitStore.ruleFor(run, home, data);
    if (!rule.recognises(data)) {
      tell(
          run,
          Diagnostic.warning(
              "held-out-rows-lost",
              "Your table has lost one of the columns in %s, so its held-out rows cannot be recognised, and nothing is validated. Delete that file before you begin a new series.",
              home.file(SplitStore.FILE)));
    }
    BitSet heldOut = rule.heldOut(data);
    return new AgentData.Split(
        heldOut,
        fitted ->
            chooseValidation(run, data, data.where(i -> heldOut.get(data.position(i))), fitted));
  }

  /** Validation sums are public on their own, so the rule of 50 holds for their rows, too. */
  private synchronized Dataset chooseValidation(
      RunDefinition run, Dataset data, Dataset heldOut, Dataset fitted) {
    DifferencingGuard all = DifferencingGuard.ofHeldOut(home, data, heldOut);
    DifferencingGuard ofRuns = DifferencingGuard.ofValidated(home, data, heldOut);
    Dataset cohort = all.choose(usable(heldOut));
    Dataset chosen = ofRuns.choose(all.within(fitted, cohort));
    if (AgentData.mayValidate(chosen)) {
      all.remember(cohort);
      ofRuns.remember(chosen);
      tell(
          run,
          Diagnostic.info(
              "%,d of your samples are held out to validate the model, and never train it.",
              fitted.size()));
    } else {
      tell(
          run,
          Diagnostic.info(
              "Fewer than %d of your people can validate the model, so the run keeps a fixed schedule.%s",
              MIN,
              chosen.size() < fitted.size()
                  ? " Some held-out rows have changed, and others are held back with them."
                  : ""));
    }
    return chosen;
  }

  /** The run may have another label than the one that was checked when the data were read. */
  private void tellLeaks(RunDefinition run, Dataset data) {
    Optional<String> checked = TableSamples.of(data).flatMap(TableSamples::label);
    if (!checked.equals(run.dataSpec().label())) {
      LabelLeaks.in(data, run.dataSpec()).forEach(note -> tell(run, note));
    }
  }

  private AgentData fitting(RunDefinition run) {
    Optional<String> fault = earlier == null ? Optional.empty() : fault(run, newest.train());
    if (fault.isEmpty()) {
      earlier = null;
    } else if (fault(run, earlier.train()).isEmpty()) {
      say.accept(Diagnostic.info("Run " + run.id() + " uses your earlier data: " + fault.get()));
      return earlier;
    }
    return newest;
  }

  private synchronized Dataset describe(RunDefinition run, Dataset data, Dataset fitted) {
    tell(run, Diagnostic.info(fitted.aboutRecords()));
    news(data, fitted).forEach(note -> tell(run, note));
    return fitted;
  }

  private static Optional<String> fault(RunDefinition run, Dataset data) {
    try {
      if (run.hasDifferentialPrivacy()) { // no cell may decide this
        new ExpectedSchema(data).checkTitles(run.dataSpec());
        return Optional.empty();
      }
      if (run.countsRawValues()) {
        new ExpectedSchema(data).checkTitlesOfStatistics(run.dataSpec());
        return Optional.empty();
      }
      return DisclosureLimits.scalingFault(
          AgentData.of(data).preprocess(run).train(), run.definition());
    } catch (IllegalArgumentException e) {
      return Optional.of(e.getMessage());
    }
  }

  private synchronized Dataset choose(
      RunDefinition run, Dataset data, Dataset fitted, Optional<AgentData.Split> split) {
    // First without the run. Otherwise the operator's classes could make any change look large.
    DifferencingGuard all = new DifferencingGuard(home, data);
    Dataset cohort = all.choose(usable(data));
    List<DifferencingGuard> ofRun = guards(run, data);
    Optional<DifferencingGuard> ofTraining =
        split.map(rows -> DifferencingGuard.ofTraining(home, data, rows.training(data)));
    Dataset training =
        ofTraining.map(guard -> guard.choose(split.get().training(cohort))).orElse(cohort);
    Dataset chosen = DifferencingGuard.choose(ofRun, all.within(fitted, training));
    boolean counts = run.countsRawValues();
    if (data.personColumn().isPresent() && data.people() < MIN) {
      tell(
          run,
          Diagnostic.warning(
              "too-few-people",
              "You have %d people, but a run without noise needs %d.%s",
              data.people(),
              MIN,
              data.aboutPeople()));
    }
    tellWaiting("Run " + run.id(), chosen, counts ? usable(data) : fitted, say);
    if (counts ? mayCount(run, chosen) : mayTrain(run, data, chosen)) {
      all.remember(cohort); // otherwise the agent stays away
      ofTraining.ifPresent(guard -> guard.remember(training));
      ofRun.forEach(guard -> guard.remember(chosen));
    }
    return chosen;
  }

  private List<DifferencingGuard> guards(RunDefinition run, Dataset data) {
    Function<String, DifferencingGuard> guard =
        prefix -> new DifferencingGuard(home, data, run.dataSpec(), prefix);
    return switch (run.algorithm().disclosure()) {
      case POOLED_SUMS -> List.of(guard.apply("samples-"));
      case RAW_COUNTS -> List.of(guard.apply("counted-"));
      case SUMS_BY_CLASS ->
          Stream.concat(
                  DifferencingGuard.byClass(home, usable(data)).stream(),
                  Stream.of(guard.apply("samples-")))
              .toList();
    };
  }

  private boolean mayCount(RunDefinition run, Dataset chosen) {
    ValueGroup.leftOut(chosen, run.dataSpec(), true).forEach(note -> tell(run, note));
    return chosen.people() >= MIN;
  }

  private boolean mayTrain(RunDefinition run, Dataset data, Dataset chosen) {
    Dataset used = RareValueSuppression.protect(chosen);
    news(data, used).forEach(note -> tell(run, note));
    return RareValueSuppression.people(chosen) >= MIN
        && DisclosureLimits.scalingFault(used, run.definition()).isEmpty();
  }

  /** The notes on data in a run that the owner has not read yet. */
  private static Stream<Diagnostic> news(Dataset read, Dataset used) {
    return used.notes().stream()
        .filter(note -> !read.notes().contains(note) && !SchemaSkew.isSummary(note));
  }

  private void tell(RunDefinition run, Diagnostic note) {
    if (told.add(note)) {
      say.accept(note.about("Run " + run.id()));
    }
  }
}
