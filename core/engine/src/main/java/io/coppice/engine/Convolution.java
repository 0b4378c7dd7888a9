package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.kernels.Sweep;
import io.coppice.engine.kernels.Taps;
import java.util.Arrays;
import java.util.BitSet;
import java.util.stream.IntStream;

/**
 * Computes with a convolution's weight. With few active weights they are all that is used: by
 * output channel in the forward pass, and by input channel for the input gradient, which is the
 * same computation with input and output exchanged. With many, the gradients come from patches,
 * because there most output gradients are zero.
 */
final class Convolution implements WeightComputation {

  /** From this density on, gradients from patches cost no more than those by active weights. */
  private static final double PATCHES_FROM = 0.2;

  private final WeightedLayer layer;
  private final Window window;

  /** The input offsets of an output's weights, pruned or not. Null if only active ones are used. */
  private final int[] denseOffsets;

  /** Null without a stride, where the input is used as it is. */
  private final Phases phases;

  /** Takes the phases of the input gradient. Null without a stride, or if it is not needed. */
  private final Phases phaseGradients;

  private final Sweep forward;

  /** Index of every active weight among all weights. */
  private int[] indices = {};

  private final ActiveSquares squares = new ActiveSquares();

  private Taps taps;
  private float[] gradient;

  /** Zero where pruned. Null until needed. */
  private float[] allWeights;

  /** Whether the taps have changed since {@link #allWeights} was filled. */
  private boolean changed;

  /** Null unless the input gradient comes from patches. */
  private InputGradient inputGradient;

  /** The active weights by input channel. */
  private Taps transposed;

  private int[] transposedIndices;
  private Sweep backward;

  /** Null until needed, since its buffers may be as large as the maps. */
  private AllWeightGradients all;

  private boolean fromPatches;

  /**
   * @param sparse whether the forward pass uses the active weights only
   */
  Convolution(WeightedLayer layer, Window window, boolean sparse) {

    this.layer = layer;
    this.window = window;
    FeatureMaps in = layer.in;
    FeatureMaps out = layer.out;
    boolean strided = window.strided();
    this.phases = strided ? new Phases(in, window.rows(), window.columns()) : null;
    this.phaseGradients =
        strided && layer.inGradient() != null
            ? new Phases(in, window.rows(), window.columns())
            : null;
    this.forward =
        new Sweep(
            out.shape().height(),
            out.runLength(),
            strided ? phases.rowPitch() : in.rowPitch(),
            out.rowPitch(),
            out.planePitch());
    IntStream weights = IntStream.range(0, window.weightsAnOutput());
    this.denseOffsets = sparse ? null : weights.map(this::inputOffset).toArray();
  }

  private AllWeightGradients newAllGradients() {
    // With few channels, such as those of the first layer, rows of patches would be very short.
    boolean fewChannels = window.columns().size() * window.inputs() < Kernels.SLACK;
    if (fewChannels || !window.seesPatches()) {
      Taps allTaps = byOutput(ActiveWeights.indices(null, window.weights()));
      return new AllWeightGradients(
          window.weights(), target -> weightGradients(allTaps, target), weight -> weight);
    }
    PatchGradients patches = new PatchGradients(layer, window);
    return new AllWeightGradients(patches.size(), patches::compute, patches::index);
  }

  @Override
  public void prune(BitSet active) {
    indices = ActiveWeights.indices(active, window.weights());
    taps = byOutput(indices);
    gradient = new float[indices.length];
    allWeights = null;
    fromPatches = window.seesPatches() && indices.length >= PATCHES_FROM * window.weights();
    if (layer.inGradient() != null && !fromPatches) {
      transpose();
    }
  }

  private float[] allWeights() {
    if (allWeights == null) {
      allWeights = new float[window.weights()];
    }
    if (changed) {
      ActiveWeights.scatter(taps.values(), indices, allWeights, 0);
      changed = false;
    }
    return allWeights;
  }

  /** The taps of some weights, ascending, for the forward pass. */
  private Taps byOutput(int[] weights) {
    int[] starts = new int[window.outputs() + 1];
    int[] channels = new int[weights.length];
    int[] offsets = new int[weights.length];
    for (int k = 0; k < weights.length; k++) {
      int w = weights[k];
      starts[window.output(w) + 1]++;
      channels[k] = window.input(w);
      offsets[k] = inputOffset(w);
    }
    Arrays.parallelPrefix(starts, Integer::sum);
    return new Taps(starts, channels, offsets, window.inputs());
  }

  /** Where a weight sees the first output pixel's input, relative to {@link #inputOrigin}. */
  private int inputOffset(int weight) {
    int row = window.row(weight);
    int column = window.column(weight);
    int channel = window.input(weight);
    FeatureMaps in = layer.in;
    if (phases == null) {
      return channel * in.planePitch()
          + (row - window.rows().before()) * in.rowPitch()
          + (column - window.columns().before()) * in.batch();
    }
    return phases.at(channel, row, column);
  }

  private int inputOrigin() {
    return phases == null ? layer.in.row(0, 0) : 0;
  }

  private float[] inputValues() {
    return phases == null ? layer.in.values() : phases.values();
  }

