package io.coppice.serving;

import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.coppice.common.Csv;
import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.inference.Prediction;
import io.coppice.serving.RecordPredictor.Answer;
import java.io.IOException;
import java.io.Writer;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Writes predictions one by one, as CSV or as JSON lines. Both have the same columns. */
final class PredictionWriter {

  private static final ObjectMapper JSON =
      JsonMapper.builder().enable(JsonWriteFeature.ESCAPE_NON_ASCII).build();

  private static final String DIAGNOSTICS = "diagnostics";

  /** Each remembers its text, which would be slow to make for every row. */
  private static final List<BigDecimal> ROUNDED =
      IntStream.rangeClosed(0, 10_000).mapToObj(i -> BigDecimal.valueOf(i, 4)).toList();

  private final Writer out;
  private final boolean isJson;

  private final List<String> titles;
  private final Set<String> known;

  /**
   * @param out the caller flushes and closes it
   * @param keys titles of the first columns, which identify the sample
   */
  PredictionWriter(Writer out, boolean isJson, List<String> keys, DataSpec model)
      throws IOException {
    this(out, isJson, titles(keys, model));
  }

  /** A writer with exactly these columns, instead of those of a model's prediction. */
  PredictionWriter(Writer out, boolean isJson, List<String> titles) throws IOException {
    this.out = out;
    this.isJson = isJson;
    this.titles = titles;
    this.known = Set.copyOf(titles);
    if (!isJson) {
      write(titles);
    }
  }

  private static List<String> titles(List<String> keys, DataSpec model) {
    List<String> titles = new ArrayList<>();
    titles.add("predicted");
    model.classes().forEach(name -> titles.add("p_" + name));
    titles.add("warning");
    Set<String> taken = new HashSet<>(titles);
    List<String> all = new ArrayList<>();
    for (String key : keys) {
      all.add(freeTitle(key, taken::contains));
      taken.add(all.getLast());
    }
    all.addAll(titles);
    return all;
  }

  /** Renames an input column whose title collides with an output column. */
  private static String freeTitle(String wanted, Predicate<String> isTaken) {
    String title = wanted;
    while (title.equals(DIAGNOSTICS) || isTaken.test(title)) {
      title = "input_" + title;
    }
    return title;
  }

  List<String> titles() {
    return titles;
  }

  /**
   * Writes a prediction.
   *
   * @param keys a text or a number for each key column
   * @return the cells as text
   */
  List<String> write(List<?> keys, Prediction prediction) throws IOException {
    List<Object> cells = new ArrayList<>(keys);
    cells.add(predicted(prediction));
    prediction.probabilities().values().forEach(p -> cells.add(rounded(p)));
    cells.addAll(Collections.nCopies(titles.size() - 1 - cells.size(), null));
    cells.add(warning(prediction));
    return write(cells);
  }

  private static Object predicted(Prediction prediction) {
    return prediction.value() != null ? prediction.value().floatValue() : prediction.label();
  }

  /**
   * The output row for a record of a stream, as cells by their titles.
   *
   * @param place the cells that identify the record, such as its partition and offset
   * @param name the model's name, if the output has that column
   */
  static Map<String, Object> row(
      Map<String, ?> place, Answer answer, DataSpec model, Optional<String> name) {
    Prediction prediction = answer.prediction();
    Map<String, Object> own = new LinkedHashMap<>();
    own.put("predicted", predicted(prediction));
    model.classes().forEach(c -> own.put("p_" + c, rounded(prediction.probabilities().get(c))));
    own.put("warning", warning(prediction));
    name.ifPresent(text -> own.put("model", text));
    Map<String, Object> row = new LinkedHashMap<>(place);
    Predicate<String> isTaken = title -> own.containsKey(title) || row.containsKey(title);
    answer.copied().forEach((title, value) -> row.put(freeTitle(title, isTaken), value));
    row.putAll(own);
    return row;
  }

  static byte[] json(Map<String, ?> row) throws IOException {
    return JSON.writeValueAsBytes(withDiagnostics(row));
  }

  /**
   * Writes a row of cells by their titles. If the CSV header lacks some of them, returns the first
   * such title.
   */
  Optional<String> write(Map<String, ?> row) throws IOException {
    if (isJson) {
      out.write(JSON.writeValueAsString(withDiagnostics(row)) + "\n");
      return Optional.empty();
    }
    write(titles.stream().map(row::get).toList());
    return row.keySet().stream().filter(title -> !known.contains(title)).findFirst();
  }

  static BigDecimal rounded(Double probability) {
    return probability == null ? null : ROUNDED.get((int) Math.round(1e4 * probability));
  }

  static WarningCell warning(Prediction prediction) {
    return prediction.warnings().isEmpty() ? null : new WarningCell(prediction.diagnostics());
  }

  /**
   * The cell {@code warning}. It is a text in both formats, and JSON also gets the structured
   * diagnostics in a further field.
   */
  record WarningCell(List<Diagnostic> diagnostics) {
    @Override
    public String toString() {
      return diagnostics.stream().map(Diagnostic::text).collect(Collectors.joining("; "));
    }
  }

  private static Map<String, ?> withDiagnostics(Map<String, ?> row) {
    if (!(row.get("warning") instanceof WarningCell cell)) {
      return row;
    }
    Map<String, Object> fields = new LinkedHashMap<>(row);
    fields.put("warning", cell.toString());
    fields.put(DIAGNOSTICS, cell.diagnostics().stream().map(Diagnostic::toJson).toList());
    return fields;
  }

  /** Writes a cell for each title; null is an empty one. */
  List<String> write(List<?> cells) throws IOException {
    List<String> texts = new ArrayList<>(cells.size());
    cells.forEach(cell -> texts.add(Objects.toString(cell, "")));
    if (isJson) {
      Map<String, Object> row = new LinkedHashMap<>();
      cells.forEach(cell -> row.put(titles.get(row.size()), cell));
      write(row);
    } else {
      out.write(Csv.line(texts));
    }
    return texts;
  }
}
