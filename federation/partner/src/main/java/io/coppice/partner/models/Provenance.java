package io.coppice.partner.models;

import io.coppice.audit.Lineage;
import io.coppice.audit.Lineage.Updates;
import io.coppice.audit.Violation;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerSets;
import io.coppice.consent.VerifiedLinks;
import io.coppice.partner.models.Origin.Trust;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.settings.KnownNetwork;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides whether a partner may use the models of a run. Each run in its chain of retrainings must
 * provably start from the previous one's model. The data's owner must have consented to each of
 * these runs that lists this partner as a participant. Thread-safe.
 */
/*
 * This is separate from consent to training. An owner may agree to train from weights with a
 * backdoor, but must not deploy the result, and no test on its data would find the backdoor.
 */
public record Provenance(PartnerHome home, EventLog log) {

  /** A model's origin cannot be verified. The message gives the reason in one sentence. */
  private static final class UnverifiedException extends Exception {
    private static final long serialVersionUID = 1;

    UnverifiedException(String sentence) {
      super(sentence);
    }

    UnverifiedException(Violation cause) {
      super(cause.what(), cause);
    }
  }

  /**
   * Checks where the initial weights of a run come from; the run may be unfinished. A successful
   * result is cached on disk, because the check may have to replay every earlier run.
   *
   * @return why its models must not be used, in one sentence; empty if they may
   */
  public Optional<String> doubt(TrainingPlan run) throws InterruptedException {
    try {
      trace(run);
      return Optional.empty();
    } catch (UnverifiedException e) {
      return Optional.of(e.getMessage());
    }
  }

  /**
   * Returns the model after a round, from the rounds that this partner has verified, and never from
   * the operator's checkpoint. Missing rounds are verified now. It does not check where the initial
   * weights come from; {@link #doubt} does.
   *
   * @param round the round's number, or -1 for the run's initial model
   * @param seal of the ledger that the caller has seen, so that the operator cannot hide its end
   * @throws Violation if a record is wrong or missing
   */
  public Lineage.Replay replay(TrainingPlan run, int round, Optional<String> seal)
      throws InterruptedException {
    try (KafkaEvidence evidence = KafkaEvidence.live(log, run)) {
      return Lineage.replay(
          evidence,
          run,
          round,
          seal,
          run.isPrivate() ? Updates.UNSIGNED : Updates.LAST,
          1,
          home.verifiedModels());
    }
  }

  /** Says on whom {@link #replay} relies for a run's sums. */
  public String reliance(TrainingPlan run) {
    if (!run.isPrivate()) {
      return "Run %s is open, so you rely on the operator for its sums of earlier rounds, and for who has trained its weights. 'coppice result' recomputes the sums."
          .formatted(run.id());
    }
    return "For the sums, you rely on the signatures of the keepers %s, who divide the checking. 'coppice audit verify' recomputes all."
        .formatted(String.join(", ", run.keepers()));
  }

  private void trace(TrainingPlan run) throws UnverifiedException, InterruptedException {
    checkAgreed(run);
    List<TrainingPlan> chain = chain(run);
    int start = chain.size() - 1;
    while (start > 0 && stored(chain.get(start)).isEmpty()) {
      start--;
    }
    Origin origin = first(chain.get(start));
    for (int i = start + 1; i < chain.size(); i++) {
      TrainingPlan next = chain.get(i);
      origin = origin.needing(partners(next));
      origin = origin.needing(link(next, chain.subList(0, i)));
      origin.write(home, next.digest());
    }
  }

  /** A run and the ancestors that it claims, oldest first, as far as the Kafka log has them. */
  List<TrainingPlan> chain(TrainingPlan run) {
    Map<String, TrainingPlan> unseen = new HashMap<>();
    TrainingPlans.all(log).forEach(plan -> unseen.put(plan.id(), plan));
    return Stream.iterate(
            run,
            Objects::nonNull,
            plan -> plan.continuesFrom().map(from -> unseen.remove(from.getRun())).orElse(null))
        .toList()
        .reversed();
  }

