package io.coppice.consent;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.RareValueSuppression;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.learning.data.table.ExpectedSchema;
import io.coppice.learning.data.table.SchemaSkew;
import io.coppice.learning.data.table.ValueGroup;
import io.coppice.learning.random.SplitMix64;
import io.coppice.run.AgentData;
import io.coppice.run.RunDefinition;
import io.coppice.run.algorithm.solve.Solve;
import io.coppice.run.algorithm.statistics.Statistics;
import io.coppice.run.settings.Consent;
import io.coppice.run.user.Figures;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** A partner's file or directory. It is read again when it has changed. */
public final class LocalDataSource {

  private static final int LEAST = Consent.LEAST_SAMPLES;

  /** Files that have not changed for this long count as complete when a run starts. */
  private static final Duration REST = Duration.ofSeconds(2);

  /** Guards the stamps. Runs can use the earlier data while new ones are read. */
  private final Object reading = new Object();

  private final PartnerHome home;
  private final Path path;
  private final Duration interval;
  private Dataset newest;
  private ExpectedSchema outline;

  /** Stay in use until the newest data have fitted a run; null after that. */
  private Dataset earlier;

  /** Of the files when they were read, and when they were looked at last. */
  private long stampRead;

  private long stampSeen;

  /** Of the newest data without mistakes. */
  private long stampInUse;

  /**
   * @throws DataFormatException if the data have mistakes, or too few samples
   */
  public LocalDataSource(PartnerHome home, Path path, Consumer<String> say) {
    this.home = home;
    this.path = path;
    long start = System.nanoTime();
    stampRead = stamp();
    stampInUse = stampRead;
    interval =
        Duration.ofNanos(
            Math.clamp(100 * (System.nanoTime() - start), 2_000_000_000L, 300_000_000_000L));
    newest = read(say);
    outline(say);
  }

  /** Shows the outline as long as it can stand for a yes. */
  private void outline(Consumer<String> say) {
    outline = new ExpectedSchema(newest);
    if (new PreprocessingConsent(home).isFirstOpen()) {
      PreprocessingText.shown(outline).forEach(say);
    }
  }

  /** Time between two looks: longer for many files. */
  public Duration interval() {
    return interval;
  }

  /** A hash of the names, sizes and times of all files. */
  private long stamp() {
    Path own = home.directory().toAbsolutePath().normalize();
    Path all = path.toAbsolutePath().normalize();
    try (Stream<Path> files = Files.walk(all, FileVisitOption.FOLLOW_LINKS)) {
      return files
          .filter(file -> all.startsWith(own) || !file.startsWith(own))
          .map(Path::toFile)
          .filter(File::canRead)
          .mapToLong(file -> SplitMix64.seed(file.hashCode(), file.length(), file.lastModified()))
          .sum();
    } catch (IOException | UncheckedIOException e) {
      return 0; // the reader says what is wrong
    }
  }

  private Dataset read(Consumer<String> say) {
    Dataset data = Datasets.open(path, Split.TRAIN);
    Dataset usable = usable(data);
    // Runs with differential privacy need no minimum, and must not be able to tell 49 people from
    // 50.
    if (usable.people() < LEAST && !home.hasConsented() && home.limit().isEmpty()) {
      throw new DataFormatException(
          "%s has %d samples of different people; a private run needs at least %d, or the"
              + " sum could show them.%s",
          path, usable.people(), LEAST, usable.aboutPeople());
    }
    Dataset chosen = new DifferencingGuard(home, data).choose(usable);
    String columns =
        data.features().isEmpty() ? "" : " with " + Figures.count(data.channels(), "column");
    say.accept(path + ": " + Figures.count(data.size(), "sample") + columns);
    data.notes().forEach(say);
    tellWaiting("The next run", chosen, usable, say);
    return data;
  }

  private static Dataset usable(Dataset data) {
    return data.hasClasses() ? data.labelled() : data;
  }

  private static void tellWaiting(String run, Dataset chosen, Dataset all, Consumer<String> say) {
    if (chosen.size() < all.size()) {
      say.accept(
          "%s uses %d of your %d samples. The others wait: at least %d people must change at once%s, or sums could show one."
              .formatted(
                  run,
                  chosen.size(),
                  all.size(),
                  LEAST,
                  all.height() > 1 ? " (for a solved head, five in a class)" : ""));
    }
  }

  /** Reads files that have changed, and have rested since the last call. Returns whether it did. */
  public boolean refresh(Consumer<String> say) {
    synchronized (reading) {
      long before = stampSeen;
      stampSeen = stamp();
      return stampSeen != stampRead && stampSeen == before && readAgain(stampSeen, say);
    }
  }

  /**
   * Like {@link #refresh}, for a run that starts now. Says so if the run does not get the files as
   * they are.
   */
  public boolean refreshFor(String runId, Consumer<String> say) throws InterruptedException {
    synchronized (reading) {
      long now = stamp();
      if (now != stampRead) {
        Thread.sleep(REST);
        if (stamp() == now && readAgain(now, say)) {
          return true;
        }
      }
      if (now != stampInUse) {
        say.accept(
            "Run %s starts with your earlier data: %s %s."
                .formatted(runId, path, stamp() == now ? "cannot be used" : "is still changing"));
      }
      return false;
    }
  }

