package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.TrainingPlan;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VerifiedLinksTest {

  private static final VerifiedLinks.Check HOLDS = () -> VerifiedLinks.Verdict.HOLDS;
  private static final VerifiedLinks.Check GAP = () -> VerifiedLinks.Verdict.GAP;

  private Clinic clinic;
  private TrainingPlan first;
  private TrainingPlan second;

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

    assertThat(links.holds(second, first, () -> VerifiedLinks.Verdict.WRONG)).isFalse();
    assertThat(links.holds(second, first, HOLDS)).isFalse();
    assertThat(VerifiedLinks.isStored(clinic.home, second, first)).isFalse();
  }
}
