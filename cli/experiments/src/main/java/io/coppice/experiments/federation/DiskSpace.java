package io.coppice.experiments.federation;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.protocol.LogTensors;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Optional;
import java.util.stream.IntStream;

/** Tells before a run if its log may not fit on the disk. */
public final class DiskSpace {

  /** What the log holds besides values: keys, signatures, metrics, and Kafka's own topics. */
  private static final double OVERHEAD = 1.1;

  private DiskSpace() {}

  /**
   * A sentence on what to do; empty if there is enough space.
   *
   * @param option that names the directory
   * @param directory keeps the log, maybe already a part of it
   */
  public static Optional<Diagnostic> warning(
      String option, Path directory, Collection<TrainingRun> runs) {
    double most = runs.stream().mapToDouble(DiskSpace::mostBytes).sum();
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

  /** What a run writes if nothing is pruned. */
  static double mostBytes(TrainingRun settings) {
    TrainingPlan run = TrainingPlan.of(settings, 0);
    double agents = Settings.asked(settings.getParticipation());
    agents += run.isPrivate() ? run.keepers().size() : 0; // each uploads as much as an agent
    double rounds = settings.getRounds();
    double uploads =
        IntStream.rangeClosed(0, run.lastRound()).filter(run::uploadsImportanceIn).count();
    double checkpoints = 1 + uploads + rounds / settings.getCheckpointEvery();

    double bytesPerParameter =
        rounds * bytes(run, ShardKind.DELTA, agents)
            + uploads * bytes(run, ShardKind.IMPORTANCE, agents)
            + checkpoints * (1 + run.momentsPerParameter()) * Float.BYTES;
    return OVERHEAD * bytesPerParameter * run.layout().size();
  }

  /** Bytes per value of a round's updates and aggregate. */
  private static double bytes(TrainingPlan run, ShardKind kind, double agents) {
    return agents * LogTensors.encoding(run.encoding(kind)).bytesPerValue()
        + LogTensors.encoding(run.aggregateEncoding(kind)).bytesPerValue();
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
