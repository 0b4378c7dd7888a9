package io.coppice.partner.card;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.WarmUp;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.inference.Model;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ModelCardTest {

  @TempDir private Path directory;

  private static ModelCard card(float weight) {
    return card(weight, List.of());
  }

  private static ModelCard card(float weight, List<Double> offsets) {
    Architecture network = new Architecture("logistic", 1, 1, 1, 2);
    DataSpec data =
        DataSpec.ofTable(
            Optional.of("label"),
            List.of("<script>", "well"),
            List.of(new Feature.Number("x", 0, 1, OptionalDouble.empty())));
    return ModelCard.of(
        new TrainedModel(
            "any",
            0,
            0,
            network,
            Loss.SOFTMAX_CROSS_ENTROPY,
            data,
            Weights.full(network.layout(), new float[] {weight, 0, 0, 0}),
            "",
            offsets));
  }

  @Test
  void ownFiguresReachBothFilesAndNamesAreEscaped() throws IOException {
    String rows =
        "x,label\n"
            + "1,<script>\n".repeat(10)
            + "1,well\n".repeat(10)
            + "-3,well\n".repeat(20)
            + "1,other\n";
    ModelCard card = card(1);
    card.scores()
        .testOn(
            Datasets.open(Files.writeString(directory.resolve("own.csv"), rows), Split.TEST), true);
    Path file = directory.resolve("m.onnx");

    // Wilson's interval for 30 of 40.
    assertThat(card.write(file))
        .content(UTF_8)
        .contains(
            "0.750 (0.598 to 0.858)",
            "Your own copy",
            "1 without a known label",
            "cx='73.1' cy='-50.0'",
            "&lt;script>")
        .doesNotContain("<script>");
    assertThat(ModelCard.read(file).json().at("/own/confusion")).hasToString("[[10,0],[10,20]]");
    assertThat(ModelCard.read(file).scores().accuracy()).hasValue(0.75);
  }

  @Test
  void warningsAndTextsOfTheOperatorCannotAddMarkup() throws IOException {
    String hostile = "<a href=x>&{{run}}\u202e";
    ModelCard card = card(1).warn(Diagnostic.warning("bad", "Class %s is rare.", hostile));
    List.of("run", "network", "assessment", "validation", "privacy", "seal", "verification")
        .forEach(field -> card.json().put(field, hostile));

    assertThat(card.write(directory.resolve("m.onnx")))
        .content(UTF_8)
        .contains("<p class=warning>Warning: Class &lt;a href=x>&amp;{{run}}\\u202e is rare.</p>")
        .doesNotContain("<a ", "\u202e");
  }

  /** The weights favour the first class threefold. At x = 0.7, its probability is 0.4. */
  private static ModelCard weighted() {
    return card(1, List.of(Math.log(3), 0.0));
  }

  @Test
  void aRareClassThatIsSeldomTheAnswerGetsAThresholdThatWorks() throws IOException {
    String rows =
        "x,label\n" + "0.7,<script>\n".repeat(8) + "0.7,well\n".repeat(12) + "-3,well\n".repeat(80);
    Dataset data = Datasets.open(Files.writeString(directory.resolve("own.csv"), rows), Split.TEST);
    ModelCard card = weighted();

    assertThat(card.scores().testOn(data, true)).startsWith("AUC 0.9348, accuracy 0.9200");
    assertThat(card.warnings())
        .map(Diagnostic::toString)
        .singleElement(STRING)
        .contains("only 0 % of class <script>")
        .endsWith("--threshold '<script>'=0.25");
    assertThat(card.write(directory.resolve("m.onnx")))
        .content(UTF_8)
        .contains("<th>0.25<td>1.00 (0.676 to 1.00)<td>0.400 (0.219 to 0.613)<td>0.880");
    try (Model model = card.open()) {
      assertThat(model.predict(Map.of("x", 0.7)).label()).isEqualTo("well");
      model.setThreshold("well", 0.7);
      assertThat(model.predict(Map.of("x", 0.7)).label()).isEqualTo("<script>");
    }
    card.setThreshold("<script>=0.25");
    assertThat(card.warnings()).isEmpty();
    try (Model model = card.open()) {
      assertThat(model.predict(Map.of("x", 0.7)).label()).isEqualTo("<script>");
      assertThat(model.predict(Map.of("x", -3)).label()).isEqualTo("well");
      assertThat(model.predictAll(data).outputs().score()).isEqualTo("AUC 0.9348, accuracy 0.8800");
    }
  }

  @Test
  void warningsComeBeforeScoresAndTestsBeforeTrainingData() throws IOException {
    WarmUp.ahead(/* forImages= */ false).join(); // otherwise the card has no time
    ModelCard card = card(1).warn(Diagnostic.warning("bad", "It is bad."));
    Path rows = Files.writeString(directory.resolve("own.csv"), "x,label\n1,<script>\n-3,well\n");
    card.scores().testOn(Datasets.open(rows, Split.TEST), false);
    card.json().set("public", card.json().get("own").deepCopy());
    card.json().withObjectProperty("own").put("training", true);
    Path file = directory.resolve("m.onnx");

    assertThat(card.write(file))
        .content(UTF_8)
        .containsSubsequence(
            "It is bad.",
            "accuracy 1.00",
            "Density<dd>100 %",
            "File size<dd>" + Figures.bytes(Files.size(file)),
            "Time per answer<dd>0.",
            "On the run's test data",
            "On your training data");
  }

  @Test
  void validationAndRemarksAreNotListedUnderPrivacy() throws IOException {
    ModelCard card = card(1);
    card.json().put("validation", "validation error 0.123").put("assessment", "No gain.");

    assertThat(card.write(directory.resolve("m.onnx")))
        .content(UTF_8)
        .containsSubsequence("No gain.", "held-out rows</h2>", "error 0.123", "Privacy and origin");
  }

  @Test
  void aWrongThresholdIsRefused() {
    assertThatThrownBy(() -> card(1).setThreshold("0.2")).hasMessageContaining("write CLASS=P");
    assertThatThrownBy(() -> card(1).setThreshold("ill=0.2")).hasMessageContaining("no class ill");
    assertThatThrownBy(() -> card(1).setThreshold("well=20")).hasMessageContaining("below 1");
  }

  @Test
  void aCardTellsTheAgeOfItsOwnModelOnly() throws IOException {
    Path file = directory.resolve("m.onnx");
    ModelCard card = card(1);
    card.json().put("trained", Instant.EPOCH.toString());
    card.write(file);
    Instant late = Instant.EPOCH.plus(Duration.ofDays(200));
    assertThat(ModelCard.read(file).notes(Instant.EPOCH.plus(Duration.ofDays(60)))).hasSize(1);
    assertThat(ModelCard.read(file).notes(late).getLast()).asString().contains("200 days old");

    OnnxFile.write(card(2).model(), "0", file);
    assertThat(ModelCard.read(file).notes(late).getLast())
        .asString()
        .contains("belongs to another model");
  }

  /** Only the small weight of y tells the classes apart, and a large one of x rounds it away. */
  @ParameterizedTest
  @CsvSource({"1, 1.0", "1000, 0.5"})
  void aPackedFileHasItsOwnScoreAndWarnsOfALoss(float large, double accuracy) throws IOException {
    Architecture network = new Architecture("logistic", 2, 1, 1, 2);
    List<Feature> columns =
        Stream.of("x", "y")
            .<Feature>map(name -> new Feature.Number(name, 0, 1, OptionalDouble.empty()))
            .toList();
    TrainedModel exact =
        new TrainedModel(
            "any",
            0,
            0,
            network,
            Loss.SOFTMAX_CROSS_ENTROPY,
            DataSpec.ofTable(Optional.of("label"), List.of("ill", "well"), columns),
            Weights.full(network.layout(), new float[] {large, 9, large, 8, 0, 0}),
            "",
            List.of());
    Path rows =
        Files.writeString(
            directory.resolve("own.csv"), "x,y,label\n" + "0,1,ill\n0,-1,well\n".repeat(10));
    Path file = directory.resolve("m.onnx");
    ModelCard card = ModelCard.of(exact).rounded();
    card.scores().testOn(Datasets.open(rows, Split.TEST), true);
    card.write(file);

    ModelCard read = ModelCard.read(file);
    assertThat(read.scores().accuracy()).hasValue(accuracy);
    assertThat(read.scores().rounding().orElseThrow())
        .endsWith("the exact model has AUC 1.0000, accuracy 1.0000.");
    assertThat(read.warnings().toString().contains("--float")).isEqualTo(accuracy < 1);
    assertThat(read.asFloat().scores().rounding()).isEqualTo(read.scores().rounding());
    read.removeOwnScores();
    assertThat(read.json().toString()).doesNotContain("accuracy");
  }
}
