package io.coppice.learning.training;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Measures squared errors on held-out records: of probabilities (the Brier score), or of
 * standardised targets. Samples have their class weights, as in training. The cap limits what one
 * person adds to a sum.
 *
 * @param cap the largest error of a sample, above 0. A NaN prediction has this error
 */
public record CappedError(Architecture architecture, Loss loss, double cap) {

  /**
   * The errors of a model.
   *
   * @param data as inputs of the network
   * @return for each of {@link Dataset#records}, the mean over its samples, from 0 to the cap; NaN
   *     if none of them has a known label
   */
  public double[] of(Weights model, Dataset data) {
    float[] outputs = new Scores(data, architecture, loss, List.of()).outputs(model);
    int classes = architecture.classes();
    if (architecture.predictsNumber()) {
      return byRecord(data, i -> error(data, i, _ -> outputs[i]));
    }
    return byRecord(
        data, i -> error(data, i, c -> loss.probability(outputs, i * classes, classes, c)));
  }

  /**
   * Returns each record's error for a baseline that ignores the input. It predicts the run's mean,
   * or the weighted share of each class.
   *
   * @param shares how frequent each class is; empty if all are equal
   * @param weights of the classes in training; empty if all are equal
   */
  public double[] ofGuessing(List<Double> shares, List<Double> weights, Dataset data) {
    double[] weighted = new double[architecture.classes()];
    Arrays.setAll(
        weighted,
        c -> (shares.isEmpty() ? 1 : shares.get(c)) * (weights.isEmpty() ? 1 : weights.get(c)));
    double sum = Arrays.stream(weighted).sum();
    return byRecord(
        data, i -> error(data, i, c -> architecture.predictsNumber() ? 0 : weighted[c] / sum));
  }

  private double error(Dataset data, int sample, IntToDoubleFunction answer) {
    if (!data.isKnown(sample)) {
      return 0;
    }
    float target = data.targetValue(sample);
    double squares = 0;
    for (int c = 0; c < architecture.classes(); c++) {
      double wanted = architecture.predictsNumber() ? target : c == target ? 1 : 0;
      squares += Math.pow(answer.applyAsDouble(c) - wanted, 2);
    }
    double error = data.weight(sample) * squares;
    return error < cap ? error : cap;
  }

  private static double[] byRecord(Dataset data, IntToDoubleFunction errors) {
    return Stream.of(data.records())
        .map(rows -> IntStream.of(rows).filter(data::isKnown))
        .mapToDouble(known -> known.mapToDouble(errors).average().orElse(Double.NaN))
        .toArray();
  }
}
