package io.coppice.serving;

import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.table.prediction.Row;
import io.coppice.data.table.prediction.RowWindows;
import io.coppice.data.table.prediction.TextRecords;
import io.coppice.serving.RecordPredictor.Answer;
import java.io.IOException;
import java.io.InputStream;
import java.io.Writer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/** Predicts each CSV or JSON record from a pipe as soon as it arrives, in constant memory. */
public final class PipePrediction {

  /** After this many broken lines at the start, the input is taken to be in another format. */
  private static final int MAX_BROKEN = 100;

  private static final Optional<String> NO_KEY = Optional.of("");

  private final RecordPredictor predictor;
  private final TextRecords records;
  private final InputStream in;
  private final PipeRecords lines;

  /**
   * @param in buffered, with support for marks
   */
  public PipePrediction(RecordPredictor predictor, InputStream in) {
    this.predictor = predictor;
    this.records = new TextRecords(predictor.reader);
    this.in = in;
    this.lines = new PipeRecords(in, records);
  }

  /** Whether the input must be read as a whole: a JSON list, indented JSON, or UTF-16. */
  public boolean isDocument() throws IOException {
    in.mark(PipeRecords.MAX_BYTES);
    int first = in.read();
    boolean isDocument = first == 0xff || first == 0xfe;
    if (first == '[' || first == '{') {
      int second = in.read();
      isDocument = second == '\n' || second == '\r' || (first == '[' && second == '{');
    }
    in.reset();
    return isDocument;
  }

  /**
   * Whether the input has the model's columns, but also broken or incomplete records, or records
   * inside an envelope. Input without any record counts, too. This consumes the input.
   */
  public boolean hasBadRecords() throws IOException {
    if (isDocument()) {
      return false;
    }
    long good = 0;
    long bad = 0;
    for (byte[] line; (good > 0 || bad < MAX_BROKEN) && (line = lines.next()) != null; ) {
      try {
        Optional<Map<String, Object>> record = records.parse(line);
        if (record.isPresent()) {
          Map<String, Object> fields = predictor.reader.unwrap(record.get(), Map::of);
          Row row = predictor.reader.read(fields);
          good += row.absent().size() <= row.cells().size() ? 1 : 0;
          bad += !row.absent().isEmpty() || !fields.equals(record.get()) ? 1 : 0;
        }
      } catch (DataFormatException e) {
        bad++;
      }
    }
    try {
      return (good > 0) == (bad > 0)
          && (!records.hasHeader() || predictor.reader.read(records.header()).absent().isEmpty());
    } catch (DataFormatException e) {
      return false; // the header has a column twice
    }
  }

  /**
   * Writes a prediction for each record, until the input ends.
   *
   * @param namesModel whether to reload the model when its file changes, and name it in the column
   *     {@code model}
   * @throws UserError if a CSV header lacks a column, or no line can be read
   */
  public void run(Writer out, boolean isJson, boolean namesModel, BooleanSupplier isStopped)
      throws IOException {
    RowWindows windows = predictor.newWindows();
    PredictionWriter writer = isJson ? new PredictionWriter(out, true, List.of()) : null;
    // Holds back output rows until the CSV header is known. Only a readable record shows which
    // input fields are copied to the output.
    List<Map<String, Object>> waiting = new ArrayList<>();
    long number = 0;
    // A stop may have cut the last record short, so that one gets no answer.
    for (byte[] line; (line = lines.next()) != null && !isStopped.getAsBoolean(); ) {
      if (namesModel) {
        predictor.current.refresh();
      }
      boolean hadHeader = records.hasHeader();
      Optional<Answer> answer = answer(line, windows, number + 1);
      Optional<Map<String, Object>> titles = Optional.empty();
      if (answer.isPresent()) {
        waiting.add(row(++number, answer.get(), namesModel));
        predictor.metrics.add(answer.get().prediction());
        if (!answer.get().isBroken() || waiting.size() == MAX_BROKEN) {
          titles = Optional.of(waiting.getLast());
        }
      } else if (!hadHeader && records.hasHeader()) {
        titles = Optional.of(row(0, ofHeader(), namesModel));
      }
      if (writer == null && titles.isPresent()) {
        writer = new PredictionWriter(out, false, List.copyOf(titles.get().keySet()));
      }
      if (writer != null) {
        write(writer, waiting);
        out.flush();
      }
    }
    if (writer == null) {
      Map<String, Object> last =
          waiting.isEmpty() ? row(0, Answer.broken(""), namesModel) : waiting.getLast();
      write(new PredictionWriter(out, false, List.copyOf(last.keySet())), waiting);
    }
    out.flush();
    predictor.checkDrift();
  }

  private void write(PredictionWriter writer, List<Map<String, Object>> rows) throws IOException {
    for (Map<String, Object> row : rows) {
      writer
          .write(row)
          .ifPresent(
              lost ->
                  predictor.warnOnce(
                      "field-not-copied",
                      "The field %s is not copied, because the first record lacks it. --json copies all fields.",
                      lost));
    }
    rows.clear();
  }

  private Answer ofHeader() {
    var header = UserError.reading("--data", () -> predictor.reader.read(records.header()));
    if (!header.absent().isEmpty()) {
      throw UserError.badInput("--data: %s", predictor.advice(records.header()));
    }
    Map<String, Object> copied = new LinkedHashMap<>(header.others());
    predictor
        .newWindows()
        .namesIn(records.header(), NO_KEY)
        .forEach(name -> copied.put(name, null));
    return new Answer(copied, Answer.broken("").prediction(), false);
  }

  private Optional<Answer> answer(byte[] line, RowWindows windows, long number) {
    if (line.length > PipeRecords.MAX_BYTES) {
      return Optional.of(Answer.broken("is longer than 1 MB"));
    }
    try {
      return records
          .parse(line)
          .map(
              fields ->
                  predictor.answer(
                      predictor.reader.unwrap(fields, Map::of), windows, NO_KEY, number));
    } catch (DataFormatException e) {
      return Optional.of(Answer.broken(e.getMessage()));
    }
  }

  private Map<String, Object> row(long number, Answer answer, boolean namesModel) {
    return PredictionWriter.row(
        Map.of("row", number),
        answer,
        predictor.current.data(),
        namesModel ? Optional.of(predictor.current.name()) : Optional.empty());
  }
}
