package io.coppice.pruning;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.engine.nn.LayerStack;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * What is left of a network under a mask when the units that nothing reads are cut. It computes the
 * same with smaller tensors. Immutable.
 */
public final class CompactStack {

  private final LayerStack stack;
  private final Mask mask;

  /** For each parameter, its place in the layout of the full network. Ascending. */
  private final int[] sources;

  /** For each active parameter, its place among those of the full network. Ascending. */
  private final int[] places;

  private final int fullActive;

  private CompactStack(Units units, BitSet kept, LayerStack stack, Mask full) {
    this.stack = stack;
    this.sources = new int[stack.layout().size()];
    int next = 0;
    for (ParameterTensor tensor : full.layout().tensors()) {
      next = addSources(tensor, units, kept, next);
    }
    this.mask = mask(full);
    this.places = places(full);
    this.fullActive = full.activeParameters();
  }

  /**
   * Cuts the units that no active weight reads. Some may stay to fill blocks of channels, and every
   * layer keeps at least one.
   *
   * @param mask for the layout of {@code full}
   */
  public static CompactStack of(LayerStack full, Mask mask) {
    Units units = Units.of(full);
    BitSet kept = units.filled(new UnitMasks(units, full.layout()).active(mask));
    return new CompactStack(units, kept, units.only(kept, full), mask);
  }

  /**
   * Cuts the units that no active weight reads, if that makes training faster.
   *
   * @param mask for the layout of {@code full}
   * @param density the least share of the smaller network's prunable weights that must be active,
   *     in [0, 1]
   * @return empty if nothing can be cut, or the rest is sparser
   */
  public static Optional<CompactStack> of(LayerStack full, Mask mask, double density) {
    Units units = Units.of(full);
    BitSet kept = units.filled(new UnitMasks(units, full.layout()).active(mask));
    LayerStack left = units.only(kept, full);
    return kept.cardinality() < units.count()
            && mask.kept() >= density * left.layout().prunableSize()
        ? Optional.of(new CompactStack(units, kept, left, mask))
        : Optional.empty();
  }

  /**
   * Writes the full network's indices of a tensor's kept values into {@link #sources}, from {@code
   * at} on. Returns the next free position.
   */
  private int addSources(ParameterTensor tensor, Units units, BitSet kept, int at) {
    int[] rows = units.rows(tensor.layer());
    int length = tensor.size() / rows.length;
    Optional<Units.Layer> weight =
        units.layers().stream()
            .filter(layer -> layer.name().equals(tensor.layer()) && tensor.shape().size() > 1)
            .findFirst();
    int[] columns =
        IntStream.range(0, length)
            .filter(i -> weight.stream().allMatch(layer -> layer.isRead(i, kept)))
            .toArray();
    int next = at;
    for (int row = 0; row < rows.length; row++) {
      for (int i = 0; i < columns.length && kept.get(rows[row]); i++) {
        sources[next++] = tensor.offset() + row * length + columns[i];
      }
    }
    return next;
  }

  private Mask mask(Mask full) {
    List<ParameterTensor> before = full.layout().prunable();
    List<ParameterTensor> after = stack.layout().prunable();
    return Mask.of(
        stack.layout(),
        IntStream.range(0, after.size())
            .mapToObj(l -> bits(after.get(l), full.bits(l), before.get(l).offset()))
            .toList());
  }

  private BitSet bits(ParameterTensor tensor, BitSet full, int offset) {
    BitSet bits = new BitSet(tensor.size());
    for (int i = 0; i < tensor.size(); i++) {
      bits.set(i, full.get(sources[tensor.offset() + i] - offset));
    }
    return bits;
  }

  private int[] places(Mask full) {
    int[] active = full.activeIndexes();
    int[] found = mask.activeIndexes();
    int next = 0;
    for (int i = 0; i < found.length; i++) {
      while (active[next] != sources[found[i]]) {
        next++;
      }
      found[i] = next;
    }
    return found;
  }

  /** The smaller network. */
  public LayerStack stack() {
    return stack;
  }

  /** The mask of the smaller network. */
  public Mask mask() {
    return mask;
  }

  /**
   * Copies the parameters of the smaller network out of the full one's.
   *
   * @param full all parameters, in the full network's layout order
   * @return a new array in the layout order of {@link #stack}
   */
  public float[] parameters(float[] full) {
    float[] left = new float[sources.length];
    for (int i = 0; i < left.length; i++) {
      left[i] = full[sources[i]];
    }
    return left;
  }

  /**
   * Returns one value for each active parameter of the full network, 0 for those of cut units.
   *
   * @param active one value for each active parameter of the smaller network, in the order of
   *     {@link Mask#gather}
   */
  public float[] spread(float[] active) {
    float[] full = new float[fullActive];
    for (int i = 0; i < active.length; i++) {
      full[places[i]] = active[i];
    }
    return full;
  }

  /** Like {@link #spread(float[])}, for exact sums. */
  public long[] spread(long[] active) {
    long[] full = new long[fullActive];
    for (int i = 0; i < active.length; i++) {
      full[places[i]] = active[i];
    }
    return full;
  }
}
