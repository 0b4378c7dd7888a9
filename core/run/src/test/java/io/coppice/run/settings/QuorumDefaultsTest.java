package io.coppice.run.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QuorumDefaultsTest {

  private static TrainingRun run(int partners) {
    return new Partners(IntStream.range(0, partners).mapToObj(p -> "p" + p).toArray(String[]::new))
        .makePrivate(Definitions.run("r"), new TreeMap<>())
        .build();
  }

  private static String usual(String key, TrainingRun run) {
    return Settings.find(key).orElseThrow().fallback().apply(run);
  }

  @ParameterizedTest
  @CsvSource({"3, true, 3,", "4, true, 3, 5m", "5, true, 4, 5m", "10, true, 7, 5m", "5, false, 5,"})
  void onlyNoiseAndAFourthPartnerAllowOutages(
      int partners, boolean hasNoise, int quorum, String patience) {
    TrainingRun run = hasNoise ? Partners.withNoise(run(partners), 8) : run(partners);
    assertThat(usual("privacy.quorum", run)).isEqualTo("" + quorum);
    run.getPrivacy().setQuorum(quorum);
    assertThat(usual(Settings.PATIENCE, run)).isEqualTo(patience);
  }

  @Test
  void readersRejectPatienceWithoutNoise() {
    TrainingRun run = run(5);
    run.getPrivacy().setPatienceMillis(1L);
    assertThat(DefinitionValidator.problems(run))
        .anyMatch(problem -> problem.key().equals(Settings.PATIENCE));
  }
}
