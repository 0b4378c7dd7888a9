package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.learning.model.Mask;
import io.coppice.learning.training.CostProfiler;
import io.coppice.run.RunDefinition;
import io.coppice.run.draft.LocalPartners;
import io.coppice.run.draft.RunDraft;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.RunModel;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.Signatures;
import java.security.KeyPair;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LocalWorkTest {

  private final KeyPair key = Signatures.newKeyPair();
  private RunDefinition run;
  private LocalWork work;

  private void begin(String privacy) {
    RunDraft draft =
        new RunDraft().set(privacy).set("model.network=logistic").set("model.input=[4, 1, 1]");
    run =
        RunDefinition.of(
            (draft.isPrivate() ? LocalPartners.join(draft, _ -> key) : draft).complete().build(),
            0);
    AgentData data = AgentData.of(CostProfiler.randomSamples(run.architecture(), 60));
    work = new LocalWork(run, "agent", data, new SharedDevice(1), run.cost());
  }

  /** Trains with a mask that asks for losses. */
  private ClientUpdate train(int round) throws InterruptedException {
    MaskPublished published = new MaskPublished();
    published.setProbeDensity(0.5);
    Mask mask = Mask.full(run.layout());
    float[] model = run.initialParameters();
    RoundClosed before = new RoundClosed();
    before.setRound(round - 1);
    work.folded(new FoldedRound(before, mask, model, model, null, null, List.of(), null, null));
    return work.train(
        new RunModel(round - 1, published, mask, model), false, new TimeLimit(() -> 0));
  }

  @ParameterizedTest
  @CsvSource({"privacy=false, true", "privacy=true, false", "privacy.epsilon=8, false"})
  void onlyOpenRunsGetLossesWhateverTheMaskAsks(String privacy, boolean hasLosses)
      throws InterruptedException {
    begin(privacy);
    train(0);
    assertThat(train(1).probe().isPresent()).isEqualTo(hasLosses);
  }

  @Test
  void aRoundWithNoiseDoesNotMakeTheDeviceLookSlow() throws InterruptedException {
    begin("privacy.epsilon=8");
    train(0);
    assertThat(work.steps()).isEqualTo(run.definition().getTraining().getLocalSteps());
  }
}
