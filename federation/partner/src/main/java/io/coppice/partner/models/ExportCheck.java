package io.coppice.partner.models;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.coppice.common.WholeFile;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.StoredJson;
import io.coppice.data.Dataset;
import io.coppice.data.source.Split;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ExportFigure.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Detects a damaged export of a partner's data, by comparing its {@linkplain ExportFigure figures}
 * with those of a reference export. The result depends on private data, so it must never decide
 * whether the partner trains, or on which rows.
 */
/*
 * The reference is the first export of a series, or the last one that the owner has accepted. It
 * does not follow later exports, because damage that grows a little each night would then pass.
 * It also keeps a copy of its common model, because newer models may have learnt the damage.
 */
record ExportCheck(PartnerHome home, String series) {

  /** A sound export with this many times the rows halves the standard errors of the reference. */
  private static final int MUCH_LARGER = 4;

  /**
   * Why an export is suspect.
   *
   * @param text a sentence for the owner
   * @param isOfColumn whether a feature of the training data has changed. That changes the {@link
   *     RowHashes}, so rows look erased although they are not
   * @param mayBeRepair whether the error has clearly fallen, as if the reference had been damaged
   */
  record Doubt(String text, boolean isOfColumn, boolean mayBeRepair) {}

  /** The stored figures. Those of the test data are empty if the partner had none. */
  private record Reference(int rows, List<ExportFigure> train, List<ExportFigure> test) {}

  /** Returns the first clear change since the reference; empty also if there is no reference. */
  Optional<Doubt> doubt(Dataset train, Optional<Dataset> test) throws IOException {
    if (!hasReference()) {
      return Optional.empty();
    }
    Reference reference;
    TrainedModel judge;
    try {
      reference = reference();
      judge = judge();
    } catch (JsonProcessingException | DataFormatException _) {
      String text = "They cannot be compared with earlier ones, because a file in %s is damaged.";
      return Optional.of(new Doubt(text.formatted(directory()), false, false));
    } catch (UserError e) {
      return Optional.of(new Doubt(e.getMessage(), false, false));
    }
    return change(Split.TRAIN, figures(judge, train), reference.train)
        .or(() -> test.flatMap(data -> change(Split.TEST, figures(judge, data), reference.test)));
  }

  private static Optional<Doubt> change(
      Split part, List<ExportFigure> figures, List<ExportFigure> reference) {
    record Change(ExportFigure now, ExportFigure earlier) {}
    List<Change> changes =
        figures.stream()
            .flatMap(
                now ->
                    reference.stream().filter(now::hasChangedFrom).map(old -> new Change(now, old)))
            .toList();
    if (changes.isEmpty()) {
      return Optional.empty();
    }
    boolean mayBeRepair =
        changes.stream()
            .anyMatch(one -> one.now.kind() == Kind.ERROR && one.now.value() < one.earlier.value());
    Change first = changes.getFirst();
    String text =
        "In your %s data, %s.%s"
            .formatted(
                part == Split.TRAIN ? "training" : "test",
                first.now.changeFrom(first.earlier),
                mayBeRepair
                    ? " The common model fits them better now, so your earlier rows may have been the wrong ones."
                    : "");
    boolean isOfColumn = part == Split.TRAIN && first.now.kind().describesColumn();
    return Optional.of(new Doubt(text, isOfColumn, mayBeRepair));
  }

  /**
   * Notes an export that raised no {@link #doubt}. It becomes the reference only if it is the
   * first, or allows a better check: with many more rows, its first labels or test data, or new
   * classes.
   */
  void passed(ModelCard common, Dataset train, Optional<Dataset> test) throws IOException {
    TrainedModel model = common.asTrained();
    WholeFile.delete(warnedFile());
    if (hasReference()
        && reference().train.stream().anyMatch(figure -> figure.kind() == Kind.ERROR)
        && train.size() / MUCH_LARGER < reference().rows
        && (test.isEmpty() || !reference().test.isEmpty())
        && judge().data().classes().containsAll(model.data().classes())) {
      return;
    }
    double validationError = common.trackRecord().validationError();
    Reference reference =
        new Reference(
            train.size(),
            figures(model, train).stream()
                .map(figure -> figure.toleratingErrorsUpTo(validationError))
                .toList(),
            test.map(data -> figures(model, data)).orElse(List.of()));
    Files.createDirectories(directory());
    // After a crash, the old figures must not be compared under the new model.
    WholeFile.delete(figuresFile());
    common.write(modelFile());
    WholeFile.writeSecret(figuresFile(), StoredJson.JSON.writeValueAsBytes(reference));
  }

  /** Predicts as many samples of some data as a small device can afford after each export. */
  static Predictions predict(TrainedModel model, Dataset data) {
    int most = data.kind().isOneRow() ? Personalisation.MAX_BLENDED_ROWS : LabelCheck.MAX_SAMPLES;
    return new Predictions(model, data.subset(LabelCheck.some(data.size(), most)));
  }

  private static List<ExportFigure> figures(TrainedModel model, Dataset data) {
    return ExportFigure.of(model, data, predict(model, data));
  }

  boolean hasReference() {
    return Files.exists(figuresFile());
  }

  /** Notes that the owner was told of a doubt, and so may {@link #accept} the export. */
  void warned() throws IOException {
    Files.write(warnedFile(), new byte[0]);
  }

  /**
   * Lets the next checked export become the reference, whatever its figures are.
   *
   * @return false if the last export raised no doubt; nothing changes then
   */
  boolean accept() throws IOException {
    boolean isSuspect = Files.exists(warnedFile());
    if (isSuspect) {
      WholeFile.delete(figuresFile());
    }
    return isSuspect;
  }

  private Reference reference() throws IOException {
    return StoredJson.parse(
        figuresFile(), new String(Files.readAllBytes(figuresFile()), UTF_8), Reference.class);
  }

  private TrainedModel judge() {
    return ModelCard.read(modelFile()).asTrained();
  }

  private Path directory() {
    return home.file(PartnerFiles.REFERENCES).resolve(series);
  }

  private Path figuresFile() {
    return directory().resolve(PartnerFiles.FIGURES);
  }

  private Path modelFile() {
    return directory().resolve(PartnerFiles.MODEL);
  }

  private Path warnedFile() {
    return directory().resolve(PartnerFiles.WARNED);
  }
}
