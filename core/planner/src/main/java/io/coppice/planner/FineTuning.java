package io.coppice.planner;

import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.CLASSES;
import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.LEARNING_RATE;
import static io.coppice.run.settings.Settings.MAX_DENSITY;
import static io.coppice.run.settings.Settings.SERVER_LEARNING_RATE;
import static io.coppice.run.settings.Settings.SERVER_OPTIMISER;

import io.coppice.learning.export.OnnxFile;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Loss;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.util.List;

/**
 * Lowers the default learning rates when a trained model is fine-tuned. The usual rates suit random
 * weights; here they make Adam overshoot, so that the model first loses accuracy.
 */
final class FineTuning {

  private static final String REASON = "the model is trained already";

  /**
   * The rates for fine-tuning with FedAdam. None applies if a run inherits any of these settings.
   */
  static final List<Choice<?>> DEFAULTS =
      List.of(
          new Choice<>(LEARNING_RATE, 0.02, REASON),
          new Choice<>(SERVER_OPTIMISER, ServerOptimiser.ADAM, REASON),
          new Choice<>(SERVER_LEARNING_RATE, 0.01, REASON));

  private FineTuning() {}

  /**
   * Applies the lower rates, unless the model gets new classes or is pruned, and so has much to
   * relearn.
   */
  static void choose(RunDraft draft) {
    boolean isChosen =
        DEFAULTS.stream()
            .map(Choice::setting)
            .anyMatch(setting -> draft.chosen(setting).isPresent() || draft.inherits(setting));
    if (isChosen
        || draft.cutsUnits()
        || draft.get(DENSITY).or(() -> draft.get(MAX_DENSITY)).isPresent()
        || !draft.get(SERVER_OPTIMISER).stream().allMatch(ServerOptimiser.ADAM::equals)
        || draft.solves()) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(AGENTS);
    int classes = run.getArchitecture().getClasses();
    boolean keepsTask =
        draft.facts().previous().stream()
            .anyMatch(previous -> CLASSES.is(previous.source().definition(), classes));
    if (suits(run) && (keepsTask || isExported(run))) {
      DEFAULTS.stream()
          .filter(choice -> draft.ofAlgorithm(choice.setting()).isEmpty())
          .forEach(draft::choose);
    }
  }

  /**
   * Whether a run's optimiser and learning rates are all defaults, so that retraining need not
   * inherit them.
   */
  static boolean hasNoOwnSteps(TrainingRun run) {
    return suits(run)
        && DEFAULTS.stream()
            .allMatch(preset -> preset.isIn(run) || !Defaults.isChanged(preset.setting(), run));
  }

  /**
   * Whether the run trains a convolutional classifier from supplied weights. Only such runs get the
   * lower rates.
   */
  static boolean suits(TrainingRun run) {
    return run.getModel() != null
        && run.getLoss() != Loss.SQUARED_ERROR
        && Settings.beginsWithConvolution(run);
  }

  /**
   * Whether Coppice has exported the model's file. Other files do not say whether they are trained.
   */
  static boolean isExported(TrainingRun run) {
    return ImportedNetwork.layers(run.getModel())
        .filter(network -> network.metadata().containsKey(OnnxFile.RUN))
        .isPresent();
  }

  /** Whether a run uses all of the fine-tuning {@link #DEFAULTS}. */
  static boolean isIn(TrainingRun run) {
    return suits(run) && DEFAULTS.stream().allMatch(choice -> choice.isIn(run));
  }
}
