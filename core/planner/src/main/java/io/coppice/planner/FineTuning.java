package io.coppice.planner;

import io.coppice.learning.export.OnnxFile;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Loss;
import io.coppice.schemas.TrainingRun;
import java.util.Map;
import java.util.Optional;

/**
 * Smaller default steps for a trained model. The usual ones suit random weights: with them, Adam
 * overshoots, and the model first loses accuracy.
 */
final class FineTuning {

  /** They count together, and only if nobody has chosen one of these settings. */
  static final Map<String, String> DEFAULTS =
      Map.of(
          "training.learning-rate", "0.02",
          "training.server-optimiser", "adam",
          "training.server-learning-rate", "0.01");

  private FineTuning() {}

  /** Whether the run starts from weights of a classifier that gets Adam by default. */
  static boolean suits(TrainingRun run) {
    return run.getModel() != null
        && run.getLoss() != Loss.SQUARED_ERROR
        && Settings.beginsWithConvolution(run);
  }

  /** Whether a run has exported the model's file. Other files do not say if they are trained. */
  static boolean isExported(TrainingRun run) {
    return ImportedNetwork.layers(run.getModel())
        .filter(network -> network.metadata().containsKey(OnnxFile.RUN))
        .isPresent();
  }

  /** Whether a run has these defaults. */
  static boolean isIn(TrainingRun run) {
    return suits(run)
        && DEFAULTS.keySet().stream()
            .allMatch(
                key ->
                    Settings.find(key)
                        .orElseThrow()
                        .text(run)
                        .equals(Optional.of(DEFAULTS.get(key))));
  }
}
