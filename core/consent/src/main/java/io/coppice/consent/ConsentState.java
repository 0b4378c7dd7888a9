package io.coppice.consent;

import io.coppice.schemas.Partner;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A partner's answers, its records of earlier runs, and its spent privacy budget. Immutable.
 *
 * @param lostRuns ids of runs of which the partner has seen more than the log has now
 * @param isWithdrawn whether the owner has taken back its consent, so that no run may read its data
 */
public record ConsentState(
    Terms terms,
    PartnerSets sets,
    Set<String> lostRuns,
    PreprocessingConsent preprocessing,
    RunConsent runs,
    PrivacyBudget budget,
    boolean isWithdrawn) {

  /** The state of a new partner. */
  static ConsentState of(Terms terms) {
    return new ConsentState(
        terms,
        new PartnerSets(List.of()),
        Set.of(),
        new PreprocessingConsent(Map.of()),
        RunConsent.EMPTY,
        PrivacyBudget.UNUSED,
        false);
  }

  ConsentState with(PartnerSets changed) {
    return new ConsentState(terms, changed, lostRuns, preprocessing, runs, budget, isWithdrawn);
  }

  ConsentState with(PreprocessingConsent changed) {
    return new ConsentState(terms, sets, lostRuns, changed, runs, budget, isWithdrawn);
  }

  ConsentState with(PrivacyBudget changed) {
    return new ConsentState(terms, sets, lostRuns, preprocessing, runs, changed, isWithdrawn);
  }

  ConsentState with(RunConsent changed) {
    return new ConsentState(terms, sets, lostRuns, preprocessing, changed, budget, isWithdrawn);
  }

  ConsentState withdrawn(boolean changed) {
    return new ConsentState(terms, sets, lostRuns, preprocessing, runs, budget, changed);
  }

  /** Whether the owner has this key from the partner itself, not only from the operator. */
  public boolean knows(Partner partner) {
    return sets.knows(partner)
        || (terms.peers() instanceof Terms.Listed listed && listed.partners().contains(partner));
  }
}
