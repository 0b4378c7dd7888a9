package io.coppice.ring;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentRunner;
import io.coppice.agent.EdgeAgent;
import io.coppice.console.CommandRun;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.model.ParameterTensor;
import io.coppice.learning.pruning.Growth;
import io.coppice.learning.solve.Gratings;
import io.coppice.learning.training.Evaluator;
import io.coppice.relay.Coalition;
import io.coppice.relay.Partners;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Door;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.draft.LocalPartners;
import io.coppice.run.draft.RunDraft;
import io.coppice.run.log.Log;
import io.coppice.run.model.InitialModel;
import io.coppice.run.relay.Invitation;
import io.coppice.run.relay.Membership;
import io.coppice.run.settings.Consent;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.testing.FreePorts;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.File;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A private series of solved models. One partner has no keeper, and reads through a relay. */
@Tag("slow")
class SolvedSeriesTest {

  private static final List<String> AGENTS = List.of("agent-0", "agent-1", "agent-2");

  private final io.coppice.testing.Partners partners =
      new io.coppice.testing.Partners(LocalPartners.NAMES.toArray(String[]::new));

  @TempDir private Path directory;
  private LocalRing ring;
  private RelayServer relay;
  private Log relayed;

  /** The test data never get the fourth class. */
  @BeforeEach
  void open() throws Exception {
    Dataset test = Gratings.images(90, 3, 0);
    ring = new LocalRing(test, test, directory.resolve("streams"));
    int port = new FreePorts().next();
    Coalition coalition = Coalition.in(directory.resolve("coalition"), "localhost:" + port);
    relay =
        new RelayServer(
            ring.kafka(),
            coalition.partners(),
            Door.open(coalition, port),
            new SimpleMeterRegistry());
    Invitation invitation = coalition.invite("partner-a");
    Path key = directory.resolve("partner.pem");
    Membership member =
        new Membership(
            invitation.address(), "partner-a", key, invitation.certificate(), Optional.empty());
    invitation.redeem(member, Partners.agentOf("partner-a", KeyFile.create(key)));
    relayed = Log.of(member.cluster());
    ring.setWays(name -> name.equals("agent-0") ? relayed : ring.kafka());
    ring.startKeeper(partners, "partner-b", directory);
    ring.startKeeper(partners, "partner-c", directory);
  }

  @AfterEach
  void close() {
    relay.close();
    ring.close();
  }

  @Test
  void theNextRunLearnsANewClassAndCutsNoMore() throws Exception {
    RunDefinition first = defineFirst();
    solve(first, 3);
    ring.await(first, "the last checkpoint is there", RunLog::isComplete);
    RunModel before = bestWithoutADownload(RunView.of(relayed, first).settled(relayed));
    assertThat(before.mask().density()).isLessThan(0.9);

    RunDefinition second = defineNext();
    RunView view = solveBeforeTheEvaluation(second);
    RunModel after = bestWithoutADownload(view);

    assertThat(after.round()).isZero();
    ParameterTensor head = first.layout().prunable().getLast();
    assertThat(Growth.marked(after.parameters(), after.mask()))
        .startsWith(
            Arrays.copyOf(Growth.marked(before.parameters(), before.mask()), head.offset()));
    try (Evaluator evaluator = new Evaluator(second.architecture(), second.loss())) {
      Dataset all = second.fit(Gratings.images(100, 4, 1));
      assertThat(evaluator.evaluate(after.parameters(), after.mask(), all).accuracy())
          .isGreaterThan(0.9);
    }
    assertThat(ring.audit(second).link().orElseThrow()).endsWith(" is verified.");
  }

  private RunDefinition defineFirst() throws Exception {
    RunDraft draft =
        new RunDraft()
            .set("algorithm=solve")
            .set("model.file=" + Gratings.write(3, directory.resolve("gratings.onnx")))
            .set("privacy=true")
            .set("privacy.keepers=[partner-b, partner-c]")
            .set("agents.expected=3");
    TrainingRun run =
        LocalPartners.join(
                draft, name -> AGENTS.contains(name) ? ring.keys(name) : partners.key(name))
            .complete()
            .setRunId("stripes-1")
            .setCreatedAt(Instant.now())
            .build();
    return ring.kafka().define(run, draft.weights(run));
  }

  private RunDefinition defineNext() {
    CommandRun start =
        CommandRun.of(
            "run start --from last --set data.classes=[0,1,2,3] --bootstrap %s --registry %s"
                .formatted(ring.cluster().bootstrapServers(), ring.cluster().registryUrl())
                .split(" "));
    assertThat(start.exitCode()).as(start.err()).isZero();
    return ring.kafka().runs().getLast();
  }

  private void solve(RunDefinition run, int classes) {
    List<AgentRunner> agents = new ArrayList<>();
    for (String id : AGENTS) {
      AgentIdentity identity =
          new AgentIdentity(
              id,
              AgentKey.inMemory(ring.keys(id)),
              Consent.TRIAL,
              Optional.empty(),
              Optional.empty());
      agents.add(
          ring.startAgent(run, identity, Gratings.images(30 * classes, classes, id.hashCode())));
    }
    ring.await(
        "all agents have the last model",
        () -> {
          assertThat(agents).filteredOn(AgentRunner::isRefused).map(AgentRunner::fault).isEmpty();
          return agents.stream().allMatch(agent -> agent.phase() == EdgeAgent.Phase.FINISHED);
        });
  }

  /** The run ends while the pruning service is away. A reader must wait for its verdict. */
  private RunView solveBeforeTheEvaluation(RunDefinition run) throws InterruptedException {
    ring.await(run, "the first mask is there", log -> !log.masks().isEmpty());
    ring.stopPruning();
    solve(run, 4);
    RunView early = RunView.of(relayed, run);
    assertThat(early.bestRound()).isEmpty();

    ring.startPruning();
    RunView settled = early.settled(relayed);
    assertThat(settled.bestRound()).isPresent();
    ring.await(run, "the last checkpoint is there", RunLog::isComplete);
    return settled;
  }

  /** Reads the models that 'coppice join' needs after a run. */
  private RunModel bestWithoutADownload(RunView view) {
    List<File> cached = largeRecords();
    InitialModel.of(relayed, view.run());
    assertThat(largeRecords()).as("with the initial model").isNotEmpty().isEqualTo(cached);
    RunModel best = TrainedModels.best(relayed, view);
    assertThat(largeRecords()).as("with the best model").isEqualTo(cached);
    assertThat(best.parameters()).isEqualTo(TrainedModels.best(ring.kafka(), view).parameters());
    return best;
  }

  private List<File> largeRecords() {
    return Stream.of(directory.resolve("record-cache").toFile().listFiles())
        .filter(file -> file.length() > 50_000)
        .sorted()
        .toList();
  }
}
