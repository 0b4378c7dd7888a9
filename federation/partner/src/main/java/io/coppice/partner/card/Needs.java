package io.coppice.partner.card;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Figures;
import io.coppice.engine.WarmUp;
import io.coppice.learning.export.CFile;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.Predictor;
import io.coppice.run.Footprint;
import io.coppice.run.SizeLimit;
import io.coppice.run.view.PruningSavings;
import java.time.Duration;
import java.util.Optional;

/** The part of a model card that says what the model needs of a device: space, memory and time. */
final class Needs {

  private static final Duration TIMED = Duration.ofMillis(200);

  private Needs() {}

  static SizeLimit sizeLimit(JsonNode card) {
    return new SizeLimit(
        card.path("maxSize").asLong(SizeLimit.UNLIMITED),
        card.path("maxMacs").asLong(SizeLimit.UNLIMITED));
  }

  static String describe(TrainedModel model, JsonNode card) {
    SizeLimit limit = sizeLimit(card);
    return "The model needs %s as ONNX, and %s per answer%s.%s%s%s"
        .formatted(
            Figures.bytes(Footprint.of(model).bytes()),
            Figures.count(card.path("multiplications").asLong(), "multiplication"),
            latency(card).map(" (%s here)"::formatted).orElse(""),
            limit.isSet()
                ? " That %s %s."
                    .formatted(limit.holds(model) ? "fits" : "does NOT fit", limit.options())
                : "",
            card.has("ramBytes")
                ? " In C, it needs %s of RAM, with its input."
                    .formatted(Figures.bytes(card.get("ramBytes").asLong()))
                : "",
            card.path("sparse").asBoolean()
                ? System.lineSeparator() + PruningSavings.ABOUT_ZEROS
                : "");
  }

  /** The time of one prediction, such as "0.75 ms"; empty if it was not measured. */
  static Optional<String> latency(JsonNode card) {
    return Optional.of(card.path("secondsPerAnswer"))
        .filter(JsonNode::isNumber)
        .map(seconds -> Figures.digits(1000 * seconds.asDouble(), 2) + " ms");
  }

  /** Adds the figures to a card that lacks them. */
  static void measure(TrainedModel model, ObjectNode card) {
    if (!card.has("secondsPerAnswer")) {
      // Short commands do not warm up, so they would time Java's start instead of the model.
      card.put("secondsPerAnswer", WarmUp.hasRun() ? secondsPerAnswer(model) : null);
      TrainedModel compact = CompactModel.of(model);
      card.put("multiplications", compact.multiplications())
          .put("sparse", compact.mask().density() < 1);
      try {
        card.put("ramBytes", new CFile(compact).ramBytes());
      } catch (IllegalArgumentException _) {
        card.remove("ramBytes"); // this model cannot be exported as C
      }
    }
  }

  /**
   * The lowest latency of one prediction in a short benchmark. The JIT compiler may improve it
   * later.
   */
  private static double secondsPerAnswer(TrainedModel model) {
    Predictor predictor = CompactModel.of(model).predictor(1);
    predictor.read(new float[model.architecture().stack().input().size()]);
    long fastest = Long.MAX_VALUE;
    long end = System.nanoTime() + TIMED.toNanos();
    for (int done = 0; done < 1000 && (done < 2 || System.nanoTime() < end); done++) {
      long start = System.nanoTime();
      predictor.compute();
      fastest = Math.min(fastest, System.nanoTime() - start);
    }
    return fastest / 1e9;
  }
}
