package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentMetrics;
import io.coppice.agent.AgentRunner;
import io.coppice.agent.DeviceLink;
import io.coppice.agent.SharedDevice;
import io.coppice.agent.Workload;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Terms;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.learning.training.Evaluator;
import io.coppice.planner.Overrides;
import io.coppice.run.AgentData;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Partners have their own tables, none of which has all classes. */
@Tag("learning")
@ExtendWith(SharedCluster.class)
class OwnDataTest {

  private static final List<String> CLASSES = List.of("young", "rich", "old");

  private final Random random = new Random(5);
  @TempDir private Path directory;

  @Test
  void agentsThatLackClassesTrainOneModel(LocalCluster cluster) throws Exception {
    TrainingPlan run = cluster.define(definition());
    SharedDevice device = new SharedDevice(1);
    try (AgentRunner first =
            agent(cluster, run, device, "table-0", "age,income,label", "old", "young");
        AgentRunner second =
            agent(cluster, run, device, "table-1", "income,age,label", "rich", "old");
        AgentRunner third =
            agent(cluster, run, device, "table-2", "age,income,label", "old", "poor")) {
      cluster.finish(run);
      first.join();
      second.join();
      third.join();
      assertThat(third.isRefused()).isTrue();
      assertThat(third.fault().orElseThrow())
          .contains("classes: {poor: CLASS}")
          .startsWith(
              "Run tables cannot use the data of agent table-2: "
                  + directory.resolve("table-2.csv")
                  + ":3: There is no class 'poor' in this run; its classes are young, rich, old.");
      RunModel model = RunModels.newest(cluster.kafka(), run).orElseThrow();
      Dataset all = table("all", "income,id,age,label", "rich", "young", "old");
      Evaluator evaluator = new Evaluator(run.architecture(), run.loss());
      assertThat(evaluator.evaluate(model.weights(), run.preprocess(all)).accuracy())
          .isGreaterThan(0.95);
    }
  }

  private static TrainingRun definition() {
    return new Overrides()
        .set("data.classes=" + CLASSES)
        .set(
            "data.columns=[{kind: number, name: age, mean: 40, deviation: 20},"
                + " {kind: number, name: income, mean: 50000, deviation: 30000}]")
        .set("agents.expected=2")
        .set("agents.quorum=2")
        .set("rounds=20")
        .set("evaluation.mode=federated")
        .complete()
        .setRunId("tables")
        .setCreatedAt(Instant.now())
        .build();
  }

  private AgentRunner agent(
      LocalCluster cluster,
      TrainingPlan run,
      SharedDevice device,
      String id,
      String header,
      String... classes)
      throws IOException {
    AgentData data = AgentData.of(table(id, header, classes));
    AgentRunner runner =
        new AgentRunner(
            cluster.kafka(),
            run,
            new AgentIdentity(
                id, AgentKey.inMemory(Signatures.newKeyPair()), ConsentPolicy.of(Terms.TRIAL)),
            Workload.of(_ -> data),
            device,
            DeviceLink.UNLIMITED,
            new AgentMetrics(new SimpleMeterRegistry(), id, run.id()));
    runner.start();
    return runner;
  }

  private Dataset table(String name, String header, String... classes) throws IOException {
    StringBuilder text = new StringBuilder(header).append('\n');
    for (int row = 0; row < 120; row++) {
      String label = classes[row % classes.length];
      double age = (label.equals("young") ? 15 : label.equals("old") ? 70 : 45) + noise(5);
      double income = (label.equals("rich") ? 90_000 : 30_000) + noise(9000);
      text.append(
          header
                  .replace("age", String.valueOf(age))
                  .replace("income", String.valueOf(income))
                  .replace("id", "no. " + row)
                  .replace("label", label)
              + "\n");
    }
    return Datasets.open(Files.writeString(directory.resolve(name + ".csv"), text), Split.TRAIN);
  }

  private double noise(double most) {
    return (random.nextDouble() * 2 - 1) * most;
  }
}
