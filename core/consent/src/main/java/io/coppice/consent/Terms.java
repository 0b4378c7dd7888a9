package io.coppice.consent;

import io.coppice.protocol.Role;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.Partner;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The conditions that a data owner sets for all runs of the operator, who defines and starts them.
 * They come from the owner's answers at the first start, or from the options of an unattended
 * service.
 *
 * @param allowsOpenRuns whether runs without secure aggregation are allowed, in which others can
 *     read this agent's updates
 * @param trustsRecipes whether the operator may choose the settings of runs without differential
 *     privacy, and start any number of them
 * @param definition a prefix of the digest of the only allowed run; empty to allow any run
 * @param samples the minimum number of samples that an agent must have, and use in a round, for
 *     secure aggregation without differential privacy
 * @param limit the owner's total privacy budget; empty until the owner has answered
 * @param countingRuns the ids of the runs that may each repeat histograms of the same samples once,
 *     without spending privacy budget; empty if the options do not restrict repeats
 */
public record Terms(
    Peers peers,
    boolean allowsOpenRuns,
    Weights weights,
    boolean trustsRecipes,
    Optional<String> definition,
    int samples,
    Optional<PrivacyBudget.Limit> limit,
    Optional<List<String>> countingRuns) {

  /** Accepts every run. For demos, in which one user plays all partners. */
  public static final Terms TRIAL =
      new Terms(
          new Anybody(DefinitionRules.MIN_PARTNERS),
          true,
          Weights.ANY,
          true,
          Optional.of(PrivacyBudget.Limit.NONE));

  /** How the other organisations ("partners") in a run are approved. */
  public sealed interface Peers {}

  /**
   * The owner of this partner is asked about each new set of partners, and about preprocessing.
   *
   * @param runsKeeper false if the owner declines to run a keeper in new runs
   */
  public record Asked(String partner, boolean runsKeeper, QuorumConsent quorums) implements Peers {}

  /**
   * A fixed list of allowed partners, for an unattended service.
   *
   * @param quorum the minimum number of partners whose updates a sum must contain, if the run has
   *     no differential privacy
   * @param keepers the partners that must run a keeper, the service that helps to unmask the sums
   *     of secure aggregation
   */
  public record Listed(Set<Partner> partners, int quorum, List<String> keepers) implements Peers {

    /** Creates the list from a map of partner names to public keys. */
    public static Listed of(Map<String, ByteBuffer> keys, int quorum, List<String> keepers) {
      return new Listed(
          keys.entrySet().stream()
              .map(key -> new Partner(key.getKey(), key.getValue()))
              .collect(Collectors.toUnmodifiableSet()),
          quorum,
          keepers);
    }
  }

  /**
   * The operator chooses the partners.
   *
   * @param quorum as in {@link Listed}
   */
  public record Anybody(int quorum) implements Peers {}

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

  /**
   * Creates terms that are not restricted to one run, with the default minimum number of samples.
   */
  public Terms(
      Peers peers,
      boolean allowsOpenRuns,
      Weights weights,
      boolean trustsRecipes,
      Optional<PrivacyBudget.Limit> limit) {
    this(
        peers,
        allowsOpenRuns,
        weights,
        trustsRecipes,
        Optional.empty(),
        DisclosureLimits.MIN_SAMPLES,
        limit,
        Optional.empty());
  }

  public Terms with(Peers others) {
    return new Terms(
        others, allowsOpenRuns, weights, trustsRecipes, definition, samples, limit, countingRuns);
  }

  /** Whether runs need differential privacy, unless the owner makes an exception. */
  public boolean requiresNoise() {
    return limit.filter(PrivacyBudget.Limit::always).isPresent();
  }

  /**
   * Whether an interactive owner has no keeper in a run with secure aggregation, and so must trust
   * the other partners' keepers.
   */
  boolean reliesOnOthers(TrainingPlan run) {
    return run.isPrivate()
        && peers instanceof Asked owner
        && Role.PARTNER.includes(owner.partner)
        && !run.keepers().contains(owner.partner);
  }
}
