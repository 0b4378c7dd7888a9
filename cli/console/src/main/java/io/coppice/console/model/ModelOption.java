package io.coppice.console.model;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.data.Dataset;
import io.coppice.experiments.demo.Demo;
import io.coppice.inference.PhotoChecks;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ModelGate;
import io.coppice.partner.models.ModelStore;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Help.Visibility;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The options that choose a trained model: in a log, or in a file. */
final class ModelOption {

  static final class ModelFile {
    @Option(names = "--model", paramLabel = "FILE.onnx", required = true)
    private Path file;
  }

  static final class Source extends LogOption.Either {
    @ArgGroup(exclusive = false)
    private ModelFile model;
  }

  @Parameters(arity = "0..1", paramLabel = "RUN", showDefaultValue = Visibility.NEVER)
  private String runId;

  @ArgGroup(exclusive = true)
  private Source source = new Source();

  @Option(names = "--round", paramLabel = "N", showDefaultValue = Visibility.NEVER)
  private Integer round;

  boolean namesRun() {
    return runId != null || round != null;
  }

  Optional<Path> file() {
    return Optional.ofNullable(source.model).map(model -> model.file);
  }

  Optional<Path> directory() {
    return source.directory();
  }

  /** Whether the model was read in a partner's name, and that partner holds it back. */
  boolean isHeldBack(ModelCard card) {
    return file()
        .or(source::clientConfigFile)
        .flatMap(ModelStore::around)
        .filter(store -> ModelGate.check(store.home(), card).holdsBack())
        .isPresent();
  }

  ModelCard read() throws Exception {
    return read(Optional.empty());
  }

  /**
   * Closes the log again, so that no broker disturbs what is timed later.
   *
   * @param photos set the limit of the answer "unknown" for a model in a log
   */
  ModelCard read(Optional<Dataset> photos) throws Exception {
    if (source.model == null) {
      try (OpenLog open = source.open()) {
        ModelCard card = find(open.log());
        return photos
            .map(data -> knowing(card, open.log(), data))
            .orElseGet(() -> withDemoPhotos(card));
      }
    }
    if (namesRun()) {
      throw UserError.badInput(
          "RUN and --round choose a model in a log, but --model names a file with a single"
              + " model.");
    }
    return UserError.reading("--model", () -> ModelCard.readWithKnown(source.model.file));
  }

  /**
   * Folds a run's model, and makes its card. Without a round, that is the best model of a finished
   * run, or else the newest.
   *
   * @throws UserError if the run or the model does not exist
   */
  private ModelCard find(EventLog log) throws InterruptedException {
    String name = runId == null ? "" : " " + runId;
    TrainingPlan run =
        TrainingPlans.toChooseFrom(log.catalogue(), Optional.ofNullable(runId)).reversed().stream()
            .filter(
                plan -> runId == null ? plan.algorithm().trainsNetwork() : plan.id().equals(runId))
            .findFirst()
            .orElseThrow(() -> UserError.badInput("The log has no run%s.", name));
    Optional<ModelGate> gate = source.gate(log);
    List<Diagnostic> warnings = new ArrayList<>();
    RunView view =
        gate.isPresent()
            ? gate.get().settled(RunView.of(log, run), warnings::add)
            : RunView.of(log, run).settled(log);
    boolean hasBest = view.finished().isPresent() && !view.isArchived();
    Optional<Integer> best =
        hasBest ? ResultChoice.of(view).best().map(RoundProgress::round) : Optional.empty();
    ModelCard card =
        ModelCard.of(fold(log, run, Optional.ofNullable(round).or(() -> best)), log, view);
    warnings.forEach(card::warn);
    if (gate.isPresent()) {
      gate.get().check(view, card.model().round()).mark(card);
    }
    return card;
  }

  private static TrainedModel fold(EventLog log, TrainingPlan run, Optional<Integer> round) {
    round.ifPresent(wanted -> checkRound(run, wanted));
    RunModel model =
        (round.isEmpty() ? RunModels.newest(log, run) : RunModels.after(round.get(), log, run))
            .orElseThrow(
                () ->
                    UserError.failed(
                        "Run " + run.id() + " has no model yet: the first checkpoint is missing."));
    if (round.isPresent() && model.round() != round.get()) {
      throw UserError.failed(
          "The log of run %s ends with round %d, before round %d.",
          run.id(), model.round(), round.get());
    }
    return TrainedModels.of(log, run, model);
  }

  private static void checkRound(TrainingPlan run, int round) {
    if (round < -1 || round > run.lastRound()) {
      throw UserError.badInput(
          "--round is %d; run %s has models for -1 (the initial model) to %d.",
          round, run.id(), run.lastRound());
    }
  }

  private static ModelCard knowing(ModelCard card, EventLog log, Dataset photos) {
    TrainingPlan run = TrainingPlans.find(log, Optional.of(card.model().run())).orElseThrow();
    return RunModels.sum(card.model().round(), log, run)
        .map(sum -> UserError.reading("--data", () -> card.knowing(run, sum, photos, true)))
        .orElse(card);
  }

  /** Adds what a demo has learned from its test photos. */
  private ModelCard withDemoPhotos(ModelCard card) {
    Optional<ModelCard> kept = directory().flatMap(demo -> keptBy(demo, card));
    kept.map(stored -> stored.json().get(PhotoChecks.BRIGHTNESS))
        .ifPresent(value -> card.json().set(PhotoChecks.BRIGHTNESS, value));
    return card.with(kept.flatMap(ModelCard::known));
  }

  /** The packed model that a demo has written, if it is from the same run and round as a card. */
  static Optional<ModelCard> keptBy(Path demo, ModelCard card) {
    Path file = Demo.modelFile(demo, card.model().run());
    try {
      return Optional.of(file)
          .filter(Files::exists)
          .map(ModelCard::readWithKnown)
          .filter(stored -> stored.model().round() == card.model().round());
    } catch (DataFormatException e) {
      throw UserError.badInput(
          e,
          "--dir: %s The log still has the model, so you may delete %s.",
          e.getMessage(),
          file.getParent());
    }
  }
}
