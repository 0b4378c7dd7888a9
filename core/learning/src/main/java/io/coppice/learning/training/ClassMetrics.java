package io.coppice.learning.training;

import static io.coppice.common.Preconditions.checkArgument;

import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.function.IntToDoubleFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;

/**
 * Counts of a classifier's predictions, by class. All lists are in the order of the network's
 * outputs.
 *
 * @param samples the number of samples of each class
 * @param predicted how often each class was predicted
 * @param correct how often it was predicted correctly
 * @param auc area under the ROC curve; only with two classes that both have samples
 */
public record ClassMetrics(
    List<Integer> samples, List<Integer> predicted, List<Integer> correct, OptionalDouble auc)
    implements Metrics {

  /** A class is rare if its share is below this, and below half of {@code 1 / classes}. */
  private static final double RARE = 0.1;

  public ClassMetrics {
    samples = List.copyOf(samples);
    predicted = List.copyOf(predicted);
    correct = List.copyOf(correct);
    checkArgument(
        arePossible(samples, predicted, correct),
        "Metrics have other classes, or more are right than there are samples.");
  }

  private static boolean arePossible(
      List<Integer> samples, List<Integer> predicted, List<Integer> correct) {
    return samples.size() == correct.size()
        && predicted.size() == correct.size()
        && sum(samples) > 0
        && IntStream.range(0, correct.size())
            .allMatch(c -> correct.get(c) >= 0 && correct.get(c) <= samples.get(c))
        && IntStream.range(0, correct.size()).allMatch(c -> correct.get(c) <= predicted.get(c));
  }

  private static long sum(List<Integer> counts) {
    return counts.stream().mapToLong(Integer::longValue).sum();
  }

  public double accuracy() {
    return (double) sum(correct) / sum(samples);
  }

  /** The class with the most samples. On ties the first. */
  public int largest() {
    return samples.indexOf(Collections.max(samples));
  }

  /** A class's share of the samples, which is also the accuracy of always predicting it. */
  public double share(int label) {
    return (double) samples.get(label) / sum(samples);
  }

  /** The share of a class's samples that were recognised; empty if it has none. */
  public OptionalDouble recall(int label) {
    return samples.get(label) == 0
        ? OptionalDouble.empty()
        : OptionalDouble.of((double) correct.get(label) / samples.get(label));
  }

  /** The mean recall of all classes that have samples. */
  public double balancedAccuracy() {
    return IntStream.range(0, samples.size())
        .mapToObj(this::recall)
        .flatMapToDouble(OptionalDouble::stream)
        .average()
        .orElseThrow();
  }

  /**
   * The harmonic mean of a class's recall and precision; 0 if it was never recognised. It is NaN if
   * the class has neither samples nor predictions.
   */
  public double f1(int label) {
    return 2.0 * correct.get(label) / ((double) samples.get(label) + predicted.get(label));
  }

  /** The rarest class, if it is so rare that accuracy says little about it. */
  public OptionalInt rare() {
    int[] present =
        IntStream.range(0, samples.size()).filter(label -> samples.get(label) > 0).toArray();
    double limit = Math.min(RARE, 0.5 / present.length);
    return Arrays.stream(present)
        .reduce((rarest, other) -> samples.get(other) < samples.get(rarest) ? other : rarest)
        .stream()
        .filter(label -> share(label) < limit)
        .findFirst();
  }

  /**
   * Whether the predictions are significantly better than chance, by Cohen's kappa or by the AUC.
   * Accuracy could not tell if a class is rare. Needs samples of at least two classes.
   *
   * @param errors how many standard errors count as chance. They are those of predictions that are
   *     independent of the label: Fleiss, Cohen and Everitt (1969), and Mann and Whitney (1947)
   */
  public boolean beatsChance(double errors) {
    double all = sum(samples);
    double expected = 0;
    double skew = 0;
    for (int c = 0; c < samples.size(); c++) {
      double said = predicted.get(c) / all;
      expected += share(c) * said;
      skew += share(c) * said * (share(c) + said);
    }
    double kappa = (accuracy() - expected) / (1 - expected);
    double variance = Math.max(0, expected + expected * expected - skew) / all;

    return isSkill(kappa, errors * Math.sqrt(variance) / (1 - expected))
        || isSkill(2 * auc.orElse(0.5) - 1, errors * 2 * aucError());
  }

  /**
   * The area under the ROC curve of some samples; empty unless both classes occur.
   *
   * @param score maps a sample to a score that is higher where class 1 is more likely
   * @param label maps a sample to 0 or 1
   */
  public static OptionalDouble aucOf(
      int[] samples, IntToDoubleFunction score, IntUnaryOperator label) {
    var collector = new MetricsCollector.Classes(2, samples.length);
    for (int i : samples) {
      collector.add(new float[] {0, (float) score.applyAsDouble(i)}, 0, label.applyAsInt(i));
    }
    return collector.auc();
  }

  /** The standard error of the AUC of random scores, for two classes. */
  public double aucError() {
    double all = sum(samples);
    return Math.sqrt((all + 1) / (12.0 * samples.getFirst() * (all - samples.getFirst())));
  }

  /**
   * Whether a skill score, 0 for guessing and at most 1, exceeds chance. Above 0.5 it always
   * counts, even on few samples, and up to 0.05 it never does.
   */
  private static boolean isSkill(double skill, double chance) {
    return skill > Math.clamp(chance, 0.05, 0.5);
  }

  /** Merges the counts of two test sets. The result has no AUC, because AUCs cannot be merged. */
  public ClassMetrics plus(ClassMetrics other) {
    return new ClassMetrics(
        sums(samples, other.samples),
        sums(predicted, other.predicted),
        sums(correct, other.correct),
        OptionalDouble.empty());
  }

  private static List<Integer> sums(List<Integer> one, List<Integer> other) {
    return IntStream.range(0, one.size())
        .mapToObj(c -> (int) Math.min((long) one.get(c) + other.get(c), Integer.MAX_VALUE))
        .toList();
  }
}
