package io.coppice.run.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.Setting;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.Optional;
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

  private static <T> String defaultValue(Setting<T> setting, TrainingRun run) {
    return Optional.ofNullable(setting.fallback().apply(run))
        .map(setting.type().writer())
        .orElse(null);
  }

  @ParameterizedTest
  @CsvSource({"3, true, 3,", "4, true, 3, 5m", "5, true, 4, 5m", "10, true, 7, 5m", "5, false, 5,"})
  void onlyNoiseAndAFourthPartnerAllowOutages(
      int partners, boolean hasNoise, int quorum, String patience) {
    TrainingRun run = hasNoise ? Partners.withNoise(run(partners), 8) : run(partners);
    assertThat(defaultValue(Settings.PARTNER_QUORUM, run)).isEqualTo("" + quorum);
    run.getPrivacy().setQuorum(quorum);
    assertThat(defaultValue(Settings.PARTNER_PATIENCE, run)).isEqualTo(patience);
  }

  @Test
  void readersRejectAKeeperWithoutDataAsTheThirdPartner() {
    Partners members = new Partners("a", "b", "x-keeper");
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    members.known().forEach((name, key) -> agents.put(name + "-agent", key));

    assertThat(
            DefinitionValidator.problems(members.makePrivate(Definitions.run("r"), agents).build())
                .toString())
        .contains("at most the number of partners, 2", "x-keeper is a keeper without data");
  }

  @Test
  void readersRejectAQuorumForExactSumsWithoutNoise() {
    TrainingRun run = run(4);
    run.getEncoding().setAggregate(TensorEncoding.INT64);

    assertThat(DefinitionValidator.problems(run))
        .anyMatch(problem -> problem.setting().equals(Settings.PARTNER_QUORUM));
  }
}
