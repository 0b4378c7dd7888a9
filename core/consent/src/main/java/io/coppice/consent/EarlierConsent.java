package io.coppice.consent;

import io.coppice.consent.DataAnswers.Permission;
import io.coppice.consent.DataUse.Reader;
import io.coppice.protocol.Role;
import io.coppice.protocol.relay.NoiseTerms.Need;
import java.nio.file.Files;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Migrates a directory whose answers name no {@link DataUse}. There, a script's yes to the initial
 * weights was stored as trust in the operator.
 */
public record EarlierConsent(PartnerHome home) {

  /** Call it before any new answer is stored. It changes a directory only once. */
  public void migrate() {
    if (Files.exists(home.file(PartnerFiles.MIGRATED))) {
      return;
    }
    if (home.hasConsented() && Role.PARTNER.includes(home.partner())) {
      home.answer(PartnerFiles.ANY_NETWORK)
          .filter(_ -> mayBeOfScript())
          .ifPresent(this::narrowTrust);
      new ConsentPolicy(home).change(state -> state.with(keepingMeaning(state)));
    }
    home.write(PartnerFiles.MIGRATED, "");
  }

  private static RunConsent keepingMeaning(ConsentState state) {
    if (state.terms().limit().isEmpty()) { // an answer about noise will set a limit
      return state.runs().withLastingRefusals();
    }
    return state.terms().requiresNoise() ? state.runs().withExceptions() : state.runs();
  }

  /**
   * A script asked after the first consent, and deleted the kind of the data. A later {@code join}
   * has written that again. So the times of three files show if a script may have come in between.
   */
  private boolean mayBeOfScript() {
    long consent = written(PartnerFiles.CONSENT);
    long trust = written(PartnerFiles.ANY_NETWORK);
    long kind = written(PartnerFiles.DATA_KIND);
    return (consent < kind && consent <= trust && trust <= kind)
        // A copy of the directory may have other times.
        || home.dataKind().isEmpty()
        || home.agreedKind().isEmpty()
        || Stream.of(
                PartnerFiles.TRAINER_SAMPLES,
                PartnerFiles.OWN_LOOP,
                PartnerFiles.BUFFERS,
                PartnerFiles.AWAITED_RUN)
            .anyMatch(name -> Files.exists(home.file(name)));
  }

  private long written(String name) {
    return home.file(name).toFile().lastModified();
  }

  /** Each step can be repeated after a crash. */
  private void narrowTrust(boolean yes) {
    if (home.answer(PartnerFiles.TRAINER_WEIGHTS).isEmpty()) {
      home.remember(PartnerFiles.TRAINER_WEIGHTS, yes);
    }
    if (yes) {
      home.remember(PartnerFiles.TRUST_ENDED, true);
      home.remember(PartnerFiles.ANY_RECIPE, false);
      home.remember(PartnerFiles.ANY_NETWORK, false);
    }
  }

  /**
   * Gives the stored answers to the first use that is noted, if they were about it.
   *
   * @return whether an earlier version has used such data
   */
  boolean passOn(DataUse use, boolean isOtherTable) {
    boolean isFirst = !home.hasConsented();
    boolean isSame = !isFirst && use.files().equals(home.dataKind());
    // Images and scripts were never asked about, so a no may be about data that came before them.
    boolean hasChosen = !isOtherTable && use.files().equals(home.agreedKind());
    DataAnswers answers = new DataAnswers(home);
    if (home.storedNoise().equals(Optional.of(Need.OPTIONAL))
        && ((isSame && hasChosen) || (isFirst && home.dataKind().isEmpty()))) {
      answers.allow(Permission.NO_NOISE, use);
    }
    if (isSame
        && use.reader() == Reader.OWN_LOOP
        && home.answer(PartnerFiles.OWN_LOOP).orElse(false)) {
      answers.allow(Permission.OWN_LOOP, use);
    }
    return isSame;
  }
}
