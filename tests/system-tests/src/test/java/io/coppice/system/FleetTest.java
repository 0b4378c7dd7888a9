package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.system.Machine.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Follows docs/field.md with fewer devices. Nothing is typed on them; only a file is copied. */
@Tag("slow")
class FleetTest extends CoalitionStory {

  private static final List<String> DEVICES = List.of("a", "b", "c", "d", "e");

  private final List<Machine> fleet = new ArrayList<>();
  private Machine east;

  @Test
  void devicesJoinTrainAndSurviveAWithdrawal() throws IOException {
    startHost();
    operator.run("invite", "a", "b", "c", "d", "e");
    operator.run("invite", "--keeper", "east", "west");
    east = server("east-keeper");
    joins.get(east).answer("yes", "yes");
    fleet.add(server("west-keeper", "--partners", "fleet.json"));
    List<String> rows = Files.readAllLines(PATIENTS);
    for (String name : DEVICES) {
      int first = 1 + 110 * DEVICES.indexOf(name);
      fleet.add(hospital(name, Map.of()));
      write(
          fleet.getLast().file("readings.csv"), rows.getFirst(), rows.subList(first, first + 110));
      startJoin(
          fleet.getLast(),
          "readings.csv",
          "--partners fleet.json --no-keeper --quorum 3 --noise optional --trust-operator"
              .split(" "));
    }
    joins.get(east).await("Ready.");
    for (Machine device : fleet) {
      joins.get(device).await("Waiting for");
      String words =
          joins
              .get(device)
              .output()
              .replaceFirst("(?s).*The fingerprint of \\S+ is: ([a-z ]+).*", "$1");
      assertThat(joins.get(east).output()).contains(words);
    }
    distribute();
    fleet.forEach(device -> joins.get(device).await("Ready."));

    start("--run field-1 --rounds 40 --quorum 3 --data " + PATIENTS);
    awaitRound("field-1", 1);
    Machine captured = fleet.removeLast();
    joins.get(captured).kill();
    assertThat(operator.run("invite", "--withdraw", "e")).contains("Run field-2 is defined");
    awaitAbsent("field-2", "a", UNANSWERED);
    distribute("yes");

    awaitRound("field-2", 1);
    for (Machine device : fleet) {
      assertThat(homeOf(device).sets().agreed()).hasSize(2);
    }
    assertThat(joins.get(fleet.getLast()).output())
        .contains("You have said yes in advance", "keepers together can read your update");
  }

  private Machine server(String name, String... options) throws IOException {
    Machine server = hospital(name, Map.of());
    Stream<String> words = Stream.of("join", operator.file(name + ".invitation").toString());
    joins.put(
        server, server.start(Stream.concat(words, Stream.of(options)).toArray(String[]::new)));
    return server;
  }

  private void distribute(String... answers) throws IOException {
    Command writing = east.start("join", "--write-partners", "fleet.json");
    writing.answer(answers);
    assertThat(writing.succeed()).contains("will rely on east-keeper, west-keeper");
    for (Machine device : fleet) {
      Files.copy(
          east.file("fleet.json"), device.file("fleet.json"), StandardCopyOption.REPLACE_EXISTING);
    }
  }
}
