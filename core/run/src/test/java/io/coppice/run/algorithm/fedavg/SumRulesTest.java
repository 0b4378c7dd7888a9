package io.coppice.run.algorithm.fedavg;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class SumRulesTest {

  private static final Path FILE = Repository.file("docs/privacy/sum-rules.json");

  static Stream<JsonNode> cases() throws IOException {
    JsonNode file = new ObjectMapper().readTree(FILE.toFile());
    ObjectNode usual = (ObjectNode) file.get("usual");
    return file.get("cases")
        .valueStream()
        .map(example -> usual.deepCopy().setAll((ObjectNode) example));
  }

  @ParameterizedTest
  @MethodSource("cases")
  void refusesWhatCouldShowSamples(JsonNode given) {
    assertThat(
            DefinitionValidator.refusals(definition(given)).stream()
                .map(problem -> problem.setting().key()))
        .as(given.get("name").asText())
        .containsExactlyElementsOf(
            given.get("faults").valueStream().map(JsonNode::asText).toList());
  }

  private static TrainingRun definition(JsonNode given) {
    TrainingRun run = Definitions.run("run").build();
    String network = given.get("convolution").asBoolean() ? "lenet5" : "logistic";
    run.setArchitecture(new Architecture(network, List.of(1, 28, 28), 10, null, null, null, false));
    run.setPrivacy(new Privacy(List.of(), List.of(), 3, 1.6, null, null, false, null, 0, 0, null));
    run.getParticipation().setParticipants((Integer) given.get("participants").numberValue());
    run.setData(new DataDefinition());
    run.getData().setShares(given.get("shares").valueStream().map(JsonNode::asDouble).toList());
    LocalTraining training = run.getTraining();
    training.setLocalSteps(given.get("localSteps").asInt());
    training.setBatchSize(given.get("batchSize").asInt());
    training.setLearningRate(given.get("learningRate").asDouble());
    training.setServerOptimiser(ServerOptimiser.valueOf(given.get("serverOptimiser").asText()));
    training.setClassWeights(given.get("classWeights").asBoolean());
    return run;
  }
}
