package io.coppice.partner.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LabelCheckTest {

  private static ClassMetrics two(int each, double auc) {
    return new ClassMetrics(
        List.of(each, each), List.of(2 * each, 0), List.of(each, 0), OptionalDouble.of(auc));
  }

  private static ClassMetrics three(int each, int right) {
    List<Integer> all = List.of(each, each, each);
    return new ClassMetrics(all, all, List.of(each, right, right), OptionalDouble.empty());
  }

  private static Optional<String> doubt(ClassMetrics own, ClassMetrics common) {
    return LabelCheck.doubt(own, common, List.of("cat", "dog", "gnu"));
  }

  @Test
  void aReversedRankingIsDoubtedOnlyIfTheModelIsGood() {
    assertThat(doubt(two(50, 0.15), two(100, 0.85)).orElseThrow()).contains("worse than guessing");
    assertThat(doubt(two(50, 0.15), two(100, 0.2))).as("a ruined model").isEmpty();
    assertThat(doubt(two(50, 0.8), two(100, 0.85))).as("only another threshold").isEmpty();
    assertThat(doubt(two(5, 0.3), two(100, 0.85))).as("chance").isEmpty();
  }

  @Test
  void twoExchangedClassesAreFoundAmongOthers() {
    assertThat(doubt(three(20, 1), three(100, 94)))
        .contains("recognises 94 % of dog in the test data, but 5 % of yours");
    assertThat(doubt(three(20, 1), three(100, 30))).as("a hard class").isEmpty();
    assertThat(doubt(three(4, 0), three(100, 94))).as("chance").isEmpty();
  }

  @Test
  void withNoiseItScoresOnlyTheSamplesWhoseLabelTheRunKnows() {
    TrainingRun.Builder draft =
        new Partners("a", "b", "c").makePrivate(Definitions.run("noisy"), new TreeMap<>());
    TrainingPlan run = TrainingPlan.of(Partners.withNoise(draft.build(), 8), 0);
    int[] labels = IntStream.range(0, 100).map(i -> i == 0 ? 3 : i % 3).toArray();
    Dataset data = Dataset.ofBytes(new Dataset.Shape(1, 4, 4, 4), new byte[100 * 16], labels);

    Weights model = Weights.zeros(Mask.full(run.layout()));
    assertThat(run.evaluator().evaluate(model, LabelCheck.toScore(run, data)).samples())
        .isEqualTo(99);
  }
}
