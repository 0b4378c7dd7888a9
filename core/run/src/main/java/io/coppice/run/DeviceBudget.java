package io.coppice.run;

import io.coppice.schemas.TrainingRun;
import java.util.Objects;

/**
 * What a device holds. The result of a run must fit it.
 *
 * @param maxBytes of the exported ONNX file; {@link #UNLIMITED} if any size fits
 * @param maxMacs multiplications per answer; {@link #UNLIMITED} if any number fits
 */
public record DeviceBudget(long maxBytes, long maxMacs) {
  public static final long UNLIMITED = Long.MAX_VALUE;

  /** The budget of a definition, which may be incomplete. */
  public static DeviceBudget of(TrainingRun run) {
    return new DeviceBudget(
        Objects.requireNonNullElse(run.getMaxSize(), UNLIMITED),
        Objects.requireNonNullElse(run.getMaxMacs(), UNLIMITED));
  }

  /** Whether there is any limit. */
  public boolean isSet() {
    return maxBytes != UNLIMITED || maxMacs != UNLIMITED;
  }

  public boolean holds(Footprint model) {
    return model.bytes() <= maxBytes && model.macs() <= maxMacs;
  }
}
