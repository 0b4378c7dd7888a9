package io.coppice.keeper;

import io.coppice.protocol.privacy.Voucher;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.Partner;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Whether a round's sum may be unblinded. The operator writes the ledger, so only signatures count:
 * those of agents for whom a known partner has vouched.
 */
final class RoundChecks {

  private final TrainingPlan run;
  private final Predicate<Partner> isKnown;

  /** The partner that has vouched for each agent. */
  private final Map<String, Partner> vouching = new HashMap<>();

  RoundChecks(TrainingPlan run, Predicate<Partner> isKnown) {
    this.run = run;
    this.isKnown = isKnown;
    for (TrustedKey agent : run.definition().getTrustedKeys()) {
      run.partnerKey(agent.getPartner())
          .filter(key -> Voucher.isGenuine(agent, key))
          .ifPresent(key -> vouching.put(agent.getAgentId(), new Partner(agent.getPartner(), key)));
    }
  }

  /** The partners whose updates are in a sum. */
  private Set<Partner> partners(ContributorsNamed named) {
    return named.getContributors().stream()
        .map(contributor -> vouching.get(contributor.getAgentId()))
        .filter(Objects::nonNull)
        .collect(Collectors.toSet());
  }

  /**
   * Checks the contributors of a round.
   *
   * @param submissions theirs, by digest; signed with the keys that the definition names
   * @param keepers of the round
   * @param start digest of the model that the round started from
   * @return why the sum stays blinded, in one sentence
   */
  Optional<String> refusal(
      ContributorsNamed named,
      Map<ByteBuffer, UpdateSubmitted> submissions,
      List<String> keepers,
      ByteBuffer start) {

    Set<String> seen = new HashSet<>();
    for (Contributor contributor : named.getContributors()) {
      String id = contributor.getAgentId();
      UpdateSubmitted submission = submissions.get(contributor.getSubmissionDigest());

      if (!seen.add(id)) {
        return refusal("agent %s is listed twice", id);
      }
      if (!submission.getRunId().equals(run.id())
          || submission.getRound() != named.getRound()
          || !submission.getAgentId().equals(id)) {
        return refusal("the update of agent %s is of another run or round", id);
      }
      // The operator could show some partners another definition with the same id and model. Their
      // updates would fill the quorum here, but add nothing to the sum that the pads reveal.
      if (submission.getBasis() == null
          || !submission.getBasis().getDefinition().equals(run.digestBytes())) {
        return refusal("agent %s has signed another definition of the run", id);
      }
      if (!submission.getBlinding().getStart().equals(start)) {
        return refusal("agent %s started from another model than the log says", id);
      }
      if (run.mayLackKeepers() && !keepersOf(submission).equals(keepers)) {
        return refusal("agent %s has blinded its update for other keepers", id);
      }
    }
    int least = run.leastPartners(named.getRound());
    long known = partners(named).stream().filter(isKnown).count();
    return known >= least
        ? Optional.empty()
        : refusal("it has updates of only %d known partners, and needs %d", known, least);
  }

  /** Sums over updates for different keepers could cancel each other down to a single update. */
  private List<String> keepersOf(UpdateSubmitted submission) {
    List<ByteBuffer> encapsulations = submission.getBlinding().getEncapsulations();
    return IntStream.range(0, Math.min(run.keepers().size(), encapsulations.size()))
        .filter(k -> encapsulations.get(k).hasRemaining())
        .mapToObj(run.keepers()::get)
        .toList();
  }

  private static Optional<String> refusal(String because, Object... values) {
    return Optional.of(String.format(Locale.ROOT, because, values));
  }
}
