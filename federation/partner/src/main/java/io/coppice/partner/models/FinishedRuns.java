package io.coppice.partner.models;

import io.coppice.audit.Lineage;
import io.coppice.audit.Violation;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.card.ModelCard;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.DeviceBudget;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Verifies the model of each finished run that this partner took part in, and delivers it once,
 * even across restarts. A model of doubtful origin is stored, but not used.
 */
final class FinishedRuns {

  private static final String FILE = "models.txt";

  /** How long to wait for a run's final evaluation, which arrives after the run has ended. */
  private static final Duration LAST_TEST = Duration.ofMinutes(15);

  private static final Duration FIRST_TEST = Duration.ofSeconds(30);

  /** What to do with a model. */
  interface Taker {
    /**
     * @param sum as in {@link Lineage.Replay}
     */
    void take(RunView view, String series, ModelCard card, Optional<long[]> sum) throws IOException;
  }

  private final PartnerHome home;
  private final EventLog log;
  private final Notifier say;
  private final Provenance provenance;
  private final ModelStore store;

  FinishedRuns(PartnerHome home, EventLog log, Notifier say) {
    this.home = home;
    this.log = log;
    this.say = say;
    provenance = new Provenance(home, log);
    store = new ModelStore(home);
  }

  boolean isOwn(TrainingPlan run) {
    return home.sets().isOwn(run, home.partner());
  }

  private static String key(TrainingPlan run) {
    return run.id() + " " + run.definition().getCreatedAt();
  }

  /**
   * Takes new models, oldest first. What it reads from the log does not depend on the partner's
   * data.
   *
   * @return false if a model is still to come
   */
  boolean takeNew(Taker taker) throws InterruptedException {
    List<TrainingPlan> all = TrainingPlans.all(log);

    List<String> done = home.lines(FILE);
    List<TrainingPlan> own =
        all.stream().filter(run -> !done.contains(key(run)) && isOwn(run)).toList();
    // Only for ended runs, because a RunView downloads the reports of all agents.
    List<RunView> views =
        RunView.of(
            log,
            TrainingPlans.among(
                log.states(own).stream().filter(RunState::isOver).map(RunState::run).toList()));
    List<RunView> ended = views.stream().filter(view -> view.finished().isPresent()).toList();
    // When catching up, skip older ancestors of a run that has improved on its initial model.
    Set<String> beaten =
        ended.stream()
            .filter(
                view ->
                    !view.isArchived()
                        && view.bestRound().flatMap(RoundProgress::verdict).isPresent()
                        && Assessment.of(view).level() == Assessment.Level.FINE)
            .flatMap(view -> view.run().lineage(all).stream().skip(2))
            .collect(Collectors.toSet());
    Set<String> waiting = new HashSet<>();
    for (RunView view : ended) {
      TrainingPlan run = view.run();
      String series = run.lineage(all).getLast();
      boolean counts =
          view.lastClosedRound() >= 0 && !view.isArchived() && !beaten.contains(run.id());
      Duration wait = view.expectsVerdict() ? LAST_TEST : FIRST_TEST;
      if (counts
          && (waiting.contains(series) || mayGrow(view, wait) || !take(view, series, taker))) {
        waiting.add(series);
      } else {
        home.write(
            FILE,
            "Runs whose models were considered.",
            Stream.concat(home.lines(FILE).stream(), Stream.of(key(run))));
      }
    }
    // An agent never joins a run that is finishing, so it will not report the end.
    return waiting.isEmpty() && views.stream().noneMatch(RunView::isFinishing);
  }

  private static boolean mayGrow(RunView view, Duration wait) {
    Duration since =
        Duration.between(view.finished().orElseThrow().getFinishedAt(), Instant.now()).abs();
    return !view.isComplete() && since.compareTo(wait) < 0;
  }

