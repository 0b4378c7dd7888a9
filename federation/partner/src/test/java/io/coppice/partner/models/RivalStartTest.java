package io.coppice.partner.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.planner.Overrides;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.TrainingRun;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/**
 * The weights from which a partner trains alone. These cases need no log. {@code
 * ImportedNetworkTest} covers a run that starts from a file.
 */
class RivalStartTest {

  private final TrainingPlan dense = TrainingPlan.of(definition(), 0);
  private final Mask last = RandomMask.of(dense.layout(), 0.05, 1);

  private static TrainingRun definition() {
    return new Overrides().set("model.network=lenet5").complete().build();
  }

  private Weights rival(TrainingRun run) {
    return Personalisation.initial(null, TrainingPlan.of(run, 0), last).get();
  }

  private static TrainingRun sparse() {
    TrainingRun run = definition();
    run.getPruning().setStartDensity(0.01);
    return run;
  }

  @Test
  void staysDenseIfTheRunBeganDense() {
    assertThat(rival(definition()))
        .isEqualTo(Weights.full(dense.layout(), dense.initialParameters()));
  }

  @Test
  void hasTheFinalSizeIfTheRunBeganSparse() {
    Mask own = rival(sparse()).mask();

    assertThat(own.kept()).isEqualTo(last.kept());
    assertThat(own).as("all partners have chosen the last mask").isNotEqualTo(last);
  }

  @Test
  void ignoresWhatAnEarlierRunHasTrained() {
    Weights trained = Weights.zeros(RandomMask.of(dense.layout(), 0.02, 2));
    Arrays.fill(trained.values(), 7);
    EarlierRound from = new EarlierRound();
    from.setRun("earlier");
    TrainingRun continued = definition();
    continued.setModel(
        ContinuedModel.toLog(dense, from, dense.architecture().classes(), false, _ -> trained));

    assertThat(rival(continued)).isEqualTo(rival(sparse()));
  }
}
