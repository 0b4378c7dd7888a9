package io.coppice.host;

import io.coppice.audit.VerifiedStatistics;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.statistics.Histograms;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentAbsent;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.TrainingRun;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Starts federated statistics, and waits for their result. */
record StatisticsRun(EventLog log, PrintWriter out) {

  /** Agents need a moment to join, which is no news. */
  private static final Duration QUIET = Duration.ofSeconds(10);

  /** A deadline may be much shorter than agents need to read their data. */
  private static final Duration MIN_PATIENCE = Duration.ofMinutes(1);

  /**
   * The statistics for a training run. A repeated command finds those that it has started.
   *
   * @param planned the training run, as far as it can be planned without the statistics
   * @param lost ids that partners refuse
   * @throws UserError if there are none, and will be none
   */
  TableHistograms.Result before(TrainingRun planned, TrainingRun.Builder wanted, Set<String> lost)
      throws InterruptedException {
    TrainingPlan run = findOrDefine(planned, wanted, lost);
    String agents = await(run);
    TableHistograms.Result found = VerifiedStatistics.histograms(log, run);
    out.printf(
        "The %shistograms are verified: %s from %s.%n",
        run.isPrivate() ? "noisy " : "", Histograms.size(run, found), agents);
    return found;
  }

  private TrainingPlan findOrDefine(
      TrainingRun planned, TrainingRun.Builder wanted, Set<String> lost)
      throws InterruptedException {
    String training = planned.getRunId();
    List<RunDefinition> all = log.runs();
    Set<String> ids = all.stream().map(RunDefinition::id).collect(Collectors.toSet());
    for (TrainingPlan run : TrainingPlans.among(all).reversed()) {
      if (run.precedes(training)
          && !lost.contains(run.id())
          && wanted
              .setRunId(run.id())
              .setCreatedAt(run.definition().getCreatedAt())
              .build()
              .equals(withoutAnnouncement(run))
          && log.state(run).lastRound() == run.lastRound()) {
        return run;
      }
    }
    if (ids.contains(training)) {
      throw UserError.badInput(
          "Run %s already exists, with another schema or other partners: choose another id with --run.",
          training);
    }
    String id = Histograms.idBefore(training);
    for (int attempt = 2; ids.contains(id) || lost.contains(id); attempt++) {
      id = Histograms.idBefore(training) + "-" + attempt;
    }
    TrainingRun statistics = wanted.setRunId(id).setCreatedAt(Instant.now()).build();
    return TrainingPlans.define(log, TrainingPlans.announcing(log, statistics, planned));
  }

  /** Statistics are reused for other settings, because repeating them would weaken their noise. */
  private static TrainingRun withoutAnnouncement(TrainingPlan run) {
    TrainingRun copy = TrainingRun.newBuilder(run.definition()).build();
    if (run.isPrivate()) {
      copy.getPrivacy().setAnnouncement(null);
    }
    return copy;
  }

  /** Returns who has contributed, such as "3 agents". */
  private String await(TrainingPlan run) throws InterruptedException {
    out.printf("Run %s asks all agents for statistics. This command waits for them.%n", run.id());
    try (RunView view = new RunView(log, run)) {
      awaitEnd(view.readHistory());
      return view.round(0)
          .map(round -> Figures.count(round.contributors(), "agent"))
          .orElse("the agents");
    }
  }

  /** How long nothing may happen; empty while an owner thinks about a question. */
  private static Optional<Duration> patience(RunView view) {
    Duration usual =
        MIN_PATIENCE.plusMillis(view.run().definition().getParticipation().getDeadlineMillis());
    List<AbsenceReason> reasons =
        view.presence().absent().stream().map(AgentAbsent::getReason).toList();
    if (view.startsWithQuorum()) {
      return Optional.of(usual.plus(view.run().patience().orElseThrow()));
    }
    if (view.standing() == RunView.Standing.RUNNING) {
      usual = usual.multipliedBy(5); // large tables take minutes
    } else if (!Set.of(AbsenceReason.UNANSWERED, AbsenceReason.DATA).containsAll(reasons)) {
      return Optional.of(QUIET);
    }
    // An owner may mend a file, but an agent may stay offline forever.
    return reasons.contains(AbsenceReason.UNANSWERED) ? Optional.empty() : Optional.of(usual);
  }

  private void awaitEnd(RunView view) throws InterruptedException {
    view.followSubmissions();
    String status = "";
    String told = "";
    Instant changed = Instant.now();
    while (view.finished().isEmpty()) {
      String now = RunStatus.awaited(view).orElseGet(() -> RunStatus.of(view).toString()) + ".";
      changed = now.equals(status) ? changed : Instant.now();
      status = now;
      Duration still = Duration.between(changed, Instant.now());
      if (patience(view).filter(most -> still.compareTo(most) > 0).isPresent()) {
        log.command(view.run().id(), RunAction.FINISH, "not all agents take part", "");
        String why = status + " " + RunStatus.silence(view);
        throw UserError.failed(
            "No training was started, because there are no statistics. %s", why.strip());
      }
      if (still.compareTo(QUIET) > 0 && !status.equals(told)) {
        out.println(status);
        told = status;
      }
      view.poll(RunControl.POLL);
    }
  }
}
