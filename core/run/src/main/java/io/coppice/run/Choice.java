package io.coppice.run;

import io.coppice.schemas.TrainingRun;

/**
 * A default value for a setting, chosen from the data, the partners or the algorithm.
 *
 * @param reason why the value was chosen, in a few words for the user
 */
public record Choice<T>(Setting<T> setting, T value, String reason) {

  /** Whether a definition has this value. */
  public boolean isIn(TrainingRun run) {
    return setting.is(run, value);
  }

  /** The value as a user would write it. */
  public String text() {
    return setting.type().writer().apply(value);
  }
}
