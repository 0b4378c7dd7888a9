package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.consent.Agreements;
import io.coppice.consent.ConsentPolicy;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.table.ExpectedSchema;
import io.coppice.learning.statistics.StatisticsQuery;
import io.coppice.run.RunDefinition;
import io.coppice.run.draft.RunDraft;
import io.coppice.run.settings.Consent;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PrivacyDemandTest {

  private final Partners partners = new Partners("east", "north", "west");
  private final TrainingRun run =
      partners
          .makePrivate(
              Definitions.run("r"),
              new TreeMap<>(Map.of("a", Signatures.encode(Signatures.newKeyPair().getPublic()))))
          .build();

  private static String refusal(
      TrainingRun run, Map<String, ByteBuffer> partners, String... keepers) {
    return new PrivacyDemand(
            new ConsentPolicy(Consent.ANY, Agreements.to(partners)), List.of(keepers))
        .refusal(run)
        .orElse("");
  }

  @Test
  void aPrivateRunOfKnownPartnersIsTaken() {
    assertThat(refusal(run, partners.known())).isEmpty();
    assertThat(refusal(run, partners.known(), "north", "west")).isEmpty();
  }

  @Test
  void anUnusualReadingNeedsTheDigest() {
    RunDefinition digits = RunDefinition.of(run, 0);
    IntFunction<ExpectedSchema> ofClass =
        label ->
            new ExpectedSchema(
                Dataset.ofBytes(
                    new Dataset.Shape(1, 1, 1, 12),
                    new byte[9],
                    IntStream.range(0, 9).map(_ -> label).toArray()));
    PrivacyDemand.checkReading(digits, ofClass.apply(1));
    assertThatThrownBy(() -> PrivacyDemand.checkReading(digits, ofClass.apply(11)))
        .hasMessageContainingAll("your class 11", "--definition " + Consent.digest(run));
  }

  private static RunDefinition statistics(String id) {
    DataSpec spec =
        new DataSpec(
            Optional.of("label"),
            List.of("ill", "well"),
            null,
            List.of(new Feature.Category("work", List.of("*"))),
            null,
            null,
            null,
            null,
            null,
            null);
    return RunDefinition.of(
        new RunDraft().statistics(new StatisticsQuery(spec)).complete().setRunId(id).build(), 0);
  }

  @Test
  void statisticsMustBeNamed() {
    List<String> named = List.of("r", "r-statistics");
    PrivacyDemand.checkStatistics(RunDefinition.of(run, 0), List.of());
    PrivacyDemand.checkStatistics(statistics("r-statistics"), named);
    assertThatThrownBy(
            () -> PrivacyDemand.checkStatistics(statistics("r-statistics"), List.of("r")))
        .hasMessageContaining("add it to --run");
    assertThatThrownBy(() -> PrivacyDemand.checkStatistics(statistics("r-statistics-2"), named))
        .hasMessageContaining("add it to --run");
  }

  @Test
  void withoutADemandARunAllowsStatisticsOnceBeforeIt() {
    RunDefinition first = statistics("r-statistics");
    RunDefinition second = statistics("r-statistics-2");
    List<RunDefinition> both = List.of(first, second, statistics("other-statistics"));
    assertThat(AgentService.isOnlyAttempt(first, "r", List.of(first), _ -> false)).isTrue();
    assertThat(AgentService.isOnlyAttempt(second, "r", both, first::equals)).isTrue();
    assertThat(AgentService.isOnlyAttempt(second, "r", both, _ -> false)).isFalse();
    List<RunDefinition> late = List.of(RunDefinition.of(run, 0), first);
    assertThat(AgentService.isOnlyAttempt(first, "r", late, _ -> true)).isFalse();
  }

  @Test
  void anOpenRunIsNot() {
    assertThat(refusal(Definitions.run("r").build(), partners.known()))
        .startsWith("Run r is open: everybody could read this agent's updates;");
  }

  @Test
  void norIsOneWithAnotherSetOfPartners() throws InterruptedException {
    for (String other : List.of("west", "south")) { // another key; one partner has left
      Map<String, ByteBuffer> known = partners.known();
      known.put(other, Signatures.encode(Signatures.newKeyPair().getPublic()));
      assertThat(
              new ConsentPolicy(Consent.ANY, Agreements.to(known))
                  .toRun(null, RunDefinition.of(run, 0)))
          .map(ConsentPolicy.Objection::reason)
          .contains(AbsenceReason.DECLINED);
    }
  }

  @Test
  void norIsOneWithoutTheOwnKeeper() {
    run.getPrivacy().setKeepers(List.of("east", "west"));
    assertThat(refusal(run, partners.known(), "north"))
        .isEqualTo("Run r has no keeper north, which this agent demands.");
  }
}
