package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Signatures;
import java.security.KeyPair;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Four partners, of whom some decline to run a keeper, and a keeper without data. */
class CoalitionDefaultsTest {

  private static final KeyPair KEY = Signatures.newKeyPair();

  private static Facts coalition(String... declining) {
    Facts.Members local =
        LocalPartners.of(
            List.of("p", "q", "r", "s"), List.of("a", "b", "c", "d", "x-keeper"), _ -> KEY);
    Map<String, NoiseTerms> terms = new TreeMap<>();
    NoiseTerms declines = new NoiseTerms(NoiseTerms.Need.OPTIONAL, 8, 0, false, false);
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

  @Test
  void warnsOfAQuorumThatSparesNobody() {
    assertThat(
            RunPlanner.plan(new Overrides().set("privacy.quorum=3"), coalition())
                .diagnostics()
                .toString())
        .contains("any outage still stops the run");
  }
}
