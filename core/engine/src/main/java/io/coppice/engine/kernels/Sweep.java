package io.coppice.engine.kernels;

import java.util.Arrays;

/**
 * How a convolution walks over its maps: row by row, each as one run of columns and samples.
 *
 * @param rows of an output map
 * @param runLength floats of a row: columns x samples
 * @param inPitch floats from a row of the input to the next
 * @param outPitch floats from a row of the output to the next. At least {@link Kernels#withSlack}
 *     of the run if it is written, unless input and output have no gaps between rows. Then each
 *     output map needs that slack
 * @param outPlane floats from an output map to the next
 */
public record Sweep(int rows, int runLength, int inPitch, int outPitch, int outPlane) {

  /**
   * All rows of a map as one run, if they have no gaps, or are short and equally far apart in input
   * and output. This overwrites what lies between the rows of the output.
   *
   * @param shortRun floats below which a run is short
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
