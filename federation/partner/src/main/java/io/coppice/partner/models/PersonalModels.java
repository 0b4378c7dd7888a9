package io.coppice.partner.models;

import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.run.Skill;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.stream.Stream;

/**
 * Rebuilds each personalised model when its federated ("common") model or the partner's rows
 * change. It reads nothing from Kafka, so the operator cannot see when the rows change. Not
 * thread-safe.
 */
final class PersonalModels {

  private static final String STILL_TRAINED =
      "Runs still train on these rows; to stop that, correct them or run 'coppice join --withdraw'.";

  private static final Duration AFTER_FAILURE = Duration.ofMinutes(1);

  /**
   * The inputs from which a personal model was built, and the model in use afterwards.
   *
   * @param base the name of the common model
   * @param rows the {@linkplain LocalDataSource#version version} of the data
   * @param answering the name of the model that serves predictions
   * @param hasReference whether {@link ExportCheck} has reference statistics with which to detect
   *     damaged data. They are reset when the owner confirms that a suspicious change is real
   */
  private record State(String base, long rows, Optional<String> answering, boolean hasReference) {}

  private final PartnerHome home;
  private final ModelStore store;
  private final LocalDataSource data;
  private final Runnable pause;
  private final InstantSource clock;
  private final Notifier say;
  private final Throttle throttle;

  /** The state that this process last handled for each series (a run and its retrainings). */
  private final Map<String, State> handled = new HashMap<>();

  /** The state in which each series' waiting model was last offered. */
  private final Map<String, State> offered = new HashMap<>();

  /** Whether replaced models may still be on disk. True at first, in case of an earlier crash. */
  private boolean needsCleanUp = true;

  private Instant retryAt = Instant.MIN;
  private String toldFailure = "";

  /**
   * Creates the updater for the models in a partner's directory.
   *
   * @param pause a hook that is called between steps of training; it may wait, or throw a {@link
   *     CancellationException}
   */
  PersonalModels(
      PartnerHome home, LocalDataSource data, Runnable pause, InstantSource clock, Notifier say) {
    this.home = home;
    this.store = new ModelStore(home);
    this.data = data;
    this.pause = pause;
    this.clock = clock;
    this.say = say;
    this.throttle = new Throttle(clock);
  }

  /** The file that stores the {@link State} of a series' last completed personalisation. */
  private static String recordOf(String series) {
    return PartnerFiles.BASES + "/" + series + PartnerFiles.PERSONALISED_SUFFIX;
  }

  /** Rebuilds outdated personal models. If only the rows have changed, that is throttled. */
  void renew() {
    if (clock.instant().isBefore(retryAt)) {
      return;
    }
    try {
      List<Runnable> afterNewRows = new ArrayList<>();
      for (String series : store.series()) {
        offerWaiting(series);
        store.baseOf(series).ifPresent(base -> plan(series, base, afterNewRows));
      }
      if (!afterNewRows.isEmpty() && throttle.isOpen()) {
        throttle.run(() -> afterNewRows.forEach(Runnable::run));
      }
      if (needsCleanUp) {
        store.deleteReplaced();
        needsCleanUp = false;
      }
      toldFailure = "";
    } catch (IOException | UncheckedIOException | UserError e) {
      retryAt = clock.instant().plus(AFTER_FAILURE);
      if (!toldFailure.equals(UserError.sentence(e))) {
        toldFailure = UserError.sentence(e);
        say.warning("outdated-model", "An outdated model cannot be replaced yet: %s", toldFailure);
      }
    }
  }

