package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.protocol.relay.Invitation;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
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
    ConsentPolicy consent = new ConsentPolicy(home);
    Partner a = partner("a");
    Partner b = partner("b");
    Partner c = partner("c");
    consent.remember(PartnerSets.Word.YES, Set.of(a, b));
    consent.remember(PartnerSets.Word.NO, Set.of(a, c));
    assertThat(home.sets().knows(c)).isFalse();
    consent.remember(PartnerSets.Word.KNOWN, Set.of(c));
    assertThat(home.sets().knows(c)).isTrue();
    assertThat(home.sets().toRun(Set.of(a, b))).contains(true);
    assertThat(home.sets().toRun(Set.of(a, c))).contains(false);
    assertThat(List.of(Set.of(a), Set.of(c), Set.of(a, b, c), Set.of(a, partner("b"))))
        .allMatch(other -> home.sets().toRun(other).isEmpty());
    consent.remember(PartnerSets.Word.YES, Set.of(a, c));
    assertThat(home.sets().toRun(Set.of(a, c))).contains(true);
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

  @Test
  void otherUsersCannotReadTheDirectory() throws IOException {
    PartnerHome home = new PartnerHome("a", directory.resolve("a"));
    assertThat(home.prepare()).isFalse();
    assertThat(home.file(".gitignore")).hasContent("*");
    home.key();
    Files.setPosixFilePermissions(home.directory(), PosixFilePermissions.fromString("rwxr-xr-x"));

    assertThat(home.prepare()).as("the owner is told").isTrue();
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(home.directory())))
        .isEqualTo("rwx------");
  }
}
