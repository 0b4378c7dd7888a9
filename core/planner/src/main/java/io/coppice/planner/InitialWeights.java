package io.coppice.planner;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/** What is known about the weights that a run starts from. Pruning harms trained ones far more. */
enum InitialWeights {
  /** From the seed, or from a file with constant scales throughout, and random weights. */
  UNTRAINED,

  /**
   * From an earlier run or a pretrained backbone, or from a file with varying scales or with frozen
   * tensors.
   */
  TRAINED,

  /** From a file whose normalisation layers, if it has any, prove neither. */
  UNKNOWN;

  /**
   * @param run a definition that is filled in at least up to the model
   */
  static InitialWeights of(RunDraft draft, TrainingRun run) {
    ModelDefinition model = run.getModel();
    if (model == null) {
      return UNTRAINED;
    }
    if (draft.continues()
        || Pretrained.isIn(draft)
        || !model.getFrozen().isEmpty()
        || FineTuning.isExported(run)) {
      return TRAINED;
    }
    Weights initial = draft.weights().orElseThrow();
    return of(initial.layout(), initial.mask().density() == 1 ? initial.values() : initial.dense());
  }

  static InitialWeights of(ParameterLayout layout, float[] values) {
    List<ParameterTensor> scales =
        layout.tensors().stream().filter(tensor -> isScale(tensor, layout)).toList();
    if (!scales.stream().allMatch(scale -> isConstant(scale, values))) {
      return TRAINED;
    }
    return !scales.isEmpty()
            && followThroughout(scales, layout)
            && layout.prunable().stream().allMatch(weight -> looksRandom(weight, values))
        ? UNTRAINED
        : UNKNOWN;
  }

  /**
   * Whether a network's weights are still random, although the export may have folded away the
   * scales that would prove it. Trained weights have longer tails than a normal distribution.
   */
  static boolean areRandom(Weights model) {
    ParameterLayout layout = model.layout();
    float[] values = model.dense();
    return layout.tensors().stream().allMatch(t -> !isScale(t, layout) || isConstant(t, values))
        && layout.prunable().stream()
            .allMatch(weight -> looksRandom(weight, values) && !hasLongTails(weight, values));
  }

  /**
   * Whether each layer proves that it was never trained, so that its weights may be drawn again.
   * That needs more evidence than {@link #areRandom}, because a short training changes them little.
   */
  static boolean areFresh(Weights model) {
    if (model.mask().density() < 1 || !areRandom(model)) {
      return false;
    }
    List<ParameterTensor> tensors = model.layout().tensors();
    float[] values = model.values();
    return model.layout().prunable().stream()
        .allMatch(
            weight ->
                fillsUniformRange(weight, values)
                    // The next bias is the layer's own, or the shift of its normalisation.
                    || tensors.stream()
                        .skip(tensors.indexOf(weight) + 1L)
                        .takeWhile(tensor -> !tensor.prunable())
                        .anyMatch(
                            tensor ->
                                tensor.role() == ParameterTensor.Role.BIAS
                                    && isUntouched(tensor, values)));
  }

  /** One value is always constant, so it proves something only if it is 0. */
  private static boolean isUntouched(ParameterTensor bias, float[] values) {
    return isConstant(bias, values) && (bias.size() > 1 || values[bias.offset()] == 0);
  }

  /**
   * Whether the weights reach the bound of a usual uniform initialisation, and none exceeds it. The
   * first steps of any training push some of them over it.
   */
  private static boolean fillsUniformRange(ParameterTensor weight, float[] values) {
    double inputs = (double) weight.size() / weight.shape().getFirst();
    double outputs = (double) weight.size() / weight.shape().get(1);
    double largest =
        IntStream.range(weight.offset(), weight.end())
            .mapToDouble(i -> Math.abs(values[i]))
            .max()
            .orElse(0);
    // Chance leaves a wider gap with a probability of exp(-15). A folded normalisation adds 5e-6.
    double gap = 15.0 / weight.size() + 1e-5;
    // The squared bounds of PyTorch, LeCun, He and Glorot.
    return DoubleStream.of(1 / inputs, 3 / inputs, 6 / inputs, 6 / outputs, 6 / (inputs + outputs))
        .map(square -> largest / Math.sqrt(square))
        .anyMatch(share -> share <= 1 + 1e-6 && share >= 1 - gap);
  }

  /** Whether the kurtosis exceeds that of a normal distribution by far more than chance. */
  private static boolean hasLongTails(ParameterTensor weight, float[] values) {
    double squares = 0;
    double fourths = 0;
    for (int i = weight.offset(); i < weight.end(); i++) {
      double square = (double) values[i] * values[i];
      squares += square;
      fourths += square * square;
    }
    return weight.size() * fourths / (squares * squares)
        > 3.1 + 8 * Math.sqrt(24.0 / weight.size());
  }

  /**
   * A new head or stem says nothing about a backbone without normalisation. But a transformer's
   * block also has several layers in a row that no scale follows, so less than half may be such a
   * row. The output layer never has a scale, and does not count.
   */
  private static boolean followThroughout(List<ParameterTensor> scales, ParameterLayout layout) {
    int hidden = layout.prunable().size() - 1;
    int row = 0;
    for (int i = 0; i < hidden; i++) {
      int from = layout.prunable().get(i).end();
      int to = layout.prunable().get(i + 1).offset();
      row = scales.stream().anyMatch(s -> s.offset() >= from && s.offset() < to) ? 0 : row + 1;
      if (2 * row >= hidden) {
        return false;
      }
    }
    return true;
  }

  /**
   * Frozen or reset scales are constant in a trained network, too, but training also correlates the
   * weights of different neurons. For random weights, the sum below is about chi-squared, and
   * exceeds the bound of Laurent and Massart with a probability below exp(-12).
   */
  private static boolean looksRandom(ParameterTensor weight, float[] values) {
    int pairs = weight.shape().getFirst() - 1;
    int inputs = weight.size() / (pairs + 1);
    double sum = 0;
    for (int row = weight.offset() + inputs; row < weight.end(); row += inputs) {
      double dot = 0;
      double variance = Double.MIN_NORMAL;
      for (int i = row; i < row + inputs; i++) {
        double product = (double) values[i] * values[i - inputs];
        dot += product;
        variance += product * product;
      }
      sum += dot * dot / variance;
    }
    return sum <= pairs + 2 * Math.sqrt(12.0 * pairs) + 2 * 12 || isConstant(weight, values);
  }

  /**
   * An .npz file names no kinds of layers, so a scale is a vector with a bias, or a telling name.
   */
  private static boolean isScale(ParameterTensor tensor, ParameterLayout layout) {
    return tensor.role() == ParameterTensor.Role.WEIGHT
        && tensor.shape().size() == 1
        && tensor.size() > 1
        && (layout.find(tensor.layer(), ParameterTensor.Role.BIAS).isPresent()
            || tensor.layer().matches("(?i).*(norm|\\bln)[_\\df]*"));
  }

  private static boolean isConstant(ParameterTensor tensor, float[] values) {
    return IntStream.range(tensor.offset(), tensor.end())
        .allMatch(i -> values[i] == values[tensor.offset()]);
  }
}
