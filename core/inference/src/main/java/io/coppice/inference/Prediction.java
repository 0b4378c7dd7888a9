package io.coppice.inference;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a model says about one row or image. An input without content gets no answer, only a
 * warning. Immutable.
 *
 * @param label the most probable class, unless a {@linkplain Model#setThreshold threshold} is set;
 *     null if the model predicts a number, or gives no answer. It is {@code unknown} for a photo
 *     that is {@linkplain #isUnknown unlike the training data}
 * @param probabilities of all classes, each in [0, 1], in the model's order; empty without a label
 * @param value the predicted number, in the unit of the training data; null if the model predicts a
 *     class, or gives no answer
 * @param warnings why the answer deserves less trust, such as {@code age is not a number}
 */
public record Prediction(
    @Nullable String label,
    Map<String, Double> probabilities,
    @Nullable Double value,
    List<String> warnings) {

  static final Prediction EMPTY = none("empty", "empty");

  static final String UNKNOWN = "unknown";
  static final Diagnostic UNLIKE =
      Diagnostic.warning("unlike-training-photos", "unlike the training photos");
  static final Diagnostic DARK = Diagnostic.warning("dark", "much darker than the training photos");

  public Prediction {
    probabilities = Collections.unmodifiableMap(new LinkedHashMap<>(probabilities));
    warnings = WarningTexts.of(warnings);
  }

  /**
   * Creates a prediction without an answer. Its only warning says why, and has this {@linkplain
   * Diagnostic#code code}.
   */
  public static Prediction none(String code, String warning) {
    return new Prediction(
        null, Map.of(), null, new WarningTexts(List.of(Diagnostic.warning(code, warning))));
  }

  /** The {@link #warnings} with their codes, in the same order. */
  public List<Diagnostic> diagnostics() {
    return WarningTexts.of(warnings).diagnostics;
  }

  static Prediction of(DataSpec model, int predicted, double[] outputs, List<Diagnostic> warnings) {
    for (double output : outputs) {
      if (!Double.isFinite(output)) {
        return none("non-finite-output", "the model's output is not a number");
      }
    }
    if (model.target().isPresent()) {
      return new Prediction(null, Map.of(), outputs[0], new WarningTexts(warnings));
    }
    Map<String, Double> probabilities = new LinkedHashMap<>();
    for (int c = 0; c < outputs.length; c++) {
      probabilities.put(model.classes().get(c), outputs[c]);
    }
    return new Prediction(
        model.classes().get(predicted), probabilities, null, new WarningTexts(warnings));
  }

  /** Returns a copy with a further warning, unless there is no answer. */
  Prediction warning(Diagnostic added) {
    List<String> all =
        new WarningTexts(Stream.concat(diagnostics().stream(), Stream.of(added)).toList());
    return isAnswered()
        ? new Prediction(added.equals(UNLIKE) ? UNKNOWN : label, probabilities, value, all)
        : this;
  }

  /** Whether a photo is unlike all classes. Its probabilities then only show the nearest one. */
  public boolean isUnknown() {
    return diagnostics().contains(UNLIKE);
  }

  /** Whether a photo is much darker than the training photos. */
  public boolean isDark() {
    return diagnostics().contains(DARK);
  }

  /** Whether there is a label or a value. */
  public boolean isAnswered() {
    return label != null || value != null;
  }
}
