package io.coppice.common.model;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;

/**
 * Which weights are active: one bitmap per prunable layer. Parameters that cannot be pruned are
 * always active. Immutable.
 *
 * <p>Updates and aggregates carry <em>active values</em>: those of all active parameters, in layout
 * order.
 */
public final class Mask {

  private final ParameterLayout layout;

  /** One bit set per prunable layer. Bit i is the layer's i-th weight in row-major order. */
  private final List<BitSet> layers;

  private final int[] kept;

  private Mask(ParameterLayout layout, List<BitSet> layers) {
    this.layout = layout;
    this.layers = layers;
    this.kept = layers.stream().mapToInt(BitSet::cardinality).toArray();
  }

  /** The mask under which every weight is active. */
  public static Mask full(ParameterLayout layout) {
    List<BitSet> layers = new ArrayList<>();
    for (ParameterTensor weight : layout.prunable()) {
      BitSet bits = new BitSet(weight.size());
      bits.set(0, weight.size());
      layers.add(bits);
    }
    return new Mask(layout, layers);
  }

  /**
   * A mask from one bit set per prunable layer.
   *
   * @throws IllegalArgumentException if a layer is missing, or a bit is beyond the layer's weights
   */
  public static Mask of(ParameterLayout layout, List<BitSet> layers) {
    checkArgument(
        layers.size() == layout.prunable().size(),
        "A mask needs %d layers, not %d.",
        layout.prunable().size(),
        layers.size());
    List<BitSet> copies = new ArrayList<>();
    for (int l = 0; l < layers.size(); l++) {
      ParameterTensor weight = layout.prunable().get(l);
      checkArgument(
          layers.get(l).length() <= weight.size(),
          "The mask of layer %s has a bit beyond its %d weights.",
          weight.layer(),
          weight.size());
      copies.add((BitSet) layers.get(l).clone());
    }
    return new Mask(layout, copies);
  }

  /**
   * The mask of a network that was pruned before: weights that are not 0 are active. Layers that
   * are all zeros were not pruned, because some networks start with them.
   *
   * @param parameters in layout order
   */
  public static Mask ofNonZero(ParameterLayout layout, float[] parameters) {
    List<BitSet> layers = new ArrayList<>();
    for (ParameterTensor weight : layout.prunable()) {
      BitSet bits = new BitSet(weight.size());
      for (int i = 0; i < weight.size(); i++) {
        if (parameters[weight.offset() + i] != 0) {
          bits.set(i);
        }
      }
      if (bits.isEmpty()) {
        bits.set(0, weight.size());
      }
      layers.add(bits);
    }
    return new Mask(layout, layers);
  }

  /**
   * A mask from its bitmaps, the inverse of {@link #bitmap}.
   *
   * @throws IllegalArgumentException if a layer is missing, or a bitmap has the wrong length
   */
  public static Mask ofBitmaps(ParameterLayout layout, List<byte[]> bitmaps) {
    List<BitSet> layers = new ArrayList<>();
    for (int l = 0; l < bitmaps.size(); l++) {
      if (l < layout.prunable().size()
          && bitmaps.get(l).length != bitmapBytes(layout.prunable().get(l).size())) {
        throw illegal(
            "The bitmap of layer %s has %d bytes, but %d weights need %d.",
            layout.prunable().get(l).layer(),
            bitmaps.get(l).length,
            layout.prunable().get(l).size(),
            bitmapBytes(layout.prunable().get(l).size()));
      }
      layers.add(BitSet.valueOf(bitmaps.get(l)));
    }
    return of(layout, layers);
  }

  public ParameterLayout layout() {
    return layout;
  }

  /** Number of active weights of a prunable layer. */
  public int kept(int layer) {
    return kept[layer];
  }

  /** Number of active weights of every prunable layer. */
  public int[] keptPerLayer() {
    return kept.clone();
  }

  /** Number of active weights of all layers. */
  public int kept() {
    return Arrays.stream(kept).sum();
  }

  /** Active weights plus the parameters that cannot be pruned: the number of active values. */
  public int activeParameters() {
    return kept() + layout.fixedSize();
  }

  /** Active weights / prunable weights, in [0, 1]. */
  public double density() {
    return layout.prunableSize() == 0 ? 1 : (double) kept() / layout.prunableSize();
  }

  /** Active weights / weights of one prunable layer, in [0, 1]. */
  public double density(int layer) {
    return (double) kept[layer] / layout.prunable().get(layer).size();
  }

  /** A copy of a prunable layer's bits. */
  public BitSet bits(int layer) {
    return (BitSet) layers.get(layer).clone();
  }

