package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluation;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ModelStore;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** All partners use the same model of a finished run, and none that a thief may have trained. */
@Tag("slow")
class RightModelTest extends CoalitionStory {

  private static final String WAITS = "awaited-scores.json";

  @Test
  void neitherAWrongClockNorLateScoresChangeTheChoice() throws Exception {
    startHost();
    operator.run("invite", "ahead", "impatient", "patient");
    String wrongClock = SkewedClock.argument(directory, Duration.ofDays(3));
    // The Java in the partners' archive cannot load the agent that skews the clock.
    Machine ahead = hospital("ahead", COPPICE, Map.of("COPPICE_JAVA_OPTS", wrongClock));
    Machine impatient = hospital("impatient", Map.of());
    for (Machine site : List.of(ahead, impatient, hospital("patient", Map.of()))) {
      write(site.file("patients.csv"), FirstModelTest.HEAD, FirstModelTest.patients(joins.size()));
      join(site);
    }
    joins.values().forEach(join -> join.await("Ready."));
    write(operator.file("test.csv"), FirstModelTest.HEAD, FirstModelTest.patients(9));
    start("--run first --pruning none --rounds 2 --data " + operator.file("test.csv"));
    joins.keySet().forEach(site -> awaitChoice(site, "first"));

    // The host has no test data for a handmade run, so this test decides when the scores come.
    EventLog log = openLog();
    TrainingPlan first = TrainingPlans.find(log, Optional.of("first")).orElseThrow();
    TrainingPlan run =
        TrainingPlans.define(
            log,
            TrainingRun.newBuilder(first.definition())
                .setRunId("late")
                .setRounds(4)
                .setCreatedAt(Instant.now())
                .build());
    score(log, run, 0, 70);
    for (Machine site : joins.keySet()) {
      Await.until(
          site + " waits",
          () -> homeOf(site).lines(WAITS).toString().contains("late "),
          joins.get(site)::output);
    }
    SkewedClock.correct(ahead.file(""));
    joins.get(impatient).kill();
    Path waits = homeOf(impatient).file(WAITS);
    Files.writeString(
        waits,
        Files.readString(waits).replaceFirst("(late [^:]+:\\d\\d:[^\"]+\" ?: ?)\\d+", "$1900000"));
    reboot(impatient);
    joins.get(impatient).await("Warning: Stopped waiting for test scores of run late.");
    assertThat(roundInUse(impatient)).isZero();

    score(log, run, 3, 95);

    joins.keySet().forEach(site -> awaitChoice(site, "late"));
    joins.get(impatient).await("of late.2.");
    assertThat(joins.keySet()).map(RightModelTest::roundInUse).containsOnly(3);
    assertThat(joins.get(ahead).output()).doesNotContain("Stopped waiting");
  }

  /** Publishes a test on 100 samples of each class. */
  private static void score(EventLog log, TrainingPlan run, int round, int right) {
    List<Integer> all = List.of(100, 100);
    var answers = new ClassMetrics(all, all, List.of(right, right), OptionalDouble.empty());
    Evaluation result = new Evaluation(answers, 0.3, 200);
    log.tell(
        run.id(),
        EvaluationRecords.toLog(
            run, round, EvaluationRecords.EVALUATOR, result, 1, System.nanoTime()));
  }

  private static int roundInUse(Machine site) {
    return ModelCard.read(homeOf(site).file("series/late/model.onnx")).model().round();
  }

  @Test
  void aWithdrawalPutsNoModelIntoUse() throws Exception {
    write(operator.file("test.csv"), FirstModelTest.HEAD, FirstModelTest.patients(9));
    startHost();
    found(FirstModelTest.HEAD, FirstModelTest::patients, "north", "east", "south", "stolen");
    Machine north = List.copyOf(joins.keySet()).getFirst();
    start(
        "--run cut --pruning none --rounds 500 --set evaluation.patience=0 --data "
            + operator.file("test.csv"));
    awaitRound("cut", 3);
    joins.remove(List.copyOf(joins.keySet()).getLast()).kill();

    assertThat(operator.run("invite", "--withdraw", "stolen"))
        .contains("Run cut-2 keeps the updates that stolen sent");
    assertThat(command("audit verify cut --json")).containsPattern("\"cause\" ?: ?\"WITHDRAWAL\"");
    assertHeldBack(asPartner(north, "model", "export", "--out", north.file("newest.onnx")));

    for (Machine.Command join : joins.values()) {
      join.await("Run cut-2 needs your consent.");
      join.answer("yes");
    }
    awaitRound("cut-2", 3);
    command("run finish cut-2");
    for (Machine site : joins.keySet()) {
      awaitChoice(site, "cut");
      awaitChoice(site, "cut-2");
      assertThat(homeOf(site).file("current")).as(joins.get(site)::output).doesNotExist();
    }
    assertThat(joins.get(north).output())
        .contains("Run cut-2 was finished early, and continues an interrupted run");
    assertCommandsAgree(north);
    aRunThatIsFinishedByHandKeepsTheCause();
  }

  private void assertCommandsAgree(Machine north) throws IOException {
    Path stored = homeOf(north).file("models/cut-2/model.onnx");
    Path out = north.file("out.onnx");
    String[] fromFile = {"model", "export", "--model=" + stored, "--out=" + out};
    assertHeldBack(CommandRun.of(fromFile));
    assertHeldBack(asPartner(north, "model", "export", "cut-2", "--out", out));
    assertHeldBack(asPartner(north, "result", "cut-2", "--out", north.file("result")));
    CommandRun predicted =
        asPartner(north, "predict", "cut-2", "--data", north.file("patients.csv"));
    assertThat(predicted.exitCode()).isZero();
    assertThat(predicted.err()).contains("Run cut was interrupted");
    command("model export cut-2 --out", out); // the operator accepts nothing

    new ModelStore(homeOf(north)).use("cut-2");

    assertThat(CommandRun.of(fromFile).exitCode()).isZero();
    assertThat(asPartner(north, "model", "export", "cut-2", "--out", out).exitCode()).isZero();
  }

  /** With only two partners left, the withdrawal cannot continue the run, and leaves it open. */
  private void aRunThatIsFinishedByHandKeepsTheCause() {
    start("--run stranded --from cut-2 --rounds 500");
    assertThat(operator.run("invite", "--withdraw", "south"))
        .contains("'coppice run finish stranded'");
    command("run finish stranded");

    assertThat(status("stranded").at("/finishedEarly/cause").asText()).isEqualTo("WITHDRAWAL");
    assertThat(status("cut-2").at("/finishedEarly/cause").asText()).isEqualTo("OPERATOR");
  }

  private static CommandRun asPartner(Machine site, Object... words) {
    String config = "--command-config=" + homeOf(site).file("relay.properties");
    return CommandRun.of(
        Stream.concat(Stream.of(words).map(Object::toString), Stream.of(config))
            .toArray(String[]::new));
  }

  private static void assertHeldBack(CommandRun command) {
    assertThat(command.exitCode()).as(command.toString()).isEqualTo(1);
    assertThat(command.out()).contains("Run cut was interrupted");
  }
}
