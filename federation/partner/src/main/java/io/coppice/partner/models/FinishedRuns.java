package io.coppice.partner.models;

import io.coppice.audit.Lineage;
import io.coppice.audit.Violation;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ScoreWaits.Provisional;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.OwnScore;
import io.coppice.run.RunModel;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Verifies the model of each finished run that this partner took part in, and passes it to a {@link
 * Taker} once, even across restarts. Only test scores that arrive after the partner has stopped
 * waiting for them make it choose again. A model that the {@link ModelGate} holds back is stored,
 * but not used.
 */
final class FinishedRuns {

  /** How long to wait for a run's final evaluation, which arrives after the run has ended. */
  private static final Duration LAST_TEST = Duration.ofMinutes(15);

  private static final Duration FIRST_TEST = Duration.ofSeconds(30);

  /** Whether a model is offered to the partner. */
  private enum Offer {
    YES,
    NO,
    /** It is read in vain, so that the operator cannot tell which model is in use. */
    ONLY_READ
  }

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

    /** Scores a model on the partner's samples. */
    OwnScore score(TrainingPlan run, RunModel model);
  }

  private final PartnerHome home;
  private final EventLog log;
  private final Notifier say;
  private final Provenance provenance;
  private final ModelStore store;
  private final ModelGate gate;
  private final ScoreWaits waits;

  /** The runs for which the owner was told of the wait. */
  private final Set<String> announced = new HashSet<>();

  /** For each provisional choice, where its run's partitions ended when they were last read. */
  private final Map<String, Map<Place, Long>> readUpTo = new HashMap<>();

  /**
   * @param nanos a monotonic clock, such as {@link System#nanoTime}
   */
  FinishedRuns(PartnerHome home, EventLog log, Notifier say, LongSupplier nanos) {
    this.home = home;
    this.log = log;
    this.say = say;
    provenance = new Provenance(home, log);
    store = new ModelStore(home);
    gate = new ModelGate(home, log);
    waits = new ScoreWaits(home, nanos);
  }

  boolean isOwn(TrainingPlan run) {
    return home.sets().isOwn(run, home.partner());
  }

  /** The ids of the runs whose model a partner has chosen, if they had one. */
  static List<String> considered(PartnerHome home) {
    return home.lines(PartnerFiles.FINISHED_RUNS).stream()
        .map(line -> line.split(" ", 2)[0])
        .toList();
  }

  private static String key(TrainingPlan run) {
    return run.id() + " " + run.definition().getCreatedAt();
  }

  /**
   * Delivers the models of newly finished runs, oldest first. Its reads from Kafka do not depend on
   * the partner's data, because the operator can observe them.
   *
   * @return false if a model or its scores may still come, so that the caller should retry
   */
  boolean takeNew(Taker taker) throws InterruptedException {
    List<TrainingPlan> all = TrainingPlans.all(log);
    List<String> done = home.lines(PartnerFiles.FINISHED_RUNS);
    Map<String, Map<Place, Long>> grown = new HashMap<>();
    all.stream().filter(this::isProvisional).forEach(run -> grown.put(key(run), ends(run)));
    grown.entrySet().removeAll(readUpTo.entrySet());
    List<TrainingPlan> own =
        all.stream()
            .filter(run -> !done.contains(key(run)) || grown.containsKey(key(run)))
            .filter(this::isOwn)
            .toList();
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
                        && Assessment.of(view).level() == Assessment.Level.FINE
                        && gate.interruption(view, view.lastClosedRound()).isEmpty())
            .flatMap(view -> view.run().lineage(all).stream().skip(2))
            .collect(Collectors.toSet());
    Set<String> waiting = new HashSet<>();
    for (RunView view : ended) {
      TrainingPlan run = view.run();
      String series = run.lineage(all).getLast();
      if (waits.provisional(key(run)).filter(old -> old.figures() == figures(view)).isPresent()) {
        readUpTo.put(key(run), grown.get(key(run))); // the new records are no scores of this run
      } else if (view.lastClosedRound() < 0 || view.isArchived() || beaten.contains(run.id())) {
        if (isProvisional(run)) {
          waits.choose(series, Optional.empty());
        }
      } else if (mayGrow(view, view.expectsVerdict() ? LAST_TEST : FIRST_TEST)
          || waiting.contains(series)
          || !take(view, series, taker)) {
        waiting.add(series);
        continue;
      }
      noteConsidered(run);
    }
    // Poll again for runs that only lack their final event. The partner no longer joins such a run,
    // so nothing else would signal its end.
    return waiting.isEmpty()
        && views.stream().noneMatch(RunView::isFinishing)
        && all.stream().noneMatch(this::isProvisional);
  }

  private boolean isProvisional(TrainingPlan run) {
    return waits.provisional(key(run)).isPresent();
  }

  private void noteConsidered(TrainingPlan run) {
    home.write(
        PartnerFiles.FINISHED_RUNS,
        "Runs whose models were considered.",
        Stream.concat(home.lines(PartnerFiles.FINISHED_RUNS).stream(), Stream.of(key(run)))
            .distinct());
    waits.end(key(run));
  }

  /** Where a run's scores and masks end now. That costs far less traffic than a view. */
  private Map<Place, Long> ends(TrainingPlan run) {
    try (RecordSource source = log.transport().source()) {
      int partition = LogKeys.runPartition(run.id(), source.partitions(Topic.METRICS));
      return source.offsets(
          List.of(new Place(Topic.METRICS, partition), new Place(Topic.MASKS, partition)),
          RecordSource.END);
    }
  }

  /** A count that grows with each score or mask that a finished run still gets. */
  private static long figures(RunView view) {
    return view.rounds().size()
        + view.rounds().stream().filter(round -> round.verdict().isPresent()).count()
        + view.firstVerdict().stream().count();
  }

  private boolean mayGrow(RunView view, Duration atMost) {
    if (view.isComplete()) {
      return false;
    }
    Duration waited = waits.waited(key(view.run()));
    if (waited.compareTo(atMost) >= 0) {
      return false;
    }
    if (waited.compareTo(FIRST_TEST) > 0 && announced.add(key(view.run()))) {
      say.info(
          "Waiting up to %s for the last test scores of run %s, to choose its best model.",
          Figures.duration(atMost.toSeconds()), view.run().id());
    }
    return true;
  }

  /** Verifies and delivers a run's model. Returns false if that should be retried. */
  private boolean take(RunView view, String series, Taker taker) throws InterruptedException {
    TrainingPlan run = view.run();
    Optional<Integer> round = Optional.empty();
    try {
      int best = choose(view, series, taker);
      round = Optional.of(best).filter(_ -> isUsable(view));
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
    if (view.isComplete()) {
      waits.choose(series, Optional.empty());
      return true;
    }
    waits.choose(series, Optional.of(new Provisional(key(run), figures(view), round)));
    say.accept(
        Diagnostic.warningOrInfo(
            view.expectsVerdict(),
            "missing-scores",
            "Stopped waiting for test scores of run %s. If they arrive later, its best model is chosen again.",
            run.id()));
    return true;
  }

  private static boolean isUsable(RunView view) {
    return Assessment.of(view).level().compareTo(Assessment.Level.DOUBTFUL) < 0;
  }

  /** Chooses the best round, offers its model, and returns its number. */
  private int choose(RunView view, String series, Taker taker)
      throws IOException, InterruptedException {
    TrainingPlan run = view.run();
    if (run.validatesEachRound()) {
      // Verify the validation scores, because forged ones could select a bad round, or hide that
      // the model got worse.
      view.validation().prove(replay(view, view.lastClosedRound()).scores());
    }
    int round = ResultChoice.of(view).round();
    Optional<Integer> earlier = waits.provisional(key(run)).flatMap(Provisional::round);
    if (earlier.equals(Optional.of(round)) && isUsable(view)) {
      say.info(
          "More test scores of run %s have arrived, and its best model stays the same.", run.id());
      var _ = assess(view);
      return round;
    }
    if (isProvisional(run)) {
      say.info(
          "More test scores of run %s have arrived, so its best model is chosen again.", run.id());
      store.retract(series, run.id()); // so that the new choice meets the same rival as elsewhere
    }
    SizeLimit sizeLimit = SizeLimit.of(run.definition());
    Offer offer = round >= 0 ? Offer.YES : offerOfInitial(run, series, sizeLimit);
    if (run.algorithm().predictsAfter(run, round) && offer != Offer.NO) {
      handOver(view, round, series, offer, taker);
    } else {
      var _ = assess(view);
      sayNoGain(run);
    }
    warnIfTooLarge(series, sizeLimit);
    return round;
  }

  /**
   * Whether to offer a run's initial model, if that is its best. The owner may have rejected that
   * model before, so it is offered again only if the one in use exceeds the size or compute limit.
   * A model that was held back counts as one in use, so that the reads stay the same. The model of
   * an interrupted run was never offered.
   */
  private Offer offerOfInitial(TrainingPlan run, String series, SizeLimit sizeLimit) {
    if (KnownNetwork.hasPublicStart(run.definition())) {
      return Offer.NO;
    }
    if (gate.inheritedInterruption(run).isPresent()
        || !store.hasOther(series, run.id())
        || store.bestBeyond(series, sizeLimit).isPresent()) {
      return Offer.YES;
    }
    return store.hasBeyond(series, sizeLimit) ? Offer.ONLY_READ : Offer.NO;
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

  private Assessment assess(RunView view) {
    Assessment assessment = Assessment.of(view);
    assessment.diagnostic().ifPresent(line -> say.accept(line.about(view.run().id())));
    return assessment;
  }

  private void sayNoGain(TrainingPlan run) {
    say.info("Run %s produced no better model, so nothing changes for you.", run.id());
  }

  private void handOver(RunView view, int round, String claimedSeries, Offer offer, Taker taker)
      throws IOException, InterruptedException {
    TrainingPlan run = view.run();
    Lineage.Replay replay = replay(view, round);
    if (run.hasDifferentialPrivacy()) {
      view.validation().prove(replay.scores());
    }
    Assessment assessment = assess(view);
    ModelCard card = ModelCard.of(TrainedModels.of(log, run, replay.model()), log, view).rounded();
    if (!card.sizeLimit().holds(card.model())) {
      say.info(
          "Run %s ended before its model fitted %s, so nothing changes for you.",
          run.id(), card.sizeLimit().options());
      return;
    }
    var _ = gate.score(run, replay.model(), model -> Optional.of(taker.score(run, model)), say);
    ModelGate.Verdict verdict = gate.check(view, replay);
    if (offer == Offer.ONLY_READ) {
      sayNoGain(run);
      return;
    }
    if (assessment.level() == Assessment.Level.USELESS) {
      card.suspect(assessment.diagnostic().orElseThrow());
    }
    verdict.mark(card);
    if (verdict.originGap().isPresent()) {
      say.info(
          "Model %s is stored, but does not become your current model: %s If you trust it, run 'coppice model use %1$s'.",
          store.add(claimedSeries, card), verdict.originGap().get());
      verdict.doubt().ifPresent(say);
      return;
    }
    Origin origin = Origin.read(home, run.digest()).orElseThrow();
    card.verified(provenance.reliance(run) + " " + origin.trust().sentence);
    taker.take(view, origin.series(), card, replay.sum());
  }
}
