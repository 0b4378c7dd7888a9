package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.consent.ConsentDecision.Ask;
import io.coppice.consent.ConsentDecision.Join;
import io.coppice.consent.ConsentDecision.Refuse;
import io.coppice.data.Feature;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.LogData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Histograms before a training without noise, against an operator who wants to average their noise.
 */
class FreeHistogramsTest {

  private Clinic clinic;

  @BeforeEach
  void join(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "");
    clinic.home.rememberNoise(false);
  }

  private ConsentDecision send(TrainingPlan run, int keepersKey) {
    KeeperKeys keys = new KeeperKeys(ByteBuffer.allocate(4).putInt(0, keepersKey), null, null);
    return clinic
        .consent()
        .decide(
            run,
            new RunFacts.Update(
                0, run.keepers().stream().collect(Collectors.toMap(name -> name, _ -> keys))));
  }

  private TrainingPlan give(TrainingPlan run) {
    clinic.decide(run).enforce();
    send(run, 1).enforce();
    return run;
  }

  private double spent() {
    return clinic.consent().noiseTerms(Set.of(), false).spent();
  }

  @Test
  void theFirstAreFreeAndEachRepeatNeedsAYes() {
    clinic.home.remember(PartnerFiles.ANY_RECIPE, true);
    assertThat(give(clinic.histograms("first")).hasDifferentialPrivacy()).isTrue();

    TrainingPlan second = clinic.histograms("second");
    assertThat(clinic.decide(second, "first")).isInstanceOf(Ask.class);
    assertThat(send(second, 1)).isInstanceOf(Refuse.class);
    clinic.answer(second, true);
    give(second);

    assertThat(clinic.decide(clinic.histograms("third"))).isInstanceOf(Ask.class);
    assertThat(spent()).isZero();
  }

  @Test
  void otherCellsAreARepeatToo() {
    TrainingPlan first = give(clinic.histograms("first"));
    TrainingRun probe = TrainingRun.newBuilder(first.definition()).build();
    probe.setData(
        LogData.write(
            first.dataSpec().withColumns(List.of(Feature.Number.ofRange("lab", 37.4, 37.6)))));

    assertThat(clinic.decide(clinic.define("probe", probe))).isInstanceOf(Ask.class);
  }

  @Test
  void aReplayWithFreshNoiseGetsNoUpdate() {
    TrainingPlan run = give(clinic.histograms("first"));
    give(run); // after a restart, with the same keepers

    assertThat(send(run, 2)).isInstanceOf(Refuse.class);
  }

  @Test
  void twoRunsAtOnceGetOneUpdate() {
    TrainingPlan first = clinic.histograms("first");
    TrainingPlan second = clinic.histograms("second");
    clinic.decide(first).enforce();

    assertThat(clinic.decide(second)).isInstanceOf(Ask.class);
    assertThat(clinic.decide(second, "first"))
        .as("the first ended unused")
        .isInstanceOf(Join.class);
    assertThat(send(first, 1)).isInstanceOf(Refuse.class);
  }

  @Test
  void onlyANewCohortIsCountedAgain() throws IOException {
    give(clinic.histograms("first"));
    clinic.decide(clinic.run("training")).enforce();

    clinic.export(IntStream.range(0, 249), 0);
    assertThat(clinic.decide(clinic.histograms("early"))).isInstanceOf(Ask.class);
    clinic.export(IntStream.range(0, 250), 0);
    give(clinic.histograms("grown"));
    assertThat(clinic.decide(clinic.histograms("again"))).isInstanceOf(Ask.class);
  }

  @Test
  void anOwnerWhoRequiresNoisePaysEvenAfterAnException() {
    clinic.home.rememberNoise(true);
    TrainingPlan run = clinic.histograms("first");
    assertThat(clinic.decide(run)).isInstanceOf(Ask.class);
    clinic.answer(run, true);
    give(run);

    assertThat(spent()).isEqualTo(GaussianAccountant.muSquared(run.definition()));
  }

  @Test
  void aNoToTheirCostTakesBackTheException() {
    clinic.home.rememberLimit("1 always");
    TrainingPlan run = clinic.histograms("a-statistics");
    for (boolean answer : List.of(true, false)) {
      assertThat(clinic.decide(run)).isInstanceOf(Ask.class);
      clinic.answer(run, answer);
    }

    assertThat(clinic.decide(clinic.run("a"))).isInstanceOf(Ask.class);
  }

  @Test
  void lessNoiseIsNeverFree() {
    TrainingRun run = clinic.histograms("first").definition();
    run.getPrivacy().setEpsilon(10.0);
    assertThat(clinic.decide(clinic.define("first", run))).isInstanceOf(Ask.class);

    run.getPrivacy().setEpsilon(null);
    assertThat(DefinitionValidator.fault(run).orElseThrow()).contains("needs privacy.epsilon");
  }
}
