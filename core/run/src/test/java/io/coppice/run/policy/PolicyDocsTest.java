package io.coppice.run.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.example.RandomSparse;
import io.coppice.run.view.RunCosts;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares the pages on pruning policies with the code. */
class PolicyDocsTest {

  private static final Path MODULE = Path.of(System.getProperty("basedir", ""));

  @Test
  void docsHaveTheCompiledExample() throws IOException {
    String source =
        Files.readString(
            MODULE.resolve("src/test/java/io/coppice/run/policy/example/RandomSparse.java"));
    assertThat(Files.readString(Repository.file("docs/algorithms.md")))
        .contains("\n```java\n" + source + "```\n");
  }

  /** Slow only so that the quick tests pass while a new policy is being tried. */
  @Test
  @Tag("slow")
  void docsListEveryPolicy() throws IOException {
    assertThat(MaskPolicy.all())
        .filteredOn(policy -> !(policy instanceof RandomSparse))
        .allSatisfy(policy -> assertThat(docs()).contains("\n| `" + policy.name() + "` |"));
  }

  @Test
  void exampleKeepsTheDensity() {
    TrainingPlan run =
        PolicyRun.scheduled(PolicyRun.definition("random-sparse", 0.25), PolicyRun.layout(100, 20));
    RandomSparse policy = new RandomSparse();
    float[] parameters = new float[120];
    Mask initial = policy.initialMask(run, Weights.full(run.layout(), parameters));
    Mask next =
        policy.begin(run).decide(PolicyRun.round(run, 50, initial, parameters, null)).mask();
    assertThat(initial.keptPerLayer()).containsExactly(25, 5);
    assertThat(next.keptPerLayer()).containsExactly(25, 5);
    assertThat(next).isNotEqualTo(initial).isNotEqualTo(Mask.full(run.layout()));
  }

  /** A quarter of 4000 weights travels in each of 1000 rounds, at four bytes each. */
  @Test
  void exampleGetsAnExactForecast() {
    TrainingPlan run =
        PolicyRun.scheduled(PolicyRun.definition("random-sparse", 0.25), PolicyRun.layout(4000));

    assertThat(RunCosts.least(run, 1000, 1).agent().up()).isEqualTo(4e6);
    assertThat(RunCosts.most(run).agent().up()).isEqualTo(4e6);
  }

  private static String docs() throws IOException {
    return Files.readString(Repository.file("docs/policies.md"));
  }
}
