package io.coppice.host;

import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.planner.Continuation;
import io.coppice.protocol.Role;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.log.EventLog;
import io.coppice.relay.Coalition;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.OpenRound;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * Continues the trainings without noise that withdrawn partners have left. Each gets a new run with
 * its remaining rounds, which the other owners must agree to.
 */
/*
 * Two sums from the same weights, one with a partner and one without, show that partner's update.
 * So the new run starts after the last closed round, and only if nobody can unblind the next one.
 */
public record Withdrawal(Coalition coalition, ClusterOptions cluster, PrintWriter out) {

  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /**
   * Finishes these runs, and defines their successors. After a failure, call it again.
   *
   * @param leavers are withdrawn already
   * @return whether there was such a run
   * @throws UserError if a run cannot continue yet
   */
  public boolean continueRuns(EventLog log, List<String> leavers)
      throws IOException, InterruptedException {
    List<TrainingPlan> all = TrainingPlans.all(log);
    if (Members.joined(coalition).size() < DefinitionRules.MIN_PARTNERS) {
      return false;
    }
    List<TrainingPlan> left =
        all.stream()
            .filter(run -> !Collections.disjoint(Members.gone(coalition, run), leavers))
            .toList();
    boolean hasFound = false;
    for (RunView view : RunView.of(log, left)) {
      TrainingPlan run = view.run();
      boolean isInterrupted =
          view.isInterrupted()
              && all.stream().noneMatch(other -> other.lineage(all).indexOf(run.id()) > 0);
      List<String> gone = Members.gone(coalition, run);
      if ((view.finished().isEmpty() || isInterrupted) && RunStatus.survivesWithdrawal(view)) {
        hasFound = true;
        try (RunView live = new RunView(log, run)) {
          finish(log, live.readHistory(), gone);
          if (live.lastClosedRound() < run.lastRound()) {
            defineNext(log, live, gone);
          }
        }
      }
    }
    return hasFound;
  }

  private static void finish(EventLog log, RunView view, List<String> gone)
      throws InterruptedException {
    RunControl control = new RunControl(log, view, TIMEOUT);
    if (view.refusal(RunAction.STOP, "").isEmpty()) {
      control.issue(RunAction.STOP, StopCause.WITHDRAWAL, "", "");
    }
    await(view, () -> !view.isUnblinding() || staysBlinded(log, view, gone));
    if (view.refusal(RunAction.FINISH, "").isEmpty()) {
      control.issue(RunAction.FINISH, StopCause.WITHDRAWAL, "", "");
    }
    await(
        view, () -> view.finished().isPresent() && view.round(view.lastClosedRound()).isPresent());
  }

  /** Whether the open round lacks a keeper that is gone, or that has refused. */
  private static boolean staysBlinded(EventLog log, RunView view, List<String> gone) {
    return OpenRound.read(log, view).stream()
        .flatMap(round -> round.missing().stream())
        .anyMatch(
            keeper ->
                gone.contains(keeper)
                    || view.presence().absent().stream()
                        .anyMatch(agent -> agent.getAgentId().equals(keeper)));
  }

  private static void await(RunView view, BooleanSupplier condition) {
    for (Instant end = Instant.now().plus(TIMEOUT); !condition.getAsBoolean(); ) {
      if (Instant.now().isAfter(end)) {
        throw UserError.failed(
            "Run %s has not completed its last round yet: see 'coppice run status %1$s', and repeat this command.",
            view.run().id());
      }
      view.poll(Duration.ofSeconds(1));
    }
  }

  private void defineNext(EventLog log, RunView view, List<String> gone)
      throws IOException, InterruptedException {
    TrainingPlan run = view.run();
    int next = view.lastClosedRound() + 1;
    List<String> answered =
        log.submissions(run, view.newestRound().orElseThrow().getOpenedAt().toEpochMilli()).stream()
            .filter(submission -> submission.getRound() == next)
            .map(submission -> submission.getAgentId())
            .toList();
    if (answered.containsAll(run.keepers())) {
      throw UserError.failed(
          "Run %s cannot continue: round %d was unblinded after its end, and repeating it could show the rows of %s.",
          run.id(), next, String.join(", ", gone));
    }
    out.printf("Run %s is finished after round %d.%n", run.id(), next - 1);
    var options =
        new RunStarter.Options(
            Optional.empty(),
            Optional.empty(),
            Optional.of(run.id()),
            Optional.empty(),
            false,
            false,
            false,
            List.of());
    TrainingPlan defined =
        new RunStarter(
                cluster,
                Sizing.DEFAULT,
                Optional.of(coalition),
                options,
                out,
                new PrintWriter(Writer.nullWriter()))
            .startNext(Continuation.rest(run, next, out::println), NextRun.afterLastRound(log, run))
            .orElseThrow();
    out.printf(
        "Later runs inherit its rounds and learning rate. To restore them, add '--rounds %d --learning-rate %s' to the next '--from'.%n",
        run.definition().getRounds(), run.definition().getTraining().getLearningRate());
    List<String> withData = gone.stream().filter(Role.PARTNER::includes).toList();
    if (!withData.isEmpty()) {
      out.printf(
          "Run %1$s keeps the updates that %2$s sent until round %3$d. If a thief may have sent some, end it with 'coppice run finish %1$s', and continue from an earlier run. Partners then use neither run's model.%n",
          defined.id(), String.join(", ", withData), next - 1);
      out.printf(
          "The other owners are asked first, because comparing the sums of both runs may show the rows of %s.%n",
          String.join(", ", withData));
    }
    out.printf("%nTo watch it:%n  %s run watch %s%n", Shell.coppice(), defined.id());
  }
}
