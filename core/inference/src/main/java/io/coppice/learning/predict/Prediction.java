package io.coppice.learning.predict;

import io.coppice.learning.data.DataSpec;
import java.util.Arrays;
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

  static final Prediction EMPTY = none("empty");

  static final String UNKNOWN = "unknown";
  static final String UNLIKE = "unlike the training photos";
  static final String DARK = "much darker than the training photos";

  public Prediction {
    probabilities = Collections.unmodifiableMap(new LinkedHashMap<>(probabilities));
    warnings = List.copyOf(warnings);
  }

  /** No answer, for a reason. */
  public static Prediction none(String warning) {
    return new Prediction(null, Map.of(), null, List.of(warning));
  }

  static Prediction of(DataSpec model, int predicted, double[] outputs, List<String> warnings) {
    if (!Arrays.stream(outputs).allMatch(Double::isFinite)) {
      return none("the model's output is not a number");
    }
    if (model.target().isPresent()) {
      return new Prediction(null, Map.of(), outputs[0], warnings);
    }
    Map<String, Double> probabilities = new LinkedHashMap<>();
    for (int c = 0; c < outputs.length; c++) {
      probabilities.put(model.classes().get(c), outputs[c]);
    }
    return new Prediction(model.classes().get(predicted), probabilities, null, warnings);
  }

  /** The same with a further warning, unless there is no answer. */
  Prediction warning(String text) {
    List<String> all = Stream.concat(warnings.stream(), Stream.of(text)).toList();
    return isAnswered()
        ? new Prediction(text.equals(UNLIKE) ? UNKNOWN : label, probabilities, value, all)
        : this;
  }

  /** Whether a photo is unlike all classes. Its probabilities then only show the nearest one. */
  public boolean isUnknown() {
    return warnings.contains(UNLIKE);
  }

  /** Whether a photo is much darker than the training photos. */
  public boolean isDark() {
    return warnings.contains(DARK);
  }

  /** Whether there is a label or a value. */
  public boolean isAnswered() {
    return label != null || value != null;
  }
}
