package io.coppice.console.run;

import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.console.common.Subcommand;
import io.coppice.learning.export.TrainedModel;
import io.coppice.page.terminal.RunDisplay;
import io.coppice.partner.card.ModelCard;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.PruningSavings;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import io.coppice.service.ClusterOptions;
import io.coppice.service.StopSignal;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code coppice run watch}. */
@Command(name = "watch", mixinStandardHelpOptions = true)
final class RunWatchCommand extends Subcommand {

  @Mixin private RunArgument run;

  @ArgGroup(exclusive = false)
  private ClusterOptions cluster = new ClusterOptions();

  @Override
  protected void execute() throws Exception {
    try (StopSignal stop = new StopSignal()) {
      EventLog log = stop.untilThere(err, cluster::open);
      TrainingPlan found = stop.untilThere(err, () -> run.find(log));
      watch(log, found, stop, cluster, /* showsSize= */ false, out);
    }
  }

  /**
   * Watches a run until it is finished or the user interrupts, also across restarts of the host.
   *
   * @param showsSize whether to end with what the model needs of a device. That reads the model,
   *     which may take long
   */
  static void watch(
      EventLog first,
      TrainingPlan run,
      StopSignal stop,
      ClusterOptions cluster,
      boolean showsSize,
      PrintWriter out)
      throws Exception {
    EventLog log = first;
    RunView view;
    try (RunDisplay display = RunDisplay.open(run, out)) {
      while (true) {
        EventLog current = log;
        try (RunView open = new RunView(log, run)) {
          view = open;
          display.follow(
              view, /* hasEvaluator= */ false, () -> stop.isGiven() || cluster.hasLost(current));
        }
        if (view.isComplete() || stop.isGiven() || !cluster.hasLost(log)) {
          break;
        }
        display.pause("The host does not answer. This continues once it runs again.");
        log = stop.untilThere(new PrintWriter(Writer.nullWriter()), cluster::open);
      }
    }
    boolean awaitsScore =
        !view.isComplete()
            && (view.hasEvaluator() || view.expectsVerdict() || view.awaitsLastValidation());
    if (view.finished().isPresent() && awaitsScore && stop.isGiven()) {
      out.printf(
          "%nRun %s is finished, but its last score has not come yet. To wait for it:%n  %s run watch %s%s%n",
          run.id(), Shell.coppice(), run.id(), cluster.given());
    } else if (view.finished().isPresent()) {
      printResult(log, view, cluster.given(), showsSize && !stop.isGiven(), out);
    } else if (view.standing() == RunView.Standing.VOID) {
      RunStatus status = RunStatus.of(view);
      out.printf("Run %s %s. %s%n", run.id(), status.doing(), status.next());
    } else {
      out.printf(
          "%nRun %s continues. To watch it again:%n  %s run watch %s%s%n",
          run.id(), Shell.coppice(), run.id(), cluster.given());
    }
  }

  private static void printResult(
      EventLog log, RunView view, String options, boolean showsSize, PrintWriter out) {
    TrainingPlan run = view.run();
    out.printf("Run %s is finished.%n", run.id());
    Assessment assessment = Assessment.of(view);
    if (run.algorithm().trainsNetwork() && assessment.level() != Assessment.Level.USELESS) {
      ResultChoice choice = ResultChoice.of(view);
      Optional<MetricsSummary> tested = choice.best().flatMap(RoundProgress::verdict);
      tested.ifPresent(best -> out.printf("Its best model has %s.%n", best.withBaseline()));
      tested
          .filter(best -> best.round() >= 0)
          .ifPresent(
              best ->
                  out.printf(
                      "That is the model after %s, with density %s.%n",
                      Figures.round(best.round()), Figures.decimals(best.density(), 4)));
      choice.whyNotHighest().ifPresent(out::println);
      view.validatedResult().ifPresent(out::println);
      if (!run.hasLayers()) {
        PruningSavings.summary(view).ifPresent(out::println);
      } else if (showsSize) {
        printSize(log, view, out);
      }
      out.printf(
          "%nTo verify the run, and get its model:%n  %s result %s%s%n",
          Shell.coppice(), run.id(), options);
    }
    assessment.print(out);
  }

  private static void printSize(EventLog log, RunView view, PrintWriter out) {
    if (view.lastClosedRound() < 0) {
      return;
    }
    out.flush();
    try {
      TrainedModel model = TrainedModels.of(log, view.run(), TrainedModels.best(log, view));
      out.println(ModelCard.of(model, log, view).rounded().needs());
    } catch (IllegalArgumentException | UserError _) {
      // It has no compact form, or the run is archived. 'coppice result' says so.
    }
  }
}
