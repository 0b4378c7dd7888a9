package io.coppice.serving;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.TextTable;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.common.user.WorkStep;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notes;
import io.coppice.data.image.Box;
import io.coppice.data.image.ImageInput;
import io.coppice.data.image.Images;
import io.coppice.data.source.Datasets;
import io.coppice.data.table.prediction.Drift;
import io.coppice.data.table.prediction.NewRows;
import io.coppice.inference.Model;
import io.coppice.inference.PredictedData;
import io.coppice.inference.Prediction;
import io.coppice.learning.export.Predictions;
import io.coppice.partner.card.ModelCard;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;

/** Prints the prediction for each row or image of new data, and notes on all of them. */
public final class PredictionReport {

  private static final int SHOWN = 10;
  private static final Prediction LEFT_OUT =
      Prediction.none("unreadable-row", "empty or unreadable");

  private final DataSpec model;
  private final Dataset data;
  private final PredictedData predicted;
  private final Predictions answers;
  private final Optional<NewRows> rows;
  private final boolean hasRegions;
  private final Notes aboutPictures = new Notes();

  // The counts of the first samples. Writing fills them, so that no prediction is made twice.
  private int counted;
  private final BitSet answered = new BitSet();
  private final PredictionMetrics metrics = new PredictionMetrics();
  private int unknown;
  private int dark;

  /**
   * Reads the data, and predicts them.
   *
   * @param path a file or a directory
   * @param trainedOn the owner's training data, if they are known
   * @param regions the parts of each image to predict, by name; empty for whole images
   * @throws UserError if the data cannot be read, or do not fit the model
   */
  public PredictionReport(
      ModelCard card, Path path, Optional<Path> trainedOn, Map<String, Box> regions)
      throws IOException {
    model = card.model().data();
    hasRegions = !regions.isEmpty();
    try (Model opened = card.open()) {
      Dataset whole =
          UserError.reading(
              "--data",
              () -> Datasets.openToPredict(path, opened.window(), trainedOn, imageInput(card)));
      data =
          hasRegions
              ? UserError.reading(
                  "--region", () -> Images.regions(whole, regions, opened.namesObjects()))
              : whole;
      predicted = UserError.reading("--data", () -> opened.predictAll(data));
      if (hasRegions) {
        Regions.notes(regions, opened).forEach(aboutPictures::add);
      } else if (data.areResizable() && Images.part(data, 0).isEmpty()) {
        noteWholePictures(opened);
      }
    }
    answers = predicted.outputs();
    rows = predicted.rows();
    data.leftOutRows().stream().forEach(_ -> metrics.add(LEFT_OUT));
  }

  private static Optional<ImageInput> imageInput(ModelCard card) {
    try {
      return Optional.of(card.model().imageInput());
    } catch (DataFormatException _) {
      return Optional.empty();
    }
  }

  private void noteWholePictures(Model opened) {
    DoubleSummaryStatistics cut =
        Images.proportions(data)
            .map(opened::cutOff)
            .filter(share -> share > Regions.NEGLIGIBLE)
            .summaryStatistics();
    aboutPictures.addIf(
        cut.getCount() > 0,
        "%s Name another part with %s.",
        Regions.cutOff(Figures.count(cut.getCount(), "image"), cut.getAverage()),
        Regions.EXAMPLE);
    aboutPictures.addIf(
        opened.namesObjects(),
        "The model classifies one cropped object. It finds objects only in a --video; in a photo, mark each with --region.");
  }

  /** Writes all predictions, and returns the first ten as a table for the terminal. */
  public TextTable write(Writer out, boolean isJson) throws IOException {
    boolean areImages = data.samples().areImages();
    boolean areWindows = rows.isPresent() && data.width() > 1;
    List<String> titles = new ArrayList<>(rows.map(NewRows::titles).orElse(List.of()));
    titles.addFirst(areImages ? "image" : areWindows ? "line" : "row");
    if (areImages && Images.part(data, 0).isPresent()) {
      titles.add(hasRegions ? "region" : "box");
    }
    boolean addsLabel = rows.isEmpty() && answers.labelled().length > 0;
    if (addsLabel) {
      titles.add("label");
    }
    PredictionWriter writer = new PredictionWriter(out, isJson, titles, model);
    TextTable first = new TextTable(writer.titles().size(), writer.titles().toArray(String[]::new));
    // Users paste the predictions beside their table, so even an unreadable row gets a line.
    BitSet leftOut = data.leftOutRows();
    try (WorkStep step = new WorkStep("writing", data.size() + leftOut.cardinality())) {
      for (int row = 0, next = 0; next < data.size() || leftOut.get(row); row++) {
        step.advance();
        List<String> cells;
        if (leftOut.get(row)) {
          cells = writer.write(List.of(row + 1), LEFT_OUT);
        } else {
          int i = next++;
          List<Object> keys = new ArrayList<>();
          keys.add(areImages ? data.name(i) : areWindows ? rows.get().line(i) : row + 1);
          Images.part(data, i)
              .ifPresent(part -> keys.add(hasRegions ? part.region() : part.box().toString()));
          rows.ifPresent(table -> keys.addAll(table.cells(i)));
          if (addsLabel) {
            keys.add(data.className(i));
          }
          cells = writer.write(keys, count(i));
        }
        if (row < SHOWN) {
          first.row(cells.toArray());
        }
      }
    }
    out.flush();
    return first;
  }

