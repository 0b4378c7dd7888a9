package io.coppice.partner.models;

import static java.util.function.Predicate.not;

import io.coppice.agent.SharedDevice;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.consent.DifferencingGuard;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerHome;
import io.coppice.data.DataKind;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.OwnScore;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects and personalises each run's model, and compares it with a baseline trained on the
 * partner's data alone. It gives way to runs, and publishes nothing.
 */
/*
 * Training alone comes last. It begins only between runs, and gives up when a run begins or a model
 * may be ready; later it starts again. Personal models are also made in the pauses of a run,
 * because they may hold erased rows. They are interrupted only if a run ends meanwhile, so that its
 * model is fetched first.
 */
public final class ModelCollector {

  private static final Duration FIRST_PAUSE = Duration.ofMillis(500);
  private static final Duration MAX_PAUSE = Duration.ofHours(1);

  /** The key of the comparison on new samples. No series has this id. */
  private static final String NEW_SAMPLES = "";

  private record Comparison(String run, Runnable work) {}

  private final PartnerHome home;
  private final EventLog log;
  private final SharedDevice device;
  private final Notifier say;
  private final LocalDataSource data;
  private final PersonalModels personal;

  /** The pending evaluation that {@link #onNewSamples} has scheduled; null if there is none. */
  private final AtomicReference<@Nullable Runnable> due = new AtomicReference<>();

  /** The comparisons with training alone that are still to be made: the newest of each series. */
  private final Map<String, Comparison> comparisons = new ConcurrentHashMap<>();

  private final Throttle tests = new Throttle(InstantSource.system());
  private final FinishedRuns finished;
  private final AtomicBoolean hasRunEnded = new AtomicBoolean(true);
  private volatile Set<String> active = Set.of();
  private volatile Set<String> ended = Set.of();

  /** In monotonic nanoseconds, because a date that is set back would delay the next look. */
  private long lastLook = System.nanoTime();

  private Duration pause = FIRST_PAUSE;

  /** When the owner's consent was last seen to hold, in monotonic nanoseconds. */
  private long lastConsent = System.nanoTime() - Duration.ofSeconds(1).toNanos();

  /** Whether a run was open during personalisation, since the last check for new models. */
  private boolean hasMetRun;

  public ModelCollector(
      PartnerHome home, EventLog log, SharedDevice device, LocalDataSource data, Notifier say) {
    this.home = home;
    this.log = log;
    this.device = device;
    this.say = say;
    this.data = data;
    personal = new PersonalModels(home, data, this::awaitIdle, InstantSource.system(), say);
    finished = new FinishedRuns(home, log, say, System::nanoTime);
  }

  /**
   * Notes which runs have ended, so that their models are fetched. It needs the list of all runs,
   * because a run may start and end between two calls, or while the partner is offline.
   *
   * @param found the ids of all runs so far
   * @param open the ids of the unfinished runs, including those that this partner has refused
   */
  public void onRuns(Set<String> found, Set<String> open) {
    Set<String> over = new HashSet<>(found);
    over.removeAll(open);
    if (!ended.containsAll(over)) {
      hasRunEnded.set(true);
    }
    ended = over;
    active = open;
  }

  /**
   * Schedules an evaluation of the latest run's model on the samples that no run has used so far.
   */
  public void onNewSamples() {
    due.set(null);
    data.usable().ifPresent(this::planTest);
  }

  private void planTest(Dataset data) {
    DifferencingGuard guard = new DifferencingGuard(home, data);
    if (guard.used(data, true).size() > 0 && guard.used(data, false).size() > 0) {
      Set<String> known = new HashSet<>(ended);
      known.addAll(FinishedRuns.considered(home)); // right after a start, no run is known yet
      due.set(() -> last(known).ifPresent(view -> test(view, data, guard)));
    }
  }

  /**
   * Runs a pending evaluation or fetches new models, updates the personalised models, and then
   * trains alone. New models wait while there are no usable data to test them on.
   */
  public void computeNext() {
    if (!active.isEmpty() && !device.isIdle()) {
      return;
    }
    try {
      try {
        if (data.usable().isPresent()) {
          takeNews();
        }
      } finally {
        // Renew the personalised models even if Kafka is unreachable, because they may have been
        // trained on rows that the owner has since deleted.
        personal.renew();
      }
      comparisons.forEach((key, next) -> device.memory().betweenRuns(() -> attempt(key, next)));
    } catch (CancellationException _) {
      // Other work is more urgent, or the partner was closed, or has no data any more.
    }
  }

