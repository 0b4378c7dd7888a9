package io.coppice.partner.trainer;

import io.coppice.agent.AgentService;
import io.coppice.audit.Violation;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerSets;
import io.coppice.keeper.KeeperService;
import io.coppice.partner.models.ModelGate;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.RelayException;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.PruningSavings;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.TrainingRun;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;

/**
 * Waits for the final weights of a {@link Trainer}'s run. It also decides when the partner may exit
 * without blocking another run. Used by one thread.
 */
public final class TrainerResult {
  /**
   * The reasons for refusing a run that are not final, because the data's owner can still consent.
   */
  private static final Set<AbsenceReason> QUESTIONS =
      Set.of(AbsenceReason.UNANSWERED, AbsenceReason.DECLINED, AbsenceReason.RETIRED);

  private static final Set<AbsenceReason> TRAINER_FAULTS =
      Set.of(
          AbsenceReason.DATA,
          AbsenceReason.NETWORK,
          AbsenceReason.OTHER_NETWORK,
          AbsenceReason.SAMPLES,
          AbsenceReason.SCRIPT);
  private static final Duration PAUSE = Duration.ofSeconds(2);

  /**
   * The services of a running partner. Its agent trains, and its keeper helps to unmask the sums of
   * secure aggregation. The log holds the runs' records in Kafka.
   */
  public record Parts(
      PartnerHome home,
      EventLog log,
      ConsentPolicy consent,
      TrainerWorkload workload,
      AgentService agent,
      KeeperService keeper,
      Notifier say) {}

  /** The runs that agent and keeper work on, and those that they refuse. */
  private record Activity(
      Set<String> training,
      Map<String, RefusedException> refusedByAgent,
      Set<String> keeping,
      List<String> refusedByKeeper) {}

  private final Parts partner;
  private final EventLog log;
  private final ModelGate gate;
  private final BiConsumer<String, float[]> taker;
  private final Set<TrainingPlan> givenUp = new HashSet<>();
  private final Set<Diagnostic> told = new HashSet<>();

  /** The run that the owner has named, or the one that continues it after a withdrawal. */
  private Optional<String> wanted;

  /** The run that an earlier process has left, as long as no newer one exists. */
  private Optional<TrainingPlan> left = Optional.empty();

  private boolean hasNamedEarlierRun;
  private Optional<Activity> lookedAt = Optional.empty();
  private long newsSeen = -1;

  /** In monotonic nanoseconds, because a date that is set back would delay the next look. */
  private long lastLook = System.nanoTime();

  /** Whether a run has ended, but its final event or pruning mask is not yet in the log. */
  private boolean awaitsRecords;

  /** The outcome of the first run that has a model. */
  private record Outcome(String runId, VerifiedWeights weights) {}

  private Optional<Outcome> outcome = Optional.empty();
  private Optional<String> failure = Optional.empty();

  /**
   * Prepares to wait for one run.
   *
   * @param wanted the run's id; empty for whichever run finishes first
   * @param taker receives the run's id and its verified final weights, unless they are suspect
   */
  public TrainerResult(Parts partner, Optional<String> wanted, BiConsumer<String, float[]> taker) {
    this.partner = partner;
    this.log = partner.log;
    this.gate = new ModelGate(partner.home, log);
    this.wanted = wanted;
    this.taker = taker;
  }

  /**
   * Passes the final weights to {@code taker} once they exist. Returns whether the partner may
   * exit.
   */
  public boolean look() throws InterruptedException {
    try {
      return hasNews() && isDone(TrainingPlans.all(log));
    } catch (RelayException | UnreadableLogException e) {
      sayOnce(UserError.sentence(e));
      lookedAt = Optional.empty();
      Thread.sleep(PAUSE);
      return false;
    }
  }

  /**
   * Returns the final weights. Call it after {@link #look} has returned true.
   *
   * @throws UserError if the run gave this partner no verified weights
   * @throws SuspectModelException if they may be ruined, or are no better than guessing
   */
  public float[] weights() {
    Outcome last = outcome.orElseThrow(() -> UserError.failed("%s", failure.orElseThrow()));
    Failures.throwIf(
        last.weights.doubt().map(Diagnostic::text),
        why -> new SuspectModelException(last.runId, why));
    return last.weights.parameters();
  }

  /**
   * Whether the runs should be read from the log again. True if the active or refused runs have
   * changed. New log records arrive in every round, so they count only while the partner waits for
   * a run that its agent is not training.
   */
  private boolean hasNews() {
    Set<String> training = partner.agent.activeRunIds();
    Set<String> keeping = partner.keeper.activeRunIds();
    List<String> refused = keeping.stream().filter(partner.keeper::refuses).sorted().toList();
    Activity now = new Activity(training, partner.agent.refusals(), keeping, refused);
    boolean watchesLog =
        outcome.isPresent()
            || failure.isPresent()
            || awaitsRecords
            || wanted.filter(id -> !training.contains(id)).isPresent();
    long news = RelayTransport.of(log.cluster()).news();
    boolean isDue =
        watchesLog && news != newsSeen && System.nanoTime() - lastLook > PAUSE.toNanos();
    if (lookedAt.equals(Optional.of(now)) && !isDue) {
      return false;
    }
    lookedAt = Optional.of(now);
    newsSeen = news;
    lastLook = System.nanoTime();
    return true;
  }

