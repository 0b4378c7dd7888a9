package io.coppice.partner;

import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.DataAnswers.Permission;
import io.coppice.consent.EarlierConsent;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PrivacyBudget;
import io.coppice.protocol.Role;
import java.nio.file.Path;
import java.util.Optional;

/** The answers that an owner gives with the options of {@link PartnerNode.Builder}. */
final class AdvanceAnswers {

  Optional<String> maxEpsilon = Optional.empty();
  Optional<Boolean> requiresNoise = Optional.empty();
  Optional<Boolean> trustsOperator = Optional.empty();
  Optional<Boolean> runsKeeper = Optional.empty();
  Optional<Integer> quorum = Optional.empty();
  Optional<Optional<Path>> partnerList = Optional.empty();
  boolean confirmsNoPeople;
  boolean confirmsOnePerPerson;

  /** Stores those that hold for any data. */
  void remember(PartnerHome home) {
    new EarlierConsent(home).migrate();
    runsKeeper.ifPresent(runsOne -> home.remember(PartnerFiles.KEEPER, runsOne));
    partnerList.ifPresent(home::rememberPartnerList);
    quorum.ifPresent(new ConsentPolicy(home)::limitQuorum);
    trustsOperator.ifPresent(home::rememberTrust);
    if (Role.PARTNER.includes(home.partner())
        && !home.hasConsented()
        && (maxEpsilon.isPresent() || requiresNoise.isPresent())) {
      home.openNoiseQuestion(); // with a privacy budget, any number of people is accepted
    }
  }

  /** When the options are given. */
  enum Occasion {
    /** A start that has read its data, or has a trainer. */
    START,
    /** A start that has not read its data, so the stored use may be of others. */
    START_WITHOUT_DATA,
    /** A command beside the running partner. */
    ANSWER
  }

  /** Stores those that hold only for the present data. */
  void rememberForData(PartnerHome home, DataQuestions questions, Occasion occasion) {
    maxEpsilon.ifPresent(home::rememberLimit);
    if (confirmsOnePerPerson) {
      var _ = questions.allow(Permission.ONE_PER_PERSON, "--one-per-person", occasion);
    }
    // Noise guarantees nothing without a limit.
    Optional<Boolean> byLimit =
        maxEpsilon
            .map(PrivacyBudget.Limit::parse)
            .filter(limit -> !limit.isFinite() && !limit.always())
            .map(_ -> false);
    requiresNoise
        .or(() -> byLimit)
        .filter(
            isRequired ->
                isRequired || questions.allow(Permission.NO_NOISE, "--noise optional", occasion))
        .ifPresent(home::rememberNoise);
    if (confirmsNoPeople) {
      questions.confirmNoPeopleOnce();
    }
  }
}
