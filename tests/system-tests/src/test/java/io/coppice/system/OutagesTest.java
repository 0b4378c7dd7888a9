package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.fasterxml.jackson.databind.JsonNode;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.testing.Await;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Five partners train with noise, and come and go. Nobody gives the run a command. */
@Tag("crashes")
@Order(3)
class OutagesTest extends CoalitionStory {

  private static final String HEAD = "age,crp,pulse,weight,label";
  private static final String[] NAMES = {"centre", "east", "north", "south", "west"};
  private static final String QUICK = " --set agents.deadline=3s --set privacy.patience=4s";

  private static List<String> patients(int site) {
    Random random = new Random(site);
    return IntStream.range(0, 1200)
        .mapToObj(
            i -> {
              int ill = i % 2;
              return "%d,%d,%d,%d,%s"
                  .formatted(
                      Math.round(50 + 14 * ill + 10 * random.nextGaussian()),
                      Math.round(300 + 70 * ill + 50 * random.nextGaussian()),
                      Math.round(70 + 9 * random.nextGaussian()),
                      Math.round(80 + 12 * random.nextGaussian()),
                      ill == 1 ? "ill" : "well");
            })
        .toList();
  }

  @Test
  void oneIsLateAndAnotherLeavesBeforeItIsThere() throws IOException {
    startHost();
    found(HEAD, OutagesTest::patients, NAMES);
    joins.get(partner("west")).kill();

    assertThat(train("stay", " --rounds 30"))
        .contains("people from 4 agents", "If 4 of the 5 partners are there");
    awaitRound("stay", 1);
    joins.get(partner("east")).kill();
    awaitStatus("stay", "It waits for east;");
    reboot(partner("west"));

    awaitEnd("stay");
    assertThat(command("run watch stay"))
        .contains("From round 0, the run trains without west.")
        .contains("is dropped, because east did not unblind its sum in time.")
        .contains("the run trains without east.");
    assertThat(command("audit verify stay"))
        .containsPattern("east in \\d+ of \\d+ \\(rounds .*west in \\d+ of");
    assertThat(command("result stay --out", operator.file("result"))).contains("Dropped rounds");
    String dropped =
        command("run watch stay").replaceFirst("(?s).*?Round (\\d+) is dropped.*", "$1");
    assertThat(command("audit explain stay --round", dropped)).contains("its sum was dropped");
    reboot(partner("east"));
    for (Machine hospital : joins.keySet()) {
      awaitModel(hospital, "stay");
    }
  }

  @Test
  void killedAndLateProcessesAndAKilledHost() throws Exception {
    Machine.Command host = startHostProcess();
    operator.run("invite", NAMES[0], NAMES[1], NAMES[2], NAMES[3], NAMES[4]);
    for (int site = 0; site < NAMES.length; site++) {
      Machine hospital = hospital(NAMES[site], Map.of());
      if (List.of("east", "west").contains(NAMES[site])) {
        hospital.useProcesses();
      }
      write(hospital.file("patients.csv"), HEAD, patients(site));
      join(hospital);
    }
    joins.values().forEach(join -> join.await("Ready."));
    String options = " --pruning units --set pruning.reconfigure-every=2";
    train("calm", options);
    awaitEnd("calm");

    joins.get(partner("east")).signal("STOP");
    start("--run missed --rounds 2 --epsilon 1 --data " + operator.file("test.csv") + QUICK);
    awaitEnd("missed");
    joins.get(partner("east")).signal("CONT");
    awaitChoice(partner("east"), "missed"); // although it has never seen that run open

    train("stormy", options);
    awaitRound("stormy", 2);
    joins.get(partner("east")).signal("STOP");
    awaitStatus("stormy", "east is away");
    joins.get(partner("east")).signal("CONT");
    Await.until("east is back", () -> !status("stormy").get("missing").has("east"), () -> "");
    awaitRound("stormy", Math.max(10, status("stormy").get("closedRounds").asInt() + 2));
    joins.remove(partner("west")).kill();
    awaitStatus("stormy", "west is away");
    host.kill();
    startHostProcess();

    awaitEnd("stormy");
    JsonNode calm = status("calm");
    JsonNode stormy = status("stormy");
    System.out.printf("%s%n%s%n", calm, stormy);
    assertThat(stormy.get("closedRounds")).isEqualTo(calm.get("closedRounds"));
    assertThat(stormy.get("density").asDouble())
        .isLessThan(0.6)
        .isCloseTo(calm.get("density").asDouble(), within(0.05));
    assertThat(stormy.get("score").asDouble())
        .isCloseTo(calm.get("score").asDouble(), within(0.03));
    for (Machine hospital : joins.keySet()) {
      awaitModel(hospital, "stormy");
    }
  }

  private Machine partner(String name) {
    return joins.keySet().stream()
        .filter(machine -> machine.file("").endsWith(name))
        .findAny()
        .orElseThrow();
  }

  private String train(String run, String options) throws IOException {
    write(operator.file("test.csv"), HEAD, patients(9));
    return start(
        "--run " + run + " --epsilon 5 --data " + operator.file("test.csv") + QUICK + options);
  }

  /** The partner uses the run's model, and has paid no more than was announced. */
  private void awaitModel(Machine hospital, String run) {
    awaitChoice(hospital, run);
    assertThat(joins.get(hospital).output()).contains("is now the common model of " + run);
    double spent =
        homeOf(hospital).lines("budget.txt").stream()
            .filter(line -> line.startsWith(run))
            .map(line -> line.split(" "))
            .mapToDouble(words -> Double.parseDouble(words[3]) * Long.parseLong(words[4]))
            .sum();
    assertThat(spent).isPositive().isLessThanOrEqualTo(GaussianAccountant.muSquared(5));
  }
}