  /** Makes a comparison. If it has to give way, it stays pending. */
  private void attempt(String key, Comparison comparison) {
    giveWay();
    try {
      comparison.work.run();
    } catch (CancellationException e) {
      throw e;
    } catch (RuntimeException | OutOfMemoryError e) {
      say.info("%s is not compared with training alone: %s", comparison.run, UserError.sentence(e));
    }
    comparisons.remove(key, comparison);
  }

  private void takeNews() {
    if (hasRunEnded.getAndSet(false)) {
      look(FIRST_PAUSE);
    } else if (due.get() != null && tests.isOpen()) {
      Optional.ofNullable(due.getAndSet(null)).ifPresent(tests::run);
    } else if (isLookDue()) {
      look(Collections.min(List.of(pause.multipliedBy(2), MAX_PAUSE)));
    }
  }

  private boolean isLookDue() {
    return System.nanoTime() - lastLook > pause.toNanos();
  }

  private void look(Duration untilRetry) {
    lastLook = System.nanoTime();
    pause = untilRetry;
    hasMetRun = false;
    try {
      if (finished.takeNew(new Chooser())) {
        pause = MAX_PAUSE;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The newest of these finished runs in which this partner has trained. */
  private Optional<RunView> last(Set<String> ids) {
    return TrainingPlans.all(log).reversed().stream()
        .filter(run -> ids.contains(run.id()) && finished.isOwn(run))
        .map(run -> RunView.of(log, run))
        .filter(
            view ->
                view.lastClosedRound() >= 0 && !view.isArchived() && view.finished().isPresent())
        .findFirst();
  }

  private void test(RunView view, Dataset data, DifferencingGuard guard) {
    long version = this.data.version();
    TrainingPlan run = view.run();
    List<String> added = newClasses(run, data);
    if (!added.isEmpty()) {
      say.warning(
          "new-classes",
          "The model of %s does not know %s. Ask the operator to add test photos of %s, and to run 'coppice run start --from last --data TEST-PHOTOS'.",
          run.id(),
          DataSpec.listed(added),
          added.size() == 1 ? "that class" : "these classes");
      Dataset labelled = data.labelled();
      int unknown = labelled.where(i -> added.contains(labelled.className(i))).size();
      if (unknown > run.dataSpec().leftOut() * labelled.size()) {
        return; // the model cannot be scored on these data
      }
    }
    Dataset fitted =
        UserError.reading("Your new data do not fit " + run.id(), () -> run.preprocess(data));
    Dataset fresh = guard.used(data, false);
    Dataset others = guard.used(fitted, true);
    int count = guard.used(fitted, false).size();
    if (count > 0 && others.size() > 0) {
      TrainedModel model = TrainedModels.of(log, run, TrainedModels.best(log, view));
      Dataset earlier = guard.used(data, true);
      say.info(
          "%s has %s on your %s, and %s on your earlier data.",
          run.id(),
          new Predictions(model, fresh).score(),
          Figures.count(count, "new sample"),
          new Predictions(model, earlier).score());
      Supplier<Weights> initial = Personalisation.initial(log, run, model.mask());
      Runnable compare =
          () -> {
            if (this.data.version() != version) {
              return; // the owner may have erased some of these rows
            }
            TrainedModel alone =
                Personalisation.of(
                        run, model, initial.get(), earlier, Optional.of(fresh), this::giveWay)
                    .aloneModel();
            say.info(
                "A model trained only on your earlier data has %s on the new samples, for comparison with %s.",
                new Predictions(alone, fresh).score(), run.id());
          };
      comparisons.put(NEW_SAMPLES, new Comparison(run.id(), () -> tests.run(compare)));
    }
  }

  /**
   * The classes of photos that a run lacks. A table's labels get advice from its schema instead.
   */
  private static List<String> newClasses(TrainingPlan run, Dataset data) {
    if (data.kind() != DataKind.IMAGES || !data.hasClasses() || run.dataSpec().areNumbered()) {
      return List.of();
    }
    List<String> known = run.dataSpec().classes();
    return data.labelled().classNames().stream().filter(not(known::contains)).sorted().toList();
  }

  /**
   * Adds a novelty detector, so that the model can answer "unknown". Its class means come from the
   * summed updates of all partners, and its threshold from this partner's photos.
   */
  private ModelCard knowing(
      ModelCard card, TrainingPlan run, Optional<long[]> sum, Dataset photos) {
    try {
      return sum.map(totals -> card.knowing(run, totals, photos, false)).orElse(card);
    } catch (IllegalArgumentException e) {
      say.warning(
          "no-novelty-detector",
          "The model of %s cannot answer 'unknown': %s",
          run.id(),
          e.getMessage());
      return card;
    }
  }

  private final class Chooser implements FinishedRuns.Taker {
    @Override
    public void take(RunView view, String series, ModelCard card, Optional<long[]> sum)
        throws IOException {
      choose(view, series, card, sum);
    }

    @Override
    public OwnScore score(TrainingPlan run, RunModel model) {
      Dataset some = LabelCheck.toScore(run, data.usable().orElseThrow(CancellationException::new));
      return OwnScore.of(run.evaluator().evaluate(model.weights(), some));
    }
  }

  private void choose(RunView view, String series, ModelCard card, Optional<long[]> sum)
      throws IOException {
    TrainingPlan run = view.run();
    Dataset train = data.usable().orElseThrow(CancellationException::new); // retried later
    ModelCard common = knowing(card, run, sum, train);
    Optional<Diagnostic> doubt =
        run.continuesFrom().isEmpty()
            ? LabelCheck.doubt(view, card::model, run, train)
            : Optional.empty();
    doubt.ifPresent(say);
    boolean isWarned = doubt.filter(line -> line.code().equals(LabelCheck.SWAPPED)).isPresent();
    Notifier once =
        line -> {
          if (!isWarned || !line.code().equals(LabelCheck.SWAPPED)) {
            say.accept(line);
          }
        };

    Optional<Supplier<Weights>> initial =
        common.isBlendable()
            ? Optional.empty()
            : Optional.of(Personalisation.initial(log, run, common.model().mask()));
    Optional<Dataset> test = data.test(run.dataSpec(), run.architecture().stack().input(), say);
    ModelStore store = new ModelStore(home);
    String name =
        new ModelChoice(store, series, train, test.orElse(train), test.isPresent(), once)
            .offer(common);
    // Compare the federated model with one trained only on this partner's data. For a model that
    // can be ensembled, PersonalModels does that when it builds the ensemble.
    if (initial.isPresent()
        && common.trackRecord().isTestedByOwner()
        && common.suspicion().isEmpty()) {
      TrainedModel model = common.model();
      comparisons.put(
          series, new Comparison(run.id(), () -> compare(run, model, initial.get(), name)));
      if (active.stream().anyMatch(device.memory().open()::containsKey)) {
        say.info("%s will be compared with training alone once no run is open.", run.id());
      }
    }
    try {
      personal.renew();
    } catch (CancellationException _) {
      // The model is stored, so it must not be offered again. The next call personalises it.
    }
  }

  /** Reports the score that the partner would reach by training alone, and adds it to the card. */
  private void compare(
      TrainingPlan run, TrainedModel model, Supplier<Weights> initial, String name) {
    // The data and the card may have changed while this has waited, or the model may be deleted.
    Dataset train = data.usable().orElseThrow(CancellationException::new);
    Optional<Dataset> test = data.test(run.dataSpec(), run.architecture().stack().input(), say);
    Personalisation found =
        Personalisation.of(run, model, initial.get(), train, test, this::giveWay);
    ModelStore store = new ModelStore(home);
    try {
      for (Path file : new HashSet<>(List.of(store.file(name), store.keptFile(name)))) {
        if (Files.exists(file)) {
          found.addTo(ModelCard.readWithKnown(file)).writeBeside(file);
        }
      }
    } catch (IOException e) {
      say.info("The card of %s cannot be updated: %s", name, UserError.sentence(e));
    }
    found.tell(say);
  }

  /** Ends the training alone if a run needs the device, or a model may be ready. */
  private void giveWay() {
    boolean mayHaveScores = pause.compareTo(MAX_PAUSE) < 0 && isLookDue();
    cancelIf(device.memory().isWanted() || hasRunEnded.get() || mayHaveScores);
  }

  private void awaitIdle() {
    while (true) {
      hasMetRun |= device.memory().isWanted();
      cancelIf(hasMetRun && hasRunEnded.get());
      if (device.isIdle()) {
        return;
      }
      LockSupport.parkNanos(Duration.ofSeconds(1).toNanos());
    }
  }

  private void cancelIf(boolean mustGiveWay) {
    if (mustGiveWay || Thread.currentThread().isInterrupted() || hasWithdrawn()) {
      throw new CancellationException();
    }
  }

  /** Reads the owner's answer only every tenth of a second, because training asks very often. */
  private boolean hasWithdrawn() {
    if (System.nanoTime() - lastConsent < Duration.ofMillis(100).toNanos()) {
      return false;
    }
    boolean hasWithdrawn = home.hasWithdrawn();
    lastConsent = hasWithdrawn ? lastConsent : System.nanoTime();
    return hasWithdrawn;
  }
}
