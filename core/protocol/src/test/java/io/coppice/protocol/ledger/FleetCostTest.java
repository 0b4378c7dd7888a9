package io.coppice.protocol.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.MeasuredCost;
import io.coppice.schemas.StatedSpeed;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FleetCostTest {

  static {
    TrustedRecords.register();
  }

  private static final List<Double> FREE = List.of(0.0, 0.0, 0.0);

  /** In each figure, another agent is the dearest. */
  private final List<UpdateSubmitted> fleet =
      List.of(
          stated("a", new CostProfile(4.0, List.of(1e-6, 2e-6, 3e-6), 2e6)),
          stated("b", new CostProfile(1.0, List.of(4e-6, 1e-6, 2e-6), 1e6)),
          stated("c", new CostProfile(2.0, List.of(3e-6, 4e-6, 1e-6), 3e6)),
          stated("d", new CostProfile(3.0, List.of(2e-6, 3e-6, 4e-6), 4e6)));

  @ParameterizedTest
  @CsvSource({"1.0, 3", "0.51, 3", "0.5, 2", "0.26, 2", "0.25, 1", "0.001, 1"})
  void eachFigureIsAQuantileButNeverTheDearest(double quantile, int rank) {
    assertThat(FleetCost.of(run(quantile), fleet).getProfile())
        .isEqualTo(
            new CostProfile((double) rank, Collections.nCopies(3, rank * 1e-6), (5 - rank) * 1e6));
  }

  @Test
  void aSingleStatementCounts() {
    assertThat(FleetCost.of(run(1), fleet.subList(0, 1)))
        .isEqualTo(
            new MeasuredCost(
                fleet.getFirst().getCostProfile(), List.of(new StatedSpeed("a", 2e6))));
  }

  @Test
  void costsAreStatedExactlyWhereTheyAreDue() {
    CostProfile valid = new CostProfile(0.0, FREE, 1.0);
    assertThat(FleetCost.fault(run(1), true, valid)).isEmpty();
    assertThat(FleetCost.fault(run(1), false, null)).isEmpty();
    assertThat(FleetCost.fault(run(1), false, valid)).isPresent();
    assertThat(FleetCost.fault(run(1), true, null)).isPresent();
  }

  @Test
  void impossibleFiguresAreRefused() {
    assertThat(
            List.of(
                new CostProfile(-1.0, FREE, 1.0),
                new CostProfile(Double.NaN, FREE, 1.0),
                new CostProfile(1e300, FREE, 1.0),
                new CostProfile(9.0, List.of(1.0, -1e-9, 1.0), 1.0),
                new CostProfile(9.0, List.of(1.0, 1.0), 1.0),
                new CostProfile(9.0, FREE, 0.0),
                new CostProfile(9.0, FREE, Double.NaN),
                new CostProfile(9.0, FREE, Double.MAX_VALUE)))
        .allMatch(profile -> FleetCost.fault(run(1), true, profile).isPresent());
  }

  private static UpdateSubmitted stated(String agent, CostProfile profile) {
    UpdateSubmitted submission = new UpdateSubmitted();
    submission.setAgentId(agent);
    submission.setCostProfile(profile);
    return submission;
  }

  private static RunDefinition run(double fleetQuantile) {
    TrainingRun.Builder run = Definitions.run("run");
    run.getCost().setFleetQuantile(fleetQuantile);
    return RunDefinition.stated(run.build(), 0);
  }
}
