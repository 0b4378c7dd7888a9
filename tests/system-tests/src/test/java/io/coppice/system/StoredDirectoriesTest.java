package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.relay.Coalition;
import io.coppice.system.Machine.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A coalition continues in its {@linkplain StoredDirectories stored directories}. No file is
 * edited: the programs get a clock of that time, and a proxy leads the stored address to a free
 * port.
 */
@Tag("slow")
class StoredDirectoriesTest extends CoalitionStory {

  /**
   * The invitation is still valid, and a third run of the series is no longer suspiciously soon.
   */
  private static final Instant TWELVE_DAYS_LATER = Instant.parse("2027-01-20T12:00:00Z");

  private static final String SEAL_OF_MONTH_1 =
      "975146c4653a90075c57b2552a0db624c273f364eaeac1511728d3122e218307";

  private static final int STORED_PORT = 28443;
  private static final String PASSWORD = "clinic:secret";

  @Test
  void aCoalitionContinuesWhereItStopped() throws Exception {
    StoredDirectories.unpack(directory);
    Duration skew = Duration.between(Instant.now(), TWELVE_DAYS_LATER);
    Map<String, String> clock =
        Map.of(
            "JAVA_TOOL_OPTIONS",
            SkewedClock.argument(directory, skew),
            "COPPICE_CLASS_ARCHIVES",
            "no");
    operator = new Machine(directory.resolve("operator"), COPPICE, clock);
    // The Java in the partners' archive cannot load the agent that sets the clock.
    Machine north = hospital("north", COPPICE, clock);
    Machine east = hospital("east", COPPICE, clock);
    Machine west = hospital("west", COPPICE, clock);
    List<String> heldOut = homeOf(north).lines("held-out.txt");

    try (TestProxy proxy = new TestProxy(STORED_PORT, port, PASSWORD)) {
      String way = "--proxy=http://" + PASSWORD + "@localhost:" + proxy.port();
      operator.start("host", "--port=" + port, "--http-port=0").await("Ctrl-C ends it");
      for (Machine hospital : List.of(north, east, west)) {
        joins.put(hospital, hospital.start("join", "--data=data", way));
        joins.get(hospital).detach(); // as in a service, a question would halt its run
      }

      awaitEnd("month-2");
      finishedRunsVerifyAndExport(north);

      operator.run("run", "start", "--run=month-3", "--from=month-2", "--rounds=2");
      awaitEnd("month-3");
      assertThat(command("run status month-3")).contains("validation error");
      assertThat(homeOf(north).lines("held-out.txt")).hasSize(61).isEqualTo(heldOut);
      assertThat(joins.get(north).output()).doesNotContain("[y/N]");

      joins.get(east).await("You stay out of run refused: you have said no to it.");
      assertThat(command("run status refused")).contains("east-agent does not take part");
      assertThat(status("refused").get("closedRounds").asInt()).isZero();

      operator.shell(
          "coppice run start --run again --from noisy --epsilon 1 --data test.csv --accept-unprotected");
      joins.get(north).await("Run again uses 0 of your 400 people");
      joins.get(west).await("Run again waits: you have not raised your limit for epsilon to 8.");

      // The batches are secret, so two more rounds may also make the model worse.
      joins.get(north).await("model of month-2.");
      awaitChoice(north, "month-3");
      assertThat(modelAt(north, "series/month-1")).matches("month-[23].*");
      assertThat(modelAt(north, "current")).startsWith("noisy");

      joins.get(west).kill();
      Files.delete(homeOf(west).file("budget.txt"));
      Command restarted = west.start("join", "--data=data", way);
      restarted.detach();
      theUnusedInvitationWorks(way);
      restarted.await("budget.txt is missing, so nobody knows what is spent");
    }
  }

  private static String modelAt(Machine hospital, String link) throws IOException {
    return homeOf(hospital).file(link).toRealPath().getFileName().toString();
  }

  private void finishedRunsVerifyAndExport(Machine partner) {
    for (String run : List.of("noisy-statistics", "noisy", "month-1-statistics", "month-1")) {
      command("audit verify", run);
    }
    Path bundle = directory.resolve("bundle");
    command("audit export month-1 --out", bundle);
    Path model = directory.resolve("month-1.onnx");
    command("model export month-1 --out", model);
    CommandRun verdict = CommandRun.of("audit", "verify", "--bundle=" + bundle, "--model=" + model);
    assertThat(verdict.exitCode()).as(verdict.toString()).isZero();
    assertThat(verdict.out()).contains(SEAL_OF_MONTH_1);
    command("audit verify month-1 --model", homeOf(partner).file("models/month-1/model.onnx"));
  }

  private void theUnusedInvitationWorks(String way) throws IOException {
    Command join =
        hospital("south", Map.of())
            .start("join", "south.invitation", "--data=data", "--noise=optional", way);
    join.await("Did you hear the same words");
    assertThat(Coalition.in(operator.file("coalition")).partners().find("south"))
        .hasValueSatisfying(south -> assertThat(south.agent()).isPresent());
  }
}
