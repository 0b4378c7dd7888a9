package io.coppice.console.run;

import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.RunCatalogue;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Parameters;

/** The run of a command. */
final class RunArgument {

  private static final int MAX_NAMED = 8;

  @Parameters(arity = "0..1", paramLabel = "RUN")
  private String runId;

  /**
   * Finds the run.
   *
   * @throws UserError if there is none, several are unfinished, or agents refuse its definition
   */
  TrainingPlan find(EventLog log) {
    return find(log, runId);
  }

  static TrainingPlan find(EventLog log, String runId) {
    return TrainingPlans.require(definition(log, runId));
  }

  /** Like {@link #find}, but also finds a run that agents refuse. */
  RunDefinition definition(EventLog log) {
    return definition(log, runId);
  }

  private static RunDefinition definition(EventLog log, String runId) {
    RunCatalogue all = log.catalogue();
    Optional<RunDefinition> found = all.find(Optional.ofNullable(runId));
    List<RunDefinition> runs = all.runs();
    if (runs.isEmpty()) {
      throw UserError.notYet("The log has no run yet: 'coppice run start' defines one.");
    }
    if (runId != null) {
      return found.orElseThrow(
          () ->
              UserError.badInput(
                  "There is no run " + runId + "; choose from " + names(runs) + "."));
    }
    List<RunDefinition> unfinished =
        runs.size() == 1
            ? runs
            : log.states(runs).stream()
                .filter(state -> state.phase() != Phase.FINISHED)
                .map(RunState::run)
                .toList();
    if (unfinished.size() > 1) {
      throw UserError.badInput("Several runs are unfinished; name one: " + names(unfinished) + ".");
    }
    return unfinished.isEmpty() ? runs.getLast() : unfinished.getFirst();
  }

  /** The newest runs, newest first. */
  private static String names(List<RunDefinition> runs) {
    return Figures.list(runs.reversed().stream().map(RunDefinition::id).toList(), MAX_NAMED);
  }
}
