package io.coppice.learning.export;

import static io.coppice.common.Preconditions.checkArgument;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Decision thresholds, which turn probabilities into a predicted class. A class with a threshold is
 * predicted once its probability reaches it. Otherwise the most probable class without a threshold
 * is.
 *
 * @param byClass the thresholds, by the index of their class
 */
public record Thresholds(Map<Integer, Double> byClass) {

  public static final Thresholds NONE = new Thresholds(Map.of());

  /**
   * Returns a copy with a further threshold.
   *
   * @param classes of the model
   * @throws IllegalArgumentException if the class is unknown, or the threshold is no probability
   */
  public Thresholds with(List<String> classes, String name, double threshold) {
    checkArgument(!classes.isEmpty(), "The model predicts a number, so it takes no threshold.");
    checkArgument(
        classes.contains(name),
        "The model has no class %s; its classes are %s.",
        name,
        String.join(", ", classes));
    checkArgument(
        threshold > 0 && threshold < 1,
        "The threshold of %s is %s; it must be above 0 and below 1.",
        name,
        threshold);
    Map<Integer, Double> all = new HashMap<>(byClass);
    all.put(classes.indexOf(name), threshold);
    return new Thresholds(Map.copyOf(all));
  }

  /**
   * Returns the predicted class. If several reach their thresholds, the highest ratio of
   * probability to threshold wins.
   */
  public int answer(double[] probabilities, int mostProbable) {
    return byClass.isEmpty()
        ? mostProbable
        : IntStream.range(0, probabilities.length)
            .boxed()
            .max(Comparator.comparingDouble(c -> rank(c, probabilities[c])))
            .orElseThrow();
  }

  /**
   * A sort key: at least 1 for a class that reaches its threshold, negative for one that misses it,
   * and the probability for a class without a threshold.
   */
  private double rank(int label, double probability) {
    Double threshold = byClass.get(label);
    if (threshold == null) {
      return probability;
    }
    return probability >= threshold ? probability / threshold : probability - 1;
  }
}
