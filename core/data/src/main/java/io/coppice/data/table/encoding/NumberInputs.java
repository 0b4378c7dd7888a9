package io.coppice.data.table.encoding;

import static io.coppice.common.Numbers.floats;

import io.coppice.data.Feature;
import io.coppice.data.Feature.Input;

/** Turns the cells of a numeric column into network inputs, exactly as its {@link Input}s do. */
public final class NumberInputs {

  private final Input[] inputs;

  // A number is inside one bin at most. The other inputs have one of these two values.
  private final float[] lows;
  private final float[] highs;
  private final float[] ifBelow;
  private final float[] ifAbove;

  public NumberInputs(Feature.Number feature) {
    inputs = feature.encoding().toArray(Input[]::new);
    lows = floats(inputs.length, k -> inputs[k].low());
    highs = floats(inputs.length, k -> inputs[k].high());
    ifBelow = floats(inputs.length, k -> inputs[k].of(Float.NEGATIVE_INFINITY));
    ifAbove = floats(inputs.length, k -> inputs[k].of(Float.POSITIVE_INFINITY));
  }

  public int size() {
    return inputs.length;
  }

  float first(float cell) {
    return inputs[0].of(cell);
  }

  /** Writes a cell's inputs from an index on, a stride apart. NaN is a missing value. */
  public void write(float cell, float[] target, int from, int stride) {
    for (int k = 0; k < inputs.length; k++) {
      target[from + k * stride] =
          cell > highs[k] ? ifAbove[k] : cell < lows[k] ? ifBelow[k] : inputs[k].of(cell);
    }
  }
}
