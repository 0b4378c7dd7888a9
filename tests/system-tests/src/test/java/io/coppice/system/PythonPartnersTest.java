package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.WholeFile;
import io.coppice.common.encoding.Encoding;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.console.CommandRun;
import io.coppice.learning.onnx.WeightsFile;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.trainer.Nd4jTrainer;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.protocol.relay.Invitation;
import io.coppice.relay.Coalition;
import io.coppice.relay.RelayServer;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.MetricsSummary;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import io.coppice.testing.Tools;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.nd4j.linalg.api.ndarray.INDArray;
import org.nd4j.linalg.factory.Nd4j;

/** Partners take part with PyTorch scripts of their own, through a relay. */
@Tag("slow")
@Order(3)
@ExtendWith(SharedCluster.class)
class PythonPartnersTest {

  private static final Path PYTHON = Repository.file("python/.venv/bin/python");
  private static final Path SCRIPTS = Path.of("src/test/resources/python").toAbsolutePath();
  private static final Path TUMOURS = Repository.file("python/examples/tumours.py");
  private static final Path COUNTING = SCRIPTS.resolve("counting.py");
  private static final Path LOOPING = SCRIPTS.resolve("looping.py");
  private static final Path DIGITS = SCRIPTS.resolve("digits.py");
  private static final Path DIGITS_NETWORK = SCRIPTS.resolve("digits.onnx");

  /** The words, the consent and the trust in initial weights. */
  private static final String JOINING = "y\ny\ny\n";

  /** The owner first says that runs need no noise. */
  private static final String ANSWERS = "n\n" + JOINING;

  /** The owner of a Flower client is asked about its own loop instead. */
  private static final String CLIENT_ANSWERS = "y\n" + JOINING;

  private final List<Process> scripts = new ArrayList<>();
  @TempDir private Path directory;
  private LocalCluster cluster;
  private Coalition coalition;
  private RelayServer relay;
  private TestProxy proxy;

  @BeforeAll
  static void needPackage() {
    Tools.need(Files.isExecutable(PYTHON), "the Python package: run python/install");
  }

  @BeforeEach
  void open(LocalCluster shared) throws IOException {
    cluster = shared;
    coalition = Coalition.in(directory.resolve("coalition"), "localhost:" + FreePorts.next());
    Endpoint endpoint = Endpoint.open(coalition, coalition.address().getPort());
    relay =
        new RelayServer(cluster.kafka(), coalition.partners(), endpoint, new SimpleMeterRegistry());
    proxy = new TestProxy(coalition.address().getPort(), "clinic:pass w\u00f6rd");
  }

  @AfterEach
  void close() throws IOException {
    scripts.forEach(Process::destroyForcibly);
    proxy.close();
    relay.close();
  }

