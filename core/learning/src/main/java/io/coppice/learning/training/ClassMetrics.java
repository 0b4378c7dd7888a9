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
 * Right and wrong answers by class. All lists are in the order of the network's outputs.
 *
 * @param samples of each class
 * @param predicted how often each class was the answer
 * @param correct how often it was the right one
 * @param auc area under the ROC curve; only with two classes that both have samples
 */
public record ClassMetrics(
    List<Integer> samples, List<Integer> predicted, List<Integer> correct, OptionalDouble auc)
    implements Metrics {

  /** A rare class has a smaller share than this, and less than half of an even one. */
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

  /** The share of a class: the accuracy of always saying it. */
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
   * The harmonic mean of a class's recall and precision; 0 if it was never recognised. Its samples
   * or its answers must not both be missing.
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
   * Whether answers or ranking depend on the right class: by Cohen's kappa, or by the AUC. Accuracy
   * cannot tell where a class is rare. Needs samples of two classes.
   *
   * @param errors standard errors that count as chance. They are those of independent answers:
   *     Fleiss, Cohen and Everitt (1969), and Mann and Whitney (1947)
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
   * @param score by sample; higher where class 1 is more likely
   * @param label by sample: 0 or 1
   */
  public static OptionalDouble aucOf(
      int[] samples, IntToDoubleFunction score, IntUnaryOperator label) {
    var collector = new MetricsCollector.Classes(2, samples.length);
    for (int i : samples) {
      collector.add(new float[] {0, (float) score.applyAsDouble(i)}, 0, label.applyAsInt(i));
    }
    return collector.auc();
  }

  /** The standard error of the AUC of random answers, for two classes. */
  public double aucError() {
    double all = sum(samples);
    return Math.sqrt((all + 1) / (12.0 * samples.getFirst() * (all - samples.getFirst())));
  }

  /** Skill is 0 for guesses and at most 1. A high one counts even if the samples are too few. */
  private static boolean isSkill(double skill, double chance) {
    return skill > Math.clamp(chance, 0.05, 0.5);
  }

  /** The answers on both test sets. The area under their common curve is unknown. */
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
