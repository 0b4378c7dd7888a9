package io.coppice.partner.python;

import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.partner.trainer.VerifiedWeights;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredLog;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.EvaluatorPresence;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.RunFollower;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.Topic;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;

/**
 * Implements Python's {@code coppice.evaluate}, with which a run's operator evaluates the run's
 * models in its own script.
 */
public final class ScriptEvaluator implements RunFollower.Listener {
  private final EventLog log;
  private final TrainingPlan run;
  private final ScriptTrainer script;
  private final Set<Integer> evaluated = new HashSet<>();

  public ScriptEvaluator(EventLog log, TrainingPlan run, ScriptTrainer script) {
    this.log = log;
    this.run = run;
    this.script = script;
  }

  /** Rejects runs that {@code coppice host} or the participants already evaluate. */
  static void check(TrainingPlan run) {
    if (run.hasLayers() || !run.algorithm().trainsNetwork()) {
      throw UserError.badInput(
          "Coppice can compute the network of run %s, so 'coppice host' evaluates it: start that with --test-data.",
          run.id());
    }
    if (run.definition().getEvaluation().getMode() == EvaluationMode.FEDERATED) {
      throw UserError.badInput(
          "In run %s, each agent evaluates on its own data; define it with evaluation.mode=central.",
          run.id());
    }
  }

  /** Evaluates the run's models as their rounds close, and returns the final one. */
  public RunModel follow(PrintWriter out) {
    log.checkNotArchived(run);
    script.prepare(run.definition(), false);
    RunRecords records = new RunRecords(log.serdes(), run, new IgnoredLog());
    log.read(
        run,
        Topic.METRICS,
        run.since(),
        entry -> EvaluationRecords.metric(run, records, entry).ifPresent(this::note));
    try (var presence = EvaluatorPresence.start(log, run.id(), "define.", /* isKnown= */ false);
        RunFollower follower = new RunFollower(log, run, FoldDetail.MODEL, this)) {
      out.println("Testing the models of run " + run.id() + ".");
      while (true) {
        follower.poll(Duration.ofSeconds(1));
        if (follower.lag() == 0) {
          presence.idle();
        }
        RunState state = follower.state();
        if (state.isOver() && state.closedRounds() == 0) {
          throw VerifiedWeights.noModel(run);
        }
        if (follower.fold().hasModel()) { // covers a loaded checkpoint, which folded() misses
          RunModel model = follower.fold().model();
          boolean isLast = state.isOver() && model.round() == state.lastClosedRound();
          if (isLast || run.isEvaluated(model.round())) {
            evaluate(model.round(), model.weights());
          }
          if (isLast && model.maskVersion() == run.maskVersionIn(model.nextRound())) {
            return model;
          }
        }
      }
    }
  }

  @Override
  public void folded(FoldedRound round) {
    if (round.round() == 0) {
      evaluate(-1, round.before());
    }
    if (run.isEvaluated(round.round())) {
      evaluate(round.round(), round.after());
    }
  }

  private void note(MetricEntry metric) {
    if (metric.getEvent() instanceof RoundEvaluated done
        && done.getEvaluator().equals(EvaluationRecords.EVALUATOR)) {
      evaluated.add(done.getRound());
    }
  }

  private void evaluate(int round, Weights model) {
    if (evaluated.add(round)) {
      script
          .test(run.id(), round, model, EvaluationRecords.EVALUATOR)
          .ifPresent(figures -> log.tell(run.id(), figures));
    }
  }
}
