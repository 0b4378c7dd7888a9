package io.coppice.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.PixelScaling;
import io.coppice.data.Preprocessing;
import io.coppice.data.Target;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.Predictor;
import io.coppice.testing.Repository;
import java.awt.image.BufferedImage;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalDouble;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Other programs use a model file, without Kafka. */
class ModelTest {

  private static final Architecture COLOURED = new Architecture("lenet5", 3, 32, 32, 3);

  private static final DataSpec PATIENTS =
      DataSpec.ofTable(
          Optional.of("label"),
          List.of("ill", "well"),
          List.of(
              new Feature.Number("age", 50, 10, OptionalDouble.empty()),
              new Feature.Category("smoker", List.of("never", "daily"))));

  @TempDir private Path directory;
  private Path file;

  private static TrainedModel model(DataSpec data) {
    return new TrainedModel(
        "any",
        0,
        0,
        COLOURED,
        Loss.SOFTMAX_CROSS_ENTROPY,
        data,
        Weights.ofDense(
            RandomMask.of(COLOURED.layout(), 0.3, 5), InitialParameters.of(COLOURED, 4)),
        "",
        List.of());
  }

  @BeforeEach
  void write() throws IOException {
    file = directory.resolve("model.onnx");
    DataSpec animals = DataSpec.ofClasses(List.of("cat", "dog", "hen"));
    OnnxFile.write(model(animals), "test", file);
  }

  /** An image with other proportions than the network takes. */
  private static byte[] image(int seed) throws IOException {
    BufferedImage image = new BufferedImage(60, 40, BufferedImage.TYPE_INT_RGB);
    for (int i = 0; i < 60 * 40; i++) {
      image.setRGB(i % 60, i / 60, (i % 60 / 9 * 40 + i / 60 * seed) * 0x10305);
    }
    ByteArrayOutputStream png = new ByteArrayOutputStream();
    ImageIO.write(image, "png", png);
    return png.toByteArray();
  }

  @Test
  void answersLikeTheModelOnADataSet() throws IOException {
    for (String name : List.of("cat", "dog", "hen")) {
      Files.createDirectories(directory.resolve("data").resolve(name));
      Files.write(directory.resolve("data").resolve(name).resolve("1.png"), image(name.hashCode()));
    }
    TrainedModel read = OnnxFile.read(file);
    Dataset data =
        new Preprocessing(read.data())
            .apply(Datasets.open(directory.resolve("data"), Split.TEST), COLOURED.stack().input());
    try (Model saved = Model.open(file)) {
      Predictor predictor = new Predictor(COLOURED, read.loss(), read.weights(), 3);
      predictor.read(data, 0, 3);
      predictor.compute();
      for (int i = 0; i < data.size(); i++) {
        Prediction answer = saved.predict(image(data.className(i).hashCode()));
        int predicted = predictor.predicted(i);
        assertThat(answer.label()).isEqualTo(read.data().classes().get(predicted));
        assertThat(answer.probabilities().get(answer.label()))
            .isCloseTo(predictor.probability(i, predicted), within(1e-6));
      }
    }
  }

  @Test
  void refusesWhatIsNotAnImage() {
    try (Model saved = Model.open(file)) {
      assertThatThrownBy(() -> saved.predict("hello".getBytes(StandardCharsets.UTF_8)))
          .isInstanceOf(DataFormatException.class)
          .hasMessage("This file is not an image.");
    }
    List<Double> loud = List.of(33.0, 33.0, 33.0);
    DataSpec signals = DataSpec.numbered(3).scaledBy(new PixelScaling(loud, loud));
    assertThatThrownBy(() -> new Model(model(signals), PhotoChecks.NONE).predict(image(1)))
        .isInstanceOf(DataFormatException.class)
        .hasMessageContaining("with the means [33.0, 33.0, 33.0], not on images");
  }

