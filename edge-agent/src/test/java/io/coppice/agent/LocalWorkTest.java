package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.learning.training.CostProfiler;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.run.AgentData;
import io.coppice.run.ClientWork;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Signatures;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LocalWorkTest {

  private final KeyPair key = Signatures.newKeyPair();
  private TrainingPlan run;
  private ClientWork work;
  private final List<String> complaints = new ArrayList<>();

  private void begin(String privacy) {
    Overrides draft =
        new Overrides().set(privacy).set("model.network=logistic").set("model.input=[4, 1, 1]");
    run =
        TrainingPlan.of(
            (draft.isPrivate() ? LocalPartners.join(draft, _ -> key) : draft).complete().build(),
            0);
    AgentData data = AgentData.of(CostProfiler.randomSamples(run.architecture(), 60));
    work = run.algorithm().client(run, "agent", data, new SharedDevice(1));
  }

  private void train() throws InterruptedException {
    Weights model = Weights.full(run.layout(), run.initialParameters());
    work.compute(new RunModel(-1, new MaskPublished(), model), new NoTimeLeft());
  }

  private final class NoTimeLeft implements ClientWork.Turn {

    @Override
    public boolean allows(double seconds) {
      return false;
    }

    @Override
    public boolean isAsked() {
      return true;
    }

    @Override
    public Weights initialWeights() {
      throw new UnsupportedOperationException();
    }

    @Override
    public void tooSlow(String what) {
      complaints.add(what);
    }
  }

  @ParameterizedTest
  @CsvSource({"privacy=false, 1", "privacy=true, 0", "privacy.epsilon=8, 0"})
  void onlyOpenRoundsAreCutShort(String privacy, int expected) throws InterruptedException {
    begin(privacy);
    train();
    assertThat(complaints).hasSize(expected);
  }
}
