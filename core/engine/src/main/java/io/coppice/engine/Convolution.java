package io.coppice.engine;

import io.coppice.engine.kernels.GradientTarget;
import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.kernels.Range;
import io.coppice.engine.kernels.Sweep;
import io.coppice.engine.kernels.Taps;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.Consumer;

/**
 * Computes with a convolution's weight. With few active weights they are all that is used: by
 * output channel in the forward pass, and by input channel for the input gradient, which is the
 * same computation with input and output exchanged. If the non-zero output gradients are rarer than
 * the active weights, as before ReLU and max-pooling, the gradients come from patches instead.
 */
final class Convolution implements WeightComputation {

  /** The time of a multiplication in patches, relative to one by an active weight. */
  private static final double PATCH_COST = 0.8;

  /** Listing an output gradient for the patches takes as long as so many multiplications. */
  private static final double LISTING_COST = 30;

  /** The density from which patches are faster. Above 1 if they never are. */
  private final double patchesFrom;

  private final WeightedLayer layer;
  private final Window window;

  /** The input offsets of an output's weights, pruned or not. Null if only active ones are used. */
  private final int[] denseOffsets;

  private final ConvolutionInput input;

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
   * @param gradientDensity the expected share of the output gradients that are not zero
   */
  Convolution(WeightedLayer layer, Window window, boolean sparse, double gradientDensity) {
    this.patchesFrom =
        window.seesPatches() && gradientDensity < 1
            ? PATCH_COST * gradientDensity + LISTING_COST / window.weightsAnOutput()
            : Double.POSITIVE_INFINITY;

    this.layer = layer;
    this.window = window;
    FeatureMaps in = layer.in;
    FeatureMaps out = layer.out;
    boolean strided = window.strided();
    this.input = new ConvolutionInput(in, window, strided);
    this.phaseGradients =
        strided && layer.inGradient() != null
            ? new Phases(in, window.rows(), window.columns())
            : null;
    this.forward =
        new Sweep(
            out.shape().height(),
            out.runLength(),
            input.rowPitch(),
            out.rowPitch(),
            out.planePitch());
    this.denseOffsets = sparse ? null : input.offsets();
  }

  private AllWeightGradients newAllGradients() {
    if (layer.isNative(1)) {
      NativeProduct product = NativeWeights.weightGradient(layer, input.unfolded(layer.out));
      return new AllWeightGradients(
          window.weights(),
          target ->
              product.compute(
                  MatrixView.of(target, product.rows(), product.columns()).adder(layer.kernels())),
          weight -> weight);
    }
    // With few channels, such as those of the first layer, rows of patches would be very short.
    boolean fewChannels = window.columns().size() * window.inputs() < Kernels.SLACK;
    if (fewChannels || patchesFrom > 1) {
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
    gradient = layer.isTraining() ? new float[indices.length] : null;
    transposed = null;
    transposedIndices = null;
    inputGradient = null;
    allWeights = null;
    fromPatches = indices.length >= patchesFrom * window.weights();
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
      offsets[k] = input.offset(w);
    }
    Arrays.parallelPrefix(starts, Integer::sum);
    return new Taps(starts, channels, offsets, window.inputs());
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
      if (phaseGradients == null) {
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
        phaseGradients == null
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
    input.read();
    Kernels now = layer.kernels();
    float[] in = input.values();
    float[] out = layer.out.values();
    int origin = layer.out.row(0, 0);
    if (denseOffsets == null) {
      split(
          taps, maps -> now.correlate(taps, bias, in, input.origin(), out, origin, forward, maps));
    } else {
      float[] weights = allWeights();
      Cores.split(
          window.outputs(),
          layer.work(weights.length),
          (from, to) ->
              now.correlateAll(
                  weights,
                  denseOffsets,
                  bias,
                  in,
                  input.origin(),
                  out,
                  origin,
                  forward,
                  new Range(from, to)));
    }
  }

  private void split(Taps of, Consumer<Range> maps) {
    Cores.split(
        of.maps(), layer.work(of.values().length), (from, to) -> maps.accept(new Range(from, to)));
  }

  @Override
  public void backward(Collect collect) {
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
    boolean sum = collect == Collect.GRADIENTS;
    if (sum || fromPatches) {
      if (all == null) {
        all = newAllGradients();
      }
      all.compute(sum);
      all.gather(indices, gradient);
    } else {
      weightGradients(taps, gradient);
    }
    if (collect == Collect.ACTIVE_SQUARES) {
      squares.add(gradient);
    }
  }

  @Override
  public double squaredGradientNorm() {
    return layer.kernels().squaredNorm(gradient, 0, gradient.length);
  }

  @Override
  public void step(float rate) {
    ActiveWeights.step(taps.values(), gradient, rate);
    changed = true;
  }

  private void weightGradients(Taps of, float[] target) {
    FeatureMaps by = layer.outGradient();
    Sweep sweep =
        new Sweep(
            forward.rows(), forward.runLength(), forward.inPitch(), by.rowPitch(), by.planePitch());
    Kernels now = layer.kernels();
    split(
        of,
        maps ->
            now.correlateGradient(
                of,
                input.values(),
                input.origin(),
                by.values(),
                by.row(0, 0),
                sweep,
                maps,
                target));
  }

  private void correlateTransposed() {
    FeatureMaps by = layer.outGradient();
    ActiveWeights.gather(taps.values(), 0, transposedIndices, transposed.values());
    FeatureMaps to = layer.inGradient();
    Kernels now = layer.kernels();
    float[] out = phaseGradients == null ? to.values() : phaseGradients.values();
    int origin = phaseGradients == null ? to.row(0, 0) : 0;
    split(
        transposed,
        maps ->
            now.correlate(
                transposed, null, by.values(), by.row(0, 0), out, origin, backward, maps));
    if (phaseGradients != null) {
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