  /** Coppice has no layers for their network, so the operator evaluates it with a script, too. */
  @Test
  @Tag("platform")
  void clinicsTrainPrivatelyAlthoughScriptsAreKilled() throws Exception {
    assertThat(start("operator", TUMOURS, Map.of(), "save", "tumours.npz").waitFor()).isZero();
    for (int part = 1; part <= 2; part++) {
      clinic(part, Map.of());
    }
    Process victim = clinic(3, Map.of("HELD_ROUND", "2"));
    TrainingPlan run =
        define("tumours", "operator/tumours.npz", "rounds=6", "pruning.density=0.25");
    Process evaluator = evaluate();
    cluster.await(
        "a clinic is in the middle of a round", () -> output("clinic-3").contains("held"));
    cluster.await(
        run, "round 0 is evaluated", log -> metrics(log, RoundEvaluated.class).size() == 2);
    assertThat(output("operator")).contains("round 0 (16 %): ");
    kill(victim);
    cluster.await(
        "its child ends",
        () -> output("clinic-3").endsWith("start the script again to continue.\n"));
    kill(evaluator);
    evaluate(); // from the newest checkpoint, so the run must not end before
    cluster.await(
        "the evaluator is back", () -> output("operator").split("Testing the").length == 3);
    clinic(3, Map.of());

    RunLog log = finish(run);
    assertThat(log.closed()).hasSize(6).allMatch(closed -> closed.getVoided() == 0);
    assertThat(log.closed()).allMatch(closed -> closed.getContributors().size() == 3);
    assertThat(log.masks()).extracting(MaskPublished::getDensity).containsExactly(1.0, 0.5, 0.25);
    assertThat(output("clinic-1")).containsOnlyOnce("Pruning left 578 of 2,114 parameters");
    ShownOutput.in("docs/pytorch.md", "You have the weights")
        .varying("pruned")
        .assertPrinted(output("clinic-1"));
    RunModel model = RunModels.newest(cluster.kafka(), run).orElseThrow();
    float[] pruned = model.weights().dense();
    assertThat(WeightsFile.read(directory.resolve("clinic-3/trained.npz")).parameters())
        .isEqualTo(pruned);

    List<RoundEvaluated> figures = metrics(log, RoundEvaluated.class);
    assertThat(figures).extracting(RoundEvaluated::getRound).containsExactly(-1, 0, 2, 4, 5);
    MetricsSummary verdict = new MetricsSummary(run, figures.getLast());
    assertThat(verdict.score()).isGreaterThan(0.8);
    assertThat(verdict.recall().orElseThrow()).matches("\\d+ % of class 0, \\d+ % of class 1");
  }

  @Test
  @Tag("platform")
  void noiseProtectsTheRecordsOfScripts() throws Exception {
    assertThat(start("operator", TUMOURS, Map.of(), "save", "tumours.npz").waitFor()).isZero();
    for (int part = 1; part <= 3; part++) {
      clinic(part, Map.of("ANSWERS", "\ny\n" + JOINING)); // noise, and one sample per person
    }
    TrainingPlan run = define("noisy", "operator/tumours.npz", "rounds=3", "privacy.epsilon=8");

    RunLog log = finish(run);

    // Three keepers' noise in a mean of three updates. Most values have little else.
    double expected = 0.1 / Math.sqrt(GaussianAccountant.muSquaredPerRound(run) * 3);
    float[] means = new float[run.layout().size()];
    Encoding.FLOAT32.decode(log.aggregates().getLast().getValues(), means, 0, means.length);
    assertThat(IntStream.range(0, means.length).filter(i -> Math.abs(means[i]) < expected).count())
        .isBetween(means.length * 30L / 100, means.length * 75L / 100);
    assertThat(output("clinic-1")).contains("at most 80 % of the time");
    assertThat(directory.resolve("clinic-1/clinic-1/budget.txt")).content().contains("noisy ");
  }

  @Test
  void aScriptsYesToTheWeightsLetsNoRevealingSettingsThrough() throws Exception {
    assertThat(start("operator", TUMOURS, Map.of(), "save", "tumours.npz").waitFor()).isZero();
    for (int part = 1; part <= 3; part++) {
      clinic(part, Map.of("WARY", "", "ANSWERS", ANSWERS + "\n"));
    }
    TrainingPlan probe =
        define("probe", "operator/tumours.npz", "training.local-steps=1", "training.batch=142");
    awaitAbsence(probe, "clinic-1-agent", AbsenceReason.CONSENT);
    assertThat(output("clinic-1")).contains("With a large batch, one sum can show most samples");
    assertThat(cluster.log(probe).submissions()).isEmpty();
    cluster.kafka().command(probe.id(), RunAction.FINISH, "", "");

    finish(define("usual", "operator/tumours.npz", "rounds=2"));
  }

