package io.coppice.host;

import io.coppice.audit.Lineage;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Violation;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.planner.Continuation;
import io.coppice.planner.Facts;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.RunCatalogue;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.model.InitialModel;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.validation.ValidationScore;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.TrainingRun;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/** What {@code run start --from} adds: the earlier run, its model, and a test of that model. */
final class NextRun {

  private final List<RunView> all;

  /** These include the runs that agents refuse. */
  private final List<String> takenIds;

  /** Gives the settings, even if it is skipped: its privacy must not get lost. */
  private final RunView previous;

  private final TrainingPlan earlier;
  private final RoundProgress round;
  private final EarlierRound link;
  private final RunModel trained;
  private final Optional<ValidationScore> validated;

  /**
   * @param id of the new run; if that exists, the same round is chosen again
   */
  NextRun(EventLog log, String from, Optional<String> id) throws InterruptedException {
    this(log, from, id, view -> ResultChoice.of(view).bestTrained());
  }

  /** Continues from a run's last closed round, even if an earlier one was better. */
  static NextRun afterLastRound(EventLog log, TrainingPlan run) throws InterruptedException {
    return new NextRun(log, run.id(), Optional.empty(), view -> view.round(view.lastClosedRound()));
  }

  private NextRun(
      EventLog log,
      String from,
      Optional<String> id,
      Function<RunView, Optional<RoundProgress>> choice)
      throws InterruptedException {
    RunCatalogue defined = log.catalogue();
    takenIds = defined.ids();
    Optional<String> named = Optional.of(from).filter(name -> !Continuation.isLast(name));
    all = new ArrayList<>();
    for (RunView one : RunView.of(log, TrainingPlans.toChooseFrom(defined, named))) {
      all.add(one.settled(log));
    }
    Optional<EarlierRound> taken =
        id.flatMap(_ -> TrainingPlans.find(log, id)).flatMap(TrainingPlan::continuesFrom);
    List<RunView> older =
        all.stream().takeWhile(view -> !id.equals(Optional.of(view.run().id()))).toList();
    previous = Continuation.find(from, older, taken.map(EarlierRound::getRun));
    RunView view =
        taken.isPresent() && Continuation.isLast(from)
            ? Continuation.named(taken.get().getRun(), all)
            : Continuation.source(from, older, previous);
    earlier = view.run();
    if (named.isEmpty()) {
      TrainingPlans.requireLaterRuns(defined, earlier);
    }
    if (!earlier.algorithm().trainsNetwork()) {
      throw UserError.failed("Run %s has no model: try --from last.", earlier.id());
    }
    if (view.isArchived() && taken.isEmpty()) {
      throw UserError.failed("Run %s is archived: continue from another one.", earlier.id());
    }
    round =
        taken
            .flatMap(same -> view.round(same.getRound()))
            .or(() -> choice.apply(view))
            .or(view::newestClosedRound)
            .orElseThrow(
                () -> UserError.failed("Run %s has no model: try --from last.", earlier.id()));
    try (KafkaEvidence evidence = new KafkaEvidence(log)) {
      link = Lineage.round(evidence, earlier, round.round());
      Lineage.Replay replay =
          Lineage.replay(
              evidence,
              earlier,
              link.getRound(),
              Optional.of(Digests.hex(link.getDigest())),
              Lineage.Updates.ALL,
              RunVerifier.Options.DEFAULT_THREADS);
      trained = replay.model();
      if (earlier.hasDifferentialPrivacy()) { // without noise, a score comes one round later
        view.validation().prove(replay.scores());
      }
      validated =
          earlier.validatesEachRound()
              ? view.validation().near(round.round()).flatMap(view.validation()::ofAllPartners)
              : view.validation().newest();
    } catch (Violation e) {
      throw UserError.failed(
          e,
          "Run %s is archived or damaged (%s): continue from another one.",
          earlier.id(),
          e.place());
    }
  }

  List<TrainingPlan> runs() {
    return all.stream().map(RunView::run).toList();
  }

  TrainingPlan previous() {
    return previous.run();
  }

