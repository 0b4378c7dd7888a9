package io.coppice.engine.kernels;

/**
 * An array that receives the parameters' gradients, after they were summed over steps of SGD.
 *
 * @param values one value per parameter in layout order, to which the gradients are added
 * @param squared whether a parameter's sum is squared first
 * @param factor what the sum or its square is multiplied by
 */
@SuppressWarnings("ArrayRecordComponent") // a place to write to, never compared
public record GradientTarget(float[] values, boolean squared, float factor) {

  /** Adds one parameter's sum. */
  public void add(int index, float sum) {
    values[index] += (squared ? sum * sum : sum) * factor;
  }

  /** Adds the sums of the parameters from {@code offset} on. */
  public void add(int offset, float[] sums) {
    add(offset, sums, sums.length);
  }

  /** Adds the first {@code count} sums. */
  public void add(int offset, float[] sums, int count) {
    for (int i = 0; i < count; i++) {
      add(offset + i, sums[i]);
    }
  }
}
