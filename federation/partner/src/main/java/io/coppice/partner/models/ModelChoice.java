package io.coppice.partner.models;

import static io.coppice.common.Preconditions.unless;

import com.fasterxml.jackson.databind.JsonNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notation;
import io.coppice.data.Target;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.run.DeviceBudget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Decides on a partner's data whether a run's model replaces the best one of its series.
 *
 * @param train the partner's training data, as they were read
 * @param own its test data, or else its training data
 * @param isUnseen whether {@code own} are test data
 */
record ModelChoice(
    ModelStore store,
    String series,
    Dataset train,
    Dataset own,
    boolean isUnseen,
    Consumer<Diagnostic> say) {

  /**
   * Training data favour a model that overfits. So only a larger loss on them overrules the run's
   * test.
   */
  private static final double MARGIN_ON_TRAINING_DATA = 0.05;

  /** A paired test finds even a harmless change of the probabilities, so they need a margin. */
  private static final double SKILL_MARGIN = 0.1;

  private static final int RECENT_MODELS = 12;

  /**
   * Stores the common model at once, and the adapted one when it is ready.
   *
   * @param adaptation gives the adapted model if that is better, and may add its comparison to the
   *     common card as {@code joining}; it is not asked with doubtful labels
   */
  void offer(ModelCard common, Supplier<Optional<TrainedModel>> adaptation) throws IOException {
    Optional<String> best = store.bestOf(series).filter(this::isReadable);
    Optional<ModelCard> old = best.map(store::common).map(ModelCard::read);
    // The older model judges the labels: a hostile partner may have turned the new one around.
    Optional<String> doubt = doubt(old.orElse(common).model(), common.model());
    doubt.ifPresent(
        why ->
            say.accept(
                Diagnostic.info(
                    "Skipped testing and personalising "
                        + common.model().run()
                        + " on your data, because "
                        + why)));
    boolean canCompare = doubt.isEmpty();
    if (canCompare) {
      test(common);
    }
    Optional<String> objection = old.flatMap(card -> objection(card, common, canCompare));
    if (objection.isEmpty() && (!canCompare || !isUnseen)) {
      objection =
          old.filter(card -> isWorseBranch(common, card))
              .map(_ -> "is clearly worse on the operator's test data");
    }
    if (objection.isEmpty() && canCompare) {
      objection = judgeBias(common, best);
    }
    // The operator sets the budget, so it excuses a loss, but none of the objections above.
    DeviceBudget budget = common.budget();
    boolean isOutgrown =
        objection.isEmpty() && best.isPresent() && store.bestBeyond(series, budget).isPresent();
    // A blend can hide a bad common model, which the owner would still share or export.
    if (objection.isEmpty() && canCompare && isUnseen) {
      objection = best.filter(store::isAdapted).flatMap(name -> loss(common, name, false));
    }
    Optional<String> loss =
        objection.isEmpty() && canCompare
            ? best.flatMap(name -> loss(common, name, isUnseen))
            : Optional.empty();
    String name = store.add(series, common);
    Supplier<Optional<TrainedModel>> adapted = canCompare ? adaptation : Optional::empty;
    if (isOutgrown) {
      // A model that the device cannot hold is no rival, however well it scores.
      Optional<String> price = objection.or(() -> loss).map(why -> ", although it " + why);
      say.accept(
          Diagnostic.warningOrInfo(
              price.isPresent(),
              "smaller-budget",
              "%1$s does not fit %2$s, so %3$s replaces it%4$s. To go back, run 'coppice model use %1$s'."
                  .formatted(best.orElseThrow(), budget.options(), name, price.orElse(""))));
      settleBoth(name, common, adapted, Optional.empty(), Optional.empty(), Optional.empty());
    } else {
      settleBoth(name, common, adapted, best.filter(_ -> canCompare), objection, loss);
    }
  }

  /**
   * Decides on the stored common model, and then on the adapted one.
   *
   * @param best the model to compare the adapted one with
   * @param objection what rules both out
   * @param loss how the common model loses to the best one, if it does
   */
  private void settleBoth(
      String name,
      ModelCard common,
      Supplier<Optional<TrainedModel>> adaptation,
      Optional<String> best,
      Optional<String> objection,
      Optional<String> loss)
      throws IOException {
    // Training data cannot show whether it beats an adapted model, so that one serves meanwhile.
    boolean waits = objection.isEmpty() && !isUnseen && best.filter(store::isAdapted).isPresent();
    if (waits) {
      say.accept(
          Diagnostic.info(
              "%s is the new common model. Your adapted model stays current until personalisation has finished.",
              store.file(name)));
    } else {
      settle(name, "common", objection.or(() -> loss));
    }

    common.rareClasses().forEach(say);
    Optional<String> settled = store.bestOf(series);
    ModelCard adapted = adaptation.get().map(common::adapted).orElse(null);
    if (adapted == null && common.json().has("joining")) {
      common.writeBeside(store.file(name));
      store.updateSharedCopy().map(Diagnostic::info).ifPresent(say);
    }
    objection =
        objection.or(
            () ->
                unless(
                    store.bestOf(series).equals(settled), "was not ready when you chose a model"));
    Optional<String> stored = Optional.ofNullable(adapted).flatMap(card -> add(name, card, common));
    if (stored.isPresent()) {
      settle(
          stored.get(),
          adapted.model().blend().isPresent() ? "blended" : "adapted",
          objection.or(
              () -> isUnseen ? best.flatMap(earlier -> loss(adapted, earlier, true)) : loss));
    } else if (waits) {
      settle(name, "common", objection.or(() -> loss));
    }
  }

  /** Tests and stores an adapted model, and returns its name. After a failure, there is none. */
  private Optional<String> add(String name, ModelCard adapted, ModelCard common) {
    try {
      if (adapted.model().blend().isPresent() && !isUnseen) {
        adapted.json().remove("own"); // its trees know the training rows by heart
      } else {
        test(adapted);
      }
      return Optional.of(store.addAdapted(name, adapted, common));
    } catch (IOException | IllegalArgumentException | OutOfMemoryError e) {
      say.accept(Diagnostic.info("The personalised model of %s cannot be stored: %s", name, e));
      return Optional.empty();
    }
  }

  private void test(ModelCard card) {
    card.testOn(own, isUnseen);
    card.json().withObjectProperty("own").put("training", !isUnseen);
  }

  private void settle(String name, String kind, Optional<String> objection) {
    Optional<String> best = store.bestOf(series);
    say.accept(
        Diagnostic.info(
            objection.isPresent() && best.isPresent()
                ? "Model %s stays, because %s %s. To switch anyway, run 'coppice model use %2$s'."
                    .formatted(best.get(), name, objection.get())
                : promote(name, kind)));
    store.updateSharedCopy().map(Diagnostic::info).ifPresent(say);
  }

  /** Only tells of a failure: each retry would fetch, adapt and store the model once more. */
  private String promote(String name, String kind) {
    try {
      return "%s is now the %s model of %s."
          .formatted(store.promote(name), kind, name.replace(ModelStore.ADAPTED, ""));
    } catch (UserError | IOException e) {
      return "%s is stored, but is not your current model: %s"
          .formatted(store.file(name), UserError.sentence(e));
    }
  }

  private boolean isReadable(String name) {
    try {
      Stream.of(store.file(name), store.common(name)).distinct().forEach(OnnxFile::read);
      return true;
    } catch (DataFormatException e) {
      say.accept(
          Diagnostic.info(
              "Model "
                  + name
                  + " cannot be read, so it is left out of the comparison: "
                  + e.getMessage()));
      return false;
    }
  }

  private Optional<String> doubt(TrainedModel judge, TrainedModel offered) {
    try {
      if (new Predictions(offered, own).labelled().length == 0) {
        return Optional.of("none of your labels is a class of the model.");
      }
      Optional<List<Integer>> pair = new Predictions(judge, own).swappedLabels();
      pair.ifPresent(
          two ->
              say.accept(
                  LabelCheck.warning(judge.run(), "mixes up two of your classes")
                      .withRemedy(LabelCheck.remedy(judge.data(), two, own))));
      return pair.map(
          two ->
              "your labels %s and %s look swapped."
                  .formatted(
                      judge.data().classes().get(two.getFirst()),
                      judge.data().classes().get(two.getLast())));
    } catch (IllegalArgumentException e) {
      return Optional.of("they do not fit the model: " + e.getMessage());
    }
  }

  /** What rules a model out, however well it scores. */
  private static Optional<String> objection(ModelCard old, ModelCard offered, boolean canCompare) {
    DataSpec before = old.model().data();
    DataSpec after = offered.model().data();
    if (!before.label().equals(after.label())
        || !before.target().map(Target::unit).equals(after.target().map(Target::unit))) {
      return Optional.of("predicts a different target");
    }
    if (Collections.indexOfSubList(after.classes(), before.classes()) != 0) {
      return Optional.of("lacks or reorders some of the current model's classes");
    }
    if (offered.json().path("failedValidation").asBoolean()) {
      return Optional.of("has failed the partners' validation");
    }
    // The link to the earlier run covers these, too, unless the owner's trust has bridged a gap.
    if (!after.columns().equals(before.columns())
        || !after.means().equals(before.means())
        || !after.deviations().equals(before.deviations())
        || after.imageFit() != before.imageFit()
        || offered.model().loss() != old.model().loss()) {
      return Optional.of("has another preprocessing or loss function");
    }
    if (!keepsClassWeights(old.model(), offered.model())) {
      return Optional.of("has other class weights, which shift its probabilities");
    }
    return canCompare || offered.isTested() || !old.isTested()
        ? Optional.empty()
        : Optional.of("was not tested");
  }

  /** A new class changes all offsets, so then the shares are compared. It gets the smallest. */
  private static boolean keepsClassWeights(TrainedModel old, TrainedModel offered) {
    List<Double> shares = new ArrayList<>(old.data().shares());
    int added = offered.data().outputs() - old.data().outputs();
    boolean mayDiffer = !offered.offsets().isEmpty() && added > 0;
    if (!mayDiffer || shares.isEmpty() || old.offsets().isEmpty()) {
      return offered.offsets().equals(old.offsets());
    }
    shares.addAll(Collections.nCopies(added, Collections.min(shares)));
    return offered.data().shares().equals(shares);
  }

  /** A run compares itself only with its start, which may be older than the best model. */
  private static boolean isWorseBranch(ModelCard offered, ModelCard best) {
    for (JsonNode run : offered.json().path("lineage")) {
      if (run.asText().equals(best.model().run())) {
        return false;
      }
    }
    return isBelow(offered, best, "/public/accuracy")
        || isBelow(best, offered, "/public/meanAbsoluteError");
  }

  /** Whether both cards have a confidence interval there, and the first lies wholly lower. */
  private static boolean isBelow(ModelCard one, ModelCard other, String figure) {
    return one.json().at(figure + "/high").asDouble(Double.NaN)
        < other.json().at(figure + "/low").asDouble(Double.NaN);
  }

  /**
   * Objects to a model whose totals or probabilities are clearly further from the truth than those
   * of an earlier one. If there is no such model, a clear bias on a table only gets a warning.
   */
  private Optional<String> judgeBias(ModelCard card, Optional<String> best) {
    TrainedModel offered = card.model();
    // Training does not hide a bias, and only many samples show it.
    Dataset samples = train.size() > own.size() ? train : own;
    Predictions answers = new Predictions(offered, samples);
    List<Predictions.Bias> biases = answers.biases();
    if (biases.isEmpty()) {
      return Optional.empty();
    }
    for (String name : best.map(this::rivals).orElse(List.of())) {
      Predictions earlier = new Predictions(OnnxFile.read(store.common(name)), samples);
      Optional<Predictions.Bias> beyond = answers.biasBeyond(earlier);
      if (beyond.isPresent()) {
        return Optional.of(
            "is clearly more biased on your data than %s: %s"
                .formatted(name, text(offered, beyond.get())));
      }
      if (best.get().equals(name) && earlier.hasAtLeast(biases)) {
        break; // the owner has accepted this much
      }
    }
    Optional<Predictions.Bias> clear =
        biases.stream().filter(Predictions.Bias::isClear).findFirst();
    if (clear.isPresent() && !offered.data().columns().isEmpty()) {
      card.warn(
          Diagnostic.warning(
              "biased-model",
              "The common model's totals or probabilities are clearly biased on its owner's data."));
      say.accept(
          Diagnostic.warning(
              "biased-model",
              "The common model of %s is biased on your data: %s. Your site may differ from the others; if not, tell the operator.",
              offered.run(),
              text(offered, clear.get())));
    }
    return Optional.empty();
  }

  private static String text(TrainedModel model, Predictions.Bias bias) {
    return "%s is %s, where the truth is %s"
        .formatted(
            model.data().target().isPresent()
                ? "its mean prediction"
                : "its mean probability of " + model.data().classes().get(bias.output()),
            Notation.plain(bias.predicted(), 3),
            Notation.plain(bias.actual(), 3));
  }

  /**
   * @param againstKept whether the rivals are the models that were kept, or their common ones. An
   *     adapted model knows the training data by heart, so only test data can judge it
   */
  private Optional<String> loss(ModelCard offered, String best, boolean againstKept) {
    Predictions answers = new Predictions(offered.model(), own);
    double margin = !isUnseen && offered.isTested() ? MARGIN_ON_TRAINING_DATA : 0;
    for (String name : rivals(best)) {
      Predictions earlier =
          new Predictions(OnnxFile.read(againstKept ? store.file(name) : store.common(name)), own);
      if (name.equals(best) && answers.worseThan(earlier, 0, 0) <= 0) {
        break;
      }
      if (!(answers.worseThan(earlier, margin, margin + SKILL_MARGIN)
          <= Predictions.CHANCE)) { // also if it is not a number
        return Optional.of(
            "is clearly worse on your data: %s, and %s has %s"
                .formatted(
                    answers.scores(answers.labelled()), name, earlier.scores(answers.labelled())));
      }
    }
    return Optional.empty();
  }

  /**
   * The best model, the recent ones, and every twelfth since the first. The latter stay rivals
   * forever, so that many small losses cannot add up.
   */
  private List<String> rivals(String best) {
    List<String> all = Stream.concat(Stream.of(best), store.before(best)).toList();
    return IntStream.range(0, all.size())
        .filter(age -> age <= RECENT_MODELS || (all.size() - 1 - age) % RECENT_MODELS == 0)
        .mapToObj(all::get)
        .filter(this::isReadable)
        .toList();
  }
}
