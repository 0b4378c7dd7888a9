package io.coppice.consent;

import io.coppice.run.RunDefinition;
import io.coppice.schemas.Partner;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * With whom the owner of an agent or keeper trains. Sums with and without a partner show what that
 * partner adds, so owners agree to whole sets of partners.
 */
public interface Agreements {

  /** Whether the owner has this key from the partner itself, not only from the operator. */
  boolean knows(Partner partner);

  /** Those of these keys that the owner knows as replaced or withdrawn. They stay known. */
  default Set<Partner> retired(Set<Partner> partners) {
    return Set.of();
  }

  /** Whether the owner has seen more of a run with this id than the log has now. */
  default boolean isLost(String runId) {
    return false;
  }

  /** Whether the owner agrees to runs of exactly these partners; empty until it answers. */
  Optional<Boolean> toRun(Set<Partner> partners);

  /** Whether it agrees to a sum of the updates of exactly these partners. */
  default Optional<Boolean> toSum(Set<Partner> partners) {
    return toRun(partners);
  }

  /**
   * The same for a run with differential privacy. It needs no question if the owner knows all its
   * partners.
   */
  default Optional<Boolean> toRunWithNoise(Set<Partner> partners) {
    return partners.stream().allMatch(this::knows) ? Optional.of(true) : toRun(partners);
  }

  /** Whether the owner leaves the checks of a run to the keepers of other partners. */
  default boolean reliesOnOthers(RunDefinition run) {
    return false;
  }

  /** Whether the owner believes that one of these keepers is honest; empty until it answers. */
  default Optional<Boolean> toKeepers(Set<Partner> keepers) {
    return Optional.of(false);
  }

  /** The keepers of a run, with their keys. */
  static Set<Partner> keepers(RunDefinition run) {
    return run.partners().stream()
        .filter(partner -> run.keepers().contains(partner.getName()))
        .collect(Collectors.toSet());
  }

  /** Whether a run allows sums without noise that lack a partner. Only a keeper can refuse one. */
  static boolean needsOwnKeeper(RunDefinition run) {
    return !run.hasDifferentialPrivacy()
        && run.definition().getPrivacy().getQuorum() < run.partners().size();
  }

  /**
   * Agrees to one set, and to no sum that lacks one of them.
   *
   * @param keys public keys by name
   */
  static Agreements to(Map<String, ByteBuffer> keys) {
    return to(keys, keys.size());
  }

  /** Agrees to one set, and to sums of at least so many of them. */
  static Agreements to(Map<String, ByteBuffer> keys, int quorum) {
    return new Agreements() {
      @Override
      public boolean knows(Partner partner) {
        return partner.getPublicKey().equals(keys.get(partner.getName()));
      }

      @Override
      public Optional<Boolean> toRun(Set<Partner> partners) {
        return Optional.of(
            partners.size() == keys.size() && partners.stream().allMatch(this::knows));
      }

      @Override
      public Optional<Boolean> toSum(Set<Partner> partners) {
        return Optional.of(partners.size() >= quorum);
      }
    };
  }

  /** The names of partners, for people. */
  static String names(Collection<Partner> partners) {
    return partners.stream().map(Partner::getName).sorted().collect(Collectors.joining(", "));
  }
}
