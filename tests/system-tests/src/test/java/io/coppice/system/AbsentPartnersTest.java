package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import io.coppice.consent.Clause;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.Question;
import io.coppice.partner.trainer.Nd4jTrainer;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.testing.Await;
import io.coppice.testing.ShownOutput;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two servers without data keep the runs of four devices, which train without noise. */
@Tag("slow")
class AbsentPartnersTest extends CoalitionStory {

  private static final List<String> DEVICES = List.of("a", "b", "c", "d");
  private static final String QUORUM =
      " --quorum 3 --set agents.deadline=2s --set privacy.patience=2s";
  private static final int WEIGHTS = 100_000;

  private final Map<String, PartnerNode> nodes = new ConcurrentHashMap<>();

  /** The devices other than d train only this many rounds, until the test raises it. */
  private volatile int allowedRounds = 2;

  @BeforeEach
  void startKeepers() throws IOException {
    startHost();
    operator.run("invite", "a", "b", "c", "d");
    operator.run("invite", "--keeper", "east", "west");
    for (String name : List.of("east-keeper", "west-keeper")) {
      Machine server = hospital(name, Map.of());
      joins.put(server, server.start("join", operator.file(name + ".invitation").toString()));
      joins.get(server).answer("yes", "yes");
    }
  }

  @AfterEach
  void closeNodes() {
    allowedRounds = Integer.MAX_VALUE;
    nodes.values().forEach(PartnerNode::close);
  }

  @Test
  void aTrainerRefusesThenAgreesAndLeavesTwice() throws Exception {
    try (var threads = Executors.newCachedThreadPool()) {
      DEVICES.forEach(
          name -> {
            var _ = threads.submit(() -> nodes.put(name, device(name).start()));
          });
    }
    trainer(() -> {}).save(operator.file("net.npz"));
    String plan =
        start(
            "--run field --rounds 17 --local-steps 1 --batch 50 --model "
                + operator.file("net.npz")
                + QUORUM);
    ShownOutput.in("docs/thin-links.md", "must stay online")
        .varying("field-1", "1m")
        .assertPrinted(plan);
    EventLog log = openLog();
    TrainingPlan run = TrainingPlans.find(log, Optional.of("field")).orElseThrow();

    awaitAbsent("field", "d", "the owner has not agreed to these partners, keepers or quorum");
    command("run resume field");
    awaitSubmission(log, run, "a-agent", 0);
    nodes.get("d").close();
    nodes.put("d", device("d").approver(_ -> Optional.of(true)).start());
    awaitSubmission(log, run, "d-agent", 2);
    nodes.get("d").close();
    allowedRounds = 13;
    awaitRound("field", 13);

    try (TestProxy proxy = new TestProxy(port, "d:secret")) {
      nodes.put("d", device("d").proxy("http://d:secret@localhost:" + proxy.port()).start());
      Await.until(
          "d is back", () -> !log.state(run).agents().get("d-agent").getMissing(), () -> "");
      allowedRounds = 14;
      awaitSubmission(log, run, "d-agent", 14);
      nodes.get("d").close();
      assertThat(proxy.bytes())
          .as("twelve sums, and up to two updates")
          .isLessThan((long) ((12 * 1.5 + 2 * 2) * WEIGHTS));
    }
    Path keys = directory.resolve("east-keeper/east-keeper/keeper/field.keys");
    byte[] memory = Files.readAllBytes(keys);
    allowedRounds = Integer.MAX_VALUE;
    awaitEnd("field");

    nodes.put("d", device("d").proxy("none").start());
    float[] returned =
        assertTimeoutPreemptively(
            Await.LIMIT, () -> nodes.get("d").awaitParameters(Optional.empty(), (_, _) -> {}));
    assertThat(returned).isEqualTo(nodes.get("a").awaitParameters("field"));
    assertThat(command("audit verify field"))
        .containsPattern("d in \\d+ of 17 \\(rounds .*3 to 1[23], 15 to 16\\)");

    assertThat(start("--run next --from field --rounds 1")).contains("any 3 of its 4 partners");
    awaitEnd("next");

    // A keeper that was switched off at the end finds the run archived.
    Await.until("the keeper leaves", () -> !Files.exists(keys), () -> "");
    Machine east = List.copyOf(joins.keySet()).getFirst();
    joins.get(east).kill();
    Files.write(keys, memory);
    Path earlier = Files.createDirectories(operator.file("archive/next"));
    Files.setPosixFilePermissions(earlier, PosixFilePermissions.fromString("rwxr-xr-x"));
    command("run archive field --out", operator.file("archive"));
    for (Path bundle : List.of(earlier, operator.file("archive/field"))) {
      assertThat(Files.getPosixFilePermissions(bundle))
          .isEqualTo(PosixFilePermissions.fromString("rwx------"));
    }
    reboot(east);
    Await.until("it deletes its keys", () -> !Files.exists(keys), joins.get(east)::output);
  }

