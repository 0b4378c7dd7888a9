package io.coppice.partner.models;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerHome;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notation;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.stream.Stream;

/**
 * Keeps the personal model of each series in step with its common model and the partner's newest
 * rows. It reads nothing from the log, so the operator cannot see when the rows change. Not
 * thread-safe.
 */
final class PersonalModels {

  /** The codes of the warnings that tell of other units, other words or lost values. */
  private static final Set<String> SKEWS =
      Set.of(
          "mean-skew",
          "median-skew",
          "other-unit",
          "out-of-range",
          "outside-schema",
          "outside-schema-range",
          "many-unknown-categories",
          "empty-columns");

  private static final Duration AFTER_FAILURE = Duration.ofMinutes(1);

  /**
   * All that a series' model follows from, and the result.
   *
   * @param hasRecord false before the first success, and after the owner has accepted skewed rows
   * @param rows the {@linkplain LocalDataSource#version version} of the data
   */
  private record State(String base, long rows, Optional<String> answering, boolean hasRecord) {}

  private final PartnerHome home;
  private final ModelStore store;
  private final LocalDataSource data;
  private final Runnable pause;
  private final InstantSource clock;
  private final Notifier say;
  private final Throttle throttle;

  /** By series: the state that this process has dealt with last. */
  private final Map<String, State> handled = new HashMap<>();

  /** Whether replaced models may be left, as after a crash. */
  private boolean needsCleanUp = true;

  private Instant retryAt = Instant.MIN;
  private String toldFailure = "";

  /**
   * @param pause called between steps of training; it may wait, or throw a {@link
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

  /**
   * The file that says what a series was last personalised from, and how these rows were skewed.
   */
  static String recordOf(String series) {
    return "bases/" + series + ".personalised";
  }

  /** Makes the outdated personal models again. New rows alone may have to wait for a pause. */
  void renew() {
    if (clock.instant().isBefore(retryAt)) {
      return;
    }
    try {
      List<Runnable> afterNewRows = new ArrayList<>();
      for (String series : store.series()) {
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
    return new State(base, rows, store.bestOf(series), Files.exists(home.file(recordOf(series))));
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
        // The disk may work again later, so the rows still count as new.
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
      if (!card.isBlendable() && !card.hasSolvedHead()) {
        keepCommon();
        remember(Set.of());
        return;
      }
      TrainedModel common = card.asTrained();
      test = data.test(common.data(), common.architecture().stack().input(), say);
      Predictions answers =
          new Predictions(
              common,
              train.subset(
                  LabelCheck.some(
                      train.size(),
                      card.isBlendable()
                          ? Personalisation.MAX_BLENDED_ROWS
                          : LabelCheck.MAX_SAMPLES)));
      Optional<List<Integer>> swapped = answers.swappedLabels();
      if (swapped.isPresent()) {
        giveUp(
            "Your labels look swapped. " + LabelCheck.remedy(common.data(), swapped.get(), train),
            false);
        return;
      }
      Map<String, String> skews = skews(common, answers);
      // A site may differ from the others for good, so only a change speaks against an export.
      List<String> known = home.lines(recordOf(series));
      Optional<String> change =
          skews.keySet().stream()
              .filter(skew -> !known.isEmpty() && !known.contains(skew))
              .findFirst();
      if (change.isPresent()) {
        giveUp(
            "%s If your rows are right, run 'coppice model use %s'."
                .formatted(skews.get(change.get()), base),
            true);
        return;
      }
      Optional<TrainedModel> personal = adapt(card, common);
      pause.run();
      if (personal.isPresent()) {
        install(card.adapted(personal.get()), card);
      } else {
        keepCommon();
      }
      remember(skews.keySet());
    }

    /** A sentence for each column that differs from the run's, by the warning's code and column. */
    private Map<String, String> skews(TrainedModel common, Predictions answers) {
      Map<String, String> found = new LinkedHashMap<>();
      for (Diagnostic note :
          train.preprocess(common.data(), common.architecture().stack().input()).notes()) {
        if (note.isWarning() && SKEWS.contains(note.code())) {
          // An item is a column's name, and then its figures in brackets.
          note.items()
              .forEach(
                  item -> found.put(note.code() + " " + item.split(" \\(", 2)[0], note.text()));
        }
      }
      for (Predictions.Bias bias : answers.biases()) {
        if (common.data().target().isPresent()
            && bias.isClear()
            && bias.size() > 2 * bias.tolerance()) {
          found.put(
              "label",
              "Your labels average %s, but the common model predicts %s, so check their unit."
                  .formatted(
                      Notation.plain(bias.actual(), 3), Notation.plain(bias.predicted(), 3)));
        }
      }
      return found;
    }

    private Optional<TrainedModel> adapt(ModelCard card, TrainedModel common) throws IOException {
      if (card.hasSolvedHead()) {
        return Personalisation.withOwnShares(common, train, test);
      }
      Personalisation found = Personalisation.blend(card.budget(), common, train, test, pause);
      found.tell(card, say);
      card.writeBeside(store.common(base));
      return found.keepsAdapted() ? Optional.of(found.model()) : Optional.empty();
    }

    private void install(ModelCard personal, ModelCard common) throws IOException {
      boolean isBlend = personal.model().blend().isPresent();
      if (isBlend && test.isEmpty()) {
        personal.json().remove("own"); // its trees know the training rows by heart
      } else {
        ModelChoice.test(personal, test.orElse(train), test.isPresent());
      }
      String name =
          store.addPersonal(
              base, personal, common, RowHashes.of(train, test, common.model().data()));
      if (isStillWanted()) {
        say.info(
            "%s is now the %s model of %s.", promote(name), isBlend ? "blended" : "adapted", base);
      }
    }

    /** The owner may have chosen another model meanwhile, or withdrawn. */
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
     * The previous personal model stays if it has the same base, and none of its rows is erased.
     */
    void giveUp(String why, boolean mayBeConverted) {
      say.warning(
          "not-personalised", "%s is not personalised with your newest rows: %s", base, why);
      if (!store.bestOf(series).equals(Optional.of(base + ModelStore.ADAPTED))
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

    /** In doubt, the answer is yes. */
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

    private void remember(Set<String> skews) {
      home.subdirectory("bases");
      home.write(
          recordOf(series),
          "What was personalised last, and how its rows differed from the run's.",
          Stream.concat(
              Stream.of(new State(base, rows, store.bestOf(series), true)), skews.stream()));
    }
  }
}
