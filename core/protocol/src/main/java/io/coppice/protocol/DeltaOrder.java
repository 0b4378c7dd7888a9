package io.coppice.protocol;

import io.coppice.common.model.Mask;
import java.nio.FloatBuffer;
import java.util.Comparator;
import java.util.List;

/**
 * Reorders a delta (the change of the weights) between the model's layout order and its order in
 * the log. In the log, the {@linkplain RunDefinition#isPrecise precise} tensors come first, so that
 * they get shards of their own, which are not quantised.
 */
public final class DeltaOrder {
  private DeltaOrder() {}

  /**
   * Reorders a delta, which has one value per active parameter, for the log. May return its input.
   */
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