  private boolean readAgain(long stamp, Consumer<String> say) {
    stampRead = stamp;
    try {
      Dataset data = read(say);
      if (stamp() == stampRead) {
        take(data, say);
        stampInUse = stamp;
        return true;
      }
    } catch (DataFormatException e) {
      say.accept("Your earlier data stay in use: " + e.getMessage());
    }
    return false;
  }

  private synchronized void take(Dataset data, Consumer<String> say) {
    earlier = earlier == null ? newest : earlier;
    newest = data;
    outline(say);
  }

  /** The partner's test data, which no run trains on; empty if it has none. */
  public Optional<Dataset> test(RunDefinition run, Consumer<String> say) {
    try {
      Optional<String> label = run.dataSpec().label();
      Datasets.Parts parts =
          newest().areResizable()
              ? Datasets.partsWith(newest(), path, label)
              : Datasets.parts(path, label);
      if (parts.isHeldOut()) {
        return Optional.empty();
      }
      run.fit(parts.test());
      return Optional.of(parts.test());
    } catch (DataFormatException e) {
      say.accept("Run " + run.id() + " is compared without test data: " + e.getMessage());
      return Optional.empty();
    }
  }

  public synchronized Dataset newest() {
    return newest;
  }

  /** As {@link PreprocessingConsent#adopt}. It takes turns with {@link #checkReading}. */
  public synchronized void adoptReading(
      RunDefinition run, RunDefinition statistics, Consumer<String> say) {
    new PreprocessingConsent(home).adopt(run, statistics, outline, say);
  }

  /**
   * As {@link PreprocessingConsent#check}. Runs take turns, because only one reading can be the
   * first.
   */
  public synchronized void checkReading(RunDefinition run, Consumer<String> say) {
    new PreprocessingConsent(home).check(run, outline, say);
    if (run.algorithm().trainsNetwork()) {
      SchemaSkew.unknownWords(newest, run.dataSpec())
          .forEach(note -> say.accept("Run " + run.id() + ": " + note));
    }
  }

  /** The newest data that fit a run. */
  public synchronized AgentData of(RunDefinition run, Consumer<String> say) {
    Optional<String> fault = fault(run, newest);
    earlier = fault.isEmpty() ? null : earlier;
    boolean fallsBack = earlier != null && fault(run, earlier).isEmpty();
    if (fallsBack) {
      say.accept("Run " + run.id() + " uses your earlier data: " + fault.get());
    }
    Dataset data = fallsBack ? earlier : newest;
    return new AgentData(
        data, Optional.empty(), Optional.empty(), fitted -> choose(run, data, fitted, say));
  }

  /**
   * The data for a run with differential privacy: all of the newest. With lots, the fiftieth new
   * person would let 49 others in, which is more than the noise hides.
   *
   * @param promise is told once the agent takes part
   */
  public synchronized AgentData withNoise(
      String runId, List<String> promise, Consumer<String> say) {
    Dataset data = newest;
    return new AgentData(
        data,
        Optional.empty(),
        Optional.empty(),
        fitted -> {
          say.accept("Run " + runId + " has differential privacy. " + String.join(" ", promise));
          say.accept(fitted.aboutRecords());
          fitted.notes().stream().filter(note -> !data.notes().contains(note)).forEach(say);
          return fitted;
        });
  }

  private static Optional<String> fault(RunDefinition run, Dataset data) {
    try {
      if (Statistics.isOf(run)) {
        new ExpectedSchema(data).checkTitlesOfStatistics(run.dataSpec());
        return Optional.empty();
      }
      return Consent.scalingFault(AgentData.of(data).fit(run).train(), run.definition());
    } catch (IllegalArgumentException e) {
      return Optional.of(e.getMessage());
    }
  }

  private synchronized Dataset choose(
      RunDefinition run, Dataset data, Dataset fitted, Consumer<String> say) {
    // First without the run, or the operator could choose classes that make any change a lot.
    DifferencingGuard all = new DifferencingGuard(home, data);
    Dataset lot = all.choose(usable(data));
    // Statistics also count the few people whom training leaves out, so they have their own
    // history.
    List<DifferencingGuard> ofRun = new ArrayList<>();
    if (Solve.isOf(run.definition())) {
      ofRun.addAll(DifferencingGuard.byClass(home, usable(data)));
    }
    ofRun.add(
        new DifferencingGuard(
            home, data, run.dataSpec(), Statistics.isOf(run) ? "counted-" : "samples-"));
    Dataset chosen = DifferencingGuard.choose(ofRun, all.within(fitted, lot));
    tellWaiting("Run " + run.id(), chosen, Statistics.isOf(run) ? usable(data) : fitted, say);
    if (Statistics.isOf(run)) {
      ValueGroup.leftOut(chosen, run.dataSpec(), true)
          .forEach(note -> say.accept("Run " + run.id() + ": " + note));
    }
    if (Statistics.isOf(run) ? chosen.people() >= LEAST : mayTrain(run, data, chosen, say)) {
      all.remember(lot); // otherwise the agent stays away
      ofRun.forEach(history -> history.remember(chosen));
    }
    return chosen;
  }

  private static boolean mayTrain(
      RunDefinition run, Dataset data, Dataset chosen, Consumer<String> say) {
    Dataset used = RareValueSuppression.protect(chosen);
    used.notes().stream()
        .filter(note -> !data.notes().contains(note))
        .forEach(note -> say.accept("Run " + run.id() + ": " + note));
    return RareValueSuppression.people(chosen) >= LEAST
        && Consent.scalingFault(used, run.definition()).isEmpty();
  }
}