  /** The class path has no Kafka. */
  @Test
  @Tag("slow")
  void theExampleServesImages() throws Exception {
    Path example = Repository.file("examples/library/src/main/java/clinic/ImageService.java");
    Process service =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "--add-modules",
                "jdk.incubator.vector",
                "-cp",
                System.getProperty("java.class.path"),
                example.toString(),
                file.toString(),
                "0")
            .redirectError(directory.resolve("errors").toFile())
            .start();
    try (BufferedReader out = service.inputReader();
        HttpClient client = HttpClient.newHttpClient()) {
      String line =
          out.lines()
              .filter(said -> said.startsWith("Send "))
              .findFirst()
              .orElseThrow(() -> new AssertionError("See " + directory.resolve("errors")));
      URI address = URI.create(line.substring(line.indexOf("http")));
      assertThat(post(client, address, image(1)).body())
          .matches("(cat|dog|hen) [01][.][0-9E-]+\\n");
      assertThat(post(client, address, new byte[3]).statusCode()).isEqualTo(400);
    } finally {
      service.destroy();
    }
  }

  private static HttpResponse<String> post(HttpClient client, URI address, byte[] image)
      throws Exception {
    return client.send(
        HttpRequest.newBuilder(address).POST(HttpRequest.BodyPublishers.ofByteArray(image)).build(),
        HttpResponse.BodyHandlers.ofString());
  }

  private static Model ofTable(int window, DataSpec data) {
    Architecture network = new Architecture("logistic", data.inputs(), 1, window, data.outputs());
    Loss loss = data.target().isPresent() ? Loss.SQUARED_ERROR : Loss.SOFTMAX_CROSS_ENTROPY;
    return new Model(
        new TrainedModel(
            "any",
            0,
            0,
            network,
            loss,
            data,
            Weights.full(network.layout(), InitialParameters.of(network, 4)),
            "",
            List.of()),
        PhotoChecks.NONE);
  }

  private PredictedData ofFile(Model model, String table) throws IOException {
    Path csv = Files.writeString(directory.resolve("new.csv"), table);
    return model.predictAll(
        Datasets.openToPredict(csv, model.window(), Optional.empty(), Optional.empty()));
  }

  @Test
  void aRowMeansTheSameAsInAFile() throws IOException {
    Map<String, Object> withNull = new HashMap<>(Map.of("smoker", "never"));
    withNull.put("age", null);
    List<Map<String, ?>> rows =
        List.of(
            Map.of("age", 61, "smoker", "never", "ward", 3),
            Map.of("AGE", "40.5", "smoker", " Daily"),
            withNull,
            Map.of("age", "old", "smoker", "pipe"),
            Map.of("age", Double.NaN, "smoker", ""));

    try (Model model = ofTable(1, PATIENTS)) {
      PredictedData expected =
          ofFile(model, "age,smoker\n61,never\n40.5,daily\n,never\nold,pipe\nNA,NA\n");
      for (int i = 0; i < rows.size(); i++) {
        assertThat(model.predict(rows.get(i)))
            .usingRecursiveComparison()
            .withEqualsForType(
                (a, b) -> Objects.equals(a, b) || Math.abs(a - b) < 1e-6, Double.class)
            .isEqualTo(expected.get(i));
      }
      assertThat(model.predict(rows.get(3)).diagnostics())
          .extracting(Diagnostic::code)
          .containsExactly("not-a-number", "unknown-category");
      assertThat(model.predict(rows.get(3)).warnings())
          .containsExactly("age is not a number", "smoker has an unknown category");
      assertThat(model.predict(rows.get(4)).isAnswered()).isFalse();
    }
  }

  @Test
  void aWindowOfOneColumnGivesANumber() throws IOException {
    DataSpec days =
        DataSpec.ofTable(Optional.of("days"), List.of(), PATIENTS.columns().subList(0, 1))
            .predicting(new Target(100, 10, ""));

    try (Model model = ofTable(2, days)) {
      assertThat(model.predict(List.of(Map.of("age", 30), Map.of("age", 60))).value())
          .isCloseTo(ofFile(model, "age,days\n30,1\n60,2\n").get(0).value(), within(1e-4));
      assertThatThrownBy(() -> model.predict(Map.of("age", 30)))
          .hasMessage("The model takes a window of 2 rows, not 1.");
    }
  }

  @Test
  void misuseGetsASentence() {
    Model table = ofTable(1, PATIENTS);
    try (table;
        Model images = Model.open(file)) {
      assertThatThrownBy(() -> table.predict(Map.of("aeg", 61, "smoker", "never")))
          .hasMessageContaining("no column age");
      assertThatThrownBy(() -> table.predict(image(1))).hasMessageContaining("not images");
      assertThatThrownBy(() -> images.predict(Map.of())).hasMessageContaining("not rows");
    }
    assertThatThrownBy(() -> table.predict(Map.of("age", 61, "smoker", "never")))
        .hasMessage("The model is closed.");
  }
}