  @Test
  @Tag("platform")
  void ownLoopsNeedConsentAndResumeAfterAKill() throws Exception {
    for (String seed : List.of("1", "2")) {
      assertThat(start("operator", LOOPING, Map.of(), "save", seed).waitFor()).isZero();
    }
    for (String name : List.of("a", "b")) {
      start(name, LOOPING, Map.of("ANSWERS", CLIENT_ANSWERS + "y\n"), invitation(name));
    }
    assertThat(start("c", LOOPING, Map.of("ANSWERS", "n\n"), invitation("c")).waitFor()).isOne();
    scripts.removeLast();
    Process victim =
        start(
            "c", LOOPING, Map.of("ANSWERS", CLIENT_ANSWERS + "y\n", "HANGS", ""), invitation("c"));

    TrainingPlan other = define("other-base", "operator/2.npz", "rounds=1");
    awaitAbsence(other, "a-agent", AbsenceReason.OTHER_NETWORK);
    cluster.await("a knows why", () -> output("a").contains("frozen tensor 1.weight differs"));
    cluster.kafka().command(other.id(), RunAction.FINISH, "", "");

    TrainingPlan run =
        define(
            "looping", "operator/1.npz", "rounds=6", "pruning.policy=probe", "pruning.density=0.5");
    cluster.await("c is inside its loop", () -> output("c").contains("hangs"));
    kill(victim);
    cluster.await("its child ends", () -> output("c").contains("start the script again"));
    start("c", LOOPING, Map.of("ANSWERS", ""), invitation("c"));
    RunLog log = finish(run);
    assertThat(log.masks().getLast().getDensity()).isLessThan(1);
    assertThat(metrics(log, RoundEvaluated.class)).isEmpty();
    assertThat(output("c"))
        .containsOnlyOnce("batch normalisation: queue.")
        .contains("Your test of the final model: right")
        .doesNotContain("clipped", "rounding");
    assertThat(output("c").split("You lose these protections", -1)).hasSize(3);
  }

  private void kill(Process script) throws InterruptedException {
    script.destroyForcibly().waitFor();
    scripts.remove(script);
  }

  private Process evaluate() throws IOException {
    return start("operator", TUMOURS, Map.of(), coalition.directory().toString(), "4");
  }

  private static <T> List<T> metrics(RunLog log, Class<T> type) {
    log.readOn();
    return log.records(Topic.METRICS).stream()
        .map(record -> ((MetricEntry) record.value()).getEvent())
        .filter(type::isInstance)
        .map(type::cast)
        .toList();
  }

  private Process clinic(int part, Map<String, String> environment) throws IOException {
    String name = "clinic-" + part;
    return start(name, TUMOURS, environment, invitation(name), String.valueOf(part));
  }

  private String invitation(String name) throws IOException {
    Path invitation = directory.resolve(name + ".invitation");
    if (!Files.exists(invitation)) {
      coalition.invite(name).write(invitation);
    }
    return invitation.toString();
  }

  @Test
  @Tag("platform")
  void scriptReliesOnOtherKeepersOnlyAfterAYes() throws Exception {
    assertThat(start("operator", COUNTING, Map.of(), "save").waitFor()).isZero();
    count(Map.of(), "a", "b");
    count(Map.of("ANSWERS", CLIENT_ANSWERS + "n\n"), "c");
    TrainingPlan run = counting("relying", 2, "rounds=2", "privacy.keepers=[a, b]");
    awaitAbsence(run, "c-agent", AbsenceReason.DECLINED);
    Process script = scripts.removeLast();
    script.children().forEach(ProcessHandle::destroyForcibly);
    assertThat(script.waitFor()).isOne();
    assertThat(output("c"))
        .endsWith("exit code -9: start the same script again to continue.\n")
        .doesNotContain("Traceback");

    count(Map.of("ANSWERS", "y\n"), "c");

    finish(run);
    assertThat(output("c"))
        .containsOnlyOnce("You lose these protections")
        .contains("The keepers a, b together")
        .endsWith("counted to 2\n");
    assertThat(directory.resolve("c/c/keeper")).isEmptyDirectory();
  }

