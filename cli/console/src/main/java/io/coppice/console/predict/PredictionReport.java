package io.coppice.console.predict;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.table.NewRows;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.predict.Model;
import io.coppice.learning.predict.PredictedData;
import io.coppice.learning.predict.Prediction;
import io.coppice.run.user.Figures;
import io.coppice.run.user.TextTable;
import io.coppice.run.user.UserError;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.Function;
import java.util.stream.IntStream;

/** Prints the prediction for each row or image of new data, and notes on all of them. */
public final class PredictionReport {

  private static final int SHOWN = 10;

  private final DataSpec model;
  private final Dataset data;
  private final PredictedData predicted;
  private final Predictions answers;
  private final Optional<NewRows> rows;
  private final BitSet answered = new BitSet();

  /**
   * @param path a file or a directory; {@code -} for standard input
   * @param trainedOn the owner's training data, if they are known
   * @throws UserError if the data cannot be read, or do not fit the model
   */
  public PredictionReport(TrainedModel trained, Path path, Optional<Path> trainedOn)
      throws IOException {
    model = trained.data();
    try (Model opened = new Model(trained)) {
      Function<Path, Dataset> reader =
          file ->
              UserError.reading(
                  "--data", () -> Datasets.openToPredict(file, opened.window(), trainedOn));
      data = path.toString().equals("-") ? readStandardInput(reader) : reader.apply(path);
      predicted = UserError.reading("--data", () -> opened.predictAll(data));
    }
    answers = predicted.outputs();
    rows = predicted.rows();
    IntStream.range(0, data.size())
        .filter(i -> predicted.get(i).isAnswered())
        .forEach(answered::set);
  }

  /**
   * Readers pass over their input several times, so it goes to a directory that only its owner can
   * read.
   */
  private Dataset readStandardInput(Function<Path, Dataset> reader) throws IOException {
    byte[] bytes = System.in.readAllBytes();
    boolean isJson =
        new String(bytes, 0, Math.min(bytes.length, 100), UTF_8).matches("(?s)[\\s\\[]*\\{.*");
    Path directory = Files.createTempDirectory("coppice");
    Path file =
        directory.resolve(
            model.columns().isEmpty() ? "stdin" : isJson ? "stdin.jsonl" : "stdin.csv");
    directory.toFile().deleteOnExit();
    file.toFile().deleteOnExit();
    return reader.apply(Files.write(file, bytes));
  }

  /** Writes all answers, and returns the first ones as a table for people. */
  public TextTable write(Writer out, boolean isJson) throws IOException {
    boolean areImages = data.samples().areImages();
    boolean areWindows = rows.isPresent() && data.width() > 1;
    List<String> titles = new ArrayList<>(rows.map(NewRows::titles).orElse(List.of()));
    titles.addFirst(areImages ? "image" : areWindows ? "line" : "row");
    boolean addsLabel = rows.isEmpty() && answers.labelled().length > 0;
    if (addsLabel) {
      titles.add("label");
    }
    AnswerWriter writer = new AnswerWriter(out, isJson, titles, model);
    TextTable first = new TextTable(writer.titles().size(), writer.titles().toArray(String[]::new));
    // People put the answers beside their table, so each of its rows needs a line.
    BitSet leftOut = data.leftOutRows();
    for (int row = 0, next = 0; next < data.size() || leftOut.get(row); row++) {
      List<String> cells;
      if (leftOut.get(row)) {
        cells = writer.write(List.of(row + 1), Prediction.none("empty or unreadable"));
      } else {
        int i = next++;
        List<Object> keys = new ArrayList<>();
        keys.add(areImages ? data.name(i) : areWindows ? rows.get().line(i) : row + 1);
        rows.ifPresent(table -> keys.addAll(table.cells(i)));
        if (addsLabel) {
          keys.add(data.className(i));
        }
        cells = writer.write(keys, predicted.get(i));
      }
      if (row < SHOWN) {
        first.row(cells.toArray());
      }
    }
    out.flush();
    return first;
  }

  /**
   * What a person should know about the answers as a whole.
   *
   * @param tested the model's accuracy on test data, if it is known
   */
  public List<String> notes(OptionalDouble tested) {
    List<String> notes =
        new ArrayList<>((data.size() < NewRows.LEAST_FOR_DRIFT ? data : answers.inputs()).notes());
    rows.ifPresent(table -> notes.addAll(table.notes()));
    notes.add(
        "Answered: %s of %s, %s of them with a warning."
            .formatted(
                Figures.count(answered.cardinality()),
                Figures.count((long) data.size() + data.leftOutRows().cardinality()),
                Figures.count(
                    answered.stream()
                        .filter(i -> !predicted.get(i).warnings().isEmpty())
                        .count())));
    int[] labelled = Arrays.stream(answers.labelled()).filter(answered::get).toArray();
    if (labelled.length > 0) {
      notes.add(
          "On the %s with a known label: %s."
              .formatted(Figures.count(labelled.length), answers.score(labelled)));
    }
    if (model.target().isEmpty() && 2 * labelled.length > answered.cardinality()) {
      checkConfidence(labelled, 1 - answers.meanError(labelled), "on these data", notes);
    } else {
      tested.ifPresent(
          accuracy ->
              checkConfidence(answered.stream().toArray(), accuracy, "on test data", notes));
    }
    return notes;
  }

  private void checkConfidence(int[] samples, double accuracy, String where, List<String> notes) {
    double confidence = answers.meanConfidence(samples);
    if (Math.abs(confidence - accuracy) > Predictions.tolerance(samples.length)) {
      notes.add(
          "Warning: The answers have a mean probability of %s, but the accuracy %s is %s. The model is too %s, or the data have drifted."
              .formatted(
                  Figures.decimals(confidence, 2),
                  where,
                  Figures.decimals(accuracy, 2),
                  confidence > accuracy ? "sure" : "unsure"));
    }
  }
}
