package io.coppice.audit.bundle;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Digests;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.Topic;
import io.coppice.testing.Repository;
import io.coppice.testing.Tools;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the audit guide's recipe for readers who do not trust Coppice. */
@Tag("slow")
class OtherToolsTest {

  /** The system's Python, because Debian's package installs Avro there. */
  private static final String PYTHON = "/usr/bin/python3";

  @Test
  void theRecipeShowsEveryDigestInFull() throws Exception {
    Tools.need(
        Files.exists(Path.of(PYTHON))
            && new ProcessBuilder(PYTHON, "-c", "import avro").start().waitFor() == 0,
        "python3-avro");
    String guide = Files.readString(Repository.file("docs/audit.md"));
    String recipe = guide.replaceFirst("(?s).*?```python\n(.*?)```.*", "$1");
    List<String> shown = new ArrayList<>();
    try (Stream<Path> bundles =
        Files.list(Repository.file("core/audit/src/test/resources/bundles"))) {
      for (Path bundle : bundles.toList()) {
        shown.addAll(assertShowsDigests(recipe, bundle));
      }
    }

    assertThat(shown)
        .as("digests with a zero byte, at which Avro C cuts them")
        .anyMatch(line -> line.matches("\\S+ (..)*00.*"));
  }

  private static List<String> assertShowsDigests(String recipe, Path bundle) throws Exception {
    List<String> expected = new ArrayList<>();
    try (BundleEvidence evidence = BundleEvidence.open(bundle)) {
      TrainingPlan run = evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
      evidence.forEach(
          run,
          Topic.ROUNDS,
          LedgerEntry.class,
          (_, entry) -> {
            if (entry.getEvent() instanceof RoundClosed closed) {
              expected.add(closed.getRound() + " " + Digests.hex(closed.getDigest()));
            }
          });
      expected.add("seal " + evidence.manifest().head().digest());
    }

    Process python =
        new ProcessBuilder(PYTHON, "-c", recipe, bundle.toString())
            .redirectErrorStream(true)
            .start();

    assertThat(new String(python.getInputStream().readAllBytes(), UTF_8).lines())
        .containsExactlyElementsOf(expected);
    return expected;
  }
}
