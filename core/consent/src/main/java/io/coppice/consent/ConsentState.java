package io.coppice.consent;

import io.coppice.schemas.Partner;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A data owner's consent decisions, records of earlier runs, and spent privacy budget. Immutable.
 *
 * @param lostRuns the ids of runs whose records have disappeared from the Kafka log; see {@link
 *     RollbackDetector}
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

  /** Returns the initial state, with no decisions and an unused budget. */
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

  ConsentState with(QuorumConsent changed) {
    return new ConsentState(
        terms.with(changed), sets, lostRuns, preprocessing, runs, budget, isWithdrawn);
  }

  ConsentState with(PartnerSets.Word word, Set<Partner> partners) {
    return with(sets.with(word, partners));
  }

  /**
   * Accepts quorums from {@code least} on for each agreed set of members, unless the owner has
   * declined them. Takes back each yes to a lower one.
   */
  ConsentState limitingQuorum(int least) {
    QuorumConsent quorums = terms.quorums().withoutBelow(least);
    for (Set<Partner> members : sets.agreed()) {
      quorums = sets.wasPassedOver(members) ? quorums : quorums.inAdvance(members, least);
    }
    return with(quorums);
  }

  ConsentState withdrawn(boolean changed) {
    return new ConsentState(terms, sets, lostRuns, preprocessing, runs, budget, changed);
  }

  /**
   * Whether the owner has verified another organisation's public key. A key that only appears in a
   * run's definition could be forged. In a trial, one user has made all keys.
   */
  public boolean knows(Partner partner) {
    return terms.owner().isEmpty() || sets.knows(partner);
  }
}
