package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.data.Target;
import java.util.List;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import org.assertj.core.data.Offset;
import org.junit.jupiter.api.Test;

/** The expected figures are those of scikit-learn 1.9. */
class MetricsTest {

  private static final Offset<Double> EXACT = within(1e-12);

  @Test
  void figuresOfTwoClassesAreThoseOfScikitLearn() {
    float[] margins = {-2, -1.5f, -1.5f, -1, -1, -0.5f, 0.5f, -0.5f, -1.5f, 0.5f, 1, 2};
    int[] labels = {0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 0};
    MetricsCollector.Classes sheet = new MetricsCollector.Classes(2, labels.length);
    for (int i = 0; i < labels.length; i++) {
      sheet.add(new float[] {9, 1, 1 + margins[i]}, 1, labels[i]);
    }
    ClassMetrics answers = sheet.metrics();
    assertThat(answers.accuracy()).isCloseTo(0.75, EXACT);
    assertThat(answers.balancedAccuracy()).isCloseTo(0.7222222222222222, EXACT);
    assertThat(answers.f1(1)).isCloseTo(0.5714285714285714, EXACT);
    assertThat(answers.auc().orElseThrow()).isCloseTo(0.6481481481481481, EXACT);
    assertThat(answers.share(answers.largest())).isEqualTo(0.75);
  }

  @Test
  void classesWithoutSamplesHaveNoRecall() {
    int[] labels = {0, 0, 0, 0, 0, 0, 1, 1, 1, 3, 3, 0};
    int[] predicted = {0, 0, 0, 2, 1, 0, 1, 1, 0, 3, 0, 0};
    ClassMetrics answers = answers(labels, predicted);
    assertThat(answers.balancedAccuracy()).isCloseTo(0.626984126984127, EXACT);
    assertThat(answers.recall(0).orElseThrow()).isCloseTo(5 / 7.0, EXACT);
    assertThat(answers.recall(2)).isEmpty();
    assertThat(answers.f1(0)).isCloseTo(0.7142857142857143, EXACT);
    assertThat(answers.f1(2)).isZero();
    assertThat(answers.auc()).isEmpty();
  }

  private static ClassMetrics answers(int[] labels, int[] predicted) {
    MetricsCollector.Classes sheet = new MetricsCollector.Classes(4, labels.length);
    for (int i = 0; i < labels.length; i++) {
      float[] logits = new float[4];
      logits[predicted[i]] = 1;
      sheet.add(logits, 0, labels[i]);
    }
    return sheet.metrics();
  }

  @Test
  void aClassIsRareBelowATenthUnlessAllAre() {
    assertThat(counts(90, 10).rare()).isEmpty();
    assertThat(counts(91, 9).rare()).isEqualTo(OptionalInt.of(1));
    assertThat(counts(91, 0, 9).rare()).isEqualTo(OptionalInt.of(2));
    // Each digit of MNIST is a tenth.
    assertThat(counts(11, 9, 10, 10, 10, 10, 10, 10, 10, 10).rare()).isEmpty();
    assertThat(counts(15, 4, 10, 11, 10, 10, 10, 10, 10, 10).rare()).isEqualTo(OptionalInt.of(1));
  }

  private static ClassMetrics counts(Integer... samples) {
    return new ClassMetrics(
        List.of(samples), List.of(samples), List.of(samples), OptionalDouble.empty());
  }

  @Test
  void answersToTwoTestSetsAreAddedUp() {
    int[] labels = {0, 0, 1, 1, 1, 3};
    int[] predicted = {0, 1, 1, 1, 0, 2};
    ClassMetrics both =
        answers(new int[] {0, 0}, new int[] {0, 1})
            .plus(answers(new int[] {1, 1, 1, 3}, new int[] {1, 1, 0, 2}));
    assertThat(both).isEqualTo(answers(labels, predicted));
    assertThatThrownBy(
            () ->
                new ClassMetrics(
                    List.of(1, 1), List.of(1, 1), List.of(2, 0), OptionalDouble.empty()))
        .hasMessageContaining("more are right than there are samples");
  }

  @Test
  void errorsOfNumbersAreThoseOfScikitLearn() {
    double[] right = {120.5, 80, 99, 140, 101.25, 60};
    double[] predicted = {110, 90, 100, 135.5, 99, 75};
    NumberMetrics answers = errors(right, predicted, 0, 6);
    assertThat(answers.r2().orElseThrow()).isCloseTo(0.885261056344046, within(1e-6));
    assertThat(answers.error()).isCloseTo(7.208333333333333, within(1e-5));
    assertThat(answers.distance()).isCloseTo(20.458333333333332, within(1e-5));
    assertThat(answers.squaredError()).isCloseTo(76.92708333333333, within(1e-4));

    NumberMetrics parts =
        errors(right, predicted, 0, 2).plus(errors(right, predicted, 2, 6), 4 / 6.0);
    assertThat(parts.r2().orElseThrow()).isCloseTo(answers.r2().orElseThrow(), EXACT);
    assertThat(errors(right, predicted, 3, 4).r2()).isEmpty();
  }

  private static NumberMetrics errors(double[] right, double[] predicted, int from, int to) {
    Target target = new Target(100, 20, "mg");
    MetricsCollector.Numbers sheet = new MetricsCollector.Numbers(target);
    for (int i = from; i < to; i++) {
      float output = (float) ((predicted[i] - 100) / 20);
      sheet.add(new float[] {output}, 0, (float) ((right[i] - 100) / 20));
    }
    return sheet.metrics();
  }
}
