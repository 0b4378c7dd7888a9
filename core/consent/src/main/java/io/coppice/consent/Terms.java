package io.coppice.consent;

import io.coppice.protocol.Role;
import io.coppice.run.TrainingPlan;
import java.util.Optional;
import java.util.Set;

/**
 * The conditions that a data owner sets for all runs of the operator, who defines and starts them.
 * They come from the owner's answers at the first start.
 *
 * @param owner who consents to private runs; empty if nobody is asked
 * @param trustsRecipes whether the operator may choose the settings of runs without differential
 *     privacy, and start any number of them
 * @param limit the owner's total privacy budget; empty until the owner has answered
 */
public record Terms(
    Optional<Owner> owner,
    Runs runs,
    Weights weights,
    boolean trustsRecipes,
    Optional<PrivacyBudget.Limit> limit) {

  /** Accepts every run. For demos, in which one user plays all partners. */
  public static final Terms TRIAL = withoutOwner(Runs.ALL);

  /** Accepts every open run, and no private one. */
  public static final Terms OPEN = withoutOwner(Runs.OPEN);

  /**
   * The person who consents for a partner.
   *
   * @param runsKeeper false if the owner declines to run a keeper in new runs. A keeper is the
   *     service that helps to unmask the sums of secure aggregation
   * @param hasList whether a {@link PartnerList} answers for the owner. Each answer then covers
   *     only exactly its partners or keepers
   */
  public record Owner(
      String partner, boolean runsKeeper, QuorumConsent quorums, boolean hasList, Set<Gap> gaps) {}

  /** A missing answer about the present data. After an upgrade, runs that have begun may finish. */
  public enum Gap {
    /** Whether runs need differential privacy. Other owners require it until they answer. */
    NOISE_SINCE_UPGRADE,
    /** Whether each sample is from a different person. */
    PEOPLE,
    PEOPLE_SINCE_UPGRADE
  }

  /** Which runs are allowed. Open ones have no secure aggregation, so others can read updates. */
  public enum Runs {
    PRIVATE,
    OPEN,
    ALL;

    boolean include(TrainingPlan run) {
      return this != (run.isPrivate() ? OPEN : PRIVATE);
    }
  }

  /**
   * Which weights a run without differential privacy may start from. Crafted ones can expose
   * samples.
   */
  public enum Weights {
    /** Weights from a seed, a known pretrained network, or a verified run of known partners. */
    VERIFIED,
    /** Verified weights, and any that the operator brings. */
    ANY
  }

  private static Terms withoutOwner(Runs runs) {
    return new Terms(
        Optional.empty(), runs, Weights.ANY, true, Optional.of(PrivacyBudget.Limit.NONE));
  }

  /** Whether runs need differential privacy, unless the owner makes an exception. */
  public boolean requiresNoise() {
    return limit.filter(PrivacyBudget.Limit::always).isPresent();
  }

  boolean has(Gap gap) {
    return owner.filter(one -> one.gaps.contains(gap)).isPresent();
  }

  boolean hasGaps() {
    return owner.filter(one -> !one.gaps.isEmpty()).isPresent();
  }

  QuorumConsent quorums() {
    return owner.map(Owner::quorums).orElse(QuorumConsent.NONE);
  }

  Terms with(QuorumConsent quorums) {
    return new Terms(
        owner.map(
            same -> new Owner(same.partner, same.runsKeeper, quorums, same.hasList, same.gaps)),
        runs,
        weights,
        trustsRecipes,
        limit);
  }

  /** Whether the owner brings data, and not only a keeper. */
  boolean hasData() {
    return owner.map(Owner::partner).filter(Role.PARTNER::includes).isPresent();
  }

  /**
   * Whether the owner has no keeper in a run with secure aggregation, and so must trust the other
   * partners' keepers.
   */
  boolean reliesOnOthers(TrainingPlan run) {
    return run.isPrivate() && hasData() && !run.keepers().contains(owner.orElseThrow().partner);
  }
}
