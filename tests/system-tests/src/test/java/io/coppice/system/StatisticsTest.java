package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** North does not measure cholesterol, and writes 0. The operator starts from its file. */
@Tag("modes")
@Order(3)
class StatisticsTest extends CoalitionStory {

  private static final String HEAD = "patient_id,age,cholesterol,work,label";
  private static final String QUESTION = "preprocesses your data in a new way";

  private static List<String> patients(int site) {
    Random random = new Random(site);
    return IntStream.range(0, 100)
        .mapToObj(
            i ->
                "%d,%d,%d,%s,%s"
                    .formatted(
                        1000 * site + i,
                        (i < 20 * site + 20 ? 60 : 25) + random.nextInt(30),
                        site == 0 ? 0 : (i < 20 * site + 20 ? 250 : 150) + random.nextInt(60),
                        i == 7 ? "mayor" : i % 2 == 0 ? "clerk" : site == 2 ? "=sailor" : "nurse",
                        i < 20 * site + 20 ? "ill" : "well"))
        .toList();
  }

  private String train(String options) {
    return start(options + " --rounds 1 --data " + operator.file("north.csv"));
  }

  @Test
  void allPartnersDecideAndOnlyLaterReadingsNeedAYes() throws Exception {
    write(operator.file("north.csv"), HEAD, patients(0));
    startHost();
    found(HEAD, StatisticsTest::patients, "north", "east", "west");
    Machine north = joins.keySet().iterator().next();

    assertThat(train("--run heart-1"))
        .contains("300 rows of 3 agents", "other agents have values in them: cholesterol.");
    awaitEnd("heart-1");
    awaitEnd("heart-1-statistics");
    assertThat(train("--run heart-1 --if-absent")).contains("already exists with this definition");
    assertThat(north.run("statistics", "--command-config", "north/relay.properties"))
        .containsPattern("ill +120 +0.4000")
        .doesNotContain("mayor");
    assertThat(north.file("heart-1-statistics.csv")).content().contains("work,'=sailor,50,");

    newStatisticsAreNoModel();
    newFiguresNeedAYes(north);
    soDoOtherFigures();
    oneOwnerCanRequireNoise(north);
  }

  private void newStatisticsAreNoModel() {
    assertThat(operator.run("statistics", "study", "--data", "north.csv"))
        .contains("300 rows", "not part of the statistics: patient_id");
    assertThat(command("result --out", operator.file("result")))
        .contains("Run heart-1 is verified");
    assertThat(attempt("run start --from study").err()).contains("has no model");
    assertThat(start("--from last")).contains("from run heart-1,").doesNotContain("statistics");
    awaitEnd("heart-2");
  }

  private void newFiguresNeedAYes(Machine north) throws IOException {
    List<String> more = Stream.concat(patients(0).stream(), patients(3).stream()).toList();
    write(north.file("patients.csv"), HEAD, more.subList(0, 110));
    joins.get(north).await("uses 100 of your 110 samples");
    assertThat(operator.run("statistics", "--data", "north.csv")).contains("300 rows");

    for (Machine hospital : joins.keySet()) {
      assertThat(joins.get(hospital).output()).doesNotContain(QUESTION);
      assertThat(homeOf(hospital).file("readings").toFile().listFiles())
          .as("the consent to a preprocessing that the partner has recomputed from the statistics")
          .anySatisfy(
              file -> assertThat(file).content().containsPattern("derivedFrom.*-statistics"));
    }
    write(north.file("patients.csv"), HEAD, more); // just before the run
    assertThat(train("--run grown")).contains("400 rows");
    for (Machine.Command join : joins.values()) {
      join.await("Run grown " + QUESTION);
      join.answer("yes");
    }
    awaitEnd("grown");
  }

  /** The operator runs honest statistics, and then defines something else. */
  private void soDoOtherFigures() throws IOException {
    train("--run crafted --set data.classes=[ill,well,rare]");
    for (Machine.Command join : joins.values()) {
      join.await("Run crafted " + QUESTION);
      join.answer("no");
    }
    command("run finish crafted");
  }

  private void oneOwnerCanRequireNoise(Machine north) throws Exception {
    north.run("join", "--noise", "required");
    Machine.Command exact =
        operator.type("coppice run start --run exact --epsilon none --data north.csv");
    joins.get(north).await("You require differential privacy");
    joins.get(north).answer("no");
    assertThat(exact.succeed())
        .containsPattern(absent("north-agent", "the owner's privacy terms"))
        .contains("from --data alone");
    awaitStatus("exact-statistics", "is finished");
    assertThat(command("run status exact-statistics")).contains("0 of 3 are done");
    assertThat(train("--run noisy --epsilon 8")).contains("The noisy histograms are verified");
  }
}
