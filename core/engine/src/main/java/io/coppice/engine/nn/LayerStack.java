package io.coppice.engine.nn;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor.Role;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;

/**
 * A sequence of layers, with the shapes between them and the layout of their parameters. Parameters
 * are stored in the order of execution; within a block, branch after branch. Immutable.
 */
public final class LayerStack {

  /**
   * A layer with parameters, in the stack or in a branch of a block.
   *
   * @param input shape of one sample before the layer
   */
  public record Placed(LayerSpec.Parameterised layer, Shape input) {}

  private final List<LayerSpec> layers;

  /** shapes[i] is the input of layer i; the last one is the output. */
  private final List<Shape> shapes;

  private final List<Placed> parameterised;
  private final ParameterLayout layout;

  /**
   * @param input shape of one sample
   * @throws IllegalArgumentException if a layer does not fit its input, or two layers have the same
   *     name
   */
  public LayerStack(Shape input, List<LayerSpec> layers) {
    this.layers = List.copyOf(layers);
    List<Shape> inferred = new ArrayList<>(List.of(input));
    List<Placed> placed = new ArrayList<>();
    for (LayerSpec layer : layers) {
      Shape in = inferred.getLast();
      inferred.add(layer.output(in));
      if (layer instanceof LayerSpec.Parameterised own) {
        placed.add(new Placed(own, in));
      } else if (layer instanceof LayerSpec.Branching block) {
        block.stacks(in).forEach(branch -> placed.addAll(branch.parameterised));
      }
    }
    this.shapes = List.copyOf(inferred);
    this.parameterised = List.copyOf(placed);
    this.layout = layout(parameterised);
  }

  private static ParameterLayout layout(List<Placed> parameterised) {
    ParameterLayout.Builder builder = ParameterLayout.builder();
    Set<String> names = new HashSet<>();
    for (Placed placed : parameterised) {
      String name = placed.layer().name();
      checkArgument(names.add(name), "two layers are called %s", name);
      placed.layer().addTo(builder, placed.input());
    }
    return builder.build();
  }

  /** The layers; a block with branches is one of them. */
  public List<LayerSpec> layers() {
    return layers;
  }

  /** Replaces each layer, also inside blocks, by any number of others. */
  public LayerStack replaced(Function<LayerSpec, List<LayerSpec>> replacement) {
    return new LayerStack(input(), replaced(layers, replacement));
  }

  private static List<LayerSpec> replaced(
      List<LayerSpec> layers, Function<LayerSpec, List<LayerSpec>> replacement) {
    List<LayerSpec> others = new ArrayList<>();
    for (LayerSpec layer : layers) {
      if (layer instanceof LayerSpec.Branching block) {
        others.add(
            block.withBranches(
                block.branches().stream().map(own -> replaced(own, replacement)).toList()));
      } else {
        others.addAll(replacement.apply(layer));
      }
    }
    return others;
  }

  /** Whether the network scales its input itself, as pipelines of scikit-learn do. */
  public boolean scalesInput() {
    return layers.getFirst() instanceof LayerSpec.Scaling;
  }

  /** Applies the network's leading {@link LayerSpec.Scaling} layers to one sample, in place. */
  public void scaleInput(float[] sample) {
    int plane = sample.length / input().channels();
    for (LayerSpec layer : layers) {
      if (!(layer instanceof LayerSpec.Scaling scaling)) {
        return;
      }
      for (int i = 0; i < sample.length; i++) {
        sample[i] = scaling.factors().get(i / plane) * sample[i] + scaling.shifts().get(i / plane);
      }
    }
  }

  /** Shape of one sample before layer {@code layer}. */
  public Shape input(int layer) {
    return shapes.get(layer);
  }

  /** Shape of one sample after layer {@code layer}. */
  public Shape output(int layer) {
    return shapes.get(layer + 1);
  }

  /** Shape of one sample before the first layer. */
  public Shape input() {
    return shapes.getFirst();
  }

  /** Shape of one sample after the last layer. */
  public Shape output() {
    return shapes.getLast();
  }

  /** All layers with parameters, those inside blocks included, in layout order. */
  public List<Placed> parameterised() {
    return parameterised;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof LayerStack stack
        && stack.input().equals(input())
        && stack.layers.equals(layers);
  }

  @Override
  public int hashCode() {
    return Objects.hash(input(), layers);
  }

  /** The parameters of all layers, those inside blocks included. */
  public ParameterLayout layout() {
    return layout;
  }

  /**
   * The number of activations per sample: the input, and the output of every layer, including the
   * layers inside blocks.
   */
  public long activations() {
    long sum = input().size();
    for (int i = 0; i < layers.size(); i++) {
      sum += output(i).size();
      if (layers.get(i) instanceof LayerSpec.Branching block) {
        Shape in = input(i);
        sum += block.stacks(in).stream().mapToLong(b -> b.activations() - in.size()).sum();
      }
    }
    return sum;
  }

  /** The multiplications per sample in the convolutions and linear layers, ignoring any pruning. */
  public long multiplications() {
    long sum = 0;
    for (Placed placed : parameterised) {
      if (placed.layer() instanceof LayerSpec.Weighted layer) {
        long weights = layout.find(layer.name(), Role.WEIGHT).orElseThrow().size();
        sum += weights * layer.output(placed.input()).positions();
      }
    }
    return sum;
  }

  /**
   * For every prunable layer, the number of positions at which a weight is used: output pixels, or
   * 1.
   */
  public int[] outputPositions() {
    return parameterised.stream()
        .filter(placed -> placed.layer().prunable())
        .mapToInt(placed -> placed.layer().output(placed.input()).positions())
        .toArray();
  }
}
