package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentMetrics;
import io.coppice.agent.AgentService;
import io.coppice.agent.DeviceLink;
import io.coppice.agent.EdgeAgent;
import io.coppice.agent.EdgeAgent.Phase;
import io.coppice.agent.RunMemory;
import io.coppice.agent.SharedDevice;
import io.coppice.agent.Workload;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Terms;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** An agent outlives its runs, and may have several at once. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class AgentServiceTest {

  private static final String AGENT = "agent-0";

  private final MeterRegistry meters = new SimpleMeterRegistry();
  private final SharedDevice device = new SharedDevice(1);
  private LocalCluster cluster;

  @BeforeEach
  void open(LocalCluster shared) {
    cluster = shared;
  }

  @AfterEach
  void tidyUp() throws InterruptedException {
    cluster.tidyUp();
  }

  @Test
  void noRunWaitsForAnother() throws Exception {
    // It waits for a second agent, who never comes.
    TrainingPlan stuck =
        cluster.define(
            TestRuns.tiny("stuck", 2, new Participation(2, 2, Definitions.NO_DEADLINE, null))
                .build());
    try (AgentService agent = agent(List.of())) {
      agent.start();
      await(agent, Map.of("stuck", Phase.WAITING_FOR_ROUND));
      TrainingPlan first = define("first");
      RunLog over = cluster.await(first, "the first run's end", RunLog::isComplete);
      await(agent, Map.of("stuck", Phase.WAITING_FOR_ROUND, "first", Phase.FINISHED));
      TrainingPlan second = define("second");
      cluster.await(second, "the second run's end", RunLog::isComplete);
      await(agent, Map.of("stuck", Phase.WAITING_FOR_ROUND, "second", Phase.FINISHED));
      assertThat(meters.find("coppice.agent.round.submitted").tag("run", "first").gauge()).isNull();
      assertThat(meters.get("coppice.agent.round.submitted").tag("run", "second").gauge().value())
          .isEqualTo(1);
      assertThat(agent.faults()).isEmpty();
      over.readOn();
      assertThat(over.joins()).as("joins of the finished run").hasSize(1);
      cluster.finish(first);
      cluster.finish(second);
    }
    try (AgentService restarted = agent(List.of())) {
      restarted.start();
      await(restarted, Map.of("stuck", Phase.WAITING_FOR_ROUND));
      define("third");
      // It does not look at the runs that have ended.
      await(restarted, Map.of("stuck", Phase.WAITING_FOR_ROUND, "third", Phase.FINISHED));
      cluster.kafka().command(stuck.id(), RunAction.FINISH, "", "");
      await(restarted, Map.of("stuck", Phase.FINISHED, "third", Phase.FINISHED));
    }
  }

  @Test
  void agentTakesPartInSeveralNamedRuns() throws Exception {
    TrainingPlan first = define("named-1");
    define("not-asked-for");
    try (AgentService agent = agent(List.of("named-1", "named-2"))) {
      agent.start();
      TrainingPlan second = define("named-2");
      cluster.await(first, "the first run's end", RunLog::isComplete);
      cluster.await(second, "the second run's end", RunLog::isComplete);
      await(agent, Map.of("named-1", Phase.FINISHED, "named-2", Phase.FINISHED));
      assertThat(meters.get("coppice.agent.round.submitted").tag("run", "named-1").gauge().value())
          .isEqualTo(1);
    }
    refusesAnotherDefinition(define("changed"));
  }

  private void refusesAnotherDefinition(TrainingPlan run) {
    TrainingRun.Builder read = TrainingRun.newBuilder(run.definition());
    read.setSeed(read.getSeed() + 1);
    EdgeAgent older =
        new EdgeAgent(
            cluster.kafka(),
            TrainingPlan.of(read.build(), run.since()),
            identity(),
            Workload.of(_ -> AgentData.of(cluster.share(AGENT))),
            device,
            DeviceLink.UNLIMITED,
            new AgentMetrics(meters, AGENT, run.id()),
            System::nanoTime);
    CompletableFuture<Void> end = CompletableFuture.runAsync(older::run);
    try {
      Await.until("the agent leaves", end::isDone, () -> older.phase().toString());
    } finally {
      older.stop();
    }
    assertThat(older.refusal().orElseThrow()).contains("run changed has accepted another");
  }

  @Test
  void runThatDoesNotFitWaitsUntilAnotherEnds() throws Exception {
    TrainingPlan holding =
        cluster.define(
            TestRuns.tiny("holding", 2, new Participation(2, 2, Definitions.NO_DEADLINE, null))
                .build());
    long need = RunMemory.megabytes(holding);
    SharedDevice small = new SharedDevice(1, () -> (2 * need - 1) << 20);
    try (AgentService agent = agent(List.of(), small)) {
      agent.start();
      await(agent, Map.of("holding", Phase.WAITING_FOR_ROUND));
      define("queued");
      await(agent, Map.of("holding", Phase.WAITING_FOR_ROUND, "queued", Phase.REFUSED));
      assertThat(agent.faults())
          .singleElement()
          .asString()
          .startsWith("Run queued needs about " + need + " MB")
          .contains("other runs take " + need + " MB", "-Xmx");
      cluster.kafka().command(holding.id(), RunAction.FINISH, "", "");
      await(agent, Map.of("holding", Phase.FINISHED, "queued", Phase.FINISHED));
      assertThat(agent.faults()).isEmpty();
      assertThat(small.memory().open()).isEmpty();
    }
  }

  private TrainingPlan define(String id) throws Exception {
    return cluster.define(
        TestRuns.tiny(id, 2, new Participation(1, 1, Definitions.NO_DEADLINE, null)).build());
  }

  private AgentIdentity identity() {
    AgentKey key = AgentKey.inMemory(cluster.keys(AGENT));
    return new AgentIdentity(AGENT, key, ConsentPolicy.of(Terms.TRIAL));
  }

  private AgentService agent(List<String> runs) {
    return agent(runs, device);
  }

  private AgentService agent(List<String> runs, SharedDevice on) {
    return new AgentService(
        cluster.kafka(),
        identity(),
        runs,
        Workload.of(run -> AgentData.of(cluster.share(AGENT))),
        on,
        meters);
  }

  private static void await(AgentService agent, Map<String, Phase> phases) {
    Await.until(
        "the agent is in " + phases,
        () -> agent.phases().equals(phases),
        () -> agent.phases().toString());
  }
}
