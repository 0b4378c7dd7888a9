package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.system.Machine.Command;
import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Follows docs/sensors.md, from the files of three sites to a compiled C function. */
@Tag("guides")
class SensorsGuideTest extends CoalitionStory {

  private static final String PAGE = "docs/sensors.md";
  private static final int CYCLES = 120;

  /** Feeds the guide's function with an engine that has 20 cycles left. */
  private static final String MAIN =
      """
      #include <stdio.h>
      int main(void) {
        float left = 0;
        for (int cycle = 1; cycle <= 100; cycle++) {
          float wear = cycle / 120.0f, row[] = {cycle, 640 + 4 * wear, 555 - 3 * wear};
          left = remaining_cycles(row);
        }
        printf("%f", left);
      }
      """;

  private final Random random = new Random(1);
  private int engines;

  @Test
  void threeSitesTrainAModelThatRunsAsC() throws IOException {
    writeEngines(operator.file("test.csv"), 4);
    Machine east = site("east");
    try (Guide guide = new Guide(PAGE)) {
      ShownOutput.in(PAGE, "of one engine").assertPrinted(east.shell(guide.next("data check")));
      east.shell(guide.next("--write-schema"));
      Files.copy(east.file("sensors/data.yaml"), operator.file("schema.yaml"));
      operator.type(guide.next("fl.example.org", address)).await("Ctrl-C ends it");
      operator.shell(guide.next("invite"));
      Files.copy(operator.file("east.invitation"), east.file("east.invitation"));
      Command join = east.type(guide.next("join"));
      joins.put(east, join);
      startJoin(site("north"), "sensors");
      startJoin(site("west"), "sensors");
      for (Command partner : joins.values()) {
        partner.answer("yes", "yes", "yes"); // no people, the same words, and consent
      }
      joins.values().forEach(partner -> partner.await("Ready."));

      String started = operator.shell(guide.next("run start"));
      ShownOutput.in(PAGE, "is finished").assertPrinted(started);
      assertThat(started).contains("conv1d").doesNotContain("Warning", "people");
      join.await("Against alone");
      ShownOutput.in(PAGE, "kB up").assertPrinted(join.output());
      assertThat(join.output())
          .contains("Traffic of run engines-1")
          .doesNotContain("Do runs need differential privacy?", "neurons", "five people");

      ShownOutput.in(PAGE, "of flash").assertPrinted(east.shell(guide.next("model export")));
    }
    Files.writeString(east.file("main.c"), block("c") + MAIN);
    assertThat(Double.parseDouble(east.shell("cc main.c engines.c -o main && ./main").strip()))
        .isBetween(10.0, 30.0);

    assertThat(operator.shell("coppice run start --from last --dry-run"))
        .as("retraining cuts the test data in the same way")
        .contains("(76 samples)");
  }

  private Machine site(String name) throws IOException {
    Machine site = hospital(name, Map.of());
    Files.writeString(
        Files.createDirectory(site.file("sensors")).resolve("data.yaml"), block("yaml"));
    writeEngines(site.file("sensors/train.csv"), 8);
    writeEngines(site.file("sensors/test.csv"), 3);
    return site;
  }

  private void writeEngines(Path file, int count) throws IOException {
    List<String> rows = new ArrayList<>();
    for (int e = 0; e < count; e++, engines++) {
      for (int cycle = 1; cycle <= CYCLES; cycle++) {
        double wear = (double) cycle / CYCLES;
        rows.add(
            String.format(
                Locale.ROOT,
                "%d,%d,%.2f,%.2f,%d",
                engines,
                cycle + 7 * e, // engines have run for different times before
                640 + 4 * wear + random.nextGaussian(0, 0.5),
                555 - 3 * wear + random.nextGaussian(0, 0.5),
                CYCLES - cycle));
      }
    }
    write(file, "engine,cycle,temperature,pressure,remaining", rows);
  }

  private static String block(String language) throws IOException {
    return Files.readString(Repository.file(PAGE))
        .split("```" + language + "\n")[1]
        .split("```")[0];
  }
}
