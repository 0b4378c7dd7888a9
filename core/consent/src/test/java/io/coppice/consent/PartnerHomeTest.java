package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.run.relay.Invitation;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PartnerHomeTest {

  @TempDir private Path directory;

  private static Partner partner(String name) {
    return new Partner(name, Signatures.encode(Signatures.newKeyPair().getPublic()));
  }

  @Test
  void anAnswerHoldsForExactlyOneSetOfKeys() throws IOException {
    PartnerHome home = new PartnerHome("a", directory);
    PartnerSets sets = new PartnerSets(home);
    Partner a = partner("a");
    Partner b = partner("b");
    Partner c = partner("c");
    sets.add(PartnerSets.YES, Set.of(a, b));
    home.remember(PartnerHome.CONSENT, true);
    Files.delete(home.file("sets.txt")); // earlier versions had only partners.txt

    sets.add(PartnerSets.NO, Set.of(a, c));
    assertThat(sets.knows(c)).isFalse();
    sets.add(PartnerSets.KNOWN, Set.of(c));
    assertThat(sets.knows(c)).isTrue();
    assertThat(sets.toRun(Set.of(a, b))).contains(true);
    assertThat(sets.toRun(Set.of(a, c))).contains(false);
    assertThat(List.of(Set.of(a), Set.of(c), Set.of(a, b, c), Set.of(a, partner("b"))))
        .allMatch(other -> sets.toRun(other).isEmpty() && sets.toSum(other).isEmpty());
    sets.add(PartnerSets.YES, Set.of(a, c));
    assertThat(sets.toRun(Set.of(a, c))).contains(true);
  }

  @Test
  void aProxyIsRememberedAndNamedIfNobodyAnswers() {
    PartnerHome home = new PartnerHome("a", directory);
    Invitation invitation =
        new Invitation(
            "https://localhost:1", "a", home.key().getPrivate(), LocalDate.MAX, Optional.empty());
    home.write(
        "relay.properties",
        home.member(invitation, Optional.of("http://u:secret@localhost:2")).lines());
    assertThatThrownBy(() -> home.connect(invitation, home.member(invitation, Optional.empty())))
        .hasMessageEndingWith("check the proxy localhost:2.");
    assertThat(home.member(invitation, Optional.of("none")).proxy()).isEmpty();
  }
}
