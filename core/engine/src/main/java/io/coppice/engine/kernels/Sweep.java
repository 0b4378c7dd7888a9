package io.coppice.engine.kernels;

import java.util.Arrays;

/**
 * How a convolution walks over its maps: row by row, where each row is one contiguous run of
 * columns and samples.
 *
 * @param rows the number of rows in an output map
 * @param runLength the length of a row in floats: columns x samples
 * @param inPitch the distance between two input rows, in floats
 * @param outPitch the distance between two output rows, in floats. If the output is written, it
 *     must be at least {@link Kernels#withSlack} of the run length. Alternatively, input and output
 *     have no gaps between rows, and each output map is followed by that slack
 * @param outPlane the distance between two output maps, in floats
 */
public record Sweep(int rows, int runLength, int inPitch, int outPitch, int outPlane) {

  /**
   * Returns a sweep that treats all rows of a map as one run, or this sweep if that is not
   * possible. Rows must be equally far apart in input and output, and either have no gaps or be
   * short. The merged sweep overwrites the gaps between the output rows.
   *
   * @param shortRun the length in floats below which a row counts as short
   */
  Sweep merged(int shortRun) {
    int run = (rows - 1) * inPitch + runLength;
    boolean endsInItsMap = Kernels.withSlack(run) <= rows * outPitch;
    return inPitch == outPitch && (runLength == inPitch || (runLength < shortRun && endsInItsMap))
        ? new Sweep(1, run, inPitch, outPitch, outPlane)
        : this;
  }

  /**
   * Sets all runs to the bias of their map.
   *
   * @param bias null for none
   */
  void fill(float[] out, int origin, Range maps, float[] bias) {
    for (int map = maps.from(); map < maps.to(); map++) {
      for (int y = 0; y < rows; y++) {
        int o = origin + map * outPlane + y * outPitch;
        Arrays.fill(out, o, o + Kernels.withSlack(runLength), bias == null ? 0 : bias[map]);
      }
    }
  }
}
