package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** If a default counted as a deviation, owners would be asked about every honest run. */
class RecipeTest {

  private static final KeyPair KEY = Signatures.newKeyPair();

  private static Overrides given() {
    return new Overrides().set("privacy=true").set("agents.expected=3");
  }

  private static TrainingPlan define(Overrides draft) {
    return TrainingPlan.of(LocalPartners.join(draft, _ -> KEY).complete().build(), 0);
  }

  private static void assertNoDeviation(Overrides draft) {
    assertNoDeviation(define(draft));
  }

  private static void assertNoDeviation(TrainingPlan run) {
    assertThat(Recipe.deviations(run)).isEmpty();

    for (List<String> added : List.of(List.<String>of(), List.of("new-class"))) {
      if (added.isEmpty() || run.dataSpec().target().isEmpty()) {
        TrainingRun next = Plans.define(given(), Plans.after(run, Mask.full(run.layout()), added));
        assertThat(Recipe.deviations(TrainingPlan.of(next, 0))).isEmpty();
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"2, ''", "3, ''", "8, ''", "12, ''", "400, predict: number", "2, window: 4"})
  @Tag("slow")
  void theDefaultsForATableOfAnySizeAreNone(int labels, String options, @TempDir Path directory)
      throws IOException {
    Files.writeString(directory.resolve("data.yaml"), options);
    Stream<String> rows =
        IntStream.range(0, 400)
            .mapToObj(
                i ->
                    "%d.5,%s,%d"
                        .formatted(37 * i % 101, "xyz".charAt(i % 3), i * i % 401 % labels));
    Path table =
        Files.write(
            directory.resolve("t.csv"), Stream.concat(Stream.of("a,b,label"), rows).toList());
    Dataset data = Datasets.open(table, Split.TRAIN).labelled();
    for (int ofAgent : new int[] {50, 150, 999, 3000, 19_999, 1_000_000}) {
      RunDraft draft =
          new RunDraft(LocalPartners.join(given(), _ -> KEY), Plans.of(data, data.spec()));
      DataDefaults.choose(draft);
      TrainingDefaults.choose(draft, data, 3 * ofAgent, ofAgent);
      PolicyChoice.choose(draft);
      assertNoDeviation(TrainingPlan.of(new DefinitionBuilder(draft).build(), 0));
    }
  }

  @Test
  void theDefaultsForImagesAreNone() {
    assertNoDeviation(given());
    assertNoDeviation(given().set("model.input=[3,32,32]"));
    assertThat(Recipe.deviations(define(given().set("model.network=mlp"))))
        .containsExactly(entry("model.network", "mlp"));
  }

  @Test
  void theOperatorCannotWidenTheFirstLayerThroughTheData() {
    Overrides linear = given().set("model.network=mlp");
    assertNoDeviation(linear.set("model.input=[1,8,8]"));
    assertThat(
            Recipe.deviations(
                define(given().set("model.network=mlp").set("model.input=[3,8,512]"))))
        .containsExactly(entry("model.network", "mlp"));

    String column =
        "data.columns=[{name: age, kind: number, ramps: {knots: %s, means: %s, deviation: 9}}]"
            .formatted(
                IntStream.rangeClosed(0, 100).boxed().toList(), Collections.nCopies(100, 0.5));
    assertThat(Recipe.deviations(define(given().set("data.classes=[a, b]").set(column))))
        .containsEntry("data.columns.ramps", "100");
  }
}
