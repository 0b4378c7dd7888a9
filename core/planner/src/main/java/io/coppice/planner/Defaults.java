package io.coppice.planner;

import io.coppice.run.Algorithm;
import io.coppice.run.Setting;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.TrainingRun;

/**
 * Finds the value that a setting has if neither the user nor a planning step sets it. A run's
 * algorithm and its pruning policy may each replace the general default, and the algorithm wins.
 */
final class Defaults {

  private Defaults() {}

  /**
   * Returns the default, or null if the field stays unset.
   *
   * @param run a definition that is filled in at least up to this setting
   */
  static <T> T of(Setting<T> setting, TrainingRun run) {
    return setting
        .among(Algorithm.of(run).dependentDefaults())
        .or(() -> MaskPolicy.find(run).map(MaskPolicy::dependentDefaults).flatMap(setting::among))
        .orElse(setting)
        .fallback()
        .apply(run);
  }

  /** Whether a definition has a value for a setting that differs from the default. */
  static <T> boolean isChanged(Setting<T> setting, TrainingRun run) {
    return setting.text(run).isPresent() && !setting.is(run, of(setting, run));
  }
}