  @Test
  @Tag("platform")
  void runsAndPartnersComeAndGo() throws Exception {
    assertThat(start("operator", COUNTING, Map.of(), "save").waitFor()).isZero();
    count(Map.of("HELD_ROUND", "0"), "a", "b", "c");
    TrainingPlan old = counting("old", 2, "rounds=9");
    cluster.await(old, "a round is open", log -> log.open().isPresent());
    stoppedRunAndInvitationBlockNothing(old);
    keeperStaysWithoutItsAgent();
    runOfFormerPartnerBlocksNothing(old);
  }

  private void stoppedRunAndInvitationBlockNothing(TrainingPlan old) throws Exception {
    TrainingPlan second = counting("second", 2, "rounds=2");
    counting("unfit", 3);
    cluster.kafka().command(old.id(), RunAction.STOP, "", "");
    invitation("d");
    killAll();
    count(Map.of("ANSWERS", ""), "a", "b", "c");
    finish(second);
    assertThat(output("a"))
        .contains("cannot take part in run unfit", "Run old is not finished")
        .endsWith("counted to 2\n");
    cluster.kafka().command("unfit", RunAction.FINISH, "", "");
  }

  /** Nobody answers for d at first. Its training then fails, but the quorum needs its keeper. */
  private void keeperStaysWithoutItsAgent() throws Exception {
    count(Map.of("ANSWERS", "y\ny\n"), "a", "b", "c");
    Process keeper = start("d", COUNTING, Map.of("FAILING_ROUND", "1"), invitation("d"), "2");
    TrainingPlan run =
        counting(
            "three-of-four",
            2,
            "rounds=2",
            "privacy.quorum=3",
            "agents.deadline=1s",
            "privacy.patience=1s");
    awaitAbsence(run, "d", AbsenceReason.UNANSWERED);
    assertThat(cluster.log(run).closed()).isEmpty();
    // As if 'coppice join' had answered in another terminal.
    Path answer = directory.resolve("a/a/quorums.json");
    cluster.await("a has agreed", () -> Files.exists(answer));
    WholeFile.writeSecret(directory.resolve("d/d/quorums.json"), Files.readAllBytes(answer));
    cluster.await("d stays", () -> output("d").contains("only as a keeper"));
    cluster.await(run, "the run is complete", RunLog::isComplete);
    kill(keeper);
    finish(run);
    assertThat(output("d")).doesNotContain("run old", "counted");
  }

  private void runOfFormerPartnerBlocksNothing(TrainingPlan old) throws Exception {
    Files.delete(directory.resolve("b/b/keeper/old.keys"));
    count(Map.of("ANSWERS", ""), "b");
    awaitAbsence(old, "b", AbsenceReason.KEYS);
    killAll();
    coalition.partners().withdraw("c");
    cluster.kafka().command(old.id(), RunAction.RESUME, "", "");
    TrainingPlan brief = counting("brief", 2, "rounds=1");
    TrainingPlan longer = counting("longer", 2, "rounds=3");
    TrainingPlan mistake = counting("mistake", 2, "rounds=1");
    cluster.kafka().command(mistake.id(), RunAction.STOP, "", "");
    count(Map.of("ANSWERS", "n\n"), "a");
    count(Map.of("ANSWERS", "y\n"), "b", "d");
    awaitAbsence(old, "b-agent", AbsenceReason.RETIRED);
    awaitAbsence(brief, "a-agent", AbsenceReason.DECLINED);
    assertThat(cluster.log(brief).joins()).noneMatch(joined -> joined.getAgentId().startsWith("a"));
    cluster.await(
        "b and d have agreed",
        () -> Stream.of("b", "d").allMatch(name -> output(name).contains("part in run mistake")));
    cluster.kafka().command(mistake.id(), RunAction.FINISH, "", "");
    cluster.await("d expects no model", () -> output("d").contains("so it has no model"));
    killAll();
    count(Map.of("ANSWERS", "y\n"), "a", "b");
    start("d", COUNTING, Map.of(), invitation("d"), "2", "longer");
    finish(brief);
    finish(longer);
    assertThat(output("a")).containsPattern("(brief.\ncounted to 1|longer.\ncounted to 3)\n$");
    assertThat(output("d")).endsWith("counted to 3\n");
    assertThat(output("a")).containsOnlyOnce("Run second is finished");
    assertThat(directory.resolve("d/d/keeper")).isDirectoryNotContaining("glob:**.keys");
    cluster.kafka().command(old.id(), RunAction.FINISH, "", "");
  }

