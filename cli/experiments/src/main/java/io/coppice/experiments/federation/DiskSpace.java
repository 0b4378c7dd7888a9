package io.coppice.experiments.federation;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Optional;

/** Tells before a run if its log may not fit on the disk. */
public final class DiskSpace {

  private DiskSpace() {}

  /**
   * A sentence on what to do; empty if there is enough space.
   *
   * @param option that names the directory
   * @param directory keeps the log, maybe already a part of it
   */
  public static Optional<Diagnostic> warning(
      String option, Path directory, Collection<TrainingRun> runs) {
    double most =
        runs.stream().mapToDouble(run -> RunCosts.most(TrainingPlan.of(run, 0)).log()).sum();
    return warning(option, directory, most - used(directory), directory.toFile().getUsableSpace());
  }

  static Optional<Diagnostic> warning(String option, Path directory, double most, double free) {
    return most <= free
        ? Optional.empty()
        : Optional.of(
            Diagnostic.warning(
                "low-disk-space",
                "This may write up to %s, but the disk of %s has only %s free: use another disk"
                    + " (%s), or fewer --rounds or --agents.",
                Figures.bytes(most),
                directory,
                Figures.bytes(free),
                option));
  }

  /** The size of the log in a directory or below. */
  public static long used(Path directory) {
    try (var files = Files.walk(directory)) {
      // Kafka preallocates its indexes as sparse files, so only segments count.
      return files
          .filter(f -> f.getFileName().toString().matches("\\d{20}\\.log"))
          .mapToLong(f -> f.toFile().length())
          .sum();
    } catch (IOException e) {
      return 0;
    }
  }
}
