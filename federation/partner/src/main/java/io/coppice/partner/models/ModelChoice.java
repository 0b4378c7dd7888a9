package io.coppice.partner.models;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notation;
import io.coppice.data.Target;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.card.TrackRecord;
import io.coppice.run.Skill;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Uses a partner's data to decide whether a federated ("common") model becomes the best one of its
 * series. Personalised models are never compared, because they have memorised earlier rows.
 *
 * @param series the id of the first run in the chain of retrainings
 * @param train the partner's training data, before preprocessing
 * @param own the data to score on: the partner's test data, or its training data if it has none
 * @param isUnseen whether {@code own} are test data
 */
record ModelChoice(
    ModelStore store, String series, Dataset train, Dataset own, boolean isUnseen, Notifier say) {

  /**
   * The tolerated drop in score on the partner's training data, for a model that its run has
   * already evaluated on test data. Training data favour an overfitted earlier model, so a small
   * drop proves nothing.
   */
  private static final double MARGIN_ON_TRAINING_DATA = 0.05;

  /**
   * The additional tolerance for the Brier score or squared error, as a fraction of a constant
   * predictor's error. Without it, the paired test would reject a model for a significant but
   * harmless difference.
   */
  private static final double SKILL_MARGIN = 0.1;

  private static final int RECENT_MODELS = 12;

  /** The code of the warning about a run whose best model is no better than guessing. */
  private static final String USELESS_RUN = "run-useless";

  /** A model that predicts each data set only once, although several checks need the result. */
  private record Contender(TrainedModel model, Map<Dataset, Predictions> known) {

    Contender(TrainedModel model) {
      this(model, new IdentityHashMap<>());
    }

    Predictions on(Dataset data) {
      return known.computeIfAbsent(data, _ -> new Predictions(model, data));
    }
  }

  /** What becomes of an offered model. */
  private enum Outcome {
    USE,
    /** It is used whatever its score, because the model in use no longer fits the device. */
    REPLACE_OUTGROWN,
    HOLD_BACK,
    /** It is held back, and offered again once the partner's export is sound. */
    WAIT
  }

  /**
   * @param objection the first check that the model fails, as the rest of a sentence about it
   */
  private record Decision(Outcome outcome, Optional<String> objection) {}

  /**
   * An offered model with all that the checks need to know.
   *
   * @param best the name of the model that it would replace
   * @param judge that model, or else the offered one
   * @param canCompare whether the partner's labels can be trusted to rank two models
   * @param waits whether the partner's export looks damaged
   * @param guesses the predictions that show it to be no better than guessing, if any do
   */
  private record Candidate(
      ModelCard card,
      Contender offered,
      Optional<String> best,
      Optional<ModelCard> old,
      Contender judge,
      boolean canCompare,
      boolean waits,
      Optional<Predictions> guesses) {}

  /** Stores the model, puts it into use if it passes the checks, and returns its name. */
  String offer(ModelCard common) throws IOException {
    return offer(common, Optional.empty());
  }

  /** Offers the model that waits for a sound export, if there is one, and the export is sound. */
  void offerWaiting() throws IOException {
    Optional<String> waiting = store.waitingIn(series);
    if (waiting.isPresent() && damage().isEmpty()) {
      offer(ModelCard.readWithKnown(store.file(waiting.get())), waiting);
    }
  }

  private String offer(ModelCard common, Optional<String> storedAs) throws IOException {
    Candidate candidate = examine(common);
    return carryOut(decide(candidate), candidate, storedAs);
  }

  /** Tests a model on the partner's data, and notes the results on its card. */
  private Candidate examine(ModelCard common) throws IOException {
    Optional<String> best = store.baseOf(series).filter(this::isReadable);
    Optional<ModelCard> old = best.map(store::common).map(ModelCard::read);
    Contender offered = new Contender(common.model());
    Contender judge = old.map(ModelCard::model).map(Contender::new).orElse(offered);
    // Check the labels with the older model, because a malicious partner may have poisoned the new
    // one.
    Optional<String> doubt = doubt(judge, offered);
    doubt.ifPresent(
        why -> say.info("Skipped testing %s on your data, because %s", common.model().run(), why));
    boolean canCompare = doubt.isEmpty();
    if (canCompare) {
      common.scores().testAtPartner(own, offered.on(own), isUnseen);
    }
    // The run has trained on the damaged export, and its own tests may not show the harm.
    boolean waits = !canCompare && best.isPresent() && damage().isPresent();
    boolean isScored = common.trackRecord().isScored();
    double errors = isScored ? Skill.CONFIRMATION : Skill.PROOF;
    Optional<Predictions> telling = waits ? Optional.empty() : telling(offered);
    Optional<Predictions> guesses =
        telling.filter(answers -> Skill.of(answers, errors) == Skill.GUESSING);
    if (guesses.isPresent() && common.suspicion().isEmpty()) {
      common.suspect(ModelCard.guessingWarning(common.model().run()));
    }
    // The owner has just been told of the run's own result.
    common.suspicion().filter(why -> !why.code().equals(USELESS_RUN)).ifPresent(say);
    if (telling.isEmpty() && !waits && !isScored) {
      say.warning(
          "untested-model",
          "The model of %s is untested: its run has no score, and your samples cannot tell whether it beats guessing. Test it before you use it.",
          common.model().run());
    }
    return new Candidate(common, offered, best, old, judge, canCompare, waits, guesses);
  }

  /**
   * The predictions for the test data, or for the training data if only these can tell whether a
   * model guesses. Labels that look swapped count, too, because the model may have swapped them.
   */
  private Optional<Predictions> telling(Contender offered) {
    try {
      return Stream.of(own, train)
          .map(offered::on)
          .filter(answers -> Skill.of(answers, Skill.PROOF) != Skill.UNKNOWN)
          .findFirst();
    } catch (IllegalArgumentException _) {
      return Optional.empty(); // the owner has been told that the data do not fit
    }
  }

  /** Applies the checks in their order. The first objection counts. */
  private Decision decide(Candidate it) {
    ModelCard card = it.card;
    List<Supplier<Optional<String>>> checks =
        List.of(
            () -> card.suspicion().flatMap(ModelChoice::accident),
            () ->
                unless(
                    !card.trackRecord().hasFailedValidation(),
                    "has failed the partners' validation"),
            () -> card.suspicion().map(_ -> guessing(it)),
            () -> it.old.flatMap(old -> objection(old, card, it.canCompare)),
            () ->
                unless(
                    !store.isSettled(series, card.model().run()),
                    "is from a run that ended before you chose a model by hand"),
            () ->
                it.old
                    .filter(old -> !(it.canCompare && isUnseen) && isWorseBranch(card, old))
                    .map(_ -> "is clearly worse on the operator's test data"),
            () ->
                unless(
                    !it.waits,
                    "may have learnt from damaged data. It is tested once you have corrected or accepted your export"),
            () ->
                it.canCompare ? judgeBias(card, it.offered, it.best, it.judge) : Optional.empty());
    Optional<String> objection = checks.stream().flatMap(check -> check.get().stream()).findFirst();
    if (objection.isPresent()) {
      return new Decision(it.waits ? Outcome.WAIT : Outcome.HOLD_BACK, objection);
    }
    Optional<String> loss =
        it.best
            .filter(_ -> it.canCompare)
            .flatMap(rival -> loss(card, it.offered.on(own), rival, it.judge.on(own)));
    // A lower limit on model size or compute justifies a worse score. It must not override the
    // checks above, or the operator could bypass them by lowering the limit.
    if (it.best.isPresent() && ModelStore.exceeds(store.common(it.best.get()), card.sizeLimit())) {
      return new Decision(Outcome.REPLACE_OUTGROWN, loss);
    }
    return new Decision(loss.isEmpty() ? Outcome.USE : Outcome.HOLD_BACK, loss);
  }

  private static Optional<String> accident(Diagnostic suspicion) {
    return switch (suspicion.code()) {
      case ModelCard.GUESSING, USELESS_RUN -> Optional.empty();
      case ModelGate.INTERRUPTED -> Optional.of("is from an interrupted training");
      default -> Optional.of("may be ruined");
    };
  }

  private static String guessing(Candidate it) {
    if (it.guesses.isEmpty()) {
      return "is no better than guessing in its run's tests";
    }
    Predictions answers = it.guesses.get();
    return "is no better than guessing on your data: "
        + (answers.inputs().target().isPresent()
            ? "R² " + Figures.decimals(answers.r2().orElse(Double.NaN), 2)
            : answers.score());
  }

  /** Stores a model, acts on the decision, tells the owner, and returns the model's name. */
  private String carryOut(Decision decision, Candidate it, Optional<String> storedAs)
      throws IOException {
    ModelCard common = it.card;
    String name = storedAs.isPresent() ? storedAs.get() : store.add(series, common);
    if (storedAs.isPresent()) {
      common.writeBeside(store.file(name));
    }
    switch (decision.outcome) {
      case USE -> say.info(promote(name, false));
      case REPLACE_OUTGROWN -> {
        Optional<String> price = decision.objection.map(why -> ", although it " + why);
        say.accept(
            Diagnostic.warningOrInfo(
                price.isPresent(),
                "lower-size-limit",
                "%1$s does not fit %2$s, so %3$s replaces it%4$s. To go back, run 'coppice model use %1$s'."
                    .formatted(
                        it.best.orElseThrow(),
                        common.sizeLimit().options(),
                        name,
                        price.orElse(""))));
        say.info(promote(name, true));
      }
      case HOLD_BACK, WAIT ->
          say.info(
              "%s, because %s %s. To switch anyway, run 'coppice model use %2$s'.",
              it.best.map(kept -> "Model " + kept + " stays").orElse("No model is in use yet"),
              name,
              decision.objection.orElseThrow());
    }
    if (decision.outcome == Outcome.WAIT) {
      store.setWaiting(series, name);
    } else if (decision.outcome != Outcome.HOLD_BACK || storedAs.isPresent()) {
      store.stopWaiting(series);
    }
    store.updateSharedCopy().ifPresent(say::info);
    common.scores().roundingLoss().ifPresent(say);
    common.scores().rareClasses().forEach(say);
    return name;
  }

  /**
   * Makes a model the common model of its series, and returns a message for the data's owner. A
   * failure is only reported, because a retry would fetch and store the model again.
   */
  private String promote(String name, boolean isUrgent) {
    try {
      store.setBase(name);
      if (!isUrgent && store.personalOf(series).isPresent()) {
        return "%s is the new common model. Your personal model answers until it is made again."
            .formatted(store.file(name));
      }
      String promoted = "%s is now the common model of %s.".formatted(store.promote(name), name);
      return store.current().equals(name)
          ? promoted
          : "%s It belongs to another series of runs, so your current model stays %s. To switch, run 'coppice model use %s'."
              .formatted(promoted, store.current(), name);
    } catch (UserError | IOException e) {
      return "%s is stored, but is not your current model: %s"
          .formatted(store.file(name), UserError.sentence(e));
    }
  }

  private boolean isReadable(String name) {
    try {
      OnnxFile.read(store.common(name));
      return true;
    } catch (DataFormatException e) {
      say.info(
          "Model %s cannot be read, so it is left out of the comparison: %s", name, e.getMessage());
      return false;
    }
  }

  /** Why the partner's data look damaged, compared with its reference export. */
  private Optional<String> damage() throws IOException {
    try {
      return new ExportCheck(store.home(), series)
          .doubt(train, Optional.of(own).filter(_ -> isUnseen))
          .map(ExportCheck.Doubt::text);
    } catch (IllegalArgumentException e) {
      return Optional.of("They no longer fit earlier models: " + e.getMessage());
    }
  }

  private Optional<String> doubt(Contender judge, Contender offered) throws IOException {
    try {
      if (offered.on(own).labelled().length == 0) {
        return Optional.of("none of your labels is a class of the model.");
      }
      Optional<List<Integer>> pair = judge.on(own).swappedLabels();
      if (pair.isEmpty()) {
        return damage().map(why -> "they may be damaged. " + why);
      }
      List<Integer> two = pair.get();
      say.accept(
          LabelCheck.warning(judge.model.run(), "mixes up two of your classes")
              .withRemedy(LabelCheck.remedy(judge.model.data(), two, own)));
      List<String> classes = judge.model.data().classes();
      return Optional.of(
          "your labels %s and %s look swapped."
              .formatted(classes.get(two.getFirst()), classes.get(two.getLast())));
    } catch (IllegalArgumentException e) {
      return Optional.of("they do not fit the model: " + e.getMessage());
    }
  }

  /**
   * Returns a reason to reject the offered model regardless of its score, such as a changed target.
   */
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
    // Verifying the model's origin also catches these changes, but an owner who trusts the operator
    // may have waived that check.
    if (!after.columns().equals(before.columns())
        || !after.means().equals(before.means())
        || !after.deviations().equals(before.deviations())
        || after.imageFit() != before.imageFit()
        || offered.model().loss() != old.model().loss()) {
      return Optional.of("has another preprocessing or loss function");
    }
    if (!keepsClassWeights(old, offered)) {
      return Optional.of("has other class weights, which shift its probabilities");
    }
    return canCompare || offered.trackRecord().isTested() || !old.trackRecord().isTested()
        ? Optional.empty()
        : Optional.of("was not tested");
  }

  /**
   * Whether the class weights are unchanged. New classes change all logit offsets, so in that case
   * the class priors behind the weights are compared. Each new class must have the prior of the
   * rarest old class.
   */
  private static boolean keepsClassWeights(ModelCard before, ModelCard after) {
    TrainedModel old = before.model();
    TrainedModel offered = after.model();
    List<Double> shares = new ArrayList<>(before.weightedFor());
    int added = offered.data().outputs() - old.data().outputs();
    boolean mayDiffer = !offered.offsets().isEmpty() && added > 0;
    if (!mayDiffer || shares.isEmpty() || old.offsets().isEmpty()) {
      return offered.offsets().equals(old.offsets());
    }
    shares.addAll(Collections.nCopies(added, Collections.min(shares)));
    return after.weightedFor().equals(shares);
  }

  /**
   * Whether a model does not descend from the best one, and is clearly worse on the operator's test
   * data. Its run cannot notice that, because it compares only with its own initial model.
   */
  private static boolean isWorseBranch(ModelCard offered, ModelCard best) {
    TrackRecord tests = offered.trackRecord();
    return !tests.lineage().contains(best.model().run())
        && tests.isClearlyWorseThan(best.trackRecord());
  }

  /**
   * Returns a reason to reject a model that is clearly more biased than an earlier one. Bias is the
   * gap between the mean prediction and the true mean or class frequency. On tabular data, a clear
   * bias causes a warning even if the model is accepted.
   */
  private Optional<String> judgeBias(
      ModelCard card, Contender offered, Optional<String> best, Contender ofBest) {
    // Use the larger set, because a bias also shows on training data, but only with many samples.
    Dataset samples = train.size() > own.size() ? train : own;
    Predictions answers = offered.on(samples);
    List<Predictions.Bias> biases = answers.biases();
    if (biases.isEmpty()) {
      return Optional.empty();
    }
    warnOfBias(card, biases);
    for (String name : best.map(this::rivals).orElse(List.of())) {
      Predictions earlier = best.get().equals(name) ? ofBest.on(samples) : predict(name, samples);
      Optional<Predictions.Bias> beyond = answers.biasBeyond(earlier);
      if (beyond.isPresent()) {
        return Optional.of(
            "is clearly more biased on your data than %s: %s"
                .formatted(name, text(offered.model, beyond.get())));
      }
      if (best.get().equals(name) && earlier.hasAtLeast(biases)) {
        break; // the model in use is already at least as biased
      }
    }
    return Optional.empty();
  }

  /**
   * Warns of a biased model. A classifier's bias must significantly exceed a tolerance. For
   * regression, statistical significance is enough, because skewed targets make the estimate too
   * noisy for the stricter test.
   */
  private void warnOfBias(ModelCard card, List<Predictions.Bias> biases) {
    TrainedModel offered = card.model();
    boolean isTotal = offered.data().target().isPresent();
    Optional<Predictions.Bias> clear =
        biases.stream()
            .filter(isTotal ? Predictions.Bias::isSignificant : Predictions.Bias::isClear)
            .findFirst();
    if (clear.isPresent() && !offered.data().columns().isEmpty()) {
      card.warn(
          Diagnostic.warning(
              "biased-model",
              "The common model's totals or probabilities are clearly biased on its owner's data."));
      say.warning(
          "biased-model",
          "The common model of %s is biased on your data: %s. Your site may differ from the others; if not, tell the operator.",
          offered.run(),
          text(offered, clear.get()));
    }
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

  private Optional<String> loss(
      ModelCard offered, Predictions answers, String best, Predictions ofBest) {
    double margin = !isUnseen && offered.trackRecord().isTested() ? MARGIN_ON_TRAINING_DATA : 0;
    for (String name : rivals(best)) {
      Predictions earlier = name.equals(best) ? ofBest : predict(name, own);
      if (name.equals(best) && answers.worseThan(earlier, 0, 0) <= 0) {
        break;
      }
      if (!(answers.worseThan(earlier, margin, margin + SKILL_MARGIN)
          <= Predictions.CHANCE)) { // negated, so that NaN also rejects the model
        return Optional.of(
            "is clearly worse on your data: %s, and %s has %s"
                .formatted(
                    answers.scores(answers.labelled()), name, earlier.scores(answers.labelled())));
      }
    }
    return Optional.empty();
  }

  /** Older models' predictions are not kept, because a long series would fill the heap. */
  private Predictions predict(String name, Dataset samples) {
    return new Predictions(OnnxFile.read(store.common(name)), samples);
  }

  /**
   * The models to compare with: the best, the recent ones, and every twelfth since the first. The
   * old ones keep many small regressions from adding up.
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
