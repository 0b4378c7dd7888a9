package io.coppice.inference;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.PixelScaling;
import io.coppice.data.image.Frame;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.solve.Gratings;
import io.coppice.learning.solve.LinearDiscriminant;
import io.coppice.learning.solve.NoveltyDetector;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The model knows stripes across and rising ones. */
@Tag("slow")
class PhotoChecksTest {

  private static final Architecture NETWORK = Gratings.network(2);
  private static final Dataset TRAIN = Gratings.images(400, 2, 1);
  private static final Dataset NEW = Gratings.images(400, 4, 2);

  @TempDir private Path directory;
  private Path file;

  private static Weights random() {
    return Weights.full(NETWORK.layout(), InitialParameters.of(NETWORK, 1));
  }

  private static TrainedModel model(Weights weights) {
    DataSpec data = DataSpec.numbered(2).scaledBy(new PixelScaling(List.of(0.5), List.of(0.5)));
    return new TrainedModel(
        "stripes", 0, 0, NETWORK, Loss.SOFTMAX_CROSS_ENTROPY, data, weights, "", List.of());
  }

  @BeforeEach
  void train() throws IOException {
    LinearDiscriminant head = new LinearDiscriminant(NETWORK.stack());
    double[] sums = head.sums(TRAIN, random());
    Weights solved = head.solve(sums, random());
    file = directory.resolve("model.onnx");
    OnnxFile.write(model(solved), "test", file);
    Files.write(
        NoveltyDetector.beside(file),
        head.known(sums, solved).limitedBy(TRAIN, false, NETWORK.stack(), solved).toJson());
    Files.writeString(
        Path.of(file + ".card.json"),
        "{\"run\": \"stripes\", \"brightness\": "
            + PhotoChecks.brightness(model(solved), TRAIN)
            + "}");
  }

  private static Frame frame(IntToDoubleFunction grey) {
    byte[] rgb = new byte[3 * Gratings.SIDE * Gratings.SIDE];
    for (int i = 0; i < rgb.length; i++) {
      rgb[i] = i % 3 == 0 ? (byte) Math.round(grey.applyAsDouble(i / 3)) : rgb[i - 1];
    }
    return new Frame(Gratings.SIDE, Gratings.SIDE, rgb);
  }

  private static List<Prediction> answers(Model model, int label, double light) {
    float[] values = new float[NEW.sampleSize()];
    return IntStream.range(0, NEW.size())
        .filter(i -> NEW.label(i) == label)
        .mapToObj(
            i -> {
              NEW.copySample(i, values, 0);
              return model.predict(frame(pixel -> light * 127.5 * (1 + values[pixel])));
            })
        .toList();
  }

  @Test
  void onlyForeignPhotosAreUnknownAndOnlyWithTheFile() throws IOException {
    try (Model model = Model.open(file)) {
      assertThat(answers(model, 0, 1)).filteredOn(Prediction::isUnknown).hasSizeLessThan(12);
      assertThat(answers(model, 3, 1))
          .filteredOn(tracked -> "unknown".equals(tracked.label()))
          .hasSizeGreaterThan(85);
    }
    Files.delete(NoveltyDetector.beside(file));
    try (Model model = Model.open(file)) {
      assertThat(answers(model, 3, 1)).noneMatch(Prediction::isUnknown);
    }
  }

  @Test
  void darkPhotosGetAWarningAndACoveredLensNoAnswer() {
    Random noise = new Random(1);
    try (Model model = Model.open(file)) {
      assertThat(answers(model, 0, 1)).noneMatch(Prediction::isDark);
      assertThat(answers(model, 0, 0.4)).allMatch(Prediction::isDark);
      assertThat(model.predict(frame(_ -> 8 + noise.nextInt(6))).isAnswered()).isFalse();
      assertThat(model.predict(frame(_ -> 200 + noise.nextInt(4))).isAnswered()).isFalse();
    }
  }

  @Test
  void theFileOfAnotherModelOrADamagedOneIsRefused() throws IOException {
    OnnxFile.write(model(random()), "test", file);
    assertThatThrownBy(() -> Model.open(file)).hasMessageContaining("belongs to another model");

    Files.writeString(NoveltyDetector.beside(file), "{\"limit\": 1}");
    assertThatThrownBy(() -> Model.open(file)).hasMessageContaining("is damaged");
  }
}
