package io.coppice.planner;

import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.CLASSES;
import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.LEARNING_RATE;
import static io.coppice.run.settings.Settings.MAX_DENSITY;

import io.coppice.learning.export.OnnxFile;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Loss;
import io.coppice.schemas.TrainingRun;

/**
 * Lowers the default learning rate when a trained model is fine-tuned. The usual rate suits random
 * weights; with it, a trained model first loses accuracy.
 */
final class FineTuning {

  static final Choice<Double> RATE =
      new Choice<>(LEARNING_RATE, 0.02, "the model is trained already");

  private FineTuning() {}

  /**
   * Applies the lower rate, unless the model gets new classes or is pruned, and so has much to
   * relearn.
   */
  static void choose(RunDraft draft) {
    if (draft.chosen(LEARNING_RATE).isPresent()
        || draft.inherits(LEARNING_RATE)
        || draft.ofAlgorithm(LEARNING_RATE).isPresent()
        || draft.cutsUnits()
        || draft.policy().filter(MaskPolicy::needsDensity).isPresent()
        || draft.get(DENSITY).or(() -> draft.get(MAX_DENSITY)).isPresent()
        || draft.facts().purpose() == Purpose.COMPARISON
        || draft.solves()) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(AGENTS);
    int classes = run.getArchitecture().getClasses();
    boolean keepsTask =
        draft.facts().previous().stream()
            .anyMatch(previous -> CLASSES.is(previous.source().definition(), classes));
    if (suits(run) && (keepsTask || isExported(run)) && !NetworkFile.isWarmStart(draft.given())) {
      draft.choose(RATE);
    }
  }

  /**
   * Whether the run trains a convolutional classifier from supplied weights. Only such runs get the
   * lower rate.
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

  /** Whether a run uses the {@link #RATE} for fine-tuning. */
  static boolean isIn(TrainingRun run) {
    return suits(run) && RATE.isIn(run);
  }
}
