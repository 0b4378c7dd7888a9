package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.audit.Violation;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VerifiedLinksTest {

  private static final VerifiedLinks.Check HOLDS = Optional::empty;
  private static final VerifiedLinks.Check GAP = () -> Optional.of("archived");

  private Clinic clinic;
  private RunDefinition first;
  private RunDefinition second;

  @BeforeEach
  void define(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "");
    first = clinic.run("first");
    second = clinic.next("second", first);
  }

  private VerifiedLinks restarted() {
    return new VerifiedLinks(Optional.of(clinic.home));
  }

  @Test
  void aVerifiedLinkSurvivesARestartButNotAReusedId() throws InterruptedException {
    assertThat(restarted().holds(second, first, HOLDS)).isTrue();

    assertThat(restarted().holds(second, first, GAP)).isTrue();
    assertThat(restarted().holds(second, clinic.run("first", "rounds=7"), GAP)).isFalse();
    assertThat(restarted().holds(clinic.next("second", first, "rounds=7"), first, GAP)).isFalse();
  }

  @Test
  void aGapIsCheckedAgainUntilTheLinkHolds() throws InterruptedException {
    VerifiedLinks links = new VerifiedLinks(Optional.empty());

    assertThat(links.holds(second, first, GAP)).isFalse();
    assertThat(links.holds(second, first, HOLDS)).isTrue();
    assertThat(links.holds(second, first, GAP)).isTrue();
  }

  @Test
  void aWrongLinkIsCheckedOnce() throws InterruptedException {
    VerifiedLinks links = restarted();
    VerifiedLinks.Check wrong =
        () -> {
          throw Violation.missing(Topic.RUNS, 0, "The weights differ.");
        };

    assertThat(links.holds(second, first, wrong)).isFalse();
    assertThat(links.holds(second, first, HOLDS)).isFalse();
    assertThat(VerifiedLinks.isStored(clinic.home, second, first)).isFalse();
  }
}
