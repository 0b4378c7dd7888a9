package io.coppice.console.join;

import io.coppice.agent.SharedDevice;
import io.coppice.learning.data.Anonymity;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.model.Mask;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.learning.training.SoloTrainer;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.log.Log;
import io.coppice.run.user.Figures;
import io.coppice.run.user.UserError;
import io.coppice.run.view.LabelCheck;
import io.coppice.run.view.Personalisation;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Adapts the model of each run to a partner, and tells it what that is worth beside a model of its
 * own data alone. It computes only while no run needs the device, and writes nothing to the log.
 */
final class LocalBaseline {

  private final PartnerHome home;
  private final Log log;
  private final SharedDevice device;
  private final Consumer<String> say;
  private final Queue<Runnable> due = new ConcurrentLinkedQueue<>();
  private final Set<String> trained = new HashSet<>();

  LocalBaseline(PartnerHome home, Log log, SharedDevice device, Consumer<String> say) {
    this.home = home;
    this.log = log;
    this.device = device;
    this.say = say;
  }

  /** Plans a comparison for each run that the agent has left since the last call. */
  void onRuns(Set<String> active, OwnData data) {
    trained.removeAll(active);
    for (String id : trained) {
      Predicate<RunDefinition> isIt = run -> run.id().equals(id);
      due.add(() -> last(isIt, Instant.MAX).ifPresent(view -> adapt(view, data)));
    }
    trained.clear();
    trained.addAll(active);
  }

  /** Plans the adaptation that a restart may have cut short. */
  void onStart(OwnData data) {
    Instant now = Instant.now();
    due.add(
        () ->
            last(run -> true, now)
                .filter(view -> !Files.exists(file(view.run())))
                .ifPresent(view -> adapt(view, data)));
  }

  private Path file(RunDefinition run) {
    return home.file("models").resolve(run.id() + ".onnx");
  }

  /** Plans a test of the last model on the samples that no run has used so far. */
  void onNewSamples(Dataset data) {
    Lots lots = new Lots(home, data);
    Instant now = Instant.now();
    if (lots.used(data, true).size() > 0 && lots.used(data, false).size() > 0) {
      due.add(() -> last(run -> true, now).ifPresent(view -> test(view, data, lots)));
    }
  }

  void computeNext() {
    if (device.isIdle() && !due.isEmpty()) {
      due.remove().run();
    }
  }

  /** The newest of some runs that has trained with this partner, and had ended at a time. */
  private Optional<RunView> last(Predicate<RunDefinition> which, Instant at) {
    return log.runs().reversed().stream()
        .filter(
            run ->
                which.test(run)
                    && run.isComputable()
                    && run.isPrivate()
                    && run.partnerKey(home.partner()).isPresent())
        .map(run -> RunView.of(log, List.of(run)).getFirst())
        .filter(view -> view.lastClosedRound() >= 0 && !view.isArchived())
        .filter(view -> view.finished().filter(end -> end.getFinishedAt().isBefore(at)).isPresent())
        .findFirst();
  }

  private void test(RunView view, Dataset data, Lots lots) {
    RunDefinition run = view.run();
    Dataset fitted = UserError.reading("Your new data do not fit " + run.id(), () -> run.fit(data));
    Dataset fresh = lots.used(fitted, false);
    Dataset others = lots.used(fitted, true);
    if (fresh.size() > 0 && others.size() > 0) {
      RunModel model = TrainedModels.best(log, view);
      say.accept(
          "%s is %s your %s, and %s the others."
              .formatted(
                  run.id(),
                  score(run, model.parameters(), model.mask(), fresh),
                  Figures.count(fresh.size(), "new sample"),
                  score(run, model.parameters(), model.mask(), others)));
      say.accept(
          "A model of your earlier data alone is " + alone(run, others, fresh) + " the new ones.");
    }
  }

  private void adapt(RunView view, OwnData data) {
    RunDefinition run = view.run();
    if (run.continuesFrom().isEmpty()) {
      LabelCheck.doubt(log, view, run, data.newest()).ifPresent(say);
    }
    TrainedModel common = TrainedModels.of(log, run, TrainedModels.best(log, view));
    float[] initial = Personalisation.initial(log, run);
    Personalisation found =
        UserError.reading(
                "Your data cannot adapt " + run.id(),
                () ->
                    Personalisation.of(
                        run, common, initial, data.newest(), data.test(run, say), this::awaitIdle))
            .followingScores();
    found.save(file(run));
    say.accept(
        "%s, %s on %s: alone %s, together %s, adapted %s."
            .formatted(
                run.id(),
                found.metric(),
                Figures.count(found.tested(), found.isUnseen() ? "test sample" : "sample"),
                Personalisation.text(found.alone()),
                Personalisation.text(found.together().score()),
                Personalisation.text(found.adapted().score())));
    if (!found.isUnseen()) {
      say.accept(
          "The run has trained on these samples, which flatters it. For a fair comparison, keep"
              + " train.csv and test.csv in one directory.");
    }
    say.accept(
        "You keep the %s model: %s. Against alone: %s. Adapted against together: %s."
            .formatted(
                found.keepsAdapted() ? "adapted" : "common",
                file(run),
                Personalisation.text(found.kept().gain()),
                Personalisation.text(found.adaptationGain())));
  }

  private String alone(RunDefinition run, Dataset train, Dataset test) {
    Dataset usable = Anonymity.withoutWildValues(train);
    Datasets.Parts parts = Datasets.holdOut(usable);
    SoloTrainer trainer =
        Personalisation.alone(run, Personalisation.initial(log, run), this::awaitIdle);
    Dataset judged = parts.test().size() > 0 ? parts.test() : usable;
    float[] model =
        trainer.finish(trainer.search(parts.train(), judged, run.learningRate(0)), usable);
    return score(run, model, Mask.full(run.layout()), test);
  }

  private void awaitIdle() {
    while (!device.isIdle()) {
      LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
    }
  }

  private static String score(RunDefinition run, float[] model, Mask mask, Dataset samples) {
    try (Evaluator evaluator = new Evaluator(run.architecture(), run.loss())) {
      Evaluation result = evaluator.evaluate(model, mask, samples);
      return result.metrics() instanceof NumberMetrics numbers
          ? "off by a mean of " + Figures.digits(numbers.error(), 4) + " on"
          : "right on " + Figures.decimals(100 * result.accuracy(), 1) + " % of";
    }
  }
}
