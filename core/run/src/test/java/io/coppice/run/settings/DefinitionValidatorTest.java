package io.coppice.run.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.Problem;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.Loss;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Some definitions are refused, whoever wrote them. */
class DefinitionValidatorTest {

  private static void refuses(String key, Consumer<TrainingRun.Builder> bend) {
    TrainingRun.Builder bent = Definitions.run("run");
    bend.accept(bent);
    assertThat(DefinitionValidator.problems(bent.build()))
        .extracting(problem -> problem.setting().key())
        .containsExactly(key);
  }

  @Test
  void validDefinitionHasNoFault() {
    assertThat(DefinitionValidator.problems(Definitions.run("run").build())).isEmpty();
  }

  @Test
  void everyNumberHasARange() {
    refuses("rounds", run -> run.setRounds(0));
    refuses("checkpoint-every", run -> run.setCheckpointEvery(0));
    refuses("shard-values", run -> run.setShardValues(0));
    refuses("evaluation.every", run -> run.getEvaluation().setEvery(0));
    refuses("training.local-steps", run -> run.getTraining().setLocalSteps(0));
    refuses("training.learning-rate", run -> run.getTraining().setLearningRate(Double.NaN));
    refuses(
        "training.server-learning-rate",
        run -> {
          run.getTraining().setServerOptimiser(ServerOptimiser.ADAM);
          run.getTraining().setServerLearningRate(1);
        });
    refuses("agents.deadline", run -> run.getParticipation().setDeadlineMillis(0));
    refuses("pruning.reconfigure-every", run -> run.getPruning().setReconfigureEvery(0));
    refuses("pruning.max-density", run -> run.getPruning().setMaxDensity(1.1));
  }

  @Test
  void settingsMustFitEachOther() {
    refuses("agents.quorum", run -> run.getParticipation().setQuorum(3));
    refuses("agents.participants", run -> run.getParticipation().setParticipants(3));
    refuses("model.input", run -> run.getArchitecture().setNetwork("vgg11"));
    refuses("model.classes", run -> run.getArchitecture().setClasses(1_000_001));
    refuses("model.input", run -> run.getCost().setComputationSecondsPerWeight(List.of(1.0)));
    refuses("training.local-steps", run -> run.getTraining().setLocalSteps(Integer.MAX_VALUE));
    TrustedKey noKey = Definitions.trusted("a", ByteBuffer.allocate(3));
    refuses("agents.trusted-keys", run -> run.setTrustedKeys(List.of()));
    refuses(
        "agents.trusted-keys",
        run -> {
          run.getParticipation().setExpectedAgents(1);
          run.setTrustedKeys(List.of(noKey));
        });
  }

  @Test
  void onlyNumbersHaveATarget() {
    refuses("model.classes", run -> run.getArchitecture().setClasses(1));
    refuses("model.loss", run -> run.setLoss(Loss.SQUARED_ERROR));
    refuses("training.class-weights", run -> run.getTraining().setClassWeights(true));
    refuses("model.classes", run -> number(run).getArchitecture().setClasses(2));
    refuses("model.loss", run -> number(run).setLoss(Loss.BCE_WITH_LOGITS));
    refuses("data.target.deviation", run -> number(run).getData().setTargetDeviation(null));
    refuses("data.target.deviation", run -> number(run).getData().setTargetDeviation(0.0));
    refuses("data.classes", run -> number(run).getData().setClasses(List.of("a")));
    TrainingRun.Builder valid = number(Definitions.run("run"));
    assertThat(DefinitionValidator.problems(valid.build())).isEmpty();
  }

  private static TrainingRun.Builder number(TrainingRun.Builder run) {
    run.getArchitecture().setClasses(1);
    return run.setLoss(Loss.SQUARED_ERROR)
        .setData(
            DataDefinition.newBuilder()
                .setClasses(List.of())
                .setMeans(List.of())
                .setDeviations(List.of())
                .setTargetMean(3.0)
                .setTargetDeviation(1.0)
                .build());
  }

  @Test
  void negativeValuesNeedASignedEncoding() {
    refuses("encoding.delta", run -> run.getEncoding().setDelta(TensorEncoding.UFLOAT8));
    refuses("encoding.aggregate", run -> run.getEncoding().setAggregate(TensorEncoding.UFLOAT8));
  }

  private static void refusesInPrivate(Consumer<TrainingRun.Builder> bend, String sentence) {
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    List.of("a", "b", "c")
        .forEach(id -> agents.put(id, Signatures.encode(Signatures.newKeyPair().getPublic())));
    TrainingRun.Builder run =
        new Partners("east", "north", "west").makePrivate(Definitions.run("run"), agents);
    assertThat(DefinitionValidator.problems(run.build())).isEmpty();
    bend.accept(run);
    assertThat(DefinitionValidator.problems(run.build()))
        .extracting(Problem::sentence)
        .containsExactly(sentence);
  }

  @Test
  void privateRunsRejectSettingsThatRevealAgents() {
    refusesInPrivate(
        run -> run.getEvaluation().setMode(EvaluationMode.FEDERATED),
        "Federated evaluation reveals how well the model fits each agent's data; use"
            + " evaluation.mode central in a private run.");
    refusesInPrivate(
        run -> run.getCost().setFleetQuantile(0.9),
        "Measured costs reveal something about each agent's device; use another cost in a private"
            + " run.");
  }
}
