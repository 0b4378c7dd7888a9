package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A good and a bad month, which only the partners' held-out rows can tell apart. */
@Tag("modes")
@Order(3)
class ValidationTest extends CoalitionStory {

  private static final String HEAD = "age,crp,label";

  /** The age gives the label, with a wide gap between the two groups. */
  private static List<String> patients(int seed, boolean isNumber, boolean isWrong) {
    Random random = new Random(seed);
    return IntStream.range(0, 1500)
        .mapToObj(
            i -> {
              double age = 25 + 35 * (i % 2) + 20 * random.nextDouble();
              String label =
                  isNumber
                      ? String.valueOf(age + random.nextGaussian(0, 3) + (isWrong ? 50 : 0))
                      : (i % 2 == 1) != isWrong ? "ill" : "well";
              return (float) age + "," + random.nextFloat() + "," + label;
            })
        .toList();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void wrongLabelsAtOnePartnerHoldTheModelBack(boolean isNumber) throws IOException {
    write(operator.file("test.csv"), HEAD, patients(9, isNumber, false));
    startHost();
    found(HEAD, site -> patients(site, isNumber, false), "north", "east", "west");
    Machine north = List.copyOf(joins.keySet()).getFirst();
    Machine west = List.copyOf(joins.keySet()).getLast();
    start("--run month-1 --rounds 6 --set model.width=32 --data " + operator.file("test.csv"));
    awaitEnd("month-1");
    Files.delete(operator.file("test.csv"));

    write(west.file("patients.csv"), HEAD, patients(3, isNumber, false));
    start("--from last");
    awaitChoice(north, "month-2");
    assertThat(status("month-2").has("warning")).as(command("run status")).isFalse();
    assertThat(status("month-2").at("/validation/error").asDouble(1)).isLessThan(0.2);
    assertThat(command("run watch month-2"))
        .containsPattern("round 0 .*: validation error .*, width 32");
    assertThat(north.file("north/models/month-2")).exists();
    Path current = north.file("north/current").toRealPath();

    write(west.file("patients.csv"), HEAD, patients(4, isNumber, true));
    start("--from last");
    awaitChoice(north, "month-3");
    assertThat(status("month-3").path("warning").asText()).contains("validation error rose");
    // The partner's own score may also doubt the model, and is then named as the reason.
    assertThat(joins.get(north).output())
        .contains("month-3: The partners' validation error rose")
        .containsPattern("because month-3 (has failed the partners' validation|may be ruined)");
    assertThat(north.file("north/current").toRealPath()).isEqualTo(current);
    assertThat(start("--from last --dry-run")).contains("Continues from run month-2");
  }
}