  /** Partner b dies before it sees the last sum, and partner c makes that sum far too long. */
  @Test
  void anAccidentReachesNoSoundScriptUntilItsOwnerAcceptsIt() throws Exception {
    assertThat(start("operator", COUNTING, Map.of(), "save").waitFor()).isZero();
    count(Map.of(), "a");
    count(Map.of("ANSWERS", CLIENT_ANSWERS + "y\n"), "b");
    count(Map.of("FAULTY_ROUND", "0", "HELD_ROUND", "0"), "c");
    TrainingPlan first = counting("spoilt", 2, "rounds=1", "privacy.keepers=[a, c]");
    cluster.await(
        first,
        "b has sent its update",
        log -> log.submissions().stream().anyMatch(one -> one.getAgentId().equals("b-agent")));
    kill(scripts.get(3));
    kill(scripts.get(2));
    count(Map.of("FAULTY_ROUND", "0"), "c");
    cluster.finish(first);
    assertThat(exitCodes()).as(outputs()).containsExactly(0, 1, 0);
    assertThat(output("a"))
        .contains("Warning: In round 0 of run spoilt", "at least 51 times", "in arr_0")
        .contains("do not get the weights of run spoilt")
        .doesNotContain("counted");
    ShownOutput.in("docs/pytorch.md", "the mean of all updates")
        .varying("month-2", "1.running_var")
        .assertPrinted(output("a"));

    count(Map.of(), "a", "b", "c");
    cluster.await("b names the run", () -> output("b").contains("pass run=\"spoilt\""));
    cluster.finish(continuing("spoilt", "heir"));
    assertThat(exitCodes()).as(outputs()).containsExactly(1, 1, 0);
    assertThat(output("b")).contains("Run heir continues from a suspect model: In round 0");

    start("a", COUNTING, Map.of("ACCEPTS", "a"), invitation("a"), "2", "heir");
    assertThat(exitCodes()).as(outputs()).containsExactly(0);
    assertThat(output("a")).contains("Nobody has published a test").endsWith("counted to 52\n");
    CommandRun audit =
        operator("audit", "verify", "heir", "--model=" + directory.resolve("a/trained.npz"));
    assertThat(audit.out()).contains("is verified: it is the model of run heir after round 0");
  }

  @Test
  @Tag("platform")
  void afterAWithdrawalScriptsGetTheWeightsOfTheRunThatContinues() throws Exception {
    assertThat(start("operator", COUNTING, Map.of(), "save").waitFor()).isZero();
    count(Map.of(), "a");
    start("b", COUNTING, Map.of(), invitation("b"), "2", "cut");
    count(Map.of("HELD_ROUND", "1"), "c");
    TrainingPlan run = counting("cut", 2, "rounds=2");
    cluster.await("round 0 has closed", () -> output("c").contains("held"));
    cluster.kafka().command(run.id(), RunAction.FINISH, StopCause.WITHDRAWAL, "", "", "");
    kill(scripts.getLast());
    cluster.await("a waits", () -> output("a").contains("Run cut was interrupted"));
    count(Map.of(), "c");

    finish(continuing("cut", "rest"));

    for (String name : List.of("a", "b")) {
      assertThat(output(name)).endsWith("the weights of run rest.\ncounted to 2\n");
    }
  }

  private TrainingPlan continuing(String from, String id) {
    return define(id, List.of("--from=" + from, "--rounds=1"));
  }

  /** Waits until all scripts have ended, and forgets them. */
  private List<Integer> exitCodes() throws InterruptedException {
    List<Integer> codes = new ArrayList<>();
    for (Process script : scripts) {
      codes.add(script.waitFor(Await.LIMIT) ? script.exitValue() : null);
    }
    killAll();
    return codes;
  }

