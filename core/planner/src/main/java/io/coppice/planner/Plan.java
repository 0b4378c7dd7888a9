package io.coppice.planner;

import static io.coppice.run.settings.Settings.EPSILON;

import io.coppice.common.Diagnostic;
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
 * What the {@link RunPlanner} has decided.
 *
 * @param definition valid, but without id and time. For retraining, its initial weights are
 *     placeholder zeros
 * @param statistics a run that must come first. Its result is a fact for the next plan; until then,
 *     the definition follows from the operator's data alone
 * @param reasons one for each setting that has a value
 * @param diagnostics what the user should know
 * @param parameters reads the initial weights of an imported network, in layout order
 */
public record Plan(
    TrainingRun definition,
    Optional<TrainingRun> statistics,
    List<Reason> reasons,
    List<Diagnostic> diagnostics,
    Supplier<Optional<float[]>> parameters) {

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

  /** The definition with an id, and the present time. */
  public TrainingRun named(String id) {
    return TrainingRun.newBuilder(definition).setRunId(id).setCreatedAt(Instant.now()).build();
  }

  /**
   * The initial weights of the {@link #named} run, as records for a number of partitions. None for
   * Coppice's own networks.
   */
  public IntFunction<List<CheckpointShard>> weights(TrainingRun run) {
    Optional<float[]> initial = parameters.get();
    return partitions ->
        initial
            .map(values -> InitialModel.toLog(TrainingPlan.of(run, 0), values, partitions))
            .orElse(List.of());
  }

  /** Prints the settings that follow from the facts or the algorithm, and why. */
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
