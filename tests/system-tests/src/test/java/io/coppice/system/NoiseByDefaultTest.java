package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.system.Machine.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three hospitals with 150 patients each press Enter when they are asked about noise. */
@Tag("slow")
@Order(3)
class NoiseByDefaultTest extends CoalitionStory {

  private static final List<String> NAMES = List.of("north", "east", "west");

  private String head;
  private List<String> rows;

  private void firstDay(String dataOptions) throws IOException {
    List<String> all = Files.readAllLines(PATIENTS);
    head = "patient_id," + all.removeFirst();
    Collections.shuffle(all, new Random(1));
    rows = IntStream.range(0, all.size()).mapToObj(i -> "P" + i + "," + all.get(i)).toList();
    write(operator.file("test.csv"), head, rows.subList(0, 99));
    startHost();
    operator.run("invite", "north", "east", "west");
    for (String name : NAMES) {
      Machine hospital = hospital(name, Map.of());
      int end = rows.size() - 150 * joins.size();
      write(hospital.file("patients.csv"), head, rows.subList(end - 150, end));
      Files.writeString(hospital.file("data.yaml"), dataOptions);
      startJoin(hospital, "patients.csv").answer("", "yes", "yes");
    }
    joins.values().forEach(join -> join.await("Ready."));
  }

  /** Types the command that follows a line of a refusal. */
  private Command follow(Command refused, String line) {
    assertThat(refused.exitCode()).as(refused.output()).isOne();
    List<String> wayOn =
        refused.output().lines().dropWhile(printed -> !printed.contains(line)).toList();
    assertThat(wayOn).as(refused.output()).isNotEmpty();
    return operator.type(wayOn.get(1));
  }

  private void answerAll(String question, String answer) throws IOException {
    for (Command join : joins.values()) {
      join.await(question);
      join.answer(answer);
    }
  }

  private void assertQuestions(int each) {
    assertThat(joins.values())
        .allSatisfy(
            join ->
                assertThat(join.output().lines().filter(line -> line.matches(".*\\[./.]")))
                    .hasSize(each));
  }

  @Test
  void screensLeadToAFirstAndASecondModel() throws Exception {
    firstDay("");
    Command refused =
        operator.type("coppice run start --run tumours-1 --data test.csv --accept-unprotected");
    assertThat(follow(refused, "all of the remaining budget").succeed())
        .contains("This includes the statistics", "allow 1 run like this one");
    assertThat(refused.output()).contains("people are too few", "No training was started");
    awaitEnd("tumours-1");
    awaitEnd("tumours-1-statistics-2");
    assertThat(joins.values())
        .allSatisfy(join -> assertThat(join.output()).doesNotContain("will not become"));
    assertThat(command("result tumours-1 --out", operator.file("first")))
        .containsPattern("AUC (0\\.9[5-9]|1)")
        .contains("Trained with differential privacy");
    assertQuestions(3);

    follow(operator.type("coppice run start --from last"), "beyond the budget").succeed();
    answerAll("Your limit is 8, and this run would exceed it", "yes");
    awaitEnd("tumours-2");
    assertThat(command("result tumours-2 --out", operator.file("second")))
        .containsPattern("AUC (0\\.9[5-9]|1)");
    // Under noise, the initial model may stay the best, and an audit refers that to the first run.
    command("model export tumours-2 --round 24 --out", operator.file("model.onnx"));
    String check = "audit verify --model " + operator.file("model.onnx");
    assertThat(command(check))
        .contains("model.onnx is verified")
        .doesNotContain("guarantee in the file");
    assertThat(
            CommandRun.output(
                (Object[]) (check + " --bundle " + operator.file("second/proof")).split(" ")))
        .contains(
            "model.onnx is verified",
            "Not proved: the privacy guarantee in the file",
            "The file claims: ");
    assertQuestions(4);
    assertThat(joins.values())
        .allSatisfy(
            join ->
                assertThat(join.output())
                    .containsOnlyOnce(
                        "Joining run tumours-1, which trains on your data, with differential privacy")
                    .containsOnlyOnce("as one record")
                    .doesNotContain("Python", " MB", "is finished", "readings/"));

    // One large step on a wide network gives most rows away.
    Files.writeString(
        operator.file("probe.yaml"),
        """
        rounds: 1
        model: {network: mlp}
        training: {local-steps: 1, batch: 5000}
        pruning: {policy: none}
        privacy: {epsilon: none}
        data: {label: class, classes: [benign, malignant], columns: [{name: mean radius, kind: number, mean: 14, deviation: 3.5}]}
        """);
    start("--run probe --file " + operator.file("probe.yaml"));
    answerAll("Do you make an exception for this run?", "");
    NAMES.forEach(name -> awaitAbsent("probe", name + "-agent", "the owner's privacy terms"));
    assertThat(command("run status probe")).contains("0 of 1");
  }

  @Test
  @Tag("modes")
  void oneAnswerAllowsAModelWithoutNoise() throws Exception {
    firstDay("");
    Command refused =
        operator.type("coppice run start --run tumours-1 --data test.csv --people 450");
    Command started = follow(refused, "Without noise");
    answerAll("Do you make an exception for these statistics, and for one training", "yes");
    assertThat(started.succeed()).contains("readers of the log may rebuild rows");
    awaitEnd("tumours-1");
    assertQuestions(4);
  }

  @Test
  @Tag("modes")
  void newPeopleBringTheirOwnBudget() throws Exception {
    firstDay("identifier: patient_id");
    assertThat(start("--run month-1 --epsilon 8 --rounds 2 --data " + operator.file("test.csv")))
        .contains("Each person can be in 1 run like this one");
    awaitEnd("month-1");

    Machine north = joins.keySet().iterator().next();
    List<String> grown = Files.readAllLines(north.file("patients.csv"));
    grown.addAll(rows.subList(99, 119));
    Files.write(north.file("patients.csv"), grown);
    reboot(north);
    joins.get(north).await("Ready.");
    start("--from last --rounds 2");
    awaitEnd("month-2");
    joins.get(north).await("Run month-2 uses 20 of your 170 people");
  }
}
