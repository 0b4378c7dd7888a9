package io.coppice.serving;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.prediction.Drift;
import io.coppice.data.table.prediction.Row;
import io.coppice.data.table.prediction.RowReader;
import io.coppice.data.table.prediction.RowWindows;
import io.coppice.inference.Prediction;
import java.io.PrintWriter;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Predicts the records of a stream one by one, and warns about missing fields and drift. */
public final class RecordPredictor {

  /** Drift is judged on so many recent rows, because older ones would hide a change. */
  private static final int DRIFT_ROWS = 1000;

  /**
   * The result for one record.
   *
   * @param copied the record's fields that the model does not read; they are copied to the output
   * @param isBroken whether the record was unreadable, or had none of the model's columns
   */
  record Answer(Map<String, Object> copied, Prediction prediction, boolean isBroken) {
    static Answer broken(String reason) {
      return new Answer(Map.of(), Prediction.none("broken-record", reason), true);
    }

    /** Whether the record has fields, but none that the model reads. */
    boolean isForeign() {
      return isBroken && !copied.isEmpty();
    }
  }

  final CurrentModel current;
  final RowReader reader;
  final PredictionMetrics metrics;
  final PrintWriter err;
  private final String source;
  private final Set<String> told = new HashSet<>();
  private Drift drift;
  private long rows;
  private boolean hasDrifted;

  /**
   * @param source the stream's name in messages
   */
  public RecordPredictor(
      CurrentModel current,
      TableOptions options,
      String source,
      PredictionMetrics metrics,
      PrintWriter err) {
    this.current = current;
    this.source = source;
    this.metrics = metrics;
    this.err = err;
    reader = new RowReader(current.data(), options);
    drift = new Drift(current.data(), current.model().window());
  }

  RowWindows newWindows() {
    return new RowWindows(reader, current.model().window());
  }

  /**
   * Predicts one record. A model for time series predicts only once the record completes a window.
   *
   * @param fields from {@link RowReader#unwrap}
   * @param key as in {@link RowWindows#add}
   * @param position in the stream
   * @throws DataFormatException with a phrase about the record, if it does not fit the model
   */
  Answer answer(
      Map<String, Object> fields, RowWindows windows, Optional<String> key, long position) {

    Row row = reader.read(fields);
    if (!row.absent().isEmpty() && told.add("absent")) {
      err.println(Diagnostic.warning("missing-fields", advice(fields)));
    }
    if (row.cells().isEmpty()) {
      return new Answer(
          row.others(),
          Prediction.none("no-known-columns", "has none of the model's columns"),
          true);
    }
    watchDrift(row);
    List<Row> window = windows.add(row, fields, key, position);
    int length = current.model().window();
    List<String> names = windows.namesIn(fields, key);
    names.forEach(name -> row.others().put(name, fields.get(name)));
    if (length > 1 && told.add("series")) {
      err.printf(
          "Each window has %d rows %s. To change that, write 'together: COLUMN' in data.yaml.%n",
          length,
          names.isEmpty()
              ? "that follow each other" + (key.orElse("").isEmpty() ? "" : " under the same key")
              : "of one " + String.join(" and ", names));
    }
    return new Answer(
        row.others(),
        window.size() == length
            ? current.model().predictRows(window)
            : Prediction.none(
                "incomplete-window",
                "the window has only %d of %d rows".formatted(window.size(), length)),
        false);
  }

  String advice(Map<String, Object> fields) {
    return reader.advice(source, fields);
  }

  private void watchDrift(Row row) {
    drift.add(row);
    if (++rows % ((long) DRIFT_ROWS * current.model().window()) == 0) {
      checkDrift();
    }
  }

  /**
   * Warns if the means of the recent rows have drifted from the training data. It warns again only
   * after they were back to normal.
   */
  void checkDrift() {
    Optional<Diagnostic> warning = drift.warning();
    if (!hasDrifted) {
      warning.ifPresent(err::println);
    }
    hasDrifted = warning.isPresent();
    drift = new Drift(current.data(), current.model().window());
  }

  /** Prints a kind of warning only the first time. */
  void warnOnce(String code, String format, Object... values) {
    if (told.add(code)) {
      err.println(Diagnostic.warning(code, format, values));
    }
  }
}
