package io.coppice.serving;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.Target;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PredictionReportTest {

  private static final List<Feature> COLUMNS =
      List.of(
          new Feature.Number("crp", 10, 2, OptionalDouble.empty()),
          new Feature.Category("oxygen", List.of("None", "mask")));
  private static final DataSpec TABLE =
      DataSpec.ofTable(Optional.of("label"), List.of("ill", "well"), COLUMNS);

  @TempDir private Path directory;

  /** Its first output is its first input, and all others are 0. */
  private static TrainedModel model(DataSpec data, int channels, int height, int width) {
    Architecture network = new Architecture("logistic", channels, height, width, data.outputs());
    float[] parameters = new float[network.layout().size()];
    parameters[0] = 1;
    Loss loss = data.target().isPresent() ? Loss.SQUARED_ERROR : Loss.SOFTMAX_CROSS_ENTROPY;
    return new TrainedModel(
        "any",
        0,
        0,
        network,
        loss,
        data,
        Weights.full(network.layout(), parameters),
        "",
        List.of());
  }

  private PredictionReport of(TrainedModel model, String table) throws IOException {
    return of(model, Files.writeString(directory.resolve("new.csv"), table));
  }

  private static PredictionReport of(TrainedModel model, Path data, String... regions)
      throws IOException {
    return new PredictionReport(
        ModelCard.of(model), data, Optional.empty(), Regions.parse("--region", List.of(regions)));
  }

  private PredictionReport of(String table) throws IOException {
    return of(model(TABLE, 4, 1, 1), table);
  }

  private static List<String> lines(PredictionReport prediction, boolean isJson)
      throws IOException {
    StringWriter out = new StringWriter();
    prediction.write(out, isJson);
    return out.toString().lines().toList();
  }

  @Test
  void everyRowKeepsItsIdentifierAndOddOnesAreMarked() throws IOException {
    PredictionReport prediction =
        of("Fall,crp,oxygen\n007,12,None\n\"a,b\",,\n,,\n123456789012,97,mask\n9,high,tube\n,,\n");
    assertThat(lines(prediction, false))
        .containsExactly(
            "row,Fall,predicted,p_ill,p_well,warning",
            "1,007,ill,0.7311,0.2689,",
            "2,\"a,b\",,,,empty",
            "3,,,,,empty or unreadable",
            "4,123456789012,ill,1.0000,0.0000,crp is far from the training data",
            "5,9,ill,0.5000,0.5000,crp is not a number; oxygen has an unknown category",
            "6,,,,,empty or unreadable");
    assertThat(prediction.notes(OptionalDouble.empty()))
        .map(Diagnostic::toString)
        .anyMatch(note -> note.startsWith("Answered: 3 of 6, 2 of them with a warning."))
        .noneMatch(note -> note.contains("mean"));
  }

  @Test
  void noSpreadsheetRunsAClassOrACellAsAFormula() throws IOException {
    DataSpec hostile = TABLE.with(List.of("=HYPERLINK(\"x\")", "a;@b"), List.of());

    assertThat(
            lines(
                of(model(hostile, 4, 1, 1), "id,crp,oxygen\n-1+A1,12,mask\n-1.5E-7,8,mask\n"),
                false))
        .endsWith(
            "1,'-1+A1,\"'=HYPERLINK(\"\"x\"\")\",0.7311,0.2689,", "2,-1.5E-7,a;'@b,0.2689,0.7311,");
  }

  @Test
  void theModelTellsTheWindowAndNumbersHaveTheirUnit() throws IOException {
    DataSpec data =
        DataSpec.ofTable(Optional.of("days"), List.of(), COLUMNS.subList(0, 1))
            .predicting(new Target(100, 10, ""));
    assertThat(
            lines(
                of(model(data, 1, 1, 2), "patient,crp\nP1,12\nP2,8\nP1,14\nP2,9\nP1,10\n"), false))
        .containsExactly(
            "line,patient,predicted,warning",
            "new.csv:4,P1,110.0,",
            "new.csv:6,P1,120.0,",
            "new.csv:5,P2,90.0,");
  }

  @Test
  void driftAndWrongProbabilitiesAreTold() throws IOException {
    PredictionReport usual = of("crp,oxygen\n" + "8,mask\n12,None\n".repeat(250));
    assertThat(usual.notes(OptionalDouble.of(0.7)))
        .map(Diagnostic::toString)
        .noneMatch(note -> note.contains("Warning"));
    assertThat(usual.notes(OptionalDouble.of(0.67)).getLast())
        .asString()
        .contains("0.73", "0.67", "overconfident");
    assertThat(
            of("crp,oxygen,label\n" + "12,mask,ill\n".repeat(99))
                .notes(OptionalDouble.of(0.73))
                .toString())
        .contains("crp from 10 to 12", "accuracy 1.0000", "underconfident");
  }

  @Test
  void imagesNeedNoFoldersAndBlankOnesGetNoAnswer() throws IOException {
    BufferedImage image = new BufferedImage(4, 4, BufferedImage.TYPE_INT_RGB);
    ImageIO.write(image, "png", directory.resolve("dark.png").toFile());
    image.setRGB(0, 0, 0xff0000);
    ImageIO.write(image, "png", directory.resolve("dot.png").toFile());
    Files.copy(
        directory.resolve("dot.png"),
        Files.createDirectory(directory.resolve("monday")).resolve("a.png"));
    Files.writeString(directory.resolve("answers.csv"), "image,predicted\ndot.png,0\n");
    TrainedModel model = model(DataSpec.numbered(2), 3, 4, 4);
    assertThat(lines(of(model, directory), false))
        .containsExactly(
            "image,predicted,p_0,p_1,warning",
            "dark.png,,,,empty",
            "dot.png,0,0.7311,0.2689,",
            "monday/a.png,0,0.7311,0.2689,");
    assertThat(lines(of(model, directory.resolve("dot.png")), false))
        .endsWith("dot.png,0,0.7311,0.2689,");
  }

  @Test
  void regionsSeeWhatTheMiddleLacks() throws IOException {
    BufferedImage image = new BufferedImage(16, 4, BufferedImage.TYPE_INT_RGB);
    image.setRGB(0, 0, 0xff0000);
    image.setRGB(7, 1, 0xffffff);
    image.setRGB(13, 1, 0xffffff);
    Path file = directory.resolve("wide.png");
    ImageIO.write(image, "png", file.toFile());
    TrainedModel model = model(DataSpec.numbered(2), 3, 4, 4);

    assertThat(of(model, file).notes(OptionalDouble.empty()))
        .map(Diagnostic::toString)
        .anyMatch(note -> note.contains("1 image: 75 % is cut off"));
    PredictionReport report = of(model, file, "gate=0,0,4,4", "yard=8,0,16,4", "far=14,0,18,4");
    assertThat(lines(report, false))
        .containsExactly(
            "image,region,predicted,p_0,p_1,warning",
            "wide.png,gate,0,0.7311,0.2689,",
            "wide.png,yard,0,0.5000,0.5000,");
    assertThat(report.notes(OptionalDouble.empty()).toString())
        .contains("region yard: 50 % is cut off", "the region far is not inside")
        .doesNotContain("region gate");
    for (String wrong : List.of("gate=1,2,3", "gate=4,0,4,4", "gate=-1,0,4,4")) {
      assertThatThrownBy(() -> of(model, file, wrong))
          .isInstanceOf(UserError.class)
          .hasMessageStartingWith("--region");
    }
  }

  @Test
  void jsonHasTheCodesOfWarningsAndKeepsAColumnOfThatName() throws IOException {
    assertThat(lines(of("diagnostics,crp,oxygen\nx-ray,12,tube\n"), true))
        .singleElement()
        .asString()
        .contains(
            "\"input_diagnostics\":\"x-ray\"",
            "\"warning\":\"oxygen has an unknown category\"",
            "\"diagnostics\":[{\"severity\":\"warning\",\"code\":\"unknown-category\"");
  }

  @Test
  void aClassThatTheModelLacksIsAWarning() throws IOException {
    assertThat(
            of("crp,oxygen,label\n12,mask,ill\n9,mask,dead\n8,mask,\n")
                .notes(OptionalDouble.empty()))
        .filteredOn(Diagnostic::isWarning)
        .map(Diagnostic::text)
        .anyMatch(note -> note.startsWith("The model never predicts the class of 1 sample: dead."));
  }
}
