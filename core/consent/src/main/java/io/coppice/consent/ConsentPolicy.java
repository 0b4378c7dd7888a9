package io.coppice.consent;

import io.coppice.audit.Lineage;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.Log;
import io.coppice.run.settings.Consent;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.Partner;
import io.coppice.schemas.TrainingRun;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Decides for the owner of an agent or keeper which runs they join. Both may share it. */
public final class ConsentPolicy {

  /**
   * Why a partner does not take part.
   *
   * @param reason for the operator
   * @param sentence for the partner
   */
  public record Objection(AbsenceReason reason, String sentence) {}

  private static final String TO_PARTNERS = "to exactly these partners";

  private final Consent consent;
  private final Agreements agreements;
  private final Map<String, RunDefinition> earlierRuns = new HashMap<>();

  /** What is wrong with the weights of continued runs, by id. Finding out takes a whole audit. */
  private final Map<String, Optional<String>> lineages = new HashMap<>();

  public ConsentPolicy(Consent consent, Agreements agreements) {
    this.consent = consent;
    this.agreements = agreements;
  }

  public boolean knows(Partner partner) {
    return agreements.knows(partner);
  }

  /** What speaks against a private run. An answer of the owner can change it. */
  public Optional<Objection> toRun(Log log, RunDefinition run) throws InterruptedException {
    Set<Partner> all = run.partners();
    Optional<Objection> partners =
        objection(
            run,
            TO_PARTNERS,
            all,
            run.hasDifferentialPrivacy() ? agreements.toRunWithNoise(all) : agreements.toRun(all));
    Optional<Objection> first = fromMemory(run).or(() -> partners).or(() -> toKeepers(run));
    return first.isPresent() ? first : toDefinition(log, run);
  }

  private Optional<Objection> toKeepers(RunDefinition run) {
    if (!agreements.reliesOnOthers(run)) {
      return Optional.empty();
    }
    if (Agreements.needsOwnKeeper(run)) {
      return Optional.of(
          new Objection(
              AbsenceReason.CONSENT,
              "You stay out of run %s: its sums may lack a partner, and it has neither noise nor your keeper."
                  .formatted(run.id())));
    }
    Set<Partner> keepers = Agreements.keepers(run);
    return objection(run, "to rely on these keepers", keepers, agreements.toKeepers(keepers));
  }

  /** What speaks against the next update of an agent that has no keeper to halt the run. */
  public Optional<Objection> toUpdate(RunDefinition run) {
    return agreements.reliesOnOthers(run)
        ? fromMemory(run).or(() -> toKeepers(run))
        : Optional.empty();
  }

  /** What the owner knows better than the log. It also counts for runs that have begun. */
  public Optional<Objection> fromMemory(RunDefinition run) {
    Set<Partner> retired = agreements.retired(run.partners());
    if (!retired.isEmpty()) {
      return Optional.of(
          new Objection(
              AbsenceReason.RETIRED,
              "You stay out of run %s: it has replaced or withdrawn keys of %s."
                  .formatted(run.id(), Agreements.names(retired))));
    }
    return agreements.isLost(run.id()) ? Optional.of(wentBack(run)) : Optional.empty();
  }

  /** The objection to a run that the log shows for a second time. */
  public static Objection wentBack(RunDefinition run) {
    return new Objection(
        AbsenceReason.RESTORED,
        "You stay out of run %s: the log went back, and you know another seal for this name."
            .formatted(run.id()));
  }

  /** The same for the partners that have contributed to a round. */
  public Optional<Objection> toSum(RunDefinition run, Set<Partner> partners) {
    return fromMemory(run)
        .or(
            () ->
                run.hasDifferentialPrivacy()
                    ? Optional.empty()
                    : objection(run, TO_PARTNERS, partners, agreements.toSum(partners)));
  }

  private static Optional<Objection> objection(
      RunDefinition run, String what, Set<Partner> partners, Optional<Boolean> answer) {
    if (answer.orElse(false)) {
      return Optional.empty();
    }
    return Optional.of(
        new Objection(
            answer.isEmpty() ? AbsenceReason.UNANSWERED : AbsenceReason.DECLINED,
            "Run %s waits: you have not agreed %s and their keys: %s."
                .formatted(run.id(), what, Agreements.names(partners))));
  }

  /** What speaks against the settings and initial weights of a private run. */
  private Optional<Objection> toDefinition(Log log, RunDefinition run) throws InterruptedException {
    TrainingRun definition = run.definition();
    // This owner may trust the operator's weights, but those who rely on its keeper may not.
    boolean checksForOthers =
        consent.definition().equals(Consent.TRIAL.definition())
            && run.keepers().size() < run.partners().size()
            && !agreements.reliesOnOthers(run);
    boolean isComputed =
        (consent.definition().isEmpty() || checksForOthers)
            && !run.hasDifferentialPrivacy()
            && run.continuesFrom().isPresent();
    Optional<String> fault =
        isComputed
            ? lineageFault(log, run)
                .or(() -> Consent.TRIAL.withSamples(consent.samples()).refusal(definition))
            : consent.refusal(definition);
    return fault.map(sentence -> new Objection(AbsenceReason.CONSENT, sentence));
  }

  /** Invented partners could have trained any weights. */
  private synchronized Optional<String> lineageFault(Log log, RunDefinition run)
      throws InterruptedException {
    String id = run.definition().getModel().getFrom().getRun();
    RunDefinition earlier =
        earlierRuns.computeIfAbsent(id, _ -> log.find(Optional.of(id)).orElse(null));
    if (earlier == null) {
      return Optional.of("Run %s continues run %s, which the log lacks.".formatted(run.id(), id));
    }
    List<Partner> strangers = earlier.partners().stream().filter(one -> !knows(one)).toList();
    if (!strangers.isEmpty()) {
      return Optional.of(
          "Run %s continues run %s, which had partners that you do not know: %s."
              .formatted(run.id(), id, Agreements.names(strangers)));
    }
    if (!lineages.containsKey(run.id())) {
      lineages.put(
          run.id(),
          agreements.reliesOnOthers(run)
              ? Lineage.faultOfLedger(log, run, earlier)
              : Lineage.fault(log, run, earlier));
    }
    return lineages.get(run.id());
  }
}