  /**
   * After tumours-1 comes tumours-2. Date and time would collide if cron starts two series.
   *
   * @param lost ids that partners refuse
   */
  String id(Set<String> lost, Consumer<Diagnostic> notes) {
    String stem =
        previous.run().id().replaceFirst("-\\d{1,5}$", "").replaceFirst("(?<=.{58}).+", "") + "-";
    int number =
        1
            + takenIds.stream()
                .filter(id -> id.matches(stem + "\\d{1,5}"))
                .mapToInt(id -> Integer.parseInt(id.substring(stem.length())))
                .max()
                .orElse(1);
    List<String> skipped = new ArrayList<>();
    while (lost.contains(stem + number)) {
      skipped.add(stem + number++);
    }
    if (!skipped.isEmpty()) {
      notes.accept(
          Diagnostic.info(
              "The log was rolled back: partners have seen %s, so this run gets the next name.",
              Figures.list(skipped, 10)));
    }
    return stem + number;
  }

  /** What the planner needs to continue. Prints what the old model is worth on the newest data. */
  Facts.Previous facts(Optional<Path> data, Optional<Path> schema, PrintWriter out) {
    Assessment assessment = Assessment.of(previous);
    if (assessment.isWarning()) {
      out.println(assessment.diagnostic().orElseThrow().about("Run " + previous.run().id()));
    }
    out.printf("Continues from run %s, after round %d.%n", earlier.id(), round.round());
    List<String> found =
        data.map(path -> UserError.reading("--data", () -> test(path, schema, out)))
            .orElse(List.of());

    return facts(found);
  }

  private Facts.Previous facts(List<String> classes) {
    return new Facts.Previous(previous.run(), earlier, link, trained.mask(), classes);
  }

  /** Returns the classes that the model does not know. Their samples count as mistakes. */
  private List<String> test(Path path, Optional<Path> schema, PrintWriter out) {
    if (!earlier.hasLayers()) {
      out.println("Coppice has no layers for its network, so it cannot test it on --data.");
      return List.of();
    }
    DataSpec spec = earlier.dataSpec();
    Dataset data = earlier.readTestData(path, schema).labelled();
    IntPredicate isKnown =
        i -> spec.target().isPresent() || spec.classes().contains(data.className(i));
    int[] known = IntStream.range(0, data.size()).filter(isKnown).toArray();
    double now = known.length == 0 ? 0 : score(data.subset(known)) * known.length / data.size();
    Optional<Double> before =
        round.verdict().filter(MetricsSummary::isJudged).map(MetricsSummary::accuracy);
    out.printf(
        "Its %s is %s on %s (%s); in its run it was %s.%n",
        spec.target().isPresent() ? "R²" : "accuracy",
        Figures.decimals(now, 4),
        path,
        Figures.count(data.size(), "sample"),
        before.map(score -> Figures.decimals(score, 4)).orElse("not measured"));
    if (before.filter(score -> score > 0 && now < score / 2).isPresent()) {
      out.println(
          Diagnostic.warning(
              "stale-start-model",
              "The model has less than half of its earlier score. A new model will probably be better: start without --from."));
    }
    List<String> unknown =
        IntStream.range(0, data.size())
            .filter(isKnown.negate())
            .mapToObj(data::className)
            .distinct()
            .sorted(Comparator.comparing(String::length).thenComparing(name -> name))
            .toList();
    if (!unknown.isEmpty()) {
      out.printf("New classes: %s.%n", Figures.list(unknown, 10));
    }
    return unknown;
  }

  private double score(Dataset data) {
    Evaluator evaluator = earlier.evaluator();
    var result = evaluator.evaluate(trained.weights(), earlier.preprocess(data));
    return result.metrics() instanceof NumberMetrics numbers
        ? numbers.r2().orElse(0)
        : result.accuracy();
  }

  /**
   * Names the initial weights in a definition, and returns them like {@link
   * io.coppice.planner.Plan#weights}.
   */
  IntFunction<List<CheckpointShard>> addWeights(TrainingRun run) {
    Weights weights;
    try {
      weights = ContinuedModel.weights(earlier, trained, run);
    } catch (IllegalArgumentException e) {
      throw facts(List.of()).misfit(e);
    }
    run.setModel(
        ContinuedModel.toLog(
            earlier,
            link,
            run.getArchitecture().getClasses(),
            RunDefinition.hasDifferentialPrivacy(run),
            _ -> weights));
    TrainingPlan next = TrainingPlan.of(run, 0);
    // Errors are means over the partners, and depend on the classes.
    if (next.holdsOut()
        && next.partners().equals(earlier.partners())
        && next.validatesEachRound() == earlier.validatesEachRound()
        && next.layout().equals(earlier.layout())) {
      validated
          .filter(ValidationScore::isConclusive)
          .ifPresent(score -> run.setEarlierError(score.absoluteError()));
    }
    return partitions -> InitialModel.toLog(next, weights, partitions);
  }
}
