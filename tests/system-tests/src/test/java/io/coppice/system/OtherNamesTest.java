package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.ShownOutput;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A partner's export has other names. It mends that in data.yaml, while the others wait. */
@Tag("modes")
class OtherNamesTest extends CoalitionStory {

  private static final String HEAD = "age,sex,crp,label";

  private static List<String> patients(int site) {
    Random random = new Random(site);
    return IntStream.range(0, 120)
        .mapToObj(
            i ->
                "%d,%s,%d,%s"
                    .formatted(
                        (i % 3 == 0 ? 60 : 25) + random.nextInt(30),
                        i % 2 == 0 ? "f" : "m",
                        200 + random.nextInt(900),
                        i % 3 == 0 ? "ill" : "well"))
        .toList();
  }

  private static void append(Machine hospital, String line) throws IOException {
    Files.writeString(
        hospital.file("data.yaml"),
        line + "\n",
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
  }

  @Test
  void aPartnerPastesTheLinesThatItIsShown() throws IOException {
    write(operator.file("test.csv"), HEAD, patients(9));
    startHost();
    found(HEAD, OtherNamesTest::patients, "north", "east", "west");
    Machine north = joins.keySet().iterator().next();
    Machine.Command join = joins.get(north);
    write(
        north.file("patients.csv"),
        "age,gender,label",
        patients(0).stream()
            .map(row -> row.replaceFirst("\\d+,ill", "1").replaceFirst("\\d+,well", "0"))
            .toList());
    Machine east = List.copyOf(joins.keySet()).get(1);
    Machine.Command west = List.copyOf(joins.values()).getLast();
    joins.get(east).kill();

    Machine.Command training =
        operator.start("run", "start", "--run", "stay-1", "--data", "test.csv");
    join.await("'columns: {gender: sex, YOUR_TITLE: crp}'");
    join.await("The other partners wait for you: run stay-1-statistics");
    west.await("has not begun, because it waits for east, north.");
    reboot(east);
    awaitStatus("stay-1-statistics", "It waits for north;");
    ShownOutput.in("docs/troubleshooting.md", "It waits for")
        .varying("tumours-2", "clinic-c")
        .assertPrinted(command("run status stay-1-statistics"));
    west.await("has not begun, because it waits for north.");
    assertThat(west.output()).containsOnlyOnce("waits for east, north.");
    append(north, "columns: {gender: sex}\nmissing: [crp]");
    join.await("There is no class");
    append(north, "classes: {0: well, 1: ill}");
    training.await("from 3 agents");
    training.await("run watch");
    awaitEnd("stay-1");
    awaitChoice(north, "stay-1");

    Files.writeString(north.file("today.csv"), "gender,age\nf,85\nm,26\n");
    assertThat(north.run("predict", "--data", "today.csv"))
        .containsPattern("1,ill,")
        .containsPattern("2,well,");

    Files.writeString(
        north.file("data.yaml"),
        "columns: {gender: sex}\nmissing: [crp]\nclasses: {0: ill, 1: well}");
    start("--from last --rounds 1");
    join.await("\nWarning: Are your labels swapped?");
    join.await("'classes: {0: well, 1: ill}' in");
    awaitEnd("stay-2");
    assertThat(operator.output() + command("run status")).doesNotContain("gender", "swapped");
  }
}