  /** Verifies and delivers a run's model. Returns false if that should be retried. */
  private boolean take(RunView view, String series, Taker taker) throws InterruptedException {
    TrainingPlan run = view.run();
    try {
      if (run.validatesEachRound() && provenance.isKeeper(run)) {
        // Forged scores could otherwise choose a bad round, or hide a regression.
        view.validation().prove(provenance.replay(run, view.lastClosedRound()).scores());
      }
      int round = chooseRound(view);
      DeviceBudget budget = DeviceBudget.of(run.definition());
      // Do not deliver a run's initial model, which the owner may have rolled back from, unless the
      // owner's model is too large now.
      if (!run.algorithm().predictsAfter(run, round)
          || (round < 0
              && (KnownNetwork.hasPublicStart(run.definition())
                  || (store.bestOf(series).isPresent()
                      && store.bestBeyond(series, budget).isEmpty())))) {
        var _ = assess(view);
        sayNoGain(run);
        warnIfTooLarge(series, budget);
        return true;
      }
      handOver(view, round, series, taker);
      warnIfTooLarge(series, budget);
    } catch (Violation e) {
      if (mayGrow(view, LAST_TEST)) {
        return false; // its last mask may still come
      }
      say.warning(
          "unverified-run",
          "Run %s is NOT verified, so you do not get its model: %s",
          run.id(),
          e.getMessage());
    } catch (IllegalArgumentException e) {
      say.warning(
          "unusable-model", "The model of %s cannot be used here: %s", run.id(), e.getMessage());
    } catch (IOException | UnreadableLogException e) {
      say.info("The model of %s cannot be stored yet: %s", run.id(), UserError.sentence(e));
      return false;
    }
    return true;
  }

  private void warnIfTooLarge(String series, DeviceBudget budget) {
    String kept = "You keep model %s, although it does not fit %s.";
    store
        .bestBeyond(series, budget)
        .ifPresent(name -> say.warning("over-budget", kept, name, budget.options()));
  }

  private Assessment.Level assess(RunView view) {
    Assessment assessment = Assessment.of(view);
    assessment.diagnostic().ifPresent(line -> say.accept(line.about(view.run().id())));
    return assessment.level();
  }

  private void sayNoGain(TrainingPlan run) {
    say.info("Run %s produced no better model, so nothing changes for you.", run.id());
  }

  /**
   * The round whose model to take: the best one. A partner without a keeper avoids the last round,
   * because verifying it means downloading the others' updates.
   */
  private int chooseRound(RunView view) {
    TrainingPlan run = view.run();
    int last = view.lastClosedRound();
    int best = view.resultRound();
    boolean isLastDispensable =
        last > 0 && run.algorithm().predictsAfter(run, last - 1) && !run.newMaskAfter(last);
    return best == last && isLastDispensable && !provenance.isKeeper(run) ? last - 1 : best;
  }

  private void handOver(RunView view, int round, String claimedSeries, Taker taker)
      throws IOException, InterruptedException {
    TrainingPlan run = view.run();
    Lineage.Replay replay = provenance.replay(run, round);
    if (run.hasDifferentialPrivacy()) {
      view.validation().prove(replay.scores());
    }
    if (assess(view) == Assessment.Level.USELESS) {
      sayNoGain(run);
      return;
    }
    ModelCard card = ModelCard.of(TrainedModels.of(log, run, replay.model()), log, view).rounded();
    if (!card.budget().holds(card.model())) {
      say.info(
          "Run %s ended before its model fitted %s, so nothing changes for you.",
          run.id(), card.budget().options());
      return;
    }
    replay.growingSums().ifPresent(card::warn);
    replay.growingSums().ifPresent(warning -> say.accept(warning.about(run.id())));
    try {
      Origin origin = provenance.trace(run);
      String sums =
          provenance.isKeeper(run)
              ? "The common model was recomputed here from the signed updates."
              : "Not verified here: for the sums, you rely on the signatures of the keepers %s."
                  .formatted(String.join(", ", run.keepers()));
      taker.take(
          view, origin.series(), card.verified(sums + " " + origin.trust().sentence), replay.sum());
    } catch (Provenance.UnverifiedException e) {
      String name = store.add(claimedSeries, card.unverified(e.getMessage()));
      say.info(
          "Model %s is stored, but does not become your current model: %s If you trust it, run 'coppice model use %1$s'.",
          name, e.getMessage());
    }
  }
}
