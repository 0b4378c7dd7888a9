package io.coppice.partner;

import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.EarlierConsent;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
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
    if (!home.hasConsented() && (maxEpsilon.isPresent() || requiresNoise.isPresent())) {
      home.openNoiseQuestion(); // with a privacy budget, any number of people is accepted
    }
  }

  /** Stores those that hold only for the present data, which must have been read. */
  void rememberForData(PartnerHome home, DataQuestions questions) {
    if (confirmsOnePerPerson) {
      questions.confirmOnePerPerson();
    }
    maxEpsilon.ifPresent(home::rememberLimit);
    requiresNoise.ifPresent(home::rememberNoise);
    if (confirmsNoPeople) {
      questions.confirmNoPeopleOnce();
    }
  }
}
