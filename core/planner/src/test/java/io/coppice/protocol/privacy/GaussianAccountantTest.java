package io.coppice.protocol.privacy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.model.Mask;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plans;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.IntBuffer;
import java.security.KeyPair;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GaussianAccountantTest {

  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final int VALUES = 50_000;

  private static Overrides draft(String settings) {
    Overrides draft = new Overrides();
    Stream.of(settings.split(" ")).filter(setting -> !setting.isEmpty()).forEach(draft::set);
    return draft;
  }

  private static TrainingPlan run(String settings) {
    Overrides given = draft(settings);
    int agents = given.get(Settings.AGENTS).orElse(10);
    Facts.Members members =
        LocalPartners.of(
            IntStream.range(0, agents).mapToObj(a -> LocalPartners.agentId(a, agents)).toList(),
            IntStream.range(0, Math.min(agents, given.get(Settings.PARTNER_QUORUM).orElse(3)))
                .mapToObj(p -> "partner-" + (char) ('a' + p))
                .toList(),
            _ -> KEY);
    return TrainingPlan.of(
        given
            .with(Settings.PARTNERS, members.partners())
            .with(Settings.TRUSTED_KEYS, members.agents())
            .complete()
            .build(),
        0);
  }

  /** Each run is its rounds, and its noise as a multiple of what a record can add. */
  @ParameterizedTest
  @CsvSource({
    "1x10, 1e-5, 0.3407",
    "100x6, 1e-5, 8.0037",
    "100x37.5, 1e-5, 0.9943",
    "60x10.8, 1e-5, 2.9910",
    "1000x200, 1e-6, 0.6481",
    "30x50, 1e-5, 0.3762",
    "300x8, 1e-8, 14.0024",
    "60x14, 1e-5, 2.2322",
    "60x14 60x14, 1e-5, 3.3024",
    "60x40, 1e-5, 0.7004",
    "60x40 60x10, 1e-5, 3.3794",
    "60x40 60x10 20x25, 1e-5, 3.4752"
  })
  void agreesWithReferenceValues(String runs, double delta, double epsilon) {
    double cost =
        Stream.of(runs.split(" "))
            .map(run -> run.split("x"))
            .mapToDouble(
                run -> Double.parseDouble(run[0]) / Math.pow(Double.parseDouble(run[1]), 2))
            .sum();
    assertThat(GaussianAccountant.epsilon(cost, delta)).isCloseTo(epsilon, within(0.001));
  }

  @Test
  void figuresForPeopleNeverPromiseTooMuch() {
    assertThat(
            Stream.of(0.1, 0.85, 1.0, 3.0, 8.0, 8.01, 10.0)
                .map(GaussianAccountant::muSquared)
                .map(GaussianAccountant::epsilonText))
        .containsExactly("0.1", "0.85", "1", "3", "8", "8.1", "10");
    assertThat(GaussianAccountant.epsilonText(0)).isEqualTo("0");
    assertThat(GaussianAccountant.epsilon(1000 * GaussianAccountant.muSquared(8), 1e-5))
        .isBetween(1600.0, 1620.0);
  }

  @Test
  void epsilonIsAllThatItTakes() {
    TrainingRun run = run("privacy.epsilon=8").definition();
    assertThat(run.getRounds()).isEqualTo(50);
    assertThat(run.getPruning().getPolicy()).isEqualTo("none");

    assertThat(
            run("privacy.epsilon=8 model.network=mlp pruning.policy=units")
                .definition()
                .getTraining()
                .getServerOptimiser())
        .isEqualTo(ServerOptimiser.ADAM);
    assertThat(draft("privacy.epsilon=none").complete().getPrivacy()).isNull();
  }

  /** A version without the setting would neither limit records nor add noise. */
  @Test
  void whoOverlooksEpsilonStaysAway() {
    TrainingRun run = run("privacy.epsilon=8").definition();
    run.getPrivacy().setEpsilon(null);
    assertThat(DefinitionValidator.refusal(run).orElseThrow()).contains("it must be at least 50");
  }

  @ParameterizedTest
  @CsvSource({
    "privacy=false, needs a private run",
    "privacy.epsilon=0, from 0.1 to 10",
    "privacy.epsilon=NaN, from 0.1 to 10",
    "model.network=resnet18, Batch normalisation",
    "training.local-steps=2, a second step",
    "training.batch=50, one at a time",
    "training.learning-rate=1e-300, from 0.001 to 10",
    "privacy.range=1e300, 'to 100,000 times'"
  })
  void refusesWhatNoiseDoesNotCover(String setting, String sentence) {
    assertThatThrownBy(() -> run("privacy.epsilon=8 " + setting)).hasMessageContaining(sentence);
  }

  @ParameterizedTest
  @CsvSource({"0.1, 10000, 3", "0.1, 1, 3", "10, 100000, 10", "8, 50, 1000"})
  @Tag("slow")
  void sumsHaveRoomForAllNoiseAndUpdatesAreExact(double epsilon, int rounds, int agents) {
    TrainingPlan run =
        run(
            "privacy.epsilon=%s rounds=%d agents.expected=%d privacy.quorum=%d"
                .formatted(epsilon, rounds, agents, Math.min(10, agents)));
    double most = run.definition().getPrivacy().getRange() / FixedPoint.deltaUnit(run);
    double noise = GaussianAccountant.deviation(run, 0) * Math.sqrt(run.keepers().size());
    assertThat(most).isLessThanOrEqualTo(0x1p24);
    assertThat(agents * most + 7.99 * noise).isLessThan(0x1p30);
  }

  @Test
  void unitAndDeviationAreThoseOfTheProtocol() {
    TrainingPlan run = run("privacy.epsilon=8 agents.expected=3");
    assertThat(FixedPoint.deltaUnit(run)).isEqualTo(0x1p-17);
    assertThat(GaussianAccountant.deviation(run, 0)).isCloseTo(55_630.4, within(0.1));
  }

  /** In deviations. */
  private static double[] noise(TrainingPlan run, RunKeys keys, int round, int list, int shard) {
    IntBuffer numbers =
        new Unblinder(run, round, "partner-a", keys, null, ByteBuffer.allocate(4).putInt(0, list))
            .part(ShardKind.DELTA, shard, VALUES)
            .order(ByteOrder.LITTLE_ENDIAN)
            .asIntBuffer();
    double deviation = GaussianAccountant.deviation(run, round);
    return IntStream.range(0, VALUES).mapToDouble(i -> numbers.get(i) / deviation).toArray();
  }

  private static double meanProduct(double[] one, double[] other) {
    return IntStream.range(0, VALUES).mapToDouble(i -> one[i] * other[i]).sum() / VALUES;
  }

  /** The bounds are more than six standard errors wide. */
  @Test
  void noiseIsNormalAndRepeatsOnlyForTheSameSum() {
    TrainingPlan run = run("privacy.epsilon=3");
    RunKeys keys = RunKeys.create();
    double[] first = noise(run, keys, 0, 0, 0);
    assertThat(noise(run, keys, 0, 0, 0)).isEqualTo(first);
    assertThat(Arrays.stream(first).sum() / VALUES).isCloseTo(0, within(0.03));
    assertThat(Arrays.stream(first).filter(x -> Math.abs(x) > 2).count()).isBetween(1975L, 2575L);
    assertThat(
            List.of(
                noise(run, keys, 1, 0, 0),
                noise(run, keys, 0, 1, 0),
                noise(run, keys, 0, 0, 1),
                noise(run, RunKeys.create(), 0, 0, 0),
                noise(run("privacy.epsilon=1"), keys, 0, 0, 0)))
        .allSatisfy(
            other -> {
              assertThat(meanProduct(other, other)).isCloseTo(1, within(0.04));
              assertThat(meanProduct(first, other)).isCloseTo(0, within(0.03));
            });
  }

  private static TrainingRun next(TrainingPlan earlier, String settings) {
    // With a new class, the steps are those of a first run.
    return Plans.define(
        draft(settings),
        Plans.after(earlier, Mask.full(earlier.layout()), List.of("new"))
            .with(LocalPartners.of(3, _ -> KEY)));
  }

  @Test
  void aSeriesKeepsAddsOrDropsItsNoise() {
    TrainingPlan noisy = run("privacy.epsilon=3 rounds=20");
    TrainingPlan bare = run("privacy=true rounds=20 training.batch=30");
    assertThat(next(noisy, "").getPrivacy().getEpsilon()).isEqualTo(3);
    assertThat(next(noisy, "").getTraining()).isEqualTo(noisy.definition().getTraining());
    assertThat(next(bare, "privacy.epsilon=3").getTraining())
        .isEqualTo(noisy.definition().getTraining());
    assertThat(next(noisy, "privacy.epsilon=none training.batch=30").getTraining())
        .isEqualTo(bare.definition().getTraining());
  }

  private static TrainingPlan named(String id, String settings, String from) {
    TrainingPlan run = run(settings);
    TrainingRun.Builder named = TrainingRun.newBuilder(run.definition()).setRunId(id);
    if (from != null) {
      named.setModel(
          new ModelDefinition(
              List.of(),
              null,
              new EarlierRound(from, 0, ByteBuffer.allocate(32)),
              true,
              List.of(),
              null,
              null));
    }
    return TestRecords.withLayout(named.build(), run.layout());
  }

  @Test
  void sentencesCoverTheWholeSeries() {
    TrainingPlan first = named("t-1", "privacy=true", null);
    TrainingPlan second = named("t-2", "privacy.epsilon=8", "t-1");
    TrainingPlan third = named("t-3", "privacy.epsilon=8", "t-2");
    assertThat(PrivacyGuarantee.of(first, List::of).promise()).isEmpty();
    assertThat(String.join(" ", PrivacyGuarantee.of(third, () -> List.of(first, second)).ofModel()))
        .contains(
            "epsilon 12.3,",
            "at most 89 % of the time",
            "Records of t-1 are not protected.",
            "together: t-2, t-3.");
    assertThat(String.join(" ", PrivacyGuarantee.of(third, List::of).promise()))
        .contains(
            "(epsilon 8, delta 1e-5)",
            "at most 80 % of the time",
            "The earlier run t-2 is not counted");
  }
}