  /**
   * A prunable layer's bits as bytes: weight i is bit (i mod 8), from the least significant, of
   * byte (i div 8).
   */
  public byte[] bitmap(int layer) {
    int bytes = bitmapBytes(layout.prunable().get(layer).size());
    return Arrays.copyOf(layers.get(layer).toByteArray(), bytes);
  }

  /** The place of a tensor's active parameters in a {@linkplain #gather gathered} vector. */
  public record Span(ParameterTensor tensor, int from, int length) {
    /** The index after the last value. */
    public int to() {
      return from + length;
    }
  }

  /** The span of each tensor, in layout order. */
  public List<Span> spans() {
    List<Span> spans = new ArrayList<>();
    int layer = 0;
    int from = 0;
    for (ParameterTensor tensor : layout.tensors()) {
      int length = tensor.prunable() ? kept(layer++) : tensor.size();
      spans.add(new Span(tensor, from, length));
      from += length;
    }
    return spans;
  }

  /** Indexes of the active parameters, in layout order. */
  public int[] activeIndexes() {
    int[] indexes = new int[activeParameters()];
    forEachRun(
        (from, at, length) -> {
          for (int i = 0; i < length; i++) {
            indexes[at + i] = from + i;
          }
        });
    return indexes;
  }

  /**
   * Collects the active values.
   *
   * @param parameters all parameters, in layout order
   * @return the active ones, in layout order
   */
  public float[] gather(float[] parameters) {
    float[] active = new float[activeParameters()];
    forEachRun((from, at, length) -> System.arraycopy(parameters, from, active, at, length));
    return active;
  }

  /**
   * Adds active values to the parameters that they belong to. Pruned parameters stay as they are.
   *
   * @param active one value per active parameter, in layout order
   * @param parameters all parameters, in layout order; changed in place
   */
  public void scatterAdd(float[] active, float[] parameters) {
    forEachRun(
        (from, at, length) -> {
          for (int i = 0; i < length; i++) {
            parameters[from + i] += active[at + i];
          }
        });
  }

  /** Contiguous active parameters: they start at {@code from}, their values at {@code at}. */
  private interface Run {
    void take(int from, int at, int length);
  }

  private void forEachRun(Run run) {
    int at = 0;
    int layer = 0;
    for (ParameterTensor tensor : layout.tensors()) {
      BitSet bits = tensor.prunable() ? layers.get(layer++) : null;
      for (int i = bits == null ? 0 : bits.nextSetBit(0); i >= 0; ) {
        int end = bits == null ? tensor.size() : bits.nextClearBit(i);
        run.take(tensor.offset() + i, at, end - i);
        at += end - i;
        i = bits == null ? -1 : bits.nextSetBit(end);
      }
    }
  }

  /** Sets every pruned parameter to zero, in place. */
  public void zeroPruned(float[] parameters) {
    for (int l = 0; l < layers.size(); l++) {
      ParameterTensor tensor = layout.prunable().get(l);
      BitSet bits = layers.get(l);
      for (int i = bits.nextClearBit(0); i < tensor.size(); ) {
        int end = bits.nextSetBit(i);
        end = end < 0 ? tensor.size() : end;
        Arrays.fill(parameters, tensor.offset() + i, tensor.offset() + end, 0f);
        i = bits.nextClearBit(end);
      }
    }
  }

  /** A copy of all parameters in which the pruned ones are zero. */
  public float[] appliedTo(float[] parameters) {
    float[] copy = parameters.clone();
    zeroPruned(copy);
    return copy;
  }

  /** The mask as factors: 1 for every active parameter, 0 for every pruned one, in layout order. */
  public float[] factors() {
    float[] factors = new float[layout.size()];
    Arrays.fill(factors, 1f);
    zeroPruned(factors);
    return factors;
  }

  /** The weights that are active in both masks. */
  public Mask and(Mask other) {
    List<BitSet> both = new ArrayList<>();
    for (int l = 0; l < layers.size(); l++) {
      BitSet bits = bits(l);
      bits.and(other.layers.get(l));
      both.add(bits);
    }
    return new Mask(layout, both);
  }

  /** Weights active here but not in {@code earlier}, one entry per prunable layer. */
  public int[] grownSince(Mask earlier) {
    int[] grown = new int[layers.size()];
    for (int l = 0; l < grown.length; l++) {
      BitSet now = bits(l);
      now.andNot(earlier.layers.get(l));
      grown[l] = now.cardinality();
    }
    return grown;
  }

  private static int bitmapBytes(int weights) {
    return (weights + 7) / 8;
  }

  @Override
  public boolean equals(Object other) {
    return other == this
        || (other instanceof Mask mask && mask.layout.equals(layout) && mask.layers.equals(layers));
  }

  @Override
  public int hashCode() {
    return layers.hashCode();
  }

  @Override
  public String toString() {
    return String.format(
        "mask of density %.4f, %d active parameters", density(), activeParameters());
  }
}
