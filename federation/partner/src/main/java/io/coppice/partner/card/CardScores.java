package io.coppice.partner.card;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.data.Dataset;
import io.coppice.inference.PhotoChecks;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;

/**
 * Scores a model on labelled data, keeps the scores on its {@link ModelCard}, and describes them.
 */
public final class CardScores {

  /** With fewer test samples, even the standard error of the accuracy may exceed 0.05. */
  private static final int FEW = 100;

  private final TrainedModel model;
  private final Optional<TrainedModel> exact;
  private final ObjectNode json;

  CardScores(TrainedModel model, Optional<TrainedModel> exact, ObjectNode json) {
    this.model = model;
    this.exact = exact;
    this.json = json;
  }

  /**
   * Adds metrics on the owner's data, and returns the score as text.
   *
   * @param data the labelled samples, before preprocessing
   * @param isUnseen whether it is certain that no run has trained on them
   * @throws IllegalArgumentException if they do not fit the model, or have no labels
   */
  public String testOn(Dataset data, boolean isUnseen) {
    return testOn(data, new Predictions(model, data), isUnseen);
  }

  /**
   * Like {@link #testOn(Dataset, boolean)}, for a partner's data that this model has predicted
   * already. Unless they are unseen, the card calls them training data.
   */
  public void testAtPartner(Dataset data, Predictions answers, boolean isUnseen) {
    testOn(data, answers, isUnseen);
    json.withObjectProperty("own").put("training", !isUnseen);
  }

  private String testOn(Dataset data, Predictions answers, boolean isUnseen) {
    int[] labelled = answers.labelled();
    checkArgument(labelled.length > 0, "No sample has a label that the model knows.");
    Results.write(answers, model, json.putObject("own").put("unseen", isUnseen));
    testRounding(answers, data, isUnseen);
    if (data.areResizable()) {
      json.put(PhotoChecks.BRIGHTNESS, PhotoChecks.brightness(model, answers.inputs()));
    }
    return answers.score(labelled) + ", " + Figures.count(labelled.length, "sample");
  }

  /** Removes the metrics that {@link #testOn(Dataset, boolean)} has added for this model. */
  public void removeOwnTest() {
    json.remove("own");
  }

  /**
   * Scores a quantised model and its float32 original on its run's test data. Nothing happens
   * without the original, or without labels.
   *
   * @throws IllegalArgumentException if the data do not fit the model
   */
  public void testRounding(Dataset data) {
    testRounding(new Predictions(model, data), data, true);
  }

  private void testRounding(Predictions answers, Dataset data, boolean isUnseen) {
    if (exact.isPresent() && answers.labelled().length > 0) {
      Rounding.write(answers, new Predictions(exact.get(), data), isUnseen, json);
    }
  }

  /** Copies the scores of {@link #testRounding} from another card of the same quantised model. */
  public void copyRoundingTest(CardScores tested) {
    if (tested.json.has(Rounding.TEST) && tested.model.precision() == model.precision()) {
      json.set(Rounding.TEST, tested.json.get(Rounding.TEST));
    }
  }

  /** The effect of quantisation on the score, in a sentence; empty for an unquantised model. */
  public Optional<String> rounding() {
    return Rounding.describe(json);
  }

  /** Warns if quantisation has worsened the test score by more than 0.01. */
  public Optional<Diagnostic> roundingLoss() {
    return Rounding.warning(json);
  }

  /**
   * The results on the owner's test data, or else on the run's; a missing node if there are none.
   */
  private JsonNode test() {
    return json.path(json.at("/own/unseen").asBoolean() ? "own" : "public");
  }

  /** The test accuracy; empty if it is unknown, with custom thresholds, or for regression. */
  public OptionalDouble accuracy() {
    JsonNode value = test().at("/accuracy/value");
    return value.isNumber() && !json.has("thresholds")
        ? OptionalDouble.of(value.asDouble())
        : OptionalDouble.empty();
  }

  /** Whether the test set is too small to show if the probabilities are calibrated. */
  boolean hasFewTestSamples() {
    return accuracy().isPresent() && test().path("samples").asInt() < FEW;
  }

  /**
   * The test score, if any. It says so if it was measured before personalisation or quantisation.
   */
  Optional<String> text() {
    return Optional.of(test())
        .filter(test -> test.has("accuracy") || test.has("meanAbsoluteError"))
        .map(this::text);
  }

  private String text(JsonNode test) {
    String auc =
        test.has("auc") ? "AUC " + Figures.decimals(test.get("auc").asDouble(), 2) + ", " : "";
    String score =
        (test.has("accuracy")
                ? auc + "accuracy " + CardPage.estimate(test.get("accuracy"))
                : "mean absolute error " + CardPage.estimate(test.path("meanAbsoluteError")))
            + " on "
            + Figures.count(test.path("samples").asInt(), "test sample");
    if (test.has("unseen")) {
      return score;
    }
    String chose =
        test.path("choseRound").asBoolean() ? ", which were also used to choose the round" : "";
    String reported = score + " (as reported)" + chose;
    if (json.has("adapted")) {
      return reported + ", measured before it was adapted";
    }
    if (json.path(Rounding.TEST).path("unseen").asBoolean()) {
      return Rounding.score(json.get(Rounding.TEST)) + chose;
    }
    return reported + (json.has(Rounding.BITS) ? ", measured before its weights were rounded" : "");
  }

  /** Warnings about rare classes with low recall, unless a threshold is set. */
  public List<Diagnostic> rareClasses() {
    if (json.has("thresholds")) {
      return List.of();
    }
    return Results.seldomAnswered(test().isMissingNode() ? json.path("own") : test());
  }
}