  private boolean isDone(List<TrainingPlan> runs) throws InterruptedException {
    left = runs.reversed().stream().findFirst().filter(partner.workload::awaits);
    runs.forEach(this::noteRefusal);
    if (outcome.isEmpty()) {
      nameEarlierRun(runs);
      takeFirst(runs);
    }
    if (outcome.isEmpty() && failure.isEmpty()) {
      return false;
    }
    if (outcome.isPresent()) {
      // Report an earlier failure here, because it is thrown only if no run delivers weights.
      failure.ifPresent(this::sayOnce);
    }
    List<RunState> open = log.states(runs.stream().filter(this::isActive).toList());
    List<RunState> needing = open.stream().filter(this::needsPartner).toList();
    String sentence =
        needing.isEmpty()
            ? "Run %s is not finished: start your script again if you want to resume it."
            : "Run %s still needs you, so you stay until it ends. Press Ctrl-C to leave now.";
    (needing.isEmpty() ? open : needing)
        .stream()
            .filter(state -> !state.isOver())
            .forEach(state -> sayOnce(sentence.formatted(state.run().id())));
    if (needing.isEmpty()
        && (outcome.isPresent() || left.filter(run -> log.state(run).isOver()).isPresent())) {
      partner.workload.awaitNothing();
    }
    return needing.isEmpty();
  }

  private boolean isCandidate(TrainingPlan run) {
    return wanted
        .map(run.id()::equals)
        .orElseGet(() -> partner.workload.hasJoined(run) || left.equals(Optional.of(run)));
  }

  private void noteRefusal(TrainingPlan run) {
    String name = partner.home.partner();
    if (isCandidate(run)
        && run.definition().getTrustedKeys() != null
        && run.trustedKey(Voucher.agentOf(name)).isEmpty()) {
      giveUp(
          run,
          "Run %s does not name %s: ask the operator for a run that does."
              .formatted(run.id(), name));
    }
    RefusedException refusal = partner.agent.refusals().get(run.id());
    if (refusal == null || refusal.reason().filter(QUESTIONS::contains).isPresent()) {
      return;
    }
    boolean isTrainerFault = refusal.reason().filter(TRAINER_FAULTS::contains).isPresent();
    if (isTrainerFault && canSpareAgent(log.state(run))) {
      sayOnce("%s takes part in run %s, but only as a keeper.".formatted(name, run.id()));
    }
    if (isCandidate(run) && (wanted.isPresent() || isTrainerFault)) {
      giveUp(run, refusal.getMessage());
    }
  }

  private void giveUp(TrainingPlan run, String why) {
    givenUp.add(run);
    failure = failure.or(() -> Optional.of(why));
  }

  /** A script that was killed after its last round would otherwise wait without a word. */
  private void nameEarlierRun(List<TrainingPlan> runs) {
    if (wanted.isPresent() || hasNamedEarlierRun || runs.stream().anyMatch(this::isCandidate)) {
      return;
    }
    String agent = Voucher.agentOf(partner.home.partner());
    List<TrainingPlan> own =
        runs.reversed().stream()
            .filter(run -> run.algorithm().trainsNetwork())
            .filter(
                run ->
                    run.definition().getTrustedKeys() == null || run.trustedKey(agent).isPresent())
            .toList();
    hasNamedEarlierRun = true;
    for (TrainingPlan run : own) {
      RunState state = log.state(run);
      hasNamedEarlierRun &= state.isOver(); // it may end before the agent has joined it
      if (state.isOver() && state.lastClosedRound() >= 0 && state.agents().containsKey(agent)) {
        sayOnce(
            "Your newest finished run is %s. If you still need its weights, pass run=\"%1$s\"."
                .formatted(run.id()));
        return;
      }
    }
  }

  /**
   * Delivers the weights of the run that finished first. It uses the finish times in the log, so
   * that all partners pick the same run.
   */
  private void takeFirst(List<TrainingPlan> runs) throws InterruptedException {
    List<TrainingPlan> candidates =
        runs.stream().filter(run -> isCandidate(run) && !givenUp.contains(run)).toList();
    List<TrainingPlan> over =
        TrainingPlans.among(
            log.states(candidates).stream().filter(RunState::isOver).map(RunState::run).toList());
    List<RunView> views = new ArrayList<>(RunView.of(log, over));
    awaitsRecords = views.removeIf(RunView::isFinishing);
    views.sort(Comparator.comparing(view -> view.finished().orElseThrow().getFinishedAt()));
    for (RunView view : views) {
      TrainingPlan run = view.run();
      if (view.lastClosedRound() < 0 && wanted.isEmpty()) {
        sayOnce(VerifiedWeights.noModel(run).getMessage());
        continue;
      }
      if (view.isInterrupted()
          && RunStatus.survivesWithdrawal(view)
          && gate.interruption(view, view.lastClosedRound()).isPresent()) {
        awaitSuccessor(run, runs);
        continue;
      }
      try {
        // The last test decides whether the script gets the weights, and may come after the end.
        boolean isTested = view.newestVerdict().or(view::firstVerdict).isPresent();
        RunView tested = isTested ? gate.settled(view, this::sayOnce) : view;
        take(tested);
        if (outcome.filter(last -> last.weights.doubt().isEmpty()).isPresent()) {
          assess(tested);
        }
        return;
      } catch (Violation e) {
        giveUp(run, VerifiedWeights.unverified(run, e.getMessage()).getMessage());
      } catch (UserError | RefusedException e) {
        giveUp(run, e.getMessage());
      }
    }
  }

