package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.system.Machine.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An operator knows the numbers of all patients, and wants their diagnoses. */
@Tag("slow")
class CuriousOperatorTest extends CoalitionStory {

  private static final String RADIUS =
      "{name: mean radius, kind: number, mean: 14, deviation: 3.5}";
  private static final List<String> NAMES = List.of("north", "east", "west");
  private static final int EACH = 125;

  private List<String> rows;

  /** East has 31 malignant tumours, and patient 480131. */
  @BeforeEach
  void firstDay() throws IOException {
    List<String> all = Files.readAllLines(PATIENTS);
    String head = "patient_id," + all.removeFirst();
    Collections.shuffle(all, new Random(1));
    Iterator<String> ill = all.stream().filter(row -> row.endsWith("malignant")).iterator();
    Iterator<String> well = all.stream().filter(row -> row.endsWith("benign")).iterator();
    int[] malignant = {12, 31, 56, 60};
    rows =
        IntStream.range(0, 4 * EACH)
            .mapToObj(
                i -> (480_000 + i) + "," + (i % EACH < malignant[i / EACH] ? ill : well).next())
            .toList();
    write(operator.file("test.csv"), head, rows.subList(3 * EACH, 4 * EACH));
    startHost();
    found(head, h -> rows.subList(h * EACH, (h + 1) * EACH), NAMES.toArray(String[]::new));
  }

  private void define(String run, String settings) throws IOException {
    String plain = "rounds: 1\nmodel: {network: logistic}\npruning: {policy: none}\n";
    start(
        "--run "
            + run
            + " --file "
            + Files.writeString(operator.file(run + ".yaml"), plain + settings));
  }

  private void awaitAll(String run, String reason) {
    NAMES.forEach(name -> awaitAbsent(run, name + "-agent", reason));
  }

  /** All look the same until their owners answer. */
  private void answerAll(String run, String answer) throws IOException {
    awaitAll(run, UNANSWERED);
    for (Command join : joins.values()) {
      join.await("Run " + run + " needs your consent");
      join.await("preprocesses them in a new way");
      join.answer(answer);
    }
  }

  private String asWords(String column, int position) {
    List<String> words =
        rows.stream().map(row -> "'" + row.split(",")[position] + "'").distinct().toList();
    return "training: {local-steps: 2, batch: 1000}\ndata: {label: class, classes: [benign, malignant], columns: [{name: %s, kind: category, values: %s}]}"
        .formatted(column, words);
  }

  @Test
  void noPatientGetsAWeight() throws Exception {
    define("people", asWords("patient_id", 0));
    answerAll("people", "yes");
    awaitAll("people", "the data are not ready");
    joins.values().forEach(join -> join.await("patient_id identifies people"));

    define("lab", asWords("mean area", 4));
    answerAll("lab", "yes");
    awaitEnd("lab");
    EventLog log = openLog();
    TrainingPlan run = TrainingPlans.find(log, Optional.of("lab")).orElseThrow();
    float[] before = run.initialParameters();
    float[] after = RunModels.after(0, log, run).orElseThrow().weights().dense();
    int other = run.dataSpec().inputs() - 1;
    assertThat(IntStream.rangeClosed(0, other).filter(word -> after[word] != before[word]))
        .containsExactly(other);
  }

  @Test
  @Tag("modes")
  void whoJoinsDoesNotTellWhereAPatientIs() throws IOException {
    joins.keySet().forEach(hospital -> hospital.run("join", "--max-epsilon", "8"));
    String noisy =
        "privacy: {epsilon: 1}\ndata: {label: %s, classes: ['%s', nobody], columns: ["
            + RADIUS
            + "]}";
    define("member", noisy.formatted("patient_id", 480_131));
    answerAll("member", "yes");
    awaitAll("member", "the data are not ready");

    // Two of them have no sample of these classes.
    define("lab", noisy.formatted("mean area", rows.get(131).split(",")[4]));
    answerAll("lab", "yes");
    awaitEnd("lab");
  }

  @Test
  @Tag("modes")
  void refusalsTellNoShareAndTheUsualRunsNeedNoQuestion() throws IOException {
    for (int share : new int[] {247, 249}) {
      define(
          "share-" + share,
          "data: {label: class, classes: [benign, nobody], left-out: 0.%d, columns: [%s]}"
              .formatted(share, RADIUS));
      answerAll("share-" + share, "no");
      awaitAll("share-" + share, "the owner has not agreed to this run's settings");
      command("run finish share-" + share);
    }
    start("--run usual-1 --rounds 1 --model logistic --data " + operator.file("test.csv"));
    awaitEnd("usual-1");

    // North becomes a service.
    Machine north = joins.keySet().iterator().next();
    joins.get(north).kill();

    reboot(north);
    define(
        "fewer", "data: {label: class, classes: [benign, malignant], columns: [" + RADIUS + "]}");
    awaitAll("fewer", UNANSWERED);
    start("--from usual-1");
    awaitEnd("usual-2");
    joins.get(north).await("The question is kept");
    joins.put(north, north.start("join"));
    answerAll("fewer", "yes");
    awaitEnd("fewer");
  }
}