  private void count(Map<String, String> environment, String... partners) throws IOException {
    for (String name : partners) {
      start(name, COUNTING, environment, invitation(name), "2");
    }
  }

  private TrainingPlan counting(String id, int weights, String... settings) throws Exception {
    Stream<String> all = Stream.concat(Stream.of("pruning.policy=none"), Stream.of(settings));
    return define(id, "operator/" + weights + ".npz", all.toArray(String[]::new));
  }

  private void awaitAbsence(TrainingPlan run, String who, AbsenceReason why) {
    cluster.await(
        run,
        who + " says " + why,
        log ->
            metrics(log, AgentAbsent.class).stream()
                .anyMatch(absent -> absent.getAgentId().equals(who) && absent.getReason() == why));
  }

  private void killAll() throws InterruptedException {
    for (Process script : List.copyOf(scripts)) {
      kill(script);
    }
  }

  @Test
  @Tag("platform")
  void pythonAndJavaBelongToOneCoalition() throws Exception {
    invitation("east");
    digits("north", 1);
    digits("west", 2);
    PartnerHome home = new PartnerHome("east", Files.createDirectory(directory.resolve("east")));
    Invitation invited = Invitation.read(Path.of(invitation("east")));
    home.connect(invited, home.member(invited, Optional.empty()));
    TrainingPlan run =
        define(
            "mixed",
            DIGITS_NETWORK.toString(),
            "rounds=6",
            "pruning.policy=probe",
            "data.classes=[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]");
    // 'coppice join' takes over the answers that a script has got.
    cluster.await("north has answered", () -> output("north").contains("takes part"));
    for (String file : List.of("sets.json", PartnerFiles.CONSENT)) {
      Files.copy(directory.resolve("north/north").resolve(file), home.file(file));
    }
    List<String> join =
        List.of(
            "join",
            invitation("east"),
            "--dir=" + home.directory(),
            "--noise=optional",
            "--trust-operator",
            "--data=" + Repository.file("data/mnist"));
    try (JavaProcess _ = Programs.coppice(directory, join).start()) {
      RunLog log = finish(run);
      assertThat(log.closed()).allMatch(closed -> closed.getContributors().size() == 3);
      assertThat(log.closed()).allMatch(closed -> closed.getVoided() == 0);
    }
  }

  /** The batches are so large that each usable sample is drawn. */
  @Test
  @Tag("platform")
  void scriptTrainsWithNd4jPartnersWhileItsDataChange() throws Exception {
    start("script", SCRIPTS.resolve("growing.py"), Map.of(), invitation("script"));
    regression(0).save(directory.resolve("line.npz"));
    FutureTask<PartnerNode> other = new FutureTask<>(nd4jPartner("west", 1)::start);
    Thread.ofVirtual().start(other);
    try (PartnerNode east = nd4jPartner("east", 2).start();
        PartnerNode _ = other.get()) {
      String[] settings = {
        "rounds=2",
        "pruning.policy=none",
        "training.local-steps=1",
        "training.batch=4000",
        "training.learning-rate=0.5"
      };
      define("before", "line.npz", settings);
      cluster.await(
          "the script has restarted", () -> output("script").contains("Waiting for run after"));
      finish(define("after", "line.npz", settings));

      // The script alone would get only half of the way.
      assertThat(east.awaitParameters("after"))
          .containsExactly(new float[] {1, -0.5f}, within(0.15f));
      new PartnerHome("east", directory.resolve("east")).remember(PartnerFiles.ANY_NETWORK, false);
      assertThatThrownBy(() -> east.awaitParameters("after"))
          .hasMessageContaining("is NOT verified");
    }
    assertThat(output("script").lines().filter(line -> line.startsWith("used ")))
        .containsExactly("used 60 of 60", "used 60 of 60", "used 60 of 61", "used 110 of 110");
  }

