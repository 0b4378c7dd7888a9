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
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.ResultChoice;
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
 * Verifies the model of each finished run that this partner took part in, and passes it to a {@link
 * Taker} once, even across restarts. A model whose initial weights cannot be verified is stored,
 * but not used.
 */
final class FinishedRuns {

  private static final String FILE = "models.txt";

  /** How long to wait for a run's final evaluation, which arrives after the run has ended. */
  private static final Duration LAST_TEST = Duration.ofMinutes(15);

  private static final Duration FIRST_TEST = Duration.ofSeconds(30);

  /** Receives the verified models. */
  interface Taker {
    /**
     * Handles the model of one finished run.
     *
     * @param series the id of the first run in this run's chain of retrainings
     * @param sum the summed updates of the model's round; present only if the last layer is fitted
     *     in closed form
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
   * Delivers the models of newly finished runs, oldest first. Its reads from Kafka do not depend on
   * the partner's data, because the operator can observe them.
   *
   * @return false if a model is not ready yet, so that the caller should retry soon
   */
  boolean takeNew(Taker taker) throws InterruptedException {
    List<TrainingPlan> all = TrainingPlans.all(log);

    List<String> done = home.lines(FILE);
    List<TrainingPlan> own =
        all.stream().filter(run -> !done.contains(key(run)) && isOwn(run)).toList();
    // Build views only for ended runs, because each view downloads the reports of all participants.
    List<RunView> views =
        RunView.of(
            log,
            TrainingPlans.among(
                log.states(own).stream().filter(RunState::isOver).map(RunState::run).toList()));
    List<RunView> ended = views.stream().filter(view -> view.finished().isPresent()).toList();
    // If several retrainings are pending and one has improved on its initial model, its ancestors
    // are obsolete. Skip all of them except its direct predecessor.
    Set<String> beaten =
        ended.stream()
            .filter(
                view ->
                    !view.isArchived()
                        && ResultChoice.of(view).best().flatMap(RoundProgress::verdict).isPresent()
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
    // Poll again for runs that only lack their final event. The partner no longer joins such a run,
    // so nothing else would signal its end.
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
      if (run.validatesEachRound()) {
        // Verify the validation scores, because forged ones could select a bad round, or hide that
        // the model got worse.
        view.validation().prove(replay(view, view.lastClosedRound()).scores());
      }
      int round = ResultChoice.of(view).round();
      SizeLimit sizeLimit = SizeLimit.of(run.definition());
      // A negative round means that the run's initial model was its best. The owner may have
      // rejected that model before, so offer it again only if the one in use exceeds the size or
      // compute limit. A suspect model counts as one in use, so that the reads stay the same.
      if (!run.algorithm().predictsAfter(run, round)
          || (round < 0
              && (KnownNetwork.hasPublicStart(run.definition())
                  || ((store.bestOf(series).isPresent() || store.hasSuspect(series))
                      && store.bestBeyond(series, sizeLimit).isEmpty())))) {
        var _ = assess(view);
        sayNoGain(run);
        warnIfTooLarge(series, sizeLimit);
        return true;
      }
      handOver(view, round, series, taker);
      warnIfTooLarge(series, sizeLimit);
    } catch (Violation e) {
      if (mayGrow(view, LAST_TEST)) {
        return false; // the final pruning mask may not be published yet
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
      if (!Thread.currentThread().isInterrupted()) { // Ctrl-C closes the file that is being written
        say.info("The model of %s cannot be stored yet: %s", run.id(), UserError.sentence(e));
      }
      return false;
    }
    return true;
  }

  private Lineage.Replay replay(RunView view, int round) throws InterruptedException {
    return provenance.replay(view.run(), round, Optional.of(view.seal()));
  }

  private void warnIfTooLarge(String series, SizeLimit sizeLimit) {
    String kept = "You keep model %s, although it does not fit %s.";
    store
        .bestBeyond(series, sizeLimit)
        .ifPresent(name -> say.warning("over-size-limit", kept, name, sizeLimit.options()));
  }

  private Assessment.Level assess(RunView view) {
    Assessment assessment = Assessment.of(view);
    assessment.diagnostic().ifPresent(line -> say.accept(line.about(view.run().id())));
    return assessment.level();
  }

  private void sayNoGain(TrainingPlan run) {
    say.info("Run %s produced no better model, so nothing changes for you.", run.id());
  }

  private void handOver(RunView view, int round, String claimedSeries, Taker taker)
      throws IOException, InterruptedException {
    TrainingPlan run = view.run();
    Lineage.Replay replay = replay(view, round);
    if (run.hasDifferentialPrivacy()) {
      view.validation().prove(replay.scores());
    }
    if (assess(view) == Assessment.Level.USELESS) {
      sayNoGain(run);
      return;
    }
    ModelCard card = ModelCard.of(TrainedModels.of(log, run, replay.model()), log, view).rounded();
    if (!card.sizeLimit().holds(card.model())) {
      say.info(
          "Run %s ended before its model fitted %s, so nothing changes for you.",
          run.id(), card.sizeLimit().options());
      return;
    }
    new SuspectModels(home).doubt(log, run, round, replay.norms()).ifPresent(card::suspect);
    try {
      Origin origin = provenance.trace(run);
      String sums = provenance.reliance(run);
      taker.take(
          view, origin.series(), card.verified(sums + " " + origin.trust().sentence), replay.sum());
    } catch (Provenance.UnverifiedException e) {
      String name = store.add(claimedSeries, card.unverified(e.getMessage()));
      say.info(
          "Model %s is stored, but does not become your current model: %s If you trust it, run 'coppice model use %1$s'.",
          name, e.getMessage());
      card.suspicion().ifPresent(say);
    }
  }
}
