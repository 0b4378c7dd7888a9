package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Mask;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.security.KeyPair;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Four partners, of whom some decline to run a keeper, and a keeper without data. */
class CoalitionDefaultsTest {

  private static final KeyPair KEY = Signatures.newKeyPair();

  private static Facts coalition(String... declining) {
    return coalition(List.of("x-keeper"), declining);
  }

  private static Facts coalition(List<String> servers, String... declining) {
    Facts.Members local =
        LocalPartners.of(
            List.of("p", "q", "r", "s"),
            Stream.concat(Stream.of("a", "b", "c", "d"), servers.stream()).toList(),
            _ -> KEY);
    Map<String, NoiseTerms> terms = new TreeMap<>();
    NoiseTerms declines = new NoiseTerms(NoiseTerms.Need.OPTIONAL, 8, 0, false, false, Set.of());
    Stream.of(declining)
        .forEach(name -> terms.put(name, NoiseTerms.parse(declines.text()).orElseThrow()));
    return Facts.of(Purpose.OPERATOR)
        .with(new Facts.Members(local.partners(), local.agents(), List.of(), terms));
  }

  private static TrainingPlan plan(Facts facts, String... settings) {
    Overrides given = new Overrides();
    Stream.of(settings).forEach(given::set);
    return TrainingPlan.of(Plans.define(given, facts), 0);
  }

  @Test
  void keepersAreThoseWhoHaveNotDeclined() {
    assertThat(plan(coalition("b", "d")).keepers()).containsExactly("a", "c", "x-keeper");
    assertThatThrownBy(() -> plan(coalition("b"), "privacy.keepers=a,b"))
        .hasMessageContaining("names b, who runs no keeper");
    assertThatThrownBy(() -> plan(coalition("a", "b", "c", "d")))
        .hasMessageContaining("needs 2 keepers, but the coalition has 1");
  }

  @Test
  void aQuorumIsNoDefaultButRetrainingKeepsIt() {
    assertThat(plan(coalition("d")).leastPartners(1)).isEqualTo(4);

    TrainingPlan first = plan(coalition("d"), "privacy.quorum=3");
    Facts later = coalition("d").with(Plans.after(first).previous().orElseThrow());
    assertThat(plan(later).leastPartners(1)).isEqualTo(3);
    assertThat(plan(later, "privacy.quorum=4").needsAllPartners()).isTrue();
  }

  @Test
  void aKeeperWithoutDataNeverReplacesAnAbsentOne() {
    assertThat(plan(coalition("d"), "privacy.epsilon=3").mayLackKeepers()).isFalse();
  }

  private static TrainingPlan conv2(String settings) {
    return plan(coalition("d"), ("model.network=conv2 rounds=8 " + settings).split(" "));
  }

  private static String deadline(TrainingPlan run) {
    return Settings.DEADLINE.text(run.definition()).orElseThrow();
  }

  /** The facts after a run that has left one of 200 weights. */
  private static Facts afterPruning(TrainingPlan first) {
    float[] weights = new float[first.layout().size()];
    for (int i = 0; i < weights.length; i += 200) {
      weights[i] = 1;
    }
    Mask mask = Mask.ofNonZero(first.layout(), weights);
    return coalition("d").with(Plans.after(first, mask, List.of()).previous().orElseThrow());
  }

  @ParameterizedTest
  @CsvSource({
    "privacy.quorum=3 pruning.policy=none, 1h",
    "privacy.quorum=3 pruning.density=0.006 pruning.policy=magnitude, 1h",
    "privacy.quorum=3 pruning.density=0.006, 2m",
    "privacy.quorum=3 max-traffic=5MB, 2m",
    "privacy.quorum=3 pruning.density=0.006 training.local-steps=400, 2m",
    "pruning.density=0.006 training.local-steps=400, 18m",
    "privacy.epsilon=8 pruning.density=0.006, 11m"
  })
  void theDeadlineFollowsTheLargestRound(String settings, String deadline) {
    assertThat(deadline(conv2(settings))).isEqualTo(deadline);
  }

  @Test
  void retrainingInheritsOnlyADeadlineThatTheOperatorHasChosen() {
    String settings = "privacy.quorum=3 pruning.density=0.005 pruning.policy=magnitude";
    TrainingPlan first = conv2(settings);
    TrainingRun rest = Plans.define(Continuation.rest(first, 6, _ -> {}), afterPruning(first));

    assertThat(deadline(plan(afterPruning(first)))).isEqualTo("1m");
    assertThat(deadline(TrainingPlan.of(rest, 0))).isEqualTo("1m");
    assertThat(deadline(plan(afterPruning(conv2(settings + " agents.deadline=20m")))))
        .isEqualTo("20m");
  }

  @Test
  void thePatienceOfARunWithNoiseShrinksWithItsDeadline() {
    TrainingPlan first = conv2("privacy.epsilon=3 pruning.density=0.005 pruning.policy=magnitude");

    assertThat(first.patience()).contains(Duration.ofHours(1));
    assertThat(plan(afterPruning(first), "privacy.epsilon=3").patience())
        .contains(Duration.ofMinutes(11));
  }

  @Test
  void aTrafficLimitIsForThePartnerThatPaysMost() {
    List<String> servers = List.of("x-keeper", "y-keeper");
    Overrides given = new Overrides().set("rounds=8").set("max-traffic=2MB");
    Plan devices = RunPlanner.plan(given, coalition(servers, "a", "b", "c", "d"));
    Plan mixed = RunPlanner.plan(given, coalition(servers, "b", "c", "d"));

    assertThat(RunCosts.most(TrainingPlan.of(devices.definition(), 0)).agent().total())
        .isBetween(1.7e6, 2e6);
    assertThat(devices.diagnostics().toString())
        .contains("Each partner will send", "keepers without data. Each will send")
        .doesNotContain("A partner with a keeper");
    assertThat(RunCosts.most(TrainingPlan.of(mixed.definition(), 0)).keeper().total())
        .isBetween(1.7e6, 2e6);
    assertThat(mixed.diagnostics().toString()).contains("A partner with a keeper will send");
  }

  @Test
  void warnsOfAQuorumThatSparesNobody() {
    assertThat(
            RunPlanner.plan(new Overrides().set("privacy.quorum=3"), coalition())
                .diagnostics()
                .toString())
        .contains("any outage still stops the run");
  }
}