  @Test
  @Tag("platform")
  void anOwnerWhoRequiresNoiseCannotUseAnOwnLoop() throws Exception {
    new PartnerHome("a", Files.createDirectories(directory.resolve("a/a"))).rememberNoise(true);
    assertThat(start("a", LOOPING, Map.of(), invitation("a")).waitFor(Await.LIMIT)).isTrue();
    assertThat(output("a")).contains("You require differential privacy", "pass loss=");
  }

  private PartnerNode.Builder nd4jPartner(String name, int seed) throws IOException {
    return PartnerNode.builder(Path.of(invitation(name)), directory.resolve(name))
        .trainer(regression(seed))
        .requireNoise(false)
        .trustOperator(true)
        .approver(_ -> Optional.of(true));
  }

  private static Nd4jTrainer regression(int seed) {
    Nd4jTrainer.Network line =
        (parameters, inputs, targets, gradients) -> {
          INDArray errors = inputs.mmul(parameters.get("weight").transpose()).subi(targets);
          gradients.put("weight", errors.transpose().mmul(inputs).muli(2.0 / inputs.rows()));
          return errors.mul(errors).meanNumber().doubleValue();
        };
    INDArray rows = Nd4j.randn(seed + 1, new long[] {200, 2});
    return new Nd4jTrainer(
        Map.of("weight", Nd4j.zeros(1, 2)),
        line,
        rows,
        rows.mmul(Nd4j.createFromArray(new float[][] {{1}, {-0.5f}})));
  }

  private void digits(String partner, int tenth) throws IOException {
    start(partner, DIGITS, Map.of(), invitation(partner), String.valueOf(tenth));
  }

  @Test
  void pythonAndJavaComputeTheSameUpdates() throws Exception {
    String way = "http://clinic:pass%20w%C3%B6rd@localhost:" + proxy.port();
    start("north", DIGITS, Map.of("https_proxy", way, "no_proxy", ""), invitation("north"), "1");
    TrainingPlan run =
        define(
            "same",
            DIGITS_NETWORK.toString(),
            "privacy=false",
            "agents.expected=2",
            "agents.quorum=2",
            "agents.deadline=1h",
            "rounds=5",
            "training.batch=60", // all samples, in any order
            "training.learning-rate=0.1",
            "training.server-optimiser=adam",
            "pruning.policy=prunefl",
            "pruning.reconfigure-every=2",
            "encoding=float32",
            "data.shares=[0.3, 0.1, 0.1, 0.1, 0.1, 0.1, 0.05, 0.05, 0.05, 0.05]",
            "data.classes=[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]");
    cluster.startAgent(run, "java-1");
    RunLog log = finish(run);
    assertThat(proxy.tunnels()).as("connections, each for many requests").isBetween(1, 15);
    assertThat(log.closed().getLast().getMaskVersion()).as("mask of the last round").isPositive();
    for (int round = 0; round < 5; round++) {
      assertThat(update(log, "north-agent", round, ShardKind.DELTA))
          .as("round %d", round)
          .containsExactly(update(log, "java-1", round, ShardKind.DELTA), within(5e-5f));
    }
    int decision =
        log.closed().stream()
            .filter(RoundClosed::getImportance)
            .findFirst()
            .orElseThrow()
            .getRound();
    float[] importance = update(log, "java-1", decision, ShardKind.IMPORTANCE);
    assertThat(update(log, "north-agent", decision, ShardKind.IMPORTANCE))
        .containsExactly(importance, within(1e-4f * largest(importance)));
  }

  private static float largest(float[] values) {
    float largest = 0;
    for (float value : values) {
      largest = Math.max(largest, value);
    }
    return largest;
  }