  private void awaitSuccessor(TrainingPlan run, List<TrainingPlan> runs) {
    sayOnce(
        "Run %s was interrupted, because a partner was withdrawn. You get the weights of the run that continues it, once the operator has started that. If none comes, coppice.open loads the interrupted weights."
            .formatted(run.id()));
    Optional<TrainingPlan> next =
        runs.stream().filter(other -> other.lineage(runs).indexOf(run.id()) == 1).findFirst();
    if (wanted.isPresent() && next.isPresent()) {
      wanted = Optional.of(next.get().id());
      lookedAt = Optional.empty(); // that run may have ended, too
    }
  }

  private void assess(RunView view) {
    String run = "Run " + view.run().id();
    Assessment assessment = Assessment.of(view);
    if (assessment.isWarning()) {
      sayOnce(assessment.diagnostic().orElseThrow().about(run + ", whose last model you get"));
    } else if (assessment.level() == Assessment.Level.UNTESTED) {
      sayOnce(
          (outcome.orElseThrow().weights.isScored() ? "" : "The model is untested. ")
              + "Nobody has published a test of it, so test it on your own data before you use it.");
    }
    if (!assessment.isWarning()) {
      view.presence().outages().summary().ifPresent(this::sayOnce);
    }
    PruningSavings.summary(view).ifPresent(this::sayOnce);
  }

  private void take(RunView view) throws InterruptedException {
    TrainingPlan run = view.run();
    int last = view.lastClosedRound();
    if (last < 0) {
      throw VerifiedWeights.noModel(run);
    }
    if (partner.consent.state().lostRuns().contains(run.id())) {
      throw VerifiedWeights.unverified(run, "You remember another run with this name.");
    }
    if (!partner.consent.hasAgreedTo(run)) {
      throw VerifiedWeights.unverified(run, "You have not agreed to it.");
    }
    log.checkNotArchived(run);
    if (!partner.workload.hasJoined(run)) {
      if (wanted.isEmpty()) {
        sayOnce("Run %s has ended while you were away.".formatted(run.id()));
      }
      partner.workload.checkNetwork(run);
      partner.workload.arrange(run);
    }
    awaitsRecords = !log.masks(run).containsKey(run.maskVersionIn(last + 1));
    if (!awaitsRecords) {
      VerifiedWeights weights =
          VerifiedWeights.of(
              gate,
              view,
              last,
              Optional.of(view.seal()),
              partner.workload.scorer(run),
              partner.say);
      // A suspect model ends the wait like any other, so that nobody else can tell the difference.
      outcome = Optional.of(new Outcome(run.id(), weights));
      if (weights.doubt().isEmpty()) {
        taker.accept(run.id(), weights.parameters());
      }
    }
  }

  private boolean isActive(TrainingPlan run) {
    return partner.agent.activeRunIds().contains(run.id())
        || partner.keeper.activeRunIds().contains(run.id());
  }

  private boolean needsPartner(RunState state) {
    RunDefinition run = state.run();
    if (state.isOver()) {
      return true; // stay until the keeper has signed its last receipt, and deleted its keys
    }
    boolean isHalted =
        state.isStopped()
            || state.isVoid()
            || partner.keeper.refuses(run.id())
            || !partner.home.sets().retired(PartnerSets.keepers(run)).isEmpty();
    boolean hasBegun = state.phase() != Phase.DEFINED && state.phase() != Phase.STARTING;
    return !isHalted
        && (partner.agent.activeRunIds().contains(run.id()) || (hasBegun && canSpareAgent(state)));
  }

  /**
   * Whether the run can reach its quorum without this partner's agent, but still uses its keeper.
   */
  private boolean canSpareAgent(RunState state) {
    RunDefinition run = state.run();
    TrainingRun definition = run.definition();
    return run.keepers().contains(partner.home.partner())
        && run.leastPartners(state.closedRounds()) < run.partners().size()
        && definition.getParticipation().getQuorum() < definition.getTrustedKeys().size();
  }

  private void sayOnce(String line) {
    sayOnce(Diagnostic.info(line));
  }

  private void sayOnce(Diagnostic line) {
    if (told.add(line)) {
      partner.say.accept(line);
    }
  }
}
