package io.coppice.partner.card;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.learning.export.Predictions;
import java.util.Optional;

/** The part of a model card that compares the scores before and after quantising the weights. */
final class Rounding {

  /** The JSON key for the bits per weight. An unquantised model lacks it. */
  static final String BITS = "roundedToBits";

  /** The JSON key for the scores before and after quantisation. */
  static final String TEST = "rounding";

  private static final double HARMLESS_LOSS = 0.01;

  private Rounding() {}

  /** Records the scores of the quantised model and its original on the same labelled samples. */
  static void write(Predictions rounded, Predictions exact, boolean isUnseen, ObjectNode card) {
    card.putObject(TEST)
        .put("samples", rounded.labelled().length)
        .put("unseen", isUnseen)
        .put("score", rounded.score())
        .put("exactScore", exact.score())
        .put("loss", rounded.lossAgainst(exact));
  }

  /** Describes the effect of quantisation in a sentence; empty for an unquantised model. */
  static Optional<String> describe(JsonNode card) {
    JsonNode test = card.path(TEST);
    return Optional.ofNullable(card.get(BITS))
        .map(
            bits ->
                test.isMissingNode()
                    ? "Its weights are rounded to %s bits; what that costs was not measured. To measure it, export the exact model with --data."
                        .formatted(bits)
                    : "With its weights rounded to %s bits, %s has %s; the exact model has %s."
                        .formatted(
                            bits,
                            card.has("adapted") ? "the common model" : "the file",
                            score(test),
                            test.path("exactScore").asText()));
  }

  static String score(JsonNode test) {
    String kind = test.path("unseen").asBoolean() ? "test sample" : "sample";
    return test.path("score").asText() + " on " + Figures.count(test.path("samples").asInt(), kind);
  }

  static Optional<Diagnostic> warning(JsonNode card) {
    return Optional.of(card.path(TEST))
        .filter(test -> test.path("loss").asDouble() > HARMLESS_LOSS + 1e-9)
        .map(
            test ->
                Diagnostic.warning(
                    "rounding-loss",
                    "Rounding the weights harms the run's model: it has %s, but had %s. For a larger, exact file, export its run with 'coppice model export --float'.",
                    score(test),
                    test.path("exactScore").asText()));
  }
}