  private Origin first(TrainingPlan run) throws UnverifiedException {
    boolean isNameTaken = Origin.hasSeries(home, run.id());
    Optional<Origin> stored = stored(run);
    if (stored.isPresent()) {
      return stored.get();
    }
    if (isNameTaken) { // a forged run could reuse an id to replace that run's models
      throw new UnverifiedException(
          "Run " + run.id() + " is not the run that began your series of this name.");
    }
    Origin origin = new Origin(run.id(), partners(run));
    if (!KnownNetwork.hasPublicStart(run.definition())) {
      String gap =
          run.continuesFrom()
              .map(from -> "continues run " + from.getRun() + ", which the log lacks.")
              .orElse("began with weights of the operator, which you have not agreed to trust.");
      boolean isApproved =
          run.continuesFrom().isEmpty() && new ConsentPolicy(home).state().runs().isApproved(run);
      origin = origin.needing(isApproved ? Trust.OWNER : operator("Run " + run.id() + " " + gap));
    }
    origin.write(home, run.digest());
    return origin;
  }

  /**
   * Returns whom the owner must trust that a run's participants are real. The operator could have
   * invented unknown participants (a Sybil attack), and so have produced any weights.
   */
  private Trust partners(TrainingPlan run) throws UnverifiedException {
    if (home.isAmong(run.partners())) {
      checkAgreed(run);
    }
    PartnerSets sets = home.sets();
    if (!run.isPrivate() || !run.members().stream().allMatch(sets::knows)) {
      return operator("Run " + run.id() + " was open, or had partners that you do not know.");
    }
    if (sets.hasOnlyRetiredKeepers(run)) {
      return operator("All keepers of run " + run.id() + " have replaced or withdrawn keys.");
    }
    return home.isAmong(run.partners()) ? Trust.NOBODY : Trust.KEEPERS;
  }

  private Trust link(TrainingPlan run, List<TrainingPlan> ancestors)
      throws UnverifiedException, InterruptedException {
    TrainingPlan earlier = ancestors.getLast();
    if (home.isAmong(run.partners())
        && !isKeeper(run)
        && Lineage.isConfirmedByKeepers(log, run, earlier)) {
      return Trust.KEEPERS; // the owner relies on the partners who unmask and sign the sums
    }
    Trust afterReplay = earlier.hasReceipts() ? Trust.KEEPERS : Trust.NOBODY;
    if (VerifiedLinks.isStored(home, run, earlier)) {
      return afterReplay; // this partner verified the initial weights before it joined
    }
    try (KafkaEvidence evidence = KafkaEvidence.live(log, earlier)) {
      if (Lineage.check(evidence, run, earlier, Updates.UNSIGNED, 1, home.verifiedModels())
          .isEmpty()) {
        return afterReplay;
      }
    } catch (Violation e) {
      throw new UnverifiedException(e);
    }
    // The earlier run cannot be replayed, so only the signatures of the keepers (the partners who
    // unmask the sums) vouch for the weights. A new partner has to accept them. Other partners
    // accept them only for runs that they take part in, because the operator could pick careless
    // keepers.
    boolean isNewcomer =
        ancestors.stream().map(TrainingPlan::partners).noneMatch(home::isAmong)
            && new ModelStore(home).best().isEmpty();
    boolean mayRely = home.isAmong(run.partners()) || isNewcomer;
    return mayRely && run.isPrivate() && Lineage.isConfirmedByKeepers(log, run, earlier)
        ? Trust.KEEPERS
        : operator(
            "The initial weights of %s cannot be checked, because run %s is archived or damaged."
                .formatted(run.id(), earlier.id()));
  }

  /**
   * Accepts a gap in the evidence if the owner trusts the operator's weights, and fails otherwise.
   */
  private Trust operator(String gap) throws UnverifiedException {
    if (!home.trustsOperatorWeights()) {
      throw new UnverifiedException(gap);
    }
    return Trust.OPERATOR;
  }

  private void checkAgreed(TrainingPlan run) throws UnverifiedException {
    if (!new ConsentPolicy(home).hasAgreedTo(run)) {
      throw new UnverifiedException("You have not agreed to run " + run.id() + ".");
    }
  }

  private boolean isKeeper(TrainingPlan run) {
    return run.keepers().contains(home.partner());
  }

  private Optional<Origin> stored(TrainingPlan run) {
    return Origin.read(home, run.digest());
  }
}
