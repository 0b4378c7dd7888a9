package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.audit.Owner;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.table.Outline;
import io.coppice.run.RunDefinition;
import io.coppice.run.privacy.Agreements;
import io.coppice.run.settings.Consent;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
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
    return new PrivacyDemand(new Owner(Consent.ANY, Agreements.to(partners)), List.of(keepers))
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
    IntFunction<Outline> ofClass =
        label ->
            new Outline(
                Dataset.ofBytes(
                    new Dataset.Shape(1, 1, 1, 12),
                    new byte[9],
                    IntStream.range(0, 9).map(_ -> label).toArray()));
    PrivacyDemand.checkReading(digits, ofClass.apply(1));
    assertThatThrownBy(() -> PrivacyDemand.checkReading(digits, ofClass.apply(11)))
        .hasMessageContainingAll("your class 11", "--definition " + Consent.digest(run));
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
      assertThat(new Owner(Consent.ANY, Agreements.to(known)).toRun(null, RunDefinition.of(run, 0)))
          .map(Owner.Objection::reason)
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