  /** Offers a model that was held back again, whenever the owner changes or accepts the export. */
  private void offerWaiting(String series) throws IOException {
    Optional<String> waiting = store.waitingIn(series);
    Optional<Dataset> train = data.usable();
    if (waiting.isEmpty() || train.isEmpty()) {
      return;
    }
    State now = state(series, waiting.get(), data.version());
    if (now.equals(offered.get(series))) {
      return;
    }
    try {
      TrainedModel model = OnnxFile.read(store.file(waiting.get()));
      Optional<Dataset> test = data.test(model.data(), model.architecture().stack().input(), say);
      new ModelChoice(store, series, train.get(), test.orElse(train.get()), test.isPresent(), say)
          .offerWaiting();
    } catch (IllegalArgumentException e) { // must not delay the erasure of rows
      say.warning(
          "unusable-model", "The model of %s cannot be used here: %s", now.base, e.getMessage());
    }
    offered.put(series, now);
  }

  private void plan(String series, String base, List<Runnable> afterNewRows) {
    State now = state(series, base, data.version());
    State before = handled.get(series);
    Optional<Dataset> train = data.usable();
    if (train.isEmpty()) {
      if (data.isErased() && store.personalOf(series).isPresent()) {
        fallBack(base);
      }
      return;
    }
    if (home.lines(recordOf(series)).contains(now.toString())) {
      handled.put(series, now);
    } else if (before == null || !before.equals(state(series, base, before.rows))) {
      remake(series, now, train.get());
    } else if (!before.equals(now)) {
      afterNewRows.add(() -> remake(series, now, train.get()));
    }
  }

  private State state(String series, String base, long rows) {
    return new State(
        base, rows, store.bestOf(series), new ExportCheck(home, series).hasReference());
  }

  private void remake(String series, State wanted, Dataset train) {
    needsCleanUp = true;
    Attempt attempt = new Attempt(series, wanted, train);
    try {
      attempt.personalise();
    } catch (CancellationException e) {
      throw e;
    } catch (IOException | RuntimeException | OutOfMemoryError e) {
      attempt.giveUp(UserError.sentence(e), e instanceof DataFormatException);
      if (e instanceof IOException || e instanceof UserError) {
        // The failure may be temporary. Record a wrong data version, so that it is retried.
        handled.put(series, state(series, wanted.base, ~wanted.rows));
        retryAt = clock.instant().plus(AFTER_FAILURE);
        return;
      }
    }
    handled.put(series, state(series, wanted.base, wanted.rows));
  }

  private void fallBack(String base) {
    say.warning(
        "personal-model-deleted",
        "Your personal model may hold erased rows, and no new one can be made. So it is deleted, and %s is the common model of %s.",
        promote(base),
        base);
  }

