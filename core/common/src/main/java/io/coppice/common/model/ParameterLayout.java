package io.coppice.common.model;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The order of a model's parameters: layer by layer; weight, bias, running mean, running variance;
 * row-major. Shards, masks, importance and checkpoints all use it.
 *
 * @param tensors all tensors, in order
 * @param prunable the tensors that a mask may prune, in order; "prunable layer l" means the l-th of
 *     these
 * @param prunableSize number of parameters that a mask may prune
 */
public record ParameterLayout(
    List<ParameterTensor> tensors, List<ParameterTensor> prunable, int size, int prunableSize) {

  /** Number of parameters that are always active. */
  public int fixedSize() {
    return size - prunableSize;
  }

  /**
   * The large weights that no mask may prune, such as embedding tables. The small ones, which have
   * at most one value per neuron, are scales and count like biases.
   */
  public List<ParameterTensor> unprunableWeights() {
    int neurons = prunable.stream().mapToInt(t -> t.shape().getFirst()).max().orElse(0);
    return tensors.stream()
        .filter(t -> !t.prunable() && t.role() == ParameterTensor.Role.WEIGHT && t.size() > neurons)
        .toList();
  }

  /**
   * The share of all weights that a mask leaves, including the {@link #unprunableWeights}.
   *
   * @param density the share of the prunable weights that it leaves, from 0 to 1
   */
  public double weightsLeft(double density) {
    double whole = unprunableWeights().stream().mapToInt(ParameterTensor::size).sum();
    return whole == 0 ? density : (density * prunableSize + whole) / (prunableSize + whole);
  }

  /** A layer's tensor, if the layer has one of this role. */
  public Optional<ParameterTensor> find(String layer, ParameterTensor.Role role) {
    return tensors.stream().filter(t -> t.layer().equals(layer) && t.role() == role).findFirst();
  }

  @Override
  public String toString() {
    return tensors.stream()
        .map(t -> t.layer() + "." + t.role().name().toLowerCase(java.util.Locale.ROOT) + t.shape())
        .collect(Collectors.joining(", "));
  }

  public static Builder builder() {
    return new Builder();
  }

  /** Collects tensors in order. */
  public static final class Builder {
    private final List<ParameterTensor> tensors = new ArrayList<>();
    private int offset;

    /**
     * Adds a prunable weight of shape {@code [out, in]}, {@code [out, in, height, width]} or {@code
     * [channels, 1, height, width]}.
     */
    public Builder weight(String layer, List<Integer> shape) {
      return add(layer, ParameterTensor.Role.WEIGHT, shape, true);
    }

    /**
     * Adds a weight that is always active: a batch normalisation's scale, or the convolution of a
     * shortcut.
     *
     * @param shape any shape; {@code [out]} for a batch normalisation
     */
    public Builder unprunableWeight(String layer, List<Integer> shape) {
      return add(layer, ParameterTensor.Role.WEIGHT, shape, false);
    }

    /** Adds a bias of shape {@code [out]}; it cannot be pruned. */
    public Builder bias(String layer, int out) {
      return add(layer, ParameterTensor.Role.BIAS, List.of(out), false);
    }

    /** Adds the running mean and variance of a batch normalisation; they cannot be pruned. */
    public Builder runningStatistics(String layer, int channels) {
      add(layer, ParameterTensor.Role.RUNNING_MEAN, List.of(channels), false);
      return add(layer, ParameterTensor.Role.RUNNING_VARIANCE, List.of(channels), false);
    }

    /** Adds a tensor of any kind. */
    public Builder add(
        String layer, ParameterTensor.Role role, List<Integer> shape, boolean prunable) {
      int size = shape.stream().reduce(1, Math::multiplyExact);
      tensors.add(new ParameterTensor(layer, role, shape, prunable, offset, size));
      offset = Math.addExact(offset, size);
      return this;
    }

    public ParameterLayout build() {
      List<ParameterTensor> prunable = tensors.stream().filter(ParameterTensor::prunable).toList();
      int prunableSize = prunable.stream().mapToInt(ParameterTensor::size).sum();
      return new ParameterLayout(List.copyOf(tensors), prunable, offset, prunableSize);
    }
  }
}
