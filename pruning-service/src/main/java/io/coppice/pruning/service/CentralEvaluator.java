package io.coppice.pruning.service;

import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Evaluator;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredLog;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.EvaluatorPresence;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.RunFollower;
import io.coppice.run.model.RunFollower.Start;
import io.coppice.run.view.MetricsSummary;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Evaluates a run's model on a test set in the rounds that ask for it, and writes the result to
 * {@code metrics}. It folds the model for itself, so it never delays training.
 */
final class CentralEvaluator extends RunWorker {

  /** Who evaluates, in {@link RoundEvaluated#getEvaluator}. */
  static final String NAME = EvaluationRecords.EVALUATOR;

  private static final Logger LOG = LoggerFactory.getLogger(CentralEvaluator.class);

  private final Supplier<Dataset> source;
  private final Set<Integer> evaluated = new HashSet<>();
  private final EarlyStopping patience;
  private Evaluator evaluator;
  private Dataset test;
  private EvaluatorPresence presence;
  private boolean isKnown;

  CentralEvaluator(
      EventLog log,
      TrainingPlan run,
      PruningMetrics metrics,
      Semaphore historyReaders,
      Supplier<Dataset> source) {
    super(log, run, metrics, historyReaders);
    this.source = source;
    this.patience = new EarlyStopping(run);
  }

  @Override
  String name() {
    return NAME;
  }

  @Override
  void work() {
    readWhatWasEvaluated();
    RunState state = log.state(run);
    if (state.isOver() && (state.closedRounds() == 0 || evaluated.contains(state.lastRound()))) {
      return; // nothing is left to evaluate, and the run's test data may be gone
    }
    try (EvaluatorPresence open = EvaluatorPresence.start(log, run.id(), NAME + "-", isKnown)) {
      presence = open;
      loadAndEvaluate(state);
    }
  }

  private void loadAndEvaluate(RunState state) {
    try {
      test = run.preprocess(source.get());
    } catch (DataFormatException e) {
      if (state.isOver()) {
        return; // nobody waits for the data to be corrected
      }
      throw e;
    }
    evaluator = run.evaluator();
    super.work();
  }

  @Override
  RunFollower follow() {
    readWhatWasEvaluated(); // a predecessor could write more until this worker's writer fenced it
    Start start = lacksStart() ? Start.INITIAL_MODEL : Start.NEWEST_CHECKPOINT;
    return new RunFollower(log, run, FoldDetail.MODEL, start, this);
  }

  /**
   * Whether the initial model still needs its evaluation. It is the baseline for all rounds, even
   * if some closed before this worker started.
   */
  private boolean lacksStart() {
    return evaluated.isEmpty() && run.isEvaluated(-1);
  }

  /**
   * Evaluates the current model if that is due, in two cases that {@link #folded} misses. A
   * predecessor may not have evaluated the starting checkpoint. And an early end can make an
   * already folded round the last one.
   */
  @Override
  void polled() {
    if (follower.fold().hasModel()) {
      evaluateIfDue(follower.fold().nextRound() - 1);
    }
    if (follower.lag() == 0) {
      presence.idle();
    }
    if (follower.isCaughtUp() && follower.lag() == 0) {
      LockSupport.parkNanos(POLL.toNanos()); // read in batches: no round waits for evaluations
    }
  }

  @Override
  boolean isDone() {
    return follower.fold().hasModel() && follower.fold().nextRound() > follower.state().lastRound();
  }

  private void readWhatWasEvaluated() {
    RunRecords records = new RunRecords(log.serdes(), run, new IgnoredLog(metrics::ignored));
    log.read(
        run,
        Topic.METRICS,
        run.since(),
        entry ->
            EvaluationRecords.metric(run, records, entry)
                .map(MetricEntry::getEvent)
                .ifPresent(this::takeNote));
  }

  private void takeNote(Object observed) {
    isKnown |= EvaluatorPresence.isSign(observed);
    if (observed instanceof RoundEvaluated found
        && found.getEvaluator().equals(NAME)
        && evaluated.add(found.getRound())) {
      patience.take(found);
      metrics.evaluated(run.id(), found);
    }
  }

  private void evaluateIfDue(int round) {
    boolean isLast =
        round >= 0 && follower.state().isOver() && round == follower.state().lastRound();
    if (!(isLast || run.isEvaluated(round)) || stopped || !evaluated.add(round)) {
      return;
    }
    try (RunContext _ = RunContext.of(run.id(), round)) {
      evaluate(round, follower.fold().weights());
    }
  }

  private void evaluate(int round, Weights model) {
    long start = System.nanoTime();
    Evaluation result = evaluator.evaluate(model, test);
    RoundEvaluated event =
        EvaluationRecords.toLog(run, round, NAME, result, model.mask().density(), start);
    writer.begin();
    writer.sendMetric(log.serdes(), event);
    // Stop early in the same transaction, so that a successor need not repeat the command.
    patience.take(event).ifPresent(this::finish);
    writer.commit();
    metrics.evaluated(run.id(), event);
    LOG.info("run {} round {}: {}", run.id(), round, new MetricsSummary(run, event));
  }

  @Override
  public void folded(FoldedRound round) {
    if (round.round() == 0 && lacksStart()) {
      evaluated.add(-1);
      evaluate(-1, round.before());
    }
    evaluateIfDue(round.round());
  }

  /** Asks the coordinator to end the run, as part of the open transaction. */
  private void finish(String reason) {
    writer.sendByRun(
        Topic.COMMANDS,
        log.serdes().commands,
        run.id(),
        new RunCommand(
            run.id(), RunAction.FINISH, reason, NAME, Instant.now(), "", StopCause.EARLY_STOPPING));
    LOG.info("run {} should finish: {}", run.id(), reason);
  }
}