  private Prediction count(int sample) {
    Prediction prediction = predicted.get(sample);
    if (sample == counted) {
      counted++;
      metrics.add(prediction);
      answered.set(sample, prediction.isAnswered());
      unknown += prediction.isUnknown() ? 1 : 0;
      dark += prediction.isDark() ? 1 : 0;
    }
    return prediction;
  }

  /**
   * Warns about samples whose class the model does not know. The score leaves them out, although
   * all their predictions are wrong.
   */
  private void noteUnknownClasses(Notes notes) {
    Dataset inputs = answers.inputs();
    List<String> names =
        answered.stream()
            .filter(i -> model.target().isEmpty() && !inputs.isKnown(i))
            .mapToObj(inputs::className)
            .filter(name -> !name.isEmpty())
            .toList();
    notes.warnIf(
        !names.isEmpty(),
        "unknown-classes",
        "The model never predicts the class of %s: %s. The score leaves them out.",
        Figures.count(names.size(), "sample"),
        DataSpec.listed(names.stream().distinct().sorted().toList()));
  }

  /**
   * Notes and warnings about the predictions as a whole, such as their score and signs of drift.
   *
   * @param tested the model's accuracy on test data, if it is known
   */
  public List<Diagnostic> notes(OptionalDouble tested) {
    List<Diagnostic> notes =
        new ArrayList<>((data.size() < Drift.MIN_SAMPLES ? data : answers.inputs()).notes());
    rows.ifPresent(table -> notes.addAll(table.notes()));
    notes.addAll(aboutPictures.list());
    notes.addAll(aboutAnswers(tested));
    return notes;
  }

  private List<Diagnostic> aboutAnswers(OptionalDouble tested) {
    while (counted < data.size()) {
      count(counted);
    }
    Notes notes = new Notes();
    notes.add(metrics.summary());
    int[] labelled = Arrays.stream(answers.labelled()).filter(answered::get).toArray();
    if (labelled.length > 0) {
      notes.add(
          "On the %s with a known label: %s.",
          Figures.count(labelled.length), answers.score(labelled));
    }
    noteUnknownClasses(notes);
    int[] objects =
        Arrays.stream(labelled).filter(i -> !data.className(i).equals(Images.BACKGROUND)).toArray();
    if (data.areResizable() && objects.length > 0 && objects.length < labelled.length) {
      notes.add(
          "On the %s that are not background: %s.",
          Figures.count(objects.length), answers.score(objects));
    }

    notes.addIf(
        unknown > 0,
        "Unknown: %s, unlike the training photos.%s",
        Figures.count(unknown, "image"),
        labelled.length > 0 ? " The accuracy counts their nearest class." : "");

    notes.warnIf(
        dark > 0,
        "dark",
        "Much darker than the training photos: %s. Their answers may be wrong.",
        Figures.count(dark, "image"));
    if (model.target().isEmpty() && 2 * labelled.length > answered.cardinality()) {
      checkConfidence(labelled, 1 - answers.meanError(labelled), "on these data", notes);
    } else {
      tested.ifPresent(
          accuracy ->
              checkConfidence(answered.stream().toArray(), accuracy, "on test data", notes));
    }
    return notes.list();
  }

  private void checkConfidence(int[] samples, double accuracy, String where, Notes notes) {
    double confidence = answers.meanConfidence(samples);
    notes.warnIf(
        Math.abs(confidence - accuracy) > Predictions.tolerance(samples.length),
        "miscalibrated",
        "The predictions have a mean probability of %s, but the accuracy %s is %s. The model is %s, or the data have drifted.",
        Figures.decimals(confidence, 2),
        where,
        Figures.decimals(accuracy, 2),
        confidence > accuracy ? "overconfident" : "underconfident");
  }
}
