package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.RunRecords;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Await;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Three hospitals with 100 patients each. The operator starts from north's file, which has no
 * sailors.
 */
@Tag("modes")
@Order(3)
class StatisticsTest extends CoalitionStory {

  private static final String HEAD = "patient_id,age,cholesterol,work,label";

  private static List<String> patients(int site) {
    Random random = new Random(site);
    return IntStream.range(0, 100)
        .mapToObj(
            i ->
                "%d,%d,%d,%s,%s"
                    .formatted(
                        1000 * site + i,
                        (i < 20 * site + 20 ? 60 : 25) + random.nextInt(30),
                        (i < 20 * site + 20 ? 250 : 150) + random.nextInt(60),
                        i == 7 ? "mayor" : i % 2 == 0 ? "clerk" : site == 2 ? "sailor" : "nurse",
                        i < 20 * site + 20 ? "ill" : "well"))
        .toList();
  }

  @Test
  void smallPartnersTrainAndARepeatNeedsTheirYes() throws Exception {
    write(operator.file("north.csv"), HEAD, patients(0));
    startHost();
    found(HEAD, StatisticsTest::patients, "north", "east", "west");
    String options = "--run heart-1 --rounds 6 --data " + operator.file("north.csv");

    assertThat(start(options))
        .containsPattern("noisy histograms are verified: about [23]\\d\\d rows")
        .contains("32 neurons per layer");
    awaitEnd("heart-1");
    awaitEnd("heart-1-statistics");
    assertThat(status("heart-1").get("score").asDouble()).isGreaterThan(0.9);
    assertThat(List.copyOf(joins.values()).getLast().output())
        .contains("does not know these categories of work", "sailor (49)");
    assertThat(start(options + " --if-absent")).contains("already exists with this definition");
    assertThat(attempt("run start --from heart-1-statistics").err()).contains("has no model");

    aRepeatNeedsOneYes();
    anUnderstatedSensitivityGetsNothing();
    aRefusalStopsTheStart(joins.keySet().iterator().next());
  }

  private void aRepeatNeedsOneYes() throws Exception {
    Machine.Command again =
        operator.type(
            "coppice run start --run again --rounds 6 --data north.csv --pruning probe --set evaluation.every=1");
    for (Machine.Command join : joins.values()) {
      join.await("counts the same people again");
      join.answer("yes");
    }
    again.succeed();
    awaitEnd("again");
    assertThat(status("again").get("density").asDouble()).isLessThan(1);
  }

  private void anUnderstatedSensitivityGetsNothing() throws InterruptedException {
    EventLog log = openLog();
    TrainingRun forged = log.find(Optional.of("heart-1-statistics")).orElseThrow().definition();
    forged.setRunId("forged");
    forged.getUpdates().setSensitivity(1.0);
    RunDefinition run = log.define(forged, _ -> List.of(), _ -> {});

    Await.until(
        "all agents and keepers have refused",
        () -> refusals(log, run) == 6,
        () -> refusals(log, run) + " have");
    assertThat(log.state(run).agents()).isEmpty();
    assertThat(log.submissions(run, run.since())).isEmpty();
    for (String words : List.of("run status", "audit verify")) {
      CommandRun refused = attempt(words, "forged");
      assertThat(refused.exitCode()).isOne();
      assertThat(refused.toString()).contains("updates.sensitivity is 1.0");
    }
    assertThat(command("run list")).contains("refuse run forged");
    command("run finish forged");
    Await.until("the run has ended", () -> log.state(run).isOver(), () -> command("run list"));
  }

  private static long refusals(EventLog log, RunDefinition run) {
    RunRecords records = new RunRecords(log.serdes(), run, _ -> {});
    List<MetricEntry> metrics = new ArrayList<>();
    log.read(
        run, Topic.METRICS, run.since(), entry -> records.metric(entry).ifPresent(metrics::add));
    return metrics.stream()
        .filter(
            metric ->
                metric.getEvent() instanceof AgentAbsent absent
                    && absent.getReason() == AbsenceReason.DEFINITION)
        .count();
  }

  private void aRefusalStopsTheStart(Machine north) throws Exception {
    north.run("join", "--noise", "required");
    Machine.Command plain =
        operator.type("coppice run start --run plain --epsilon none --data north.csv");
    joins.get(north).await("You require differential privacy");
    joins.get(north).answer("no");

    plain.await("No training was started");
    awaitStatus("plain-statistics", "is finished");
  }
}
