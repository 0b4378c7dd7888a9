package io.coppice.consent;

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
 * The conditions that a data owner sets for all runs. They come from the answers at the first
 * start, or from the options of an unattended service.
 *
 * @param allowsOpenRuns whether everybody may read single updates
 * @param trustsRecipes whether the operator may choose the settings of runs without differential
 *     privacy, and start any number of them
 * @param definition the first digits of the digest of the only allowed run; empty for any
 * @param samples the minimum number of samples that an agent must have, and use in a round, for
 *     secure aggregation without differential privacy
 * @param limit the owner's total privacy budget; empty until the owner has answered
 * @param countingRuns ids of the runs that may collect histograms of the same samples again, once
 *     each, without spending privacy budget; empty if the options set no such restriction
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
      new Terms(new Anybody(), true, Weights.ANY, true, Optional.of(PrivacyBudget.Limit.NONE));

  /** With whom the owner trains. */
  public sealed interface Peers {}

  /** The owner of this partner is asked about each new set of partners, and about preprocessing. */
  public record Asked(String partner) implements Peers {}

  /**
   * The fixed answer of an owner who cannot be asked: exactly these partners.
   *
   * @param quorum the fewest partners in a sum without differential privacy
   * @param keepers partners that must run a keeper
   */
  public record Listed(Set<Partner> partners, int quorum, List<String> keepers) implements Peers {

    /** Takes public keys by name. */
    public static Listed of(Map<String, ByteBuffer> keys, int quorum, List<String> keepers) {
      return new Listed(
          keys.entrySet().stream()
              .map(key -> new Partner(key.getKey(), key.getValue()))
              .collect(Collectors.toUnmodifiableSet()),
          quorum,
          keepers);
    }
  }

  /** The operator chooses the partners. */
  public record Anybody() implements Peers {}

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

  /** Terms for any definition, with the default minimum number of samples. */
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

  /** Whether the owner leaves the checks of a run to the keepers of other partners. */
  boolean reliesOnOthers(TrainingPlan run) {
    return run.isPrivate()
        && peers instanceof Asked(String partner)
        && !run.keepers().contains(partner);
  }
}
