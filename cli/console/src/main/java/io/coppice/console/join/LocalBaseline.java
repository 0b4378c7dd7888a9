package io.coppice.console.join;

import io.coppice.agent.SharedDevice;
import io.coppice.learning.data.Anonymity;
import io.coppice.learning.data.BatchSequence;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.model.Mask;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.log.Log;
import io.coppice.run.model.InitialModel;
import io.coppice.run.model.RunModels;
import io.coppice.run.user.Figures;
import io.coppice.run.user.UserError;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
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
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Tells a partner what the common model is worth for it, beside a model of its own data alone. It
 * computes only while no run needs the device, and writes nothing to the log.
 */
final class LocalBaseline {

  /** A run that continues may be short, but a model from scratch must get a fair chance. */
  private static final int LEAST_STEPS = 2_000;

  private static final int HELD_OUT = 5;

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
  void onRuns(Set<String> active, Supplier<Dataset> data) {
    trained.removeAll(active);
    for (String id : trained) {
      Predicate<RunDefinition> isIt = run -> run.id().equals(id);
      due.add(() -> last(isIt, Instant.MAX).ifPresent(view -> compare(view, data.get())));
    }
    trained.clear();
    trained.addAll(active);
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
            run -> which.test(run) && run.isComputable() && run.keepers().contains(home.partner()))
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
      RunModel model = model(view);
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

  private void compare(RunView view, Dataset data) {
    RunDefinition run = view.run();
    Dataset fitted = UserError.reading("Your data do not fit " + run.id(), () -> run.fit(data));
    Set<Long> aside =
        IntStream.range(0, fitted.size())
            .mapToObj(fitted::person)
            .distinct()
            .sorted()
            .limit(Math.ceilDiv(fitted.people(), HELD_OUT))
            .collect(Collectors.toSet());
    Function<Boolean, Dataset> part =
        isAside ->
            fitted.subset(
                IntStream.range(0, fitted.size())
                    .filter(i -> aside.contains(fitted.person(i)) == isAside)
                    .toArray());
    Dataset test = part.apply(true);
    RunModel model = model(view);
    say.accept(
        "%s is %s %d of your samples, which it may have trained on. A model of your other samples alone is %s them."
            .formatted(
                run.id(),
                score(run, model.parameters(), model.mask(), test),
                test.size(),
                alone(run, part.apply(false), test)));
  }

  /** The same as that of {@code coppice result}. */
  private RunModel model(RunView view) {
    int best = view.bestRound().map(RoundProgress::round).orElse(view.lastClosedRound());
    return RunModels.after(best, log, view.run()).orElseThrow();
  }

  /** Trains the run's network without pruning, at the run's learning rates. */
  private String alone(RunDefinition run, Dataset train, Dataset test) {
    // A run with noise takes one step on all records, which would be no fair chance.
    int steps = run.hasDifferentialPrivacy() ? 5 : run.definition().getTraining().getLocalSteps();
    int batch = run.hasDifferentialPrivacy() ? 20 : run.definition().getTraining().getBatchSize();
    float[] model =
        run.continuesFrom().isPresent() ? run.initialParameters() : InitialModel.of(log, run);
    Mask all = Mask.full(run.layout());
    int rounds = Math.max(run.lastRound() + 1, LEAST_STEPS / steps);
    Dataset usable = Anonymity.withoutWildValues(train);
    BatchSequence batches = new BatchSequence(train.size(), 0, home.partner());
    LocalTrainer trainer = new LocalTrainer(run.architecture(), run.loss(), batch);
    for (int round = 0; round < rounds; round++) {
      while (!device.isIdle()) {
        LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
      }
      int[] samples = batches.indices(round, steps, batch);
      int like = (int) ((long) round * run.lastRound() / rounds);
      double rate = run.learningRate(like);
      all.scatterAdd(
          trainer
              .train(usable, samples, steps, model, all, rate, null)
              .decayed(model, all, run.weightDecay(like))
              .activeDelta(),
          model);
    }
    return score(run, model, all, test);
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