  private Path promote(String name) {
    needsCleanUp = true;
    try {
      return store.promote(name);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** One attempt to personalise one common model. */
  private final class Attempt {
    private final String series;
    private final String base;
    private final long rows;
    private final Dataset train;
    private Optional<Dataset> test = Optional.empty();

    Attempt(String series, State wanted, Dataset train) {
      this.series = series;
      this.base = wanted.base;
      this.rows = wanted.rows;
      this.train = train;
    }

    void personalise() throws IOException {
      ModelCard card = ModelCard.readWithKnown(store.common(base));
      TrainedModel common = card.asTrained();
      test = data.test(common.data(), common.architecture().stack().input(), say);
      ExportCheck check = new ExportCheck(home, series);
      Optional<ExportCheck.Doubt> doubt = check.doubt(train, test);
      // Look for swapped labels only if the data look damaged or have no reference statistics,
      // because among many classes some pair looks swapped by chance.
      if (doubt.isPresent() || !check.hasReference()) {
        Optional<List<Integer>> swapped = ExportCheck.predict(common, train).swappedLabels();
        if (swapped.isPresent()) {
          String remedy = LabelCheck.remedy(common.data(), swapped.get(), train);
          giveUp("Your labels look swapped. %s %s".formatted(remedy, STILL_TRAINED), false);
          return;
        }
      }
      if (doubt.isPresent()) {
        check.warned();
        if (doubt.get().mayBeRepair()) {
          keepCommon(); // the personal model may have been trained on the damaged data
        }
        giveUp(
            "%s %s If the change is real, accept it with 'coppice model use %s'."
                .formatted(doubt.get().text(), STILL_TRAINED, base),
            doubt.get().isOfColumn());
        return;
      }
      check.passed(card, train, test);
      Optional<TrainedModel> personal =
          adapt(card, common).filter(own -> !guesses(own) || guesses(common));
      pause.run();
      if (personal.isPresent()) {
        install(card.adapted(personal.get()), card);
      } else {
        keepCommon();
      }
      remember();
    }

    private boolean guesses(TrainedModel model) {
      Predictions answers = ExportCheck.predict(model, test.orElse(train));
      return Skill.of(answers, Skill.CONFIRMATION) == Skill.GUESSING;
    }

    private Optional<TrainedModel> adapt(ModelCard card, TrainedModel common) throws IOException {
      if (card.hasSolvedHead()) {
        return Personalisation.withOwnShares(common, train, test);
      }
      if (!card.isBlendable()) {
        return Optional.empty();
      }
      Personalisation found = Personalisation.blend(card.sizeLimit(), common, train, test, pause);
      found.tell(say);
      found.addTo(card).writeBeside(store.common(base));
      return found.keepsAdapted() ? Optional.of(found.model()) : Optional.empty();
    }

    private void install(ModelCard personal, ModelCard common) throws IOException {
      boolean isBlend = personal.model().blend().isPresent();
      if (isBlend && test.isEmpty()) {
        personal.scores().removeOwnTest(); // training scores would flatter the ensemble's trees
      } else {
        Dataset own = test.orElse(train);
        Predictions answers = new Predictions(personal.model(), own);
        personal.scores().testAtPartner(own, answers, test.isPresent());
      }
      String name =
          store.addPersonal(
              base, personal, common, RowHashes.of(train, test, common.model().data()));
      if (isStillWanted()) {
        say.info(
            "%s is now the %s model of %s.", promote(name), isBlend ? "blended" : "adapted", base);
      }
    }

    /**
     * Whether the owner has neither selected another model nor withdrawn consent during this
     * attempt.
     */
    private boolean isStillWanted() {
      return store.baseOf(series).equals(Optional.of(base)) && !home.hasWithdrawn();
    }

    private void keepCommon() {
      if (!isStillWanted() || store.bestOf(series).equals(Optional.of(base))) {
        return;
      }
      if (holdsErasedRows(false)) {
        fallBack(base);
      } else {
        say.info("%s is now the common model of %s.", promote(base), base);
      }
    }

    /**
     * Reports that personalisation failed. The previous personal model stays if it has the same
     * common model, and none of its training rows has been deleted from the data.
     */
    void giveUp(String why, boolean mayBeConverted) {
      say.warning(
          "not-personalised", "%s is not personalised with your newest rows: %s", base, why);
      if (!store.bestOf(series).equals(Optional.of(base + PartnerFiles.ADAPTED_SUFFIX))
          || holdsErasedRows(mayBeConverted)) {
        keepCommon();
      } else {
        say.info(
            "Your previous personal model stays.%s",
            holdsErasedRows(false)
                ? " Most of its rows look different now, so it may still hold erased ones."
                : "");
      }
    }

    /**
     * Whether the personal model was trained on rows that have since been erased; true if in doubt.
     */
    private boolean holdsErasedRows(boolean mayBeConverted) {
      Optional<Path> file = store.personalOf(series).map(store::file);
      if (file.isEmpty()) {
        return false;
      }
      try {
        DataSpec model = OnnxFile.read(file.get()).data();
        RowHashes today = RowHashes.of(train, test, model);
        return RowHashes.read(file.get().getParent())
            .map(used -> used.areErasedIn(today, mayBeConverted))
            .orElse(true);
      } catch (DataFormatException _) {
        return true;
      }
    }

    private void remember() {
      home.subdirectory(PartnerFiles.BASES);
      home.write(
          recordOf(series),
          "What was personalised last.",
          Stream.of(new State(base, rows, store.bestOf(series), true)));
    }
  }
}
