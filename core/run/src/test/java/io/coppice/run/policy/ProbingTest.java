package io.coppice.run.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Numbers;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.Weights;
import io.coppice.pruning.SparseStart;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProbingTest {

  private static final ParameterLayout LAYOUT = PolicyRun.layout(20, 1980, 8000);

  private final Probing policy = new Probing();
  private final Random random = new Random(1);
  private TrainingPlan run;
  private float[] model;
  private Mask mask;

  private void start(int rounds, double startDensity, double density) {
    TrainingRun.Builder definition = PolicyRun.definition("probe", density).setRounds(rounds);
    definition.getPruning().setStartDensity(startDensity);
    run = PolicyRun.scheduled(definition, LAYOUT);
    Weights initial = SparseStart.pruned(Weights.full(LAYOUT, noise(1)), startDensity);
    model = initial.dense();
    mask = policy.initialMask(run, initial);
  }

  private float[] noise(double deviation) {
    return Numbers.floats(LAYOUT.size(), _ -> random.nextGaussian(0, deviation));
  }

  /** Each decision gets a new decider, as after a restart. */
  private PruningDecision play(int round, float[] mean) {
    Weights before = Weights.ofDense(mask, model);
    Weights delta = Weights.ofDense(mask, mean);
    Weights after =
        before.with(
            Numbers.floats(mask.activeParameters(), i -> before.values()[i] + delta.values()[i]));
    PruningDecision decision =
        policy.begin(run).decide(new RoundOutcome(run, null, round, before, delta, after, null));
    mask = decision.mask();
    model = after.under(mask).dense();
    return decision;
  }

  @ParameterizedTest
  @CsvSource({"6, 0.03, 0.09", "100, 0.03, 0.09", "8, 0.1, 0.1", "6, 0.4, 0.01"})
  void masksFollowTheForecastAndEndWithoutProbes(int rounds, double first, double density) {
    start(rounds, first, density);
    assertThat(mask.density()).isCloseTo(1.5 * first, within(2e-4));

    for (int round = 0; run.newMaskAfter(round); round++) {
      double probes = play(round, noise(0.1)).figures().get("probes");
      assertThat(mask.density()).isCloseTo(policy.densityAfter(run, round, 0).most(), within(2e-4));
      assertThat(mask.kept() - Mask.ofNonZero(LAYOUT, model).kept()).isEqualTo((int) probes);
    }

    assertThat(mask.density()).isBetween(0.99 * density, density);
    assertThat(mask).isEqualTo(Mask.ofNonZero(LAYOUT, model));
  }

  @Test
  void theProbesThatMoveMostStay() {
    start(8, 0.03, 0.09);
    int[] probes =
        mask.spans().stream()
            .flatMapToInt(span -> span.stream().map(i -> span.tensor().offset() + i))
            .filter(i -> model[i] == 0)
            .toArray();
    float[] mean = noise(0.01);
    IntStream.range(0, probes.length).forEach(p -> mean[probes[p]] = p % 2 == 0 ? -0.1f : 1e-7f);

    assertThat(play(0, mean).figures()).containsEntry("grown", Math.ceil(probes.length / 2.0));

    assertThat(IntStream.range(0, probes.length))
        .allMatch(p -> (model[probes[p]] != 0) == (p % 2 == 0));
  }

  @Test
  void aSkippedSumKeepsTheMaskButTheLastOneLeavesNoProbes() {
    start(6, 0.03, 0.09);
    Mask first = mask;
    Mask settled = Mask.ofNonZero(LAYOUT, model);

    assertThat(play(0, new float[LAYOUT.size()]).mask()).isEqualTo(first);
    assertThat(play(run.decisions().last(), new float[LAYOUT.size()]).mask()).isEqualTo(settled);
  }
}
