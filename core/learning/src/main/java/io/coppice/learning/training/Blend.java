package io.coppice.learning.training;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.data.Target;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Initialisation;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * A partner's own models of a table, and their weights in an ensemble with the federated ("common")
 * model. It averages probabilities or predicted numbers, not logits. All members take the same
 * inputs.
 *
 * @param trees empty if their weight is 0
 * @param network the parameters of {@link #architecture}, in layout order; empty if its weight is 0
 * @param mean for regression, see {@code deviation}
 * @param deviation for regression: {@code deviation * output + mean} converts the own members'
 *     outputs to the scale of the common network
 */
public record Blend(
    Shares weights,
    Optional<BoostedTrees> trees,
    Optional<float[]> network,
    double mean,
    double deviation) {

  /** Neurons in each of the two hidden layers of the partner's own network. */
  public static final int WIDTH = 96;

  /** Smaller probabilities are raised to this, so that their logarithm is finite. */
  public static final float MIN_PROBABILITY = 1e-30f;

  /** The members' shares. None is negative, and they add up to 1. */
  public record Shares(double trees, double network, double common) {

    public Shares {
      checkArgument(
          Math.min(trees, Math.min(network, common)) >= 0
              && Math.abs(trees + network + common - 1) < 1e-5,
          "The weights of a blend are %s, %s and %s; they must be shares that add up to 1.",
          trees,
          network,
          common);
    }
  }

  /**
   * @throws IllegalArgumentException if a member with a weight is missing
   */
  public Blend {
    checkArgument(
        (trees.isPresent() || weights.trees == 0) && (network.isPresent() || weights.network == 0),
        "A member of the blend is missing.");
  }

  /**
   * Returns the architecture of the partner's own network: a perceptron with the common network's
   * inputs and outputs.
   */
  public static Architecture architecture(Architecture common) {
    Initialisation weights = new KaimingUniform(0, Initialisation.Fan.IN);
    Shape input = common.stack().input();
    List<LayerSpec> layers =
        List.of(
            new LayerSpec.Flatten(),
            new LayerSpec.Linear("fc1", WIDTH, weights),
            new LayerSpec.Relu(),
            new LayerSpec.Linear("fc2", WIDTH, weights),
            new LayerSpec.Relu(),
            new LayerSpec.Linear("fc3", common.classes(), KaimingUniform.DEFAULT));
    return new Architecture("own", new LayerStack(input, layers), null);
  }

  /**
   * Returns a member's prediction for a sample: the softmax of its logits, or its only output.
   *
   * @param logits holds the sample's {@code outputs} values from index {@code offset} on
   */
  public static double[] answers(float[] logits, int offset, int outputs) {
    double[] answers = new double[outputs];
    Arrays.setAll(answers, c -> logits[offset + c]);
    if (outputs > 1) {
      double max = Arrays.stream(answers).max().orElseThrow();
      Arrays.setAll(answers, c -> Math.exp(answers[c] - max));
      double sum = Arrays.stream(answers).sum();
      Arrays.setAll(answers, c -> answers[c] / sum);
    }
    return answers;
  }

  /**
   * Blends the predictions for one sample.
   *
   * @param inputs the preprocessed sample
   * @param own the own network's outputs; ignored if there is none
   * @param common the common network's outputs, without the offsets of class weights
   * @return the logarithms of the probabilities, or the predicted number
   */
  float[] of(float[] inputs, float[] own, float[] common) {
    int outputs = common.length;
    float[] leaves = new float[outputs];
    trees.ifPresent(sum -> sum.addLeaves(inputs, 0, leaves));
    double[] ofTrees = answers(leaves, 0, outputs);
    double[] ofNetwork = answers(own, 0, outputs);
    double[] ofCommon = answers(common, 0, outputs);
    float[] blended = new float[outputs];
    for (int c = 0; c < outputs; c++) {
      double ofOwn = weights.trees * ofTrees[c] + weights.network * ofNetwork[c];
      double rest = weights.common * ofCommon[c];
      blended[c] =
          (float)
              (outputs == 1
                  ? rest + deviation * ofOwn + (1 - weights.common) * mean
                  : Math.log(Math.max(rest + ofOwn, MIN_PROBABILITY)));
    }
    return blended;
  }

  /** Returns the same blend for a common network whose output has the unit of the target. */
  public Blend inUnitOf(Target target) {
    return new Blend(
        weights,
        trees,
        network,
        target.mean() + target.deviation() * mean,
        target.deviation() * deviation);
  }

  /** Throws an {@link IllegalArgumentException} unless the members fit this common network. */
  public void checkFits(Architecture common) {
    network.ifPresent(architecture(common)::checkFits);
    int inputs = common.stack().input().size();
    checkArgument(
        trees.stream()
            .allMatch(
                forest ->
                    forest.outputs() == common.classes()
                        && Arrays.stream(forest.inputs()).allMatch(input -> input < inputs)),
        "The trees of the blend do not fit its network.");
  }
}