  @Test
  @Tag("crashes")
  void aTablesPartnerGetsTheModelAfterTheEnd() throws Exception {
    List<String> lines = Files.readAllLines(PATIENTS);
    List<Machine> devices = new ArrayList<>();
    for (String name : DEVICES) {
      Machine device = hospital(name, Map.of());
      write(
          device.file("patients.csv"),
          lines.getFirst(),
          lines.subList(1 + 140 * devices.size(), 141 + 140 * devices.size()));
      join(device, "patients.csv", "--no-keeper");
      joins.get(device).answer("yes"); // one answer for keepers, quorum and settings
      devices.add(device);
    }
    joins.values().forEach(join -> join.await("Ready."));

    homeOf(devices.getFirst()).rememberTrust(false);
    start("--run table --rounds 30 --batch 40 --data " + PATIENTS + QUORUM);
    assertThat(TrainingPlans.all(openLog()).getFirst().needsAllPartners())
        .as("the statistics")
        .isTrue();
    awaitRound("table", 1);
    joins.get(devices.getLast()).kill();
    awaitEnd("table");
    reboot(devices.getLast());

    for (Machine device : devices) {
      joins.get(device).await("common model of table");
      assertThat(joins.get(device).output()).contains("Partners were missing from the sums:");
    }
    assertThat(joins.get(devices.getFirst()).output())
        .contains("(keeper without data)", "should run no keeper without data");
    ShownOutput.in("docs/consent.md", "Others may learn your update, because")
        .varying("field-1-statistics")
        .assertPrinted(joins.get(devices.getFirst()).output());
  }

  private static void awaitSubmission(EventLog log, TrainingPlan run, String agent, int round) {
    Await.until(
        agent + " submits in round " + round,
        () ->
            log.submissions(run, run.since()).stream()
                .anyMatch(sent -> sent.getAgentId().equals(agent) && sent.getRound() == round),
        () -> log.state(run).progress().toString());
  }

  /** The owner of d says no to the quorum, although it trusts the operator. */
  private PartnerNode.Builder device(String name) {
    boolean isSteady = !name.equals("d");
    AtomicInteger rounds = new AtomicInteger();
    Runnable beforeStep =
        () -> {
          int round = rounds.getAndIncrement();
          Await.until(
              "the test allows round " + round, () -> !isSteady || round < allowedRounds, () -> "");
        };
    return PartnerNode.builder(operator.file(name + ".invitation"), directory.resolve(name))
        .trainer(trainer(beforeStep))
        .keeper(false)
        .requireNoise(false)
        .trustOperator(true)
        .approver(question -> Optional.of(isSteady || !hasQuorum(question)));
  }

  private static Nd4jTrainer trainer(Runnable beforeStep) {
    return VerifyOnceTest.trainer(WEIGHTS, beforeStep);
  }

  private static boolean hasQuorum(Question question) {
    return question instanceof Question.RunStart start
        && start.clauses().stream().anyMatch(Clause.Quorum.class::isInstance);
  }
}
