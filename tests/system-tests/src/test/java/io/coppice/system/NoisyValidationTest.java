package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.Validity;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A good and a bad month with noise, and without the operator's test data. */
@Tag("learning")
class NoisyValidationTest extends CoalitionStory {

  private static final String HEAD = "age,crp,label";

  /** So many that the noise of a score is below 0.01. */
  private static List<String> patients(int seed, int shift) {
    Random random = new Random(seed);
    return random
        .doubles(10_000, 20, 80)
        .mapToObj(
            age ->
                "%s,%s,%s"
                    .formatted(
                        (float) age,
                        random.nextFloat(),
                        (float) random.nextGaussian(age + shift, 5)))
        .toList();
  }

  @Test
  void shiftedNumbersAtOnePartnerHoldTheModelBack() throws Exception {
    write(operator.file("test.csv"), HEAD, patients(9, 0).subList(0, 300));
    startHost();
    found(HEAD, site -> patients(site, 0), "north", "east", "west");
    Machine north = List.copyOf(joins.keySet()).getFirst();
    Machine west = List.copyOf(joins.keySet()).getLast();
    start(
        "--run month-1 --epsilon 3.5 --rounds 12 --set shard-values=1000 --data "
            + operator.file("test.csv"));
    awaitEnd("month-1");
    assertThat(command("run status month-1")).contains("epsilon 3.5 of 3.5 is spent");
    Files.delete(operator.file("test.csv"));

    start("--from last --rounds 3");
    awaitChoice(north, "month-2");
    assertThat(status("month-2").has("warning")).as(command("run status")).isFalse();
    assertThat(command("run watch month-2"))
        .containsPattern("validation error 0\\.[0-3]\\d+ ± 0\\.0");
    assertThat(north.file("north/models/month-2")).exists();
    Path current = north.file("north/current").toRealPath();

    write(west.file("patients.csv"), HEAD, patients(4, 60));
    start("--from last --rounds 3");
    awaitChoice(north, "month-3");
    assertThat(status("month-3").path("warning").asText()).contains("validation error rose");
    assertThat(joins.get(north).output()).contains("month-3 has failed the partners' validation");
    assertThat(north.file("north/current").toRealPath()).isEqualTo(current);

    inventScore("month-3", 2);
    assertThat(command("run watch month-3"))
        .contains("validation error 0.050 ± 0.010 (as reported)");
    assertThat(command("result month-3 --out " + operator.file("result")))
        .contains("validation error rose")
        .doesNotContain("0.050 ± 0.010", "(as reported)");
    assertThat(operator.file("result/model.onnx.card.json"))
        .content()
        .doesNotContain("0.050 ± 0.010");
  }

  private void inventScore(String id, int round) throws InterruptedException {
    EventLog log = openLog();
    TrainingPlan run = TrainingPlans.find(log, Optional.of(id)).orElseThrow();
    try (TransactionalWriter writer = log.writer("invented", run.id())) {
      writer.begin();
      writer.sendMetric(log.serdes(), new RoundValidated(round, 0.05, 0.005, 1.0, Validity.VALID));
      writer.commit();
    }
  }
}
