package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An operator without rows trains on diagnosis codes, from the schema of one partner. */
@Tag("modes")
class SchemaTest extends CoalitionStory {

  /** Every other code means a readmission, so their order tells nothing. */
  private static List<String> patients(int site) {
    Random random = new Random(site);
    return random
        .ints(3000, 400, 430)
        .mapToObj(
            code ->
                random.nextFloat(20, 90) + "," + code + (code % 2 == 0 ? ",home" : ",readmitted"))
        .toList();
  }

  @Test
  void aMistakeInTheSchemaStopsARunAndSoDoesAWithdrawal() throws IOException {
    startHost();
    found("age,icd9,label", SchemaTest::patients, "north", "east", "west");
    Path schema =
        Files.writeString(
            operator.file("schema.yaml"),
            """
            origin: public
            schema:
              age: {kind: number, range: [0, 120], unit: years}
              label: {kind: category, values: [home, readmited]}
            """);
    String typed =
        "run start --run stay-1 --epsilon 7 --rounds 10 --schema %s --coalition %s"
            .formatted(schema, operator.file("coalition"));
    CommandRun stopped = attempt(typed);
    assertThat(stopped.exitCode()).isOne();
    assertThat(stopped.err()).contains("stops before training", "class readmited");

    Machine north = joins.keySet().iterator().next();
    joins.get(north).await("It expects age in years");
    north.run("join", "--withdraw");
    joins.get(north).await("no run uses your data any more");
    assertThat(command(typed, "--accept-mismatch")).doesNotContain("statistics-2");
    joins.get(north).await("You stay out of run stay-1: you have withdrawn");
    assertThat(status("stay-1").get("closedRounds").asInt()).isZero();

    north.start("join").answer("yes");
    awaitEnd("stay-1");
  }

  @Test
  void partnersReachAScoredModelWithNoise() throws IOException {
    startHost();
    found("age,icd9,label", SchemaTest::patients, "north", "east", "west");
    Machine north = joins.keySet().iterator().next();
    assertThat(
            CommandRun.of("data", "check", north.file("patients.csv").toString(), "--write-schema")
                .out())
        .contains("before you share it");
    Path schema = Files.copy(north.file("data.yaml"), operator.file("schema.yaml"));
    String typed =
        "run start --run stay-1 --epsilon 7 --rounds 20 --schema "
            + schema
            + " --coalition "
            + operator.file("coalition");

    CommandRun refused = attempt(typed);
    assertThat(refused.exitCode()).isOne();
    assertThat(refused.out() + refused.err())
        .contains("get no privacy guarantee", "--accept-unprotected");
    Path printed =
        Files.writeString(
            operator.file("run.yaml"),
            CommandRun.of("data", "check", north.file("patients.csv").toString(), "--definition")
                .out());
    assertThat(attempt(typed.replace("--schema " + schema, "--file " + printed)).out())
        .contains(printed + " get no privacy guarantee");
    assertThat(attempt("run list").out()).doesNotContain("stay-1");

    command(typed, "--accept-unprotected");
    awaitEnd("stay-1");
    awaitChoice(north, "stay-1");
    assertThat(status("stay-1").at("/validation/error").asDouble(1)).isLessThan(0.7);
    assertThat(north.file("north/current/model.onnx")).exists();
    assertThat(command(typed, "--if-absent"))
        .contains("already exists")
        .doesNotContain("no privacy guarantee");
  }
}
