package io.coppice.partner.card;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * How a model has been tested, as an immutable value for the decisions about it.
 *
 * @param isTested whether its run has evaluated it on the operator's test data
 * @param isValidated whether its run has scored it on the partners' held-out rows
 * @param validationError the error on those rows; 0 if it is unknown
 * @param accuracy on the operator's test data, like {@code meanAbsoluteError}
 * @param lineage the ids of the runs that it descends from
 * @param isTestedByOwner whether it has scores on the owner's data
 */
public record TrackRecord(
    boolean isTested,
    boolean isValidated,
    boolean hasFailedValidation,
    double validationError,
    Interval accuracy,
    Interval meanAbsoluteError,
    List<String> lineage,
    boolean isTestedByOwner) {

  /** A confidence interval. Unknown ends are NaN, so that it is neither below nor above another. */
  public record Interval(double low, double high) {

    private static Interval read(JsonNode json) {
      return new Interval(
          json.path("low").asDouble(Double.NaN), json.path("high").asDouble(Double.NaN));
    }

    private boolean isBelow(Interval other) {
      return high < other.low;
    }
  }

  static TrackRecord read(JsonNode card) {
    return new TrackRecord(
        card.has("public"),
        card.has("validation"),
        card.path("failedValidation").asBoolean(),
        card.path("validationError").asDouble(0),
        Interval.read(card.at("/public/accuracy")),
        Interval.read(card.at("/public/meanAbsoluteError")),
        card.path("lineage").valueStream().map(JsonNode::asText).toList(),
        card.has("own"));
  }

  /** Whether the run has scored the model, on test data or on the partners' held-out rows. */
  public boolean isScored() {
    return isTested || isValidated;
  }

  /** Whether it is worse on the operator's test data, and the confidence intervals do not meet. */
  public boolean isClearlyWorseThan(TrackRecord other) {
    return accuracy.isBelow(other.accuracy) || other.meanAbsoluteError.isBelow(meanAbsoluteError);
  }
}
