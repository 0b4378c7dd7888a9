package io.coppice.planner;

import static io.coppice.run.settings.Settings.EPSILON;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.Algorithm;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.InitialModel;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.TrainingRun;
import java.io.PrintWriter;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Supplier;

/**
 * The result of the {@link RunPlanner}: a run's settings, and the reasons for them.
 *
 * @param definition the validated settings. The run id and creation time are placeholders, and so
 *     are the initial weights when retraining
 * @param statistics a run that must first collect column histograms from the agents. If present,
 *     {@code definition} is provisional: plan again with the histograms in the {@link Facts}
 * @param reasons an explanation for each setting that has a value
 * @param diagnostics notes and warnings for the user
 * @param pruningHint says what a size would save, or what the network loses to fit one
 * @param imported reads the initial weights of an imported network
 */
public record Plan(
    TrainingRun definition,
    Optional<TrainingRun> statistics,
    List<Reason> reasons,
    List<Diagnostic> diagnostics,
    Optional<String> pruningHint,
    Supplier<Optional<Weights>> imported) {

  /** Where a value comes from, in the order of precedence. */
  public enum Origin {
    USER,
    PLANNER,
    EARLIER_RUN,
    ALGORITHM,
    DEFAULT
  }

  /** Why a setting has its value, in a few words. */
  public record Reason(Setting<?> setting, String value, Origin origin, String why) {}

  /** Returns the definition with this run id, and with the current time as its creation time. */
  public TrainingRun named(String id) {
    return TrainingRun.newBuilder(definition).setRunId(id).setCreatedAt(Instant.now()).build();
  }

  /**
   * Returns a function from the number of Kafka partitions to the records that hold the initial
   * weights. Built-in networks need no records, because they are initialised from the seed.
   *
   * @param run the result of {@link #named}
   */
  public IntFunction<List<CheckpointShard>> weights(TrainingRun run) {
    Optional<Weights> initial = imported.get();
    return partitions ->
        initial
            .map(values -> InitialModel.toLog(TrainingPlan.of(run, 0), values, partitions))
            .orElse(List.of());
  }

  /** Prints the settings that the planner or the algorithm chose, each with its reason. */
  public void explain(PrintWriter out) {
    explain("Settings chosen for this run (change them with --set)", Origin.PLANNER, 25, out);
    explain(
        "Settings that follow from "
            + (RunDefinition.hasDifferentialPrivacy(definition)
                ? EPSILON.key()
                : Algorithm.of(definition).name()),
        Origin.ALGORITHM,
        29,
        out);
  }

  private void explain(String title, Origin origin, int width, PrintWriter out) {
    List<Reason> shown = reasons.stream().filter(reason -> reason.origin() == origin).toList();
    if (!shown.isEmpty()) {
      out.printf("%n%s:%n", title);
      for (Reason reason : shown) {
        out.printf(
            "  %-" + width + "s %-9s (%s)%n", reason.setting(), reason.value(), reason.why());
      }
      out.println();
      out.flush();
    }
  }
}
