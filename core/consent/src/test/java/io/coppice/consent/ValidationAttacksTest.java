package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.Dataset;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An operator compares the validation sums of runs, and chooses their definitions. */
@Tag("slow")
class ValidationAttacksTest {

  private Clinic clinic;

  @BeforeEach
  void join(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "");
    clinic.home.rememberNoise(false);
  }

  private AgentData prepare(IntStream people, String... settings) throws IOException {
    clinic.export(people, 0);
    TrainingPlan run = clinic.run("any", settings);
    return clinic.data().chooser().samplesFor(run).preprocess(run);
  }

  private static Set<String> names(Dataset data) {
    return IntStream.range(0, data.size())
        .mapToObj(i -> data.cell(i, "patient"))
        .collect(Collectors.toSet());
  }

  private static Set<String> heldOut(AgentData data) {
    return names(data.holdOut().orElseThrow());
  }

  @Test
  void noDefinitionMovesAPersonToTheOtherSide() throws IOException {
    AgentData first = prepare(IntStream.range(0, 3000));
    assertThat(heldOut(first))
        .hasSizeBetween(200, 400)
        .doesNotContainAnyElementsOf(names(first.train()));
    assertThat(
            heldOut(
                prepare(
                    IntStream.range(0, 3000),
                    "seed=7",
                    "data.columns=[{name: lab, kind: number, mean: 50, deviation: 30}]")))
        .isEqualTo(heldOut(first));
    assertThat(heldOut(prepare(IntStream.range(0, 6000))))
        .containsAll(heldOut(first))
        .hasSizeGreaterThan(450)
        .doesNotContainAnyElementsOf(names(first.train()));
  }

  @Test
  void eachPartnerHasASecretOfItsOwn(@TempDir Path other) throws IOException {
    Set<String> here = heldOut(prepare(IntStream.range(0, 1000)));
    clinic = new Clinic(other, "");
    assertThat(heldOut(prepare(IntStream.range(0, 1000)))).isNotEqualTo(here);
  }

  /** About 15 of 150 new people are held out. The difference of two sums would be their error. */
  @Test
  void fewNewPeopleTrainButDoNotValidateYet() throws IOException {
    AgentData first = prepare(IntStream.range(0, 1000));
    AgentData second = prepare(IntStream.range(0, 1150));
    assertThat(second.train().size()).isGreaterThan(first.train().size() + 50);
    assertThat(heldOut(second)).isEqualTo(heldOut(first));
  }

  @Test
  void anErasedPersonLeavesWith49Others() throws IOException {
    Set<String> before = heldOut(prepare(IntStream.range(0, 3000)));
    String erased = before.iterator().next();
    assertThat(heldOut(prepare(IntStream.range(0, 3000).filter(i -> !erased.equals("P" + i)))))
        .hasSize(before.size() - 50)
        .isSubsetOf(before)
        .doesNotContain(erased);
  }

  @Test
  void fourHeldOutPeopleDoNotShowTheirLabel() throws IOException {
    Set<String> otherIll =
        heldOut(prepare(IntStream.range(0, 3000))).stream()
            .filter(name -> Integer.parseInt(name.substring(1)) % 3 == 0)
            .skip(4)
            .collect(Collectors.toSet());
    assertThat(prepare(IntStream.range(0, 3000).filter(i -> !otherIll.contains("P" + i))).holdOut())
        .isEmpty();
  }

  /** Only three of these people share each value in the file. */
  @Test
  void fivePeopleShareEachHeldOutValue() throws IOException {
    AgentData data = prepare(IntStream.range(0, 303));
    List<String> trained = inputs(data.train());
    assertThat(inputs(data.holdOut().orElseThrow()))
        .allMatch(row -> Collections.frequency(trained, row) >= 5);
  }

  private static List<String> inputs(Dataset data) {
    float[] row = new float[data.sampleSize()];
    return IntStream.range(0, data.size())
        .mapToObj(
            i -> {
              data.copySample(i, row, 0);
              return Arrays.toString(row);
            })
        .toList();
  }

  @Test
  void peopleWhoTrainedASmallTableNeverValidate() throws IOException {
    AgentData small = prepare(IntStream.range(0, 299));
    assertThat(small.holdOut()).isEmpty();
    assertThat(small.train().size()).isEqualTo(299);
    assertThat(heldOut(prepare(IntStream.range(0, 3000))))
        .doesNotContainAnyElementsOf(names(small.train()));
  }

  @Test
  void threeHundredPeopleAreEnough() throws IOException {
    assertThat(heldOut(prepare(IntStream.range(0, 300)))).hasSizeBetween(56, 100);
  }

  @Test
  void aDamagedRuleIsNotDrawnAgain() {
    clinic.home.write(PartnerFiles.SPLIT, "{}");
    assertThatThrownBy(() -> prepare(IntStream.range(0, 400)))
        .hasMessageContaining("held-out.json is damaged");
  }
}