  /** A vector of an agent's update. */
  private static float[] update(RunLog log, String agent, int round, ShardKind kind) {
    List<UpdateShard> shards =
        log.updates().stream()
            .filter(shard -> shard.getAgentId().equals(agent) && shard.getRound() == round)
            .filter(shard -> shard.getKind() == kind)
            .sorted(Comparator.comparing(UpdateShard::getShard))
            .toList();
    float[] values = new float[shards.stream().mapToInt(UpdateShard::getValueCount).sum()];
    int next = 0;
    for (UpdateShard shard : shards) {
      LogTensors.encoding(shard.getEncoding())
          .decode(shard.getValues(), values, next, shard.getValueCount());
      next += shard.getValueCount();
    }
    return values;
  }

  /** Defines a run as an operator would, when all partners have joined. */
  private TrainingPlan define(String id, String model, String... settings) throws Exception {
    cluster.await(
        "all partners have joined",
        () -> coalition.partners().all().stream().allMatch(partner -> partner.agent().isPresent()));
    List<String> options =
        new ArrayList<>(List.of("--model=" + directory.resolve(model), "--set=evaluation.every=2"));
    List.of(settings).forEach(setting -> options.add("--set=" + setting));
    return define(id, options);
  }

  private TrainingPlan define(String id, List<String> options) {
    Stream<String> start =
        Stream.of("run", "start", "--run=" + id, "--coalition=" + coalition.directory());
    CommandRun operator = operator(Stream.concat(start, options.stream()).toArray(String[]::new));
    assertThat(operator.exitCode()).as(operator.err()).isZero();
    return TrainingPlans.find(cluster.kafka(), Optional.of(id)).orElseThrow();
  }

  private CommandRun operator(String... words) {
    Stream<String> log =
        Stream.of(
            "--bootstrap=" + cluster.config().bootstrapServers(),
            "--registry=" + cluster.config().registryUrl());
    return CommandRun.of(Stream.concat(Stream.of(words), log).toArray(String[]::new));
  }

  /** Verifies the run from its log, and waits until all scripts have ended. */
  private RunLog finish(TrainingPlan run) throws Exception {
    try {
      RunLog log = cluster.finish(run);
      for (Process script : scripts) {
        assertThat(script.waitFor(Await.LIMIT)).as("the script ends").isTrue();
        assertThat(script.exitValue()).isZero();
      }
      return log;
    } catch (AssertionError e) {
      throw new AssertionError(outputs(), e);
    }
  }

  /** Starts a script with the answers of a person. Its directory looks like that of a user. */
  private Process start(
      String name, Path script, Map<String, String> environment, String... arguments)
      throws IOException {
    List<String> command = new ArrayList<>();
    command.addAll(
        List.of(PYTHON.toString(), SCRIPTS.resolve("leashed.py").toString(), script.toString()));
    command.addAll(List.of(arguments));
    Path home = directory.resolve(name);
    if (!Files.exists(home)) {
      Files.createSymbolicLink(
          Files.createDirectory(home).resolve("data"), Repository.file("data"));
    }
    if (!name.equals("operator") && !environment.containsKey("WARY")) { // the runs are short
      new PartnerHome(name, Files.createDirectories(home.resolve(name)))
          .remember(PartnerFiles.ANY_RECIPE, true);
    }
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(home.toFile())
            .redirectErrorStream(true)
            .redirectOutput(
                ProcessBuilder.Redirect.appendTo(directory.resolve(name + ".log").toFile()));
    builder.environment().put("COPPICE_JAVA_OPTS", String.join(" ", JavaProcess.QUICK_START));
    builder.environment().putAll(environment);
    Process process = builder.start();
    String usual = script.equals(COUNTING) ? CLIENT_ANSWERS : ANSWERS;
    try (OutputStream answers = process.getOutputStream()) {
      answers.write(environment.getOrDefault("ANSWERS", usual).getBytes(StandardCharsets.UTF_8));
    }
    scripts.add(process);
    return process;
  }

  /** What all scripts have printed. */
  private String outputs() throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.endsWith(".log"))
          .map(name -> name + ":\n" + output(name.replace(".log", "")))
          .collect(Collectors.joining("\n"));
    }
  }

  private String output(String name) {
    try {
      return Files.readString(directory.resolve(name + ".log"));
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }
}