  /**
   * Sorts the active weights by what they contribute to: the input channel, or its phase if there
   * is a stride. Output pixel (y, x) saw pixel (y x stride + row - padding, ...) through the weight
   * at (row, column). So an input pixel takes its gradient from the output pixel that far before
   * it.
   */
  private void transpose() {
    int rowStride = window.rows().stride();
    int columnStride = window.columns().stride();
    int targets = window.inputs() * rowStride * columnStride;
    int[] starts = new int[targets + 1];
    for (int w : indices) {
      starts[target(w) + 1]++;
    }
    Arrays.parallelPrefix(starts, Integer::sum);
    int[] next = starts.clone();
    int[] channels = new int[indices.length];
    int[] offsets = new int[indices.length];
    transposedIndices = new int[indices.length];
    FeatureMaps by = layer.outGradient();
    for (int k = 0; k < indices.length; k++) {
      int w = indices[k];
      int q = next[target(w)]++;
      int up = window.row(w) / rowStride;
      int left = window.column(w) / columnStride;
      if (phases == null) {
        up -= window.rows().before();
        left -= window.columns().before();
      }
      transposedIndices[q] = k;
      channels[q] = window.output(w);
      offsets[q] = window.output(w) * by.planePitch() - up * by.rowPitch() - left * by.batch();
    }
    transposed = new Taps(starts, channels, offsets, window.outputs());
    FeatureMaps to = layer.inGradient();
    backward =
        phases == null
            ? new Sweep(
                to.shape().height(), to.runLength(), by.rowPitch(), to.rowPitch(), to.planePitch())
            : new Sweep(
                phaseGradients.rows(),
                phaseGradients.runLength(),
                by.rowPitch(),
                phaseGradients.rowPitch(),
                phaseGradients.planePitch());
  }

  private int target(int weight) {
    int rowStride = window.rows().stride();
    int columnStride = window.columns().stride();
    return (window.input(weight) * rowStride + window.row(weight) % rowStride) * columnStride
        + window.column(weight) % columnStride;
  }

  @Override
  public void load(float[] parameters, int offset) {
    ActiveWeights.gather(parameters, offset, indices, taps.values());
    changed = true;
  }

  @Override
  public void store(float[] parameters, int offset) {
    ActiveWeights.scatter(taps.values(), indices, parameters, offset);
  }

  @Override
  public int delta(float[] model, int offset, float[] active, int at) {
    float[] values = taps.values();
    for (int k = 0; k < indices.length; k++) {
      active[at + k] = values[k] - model[offset + indices[k]];
    }
    return at + indices.length;
  }

  @Override
  public void forward(float[] bias) {
    if (phases != null) {
      phases.split(layer.in);
    }
    Kernels now = layer.kernels();
    float[] out = layer.out.values();
    int origin = layer.out.row(0, 0);
    if (denseOffsets == null) {
      now.correlate(taps, bias, inputValues(), inputOrigin(), out, origin, forward);
    } else {
      now.correlateAll(
          allWeights(), denseOffsets, bias, inputValues(), inputOrigin(), out, origin, forward);
    }
  }

  @Override
  public void backward(TrainingStep step) {
    if (layer.inGradient() != null) {
      if (fromPatches) {
        if (inputGradient == null) {
          inputGradient = new InputGradient(layer, window);
        }
        inputGradient.compute(allWeights());
      } else {
        correlateTransposed();
      }
    }
    boolean sum = step.collect() == Collect.GRADIENTS;
    if (sum || fromPatches) {
      if (all == null) {
        all = newAllGradients();
      }
      all.compute(sum);
      all.gather(indices, gradient);
    } else {
      weightGradients(taps, gradient);
    }
    ActiveWeights.step(taps.values(), gradient, step);
    changed = true;
    if (step.collect() == Collect.ACTIVE_SQUARES) {
      squares.add(gradient);
    }
  }

  private void weightGradients(Taps of, float[] target) {
    FeatureMaps by = layer.outGradient();
    Sweep sweep =
        new Sweep(
            forward.rows(), forward.runLength(), forward.inPitch(), by.rowPitch(), by.planePitch());
    Kernels now = layer.kernels();
    now.correlateGradient(
        of, inputValues(), inputOrigin(), by.values(), by.row(0, 0), sweep, target);
  }

  private void correlateTransposed() {
    FeatureMaps by = layer.outGradient();
    float[] values = taps.values();
    float[] moved = transposed.values();
    for (int k = 0; k < moved.length; k++) {
      moved[k] = values[transposedIndices[k]];
    }
    FeatureMaps to = layer.inGradient();
    Kernels now = layer.kernels();
    if (phaseGradients == null) {
      now.correlate(
          transposed, null, by.values(), by.row(0, 0), to.values(), to.row(0, 0), backward);
    } else {
      now.correlate(
          transposed, null, by.values(), by.row(0, 0), phaseGradients.values(), 0, backward);
      phaseGradients.join(to);
    }
  }

  @Override
  public void forgetGradients() {
    squares.forget();
    if (all != null) {
      all.forget();
    }
  }

  @Override
  public void addGradients(GradientTarget target, int offset) {
    squares.addTo(target, offset, indices);
    if (all != null) {
      all.addTo(target, offset, window.weights());
    }
  }
}
