package io.coppice.protocol;

import io.coppice.common.model.Mask;
import java.nio.FloatBuffer;
import java.util.Comparator;
import java.util.List;

/**
 * Converts a delta between layout order and its order in the log. There, the {@linkplain
 * RunDefinition#isPrecise precise} tensors come first, so that they can have shards of their own.
 */
public final class DeltaOrder {
  private DeltaOrder() {}

  /** Sorts the changes of a mask's active parameters for the log. May return the same array. */
  public static float[] toLog(RunDefinition run, Mask mask, float[] active) {
    if (run.preciseValues() == 0) {
      return active;
    }
    FloatBuffer sorted = FloatBuffer.allocate(active.length);
    spans(run, mask).forEach(span -> sorted.put(active, span.from(), span.length()));
    return sorted.array();
  }

  /** The inverse of {@link #toLog}. */
  public static float[] fromLog(RunDefinition run, Mask mask, float[] logged) {
    if (run.preciseValues() == 0) {
      return logged;
    }
    FloatBuffer sorted = FloatBuffer.wrap(logged);
    float[] active = new float[logged.length];
    spans(run, mask).forEach(span -> sorted.get(active, span.from(), span.length()));
    return active;
  }

  private static List<Mask.Span> spans(RunDefinition run, Mask mask) {
    return mask.spans().stream()
        .sorted(Comparator.comparing(span -> !run.isPrecise(span.tensor())))
        .toList();
  }
}
