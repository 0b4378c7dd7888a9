package io.coppice.learning.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Preprocessing;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Without a record, the sum changes by at most the reach. The whole guarantee rests on that. */
class ClippedGradientSumTest {

  private static final double REACH = 13_107.2;
  private static final float[] SIZES = {
    1, 1e-3f, Float.NaN, 1e3f, 1e38f, 1, Float.POSITIVE_INFINITY, 1e18f, 1
  };

  @TempDir private Path directory;

  private static long[] sum(Architecture network, Dataset data, float[] model, Mask mask) {
    LocalTrainer trainer = new LocalTrainer(network, Loss.SOFTMAX_CROSS_ENTROPY, 1);
    return ClippedGradientSum.of(trainer, data, Weights.ofDense(mask, model), REACH).numbers();
  }

  private static double length(long[] numbers) {
    return Math.sqrt(Arrays.stream(numbers).mapToDouble(n -> (double) n * n).sum());
  }

  /** Each record is computed alone as well, so one that leaves a trace in the network shows. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "logistic",
        "mlp",
        "lenet5",
        "cnn_groupnorm_excitation",
        "cnn_padded",
        "cnn_densely_connected",
        "mlp_layernorm_gelu"
      })
  void everyRecordAddsALimitedPartOfItsOwn(String name) {
    Architecture network =
        name.contains("_")
            ? OnnxNetwork.read(Path.of("src/test/resources/onnx", name + ".onnx")).architecture()
            : new Architecture(name, 1, 16, 16, 3);
    Random random = new Random(name.hashCode());
    Dataset.Shape shape =
        new Dataset.Shape(network.channels(), network.height(), network.width(), 2);
    float[][] images = new float[SIZES.length][shape.sampleSize()];
    for (int i = 0; i < images.length * shape.sampleSize(); i++) {
      images[i % images.length][i / images.length] =
          SIZES[i % images.length] * (float) random.nextGaussian();
    }
    Dataset data = Dataset.ofFloats(shape, images, random.ints(images.length, 0, 2).toArray());
    float[] model = new float[network.layout().size()];
    for (double density : new double[] {1, 0.6, 0.05}) {
      for (int i = 0; i < model.length; i++) {
        model[i] = (float) random.nextGaussian(0, 0.1 / density);
      }
      Mask mask = RandomMask.of(network.layout(), density, 1);
      long[] rest = sum(network, data, model, mask);
      double longest = 0;
      for (int record = 0; record < data.size(); record++) {
        long[] own = sum(network, data.subset(new int[] {record}), model, mask);
        longest = Math.max(longest, length(own));
        Arrays.setAll(rest, i -> rest[i] - own[i]);
      }
      assertThat(longest).isBetween(0.8 * REACH, REACH);
      assertThat(length(rest)).isZero();
    }
  }

  @ParameterizedTest
  @CsvSource({"16, 1", "16, 0.6", "1000, 0.3"})
  void aPrunedNetworkHasTheGradientsOfTheWholeOne(int keptUnits, double density) {
    Architecture network = new Architecture("tabular", 3, 1, 1, 2);
    Dataset data =
        Dataset.ofFloats(new Dataset.Shape(3, 1, 1, 2), new float[][] {{1, -2, 3}}, new int[] {1});
    Units units = Units.of(network.stack());
    BitSet active = units.all();
    units
        .groups()
        .forEach(group -> Arrays.stream(group.units()).skip(keptUnits).forEach(active::clear));
    Mask mask =
        new UnitMasks(units, network.layout())
            .within(RandomMask.of(network.layout(), density, 1), active);
    float[] model = InitialParameters.of(network, 1);
    // Importance needs all units, so this trainer cuts none.
    float[] step =
        new LocalTrainer(network, Loss.SOFTMAX_CROSS_ENTROPY, 1)
            .train(data, new int[1], 1, Weights.ofDense(mask, model), 1, new float[model.length])
            .activeDelta();
    long[] expected = new long[step.length];
    ClippedGradientSum.add(step, REACH, expected);

    long[] found = sum(network, data, model, mask);

    assertThat(found).hasSameSizeAs(expected);
    assertThat(length(found)).isGreaterThan(0.5 * REACH);
    for (int i = 0; i < found.length; i++) {
      assertThat(found[i]).isBetween(expected[i] - 1, expected[i] + 1);
    }
  }

  private Dataset table(String header, int rows, IntFunction<String> row) throws IOException {
    Path file = directory.resolve("table.csv");
    Files.write(
        file, Stream.concat(Stream.of(header), IntStream.range(0, rows).mapToObj(row)).toList());
    return Datasets.open(file, Split.TRAIN);
  }

  @Test
  void allRowsOfAPersonAreOneRecordWhateverTheRunSays() throws IOException {
    Dataset all =
        table(
            "patient,x,label",
            90,
            i -> "P" + i % 30 + "," + (90 + i) + ".5," + (i % 30 == 7 ? 7 : i % 2));
    DataSpec crafted = all.spec().withoutRamps().with(List.of("7", "nobody"), List.of());
    Dataset fitted = new Preprocessing(crafted).byRecord(all, new Shape(1, 1, 1));
    assertThat(fitted.records()).hasDimensions(30, 3);
    assertThat(fitted.aboutRecords()).contains("the same patient");

    Architecture network = new Architecture("logistic", 1, 1, 1, 2);
    float[] model = InitialParameters.of(network, 1);
    model[model.length - 1] = 50; // it is sure of the wrong class
    assertThat(length(sum(network, fitted, model, Mask.full(network.layout()))))
        .isBetween(0.99 * REACH, REACH);
    Dataset unknown =
        new Preprocessing(crafted.with(List.of("a", "b"), List.of()))
            .byRecord(all, new Shape(1, 1, 1));
    assertThat(sum(network, unknown, model, Mask.full(network.layout()))).containsOnly(0);
  }

  /** People have one to five rows, and some have wild values or a class that the run lacks. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6})
  void aPersonAddsALimitedPartWhateverTheClassWeights(int seed) throws IOException {
    Random random = new Random(seed);
    Dataset all =
        table(
            "patient,x,label",
            100,
            _ ->
                "P%d,%s,%s"
                    .formatted(
                        random.nextInt(40),
                        random.nextGaussian() * (random.nextInt(10) == 0 ? 1e30 : 1),
                        "abcd".charAt(random.nextInt(4))));
    DataSpec spec = all.spec().withoutRamps().with(List.of("a", "b", "c"), List.of());
    Dataset data = new Preprocessing(spec).byRecord(all, new Shape(1, 1, 1));
    List<Double> weights = random.doubles(3, -3, 3).map(x -> Math.pow(10, x)).boxed().toList();
    Architecture network = new Architecture("shallow", 1, 1, 1, 3);
    float[] model = InitialParameters.of(network, seed);
    LocalTrainer trainer = new LocalTrainer(network, Loss.SOFTMAX_CROSS_ENTROPY, 1);
    Function<Dataset, long[]> sum =
        rows ->
            ClippedGradientSum.byError(
                    trainer, rows, Weights.full(network.layout(), model), REACH, weights)
                .numbers();

    long[] with = sum.apply(data);
    double longest = 0;
    for (int[] person : data.records()) {
      long[] change = sum.apply(data.where(row -> Arrays.binarySearch(person, row) < 0));
      Arrays.setAll(change, i -> with[i] - change[i]);
      longest = Math.max(longest, length(change));
    }
    assertThat(longest).isBetween(0.5 * REACH, REACH);
  }

  @Test
  void equalRowsWithoutANameStayApart() throws IOException {
    assertThat(table("x,label", 60, i -> i % 3 + ".5," + i % 2).records().length).isEqualTo(60);
    assertThat(
            table("patient,x,label", 60, i -> (i < 20 ? "P" + i / 2 : "") + ",1.5," + i % 2)
                .records()
                .length)
        .isEqualTo(50);
  }

  @Test
  void windowsMustNotShareRowsOrPeople() throws IOException {
    for (String options : List.of("{window: 4, stride: 2}", "{window: 5}")) {
      Files.writeString(directory.resolve("data.yaml"), options);
      Dataset series = table("patient,x,label", 80, i -> "P" + i / 4 + "," + i + ".5," + i / 4 % 2);
      assertThatThrownBy(
              () ->
                  new Preprocessing(series.spec().withoutRamps())
                      .byRecord(series, new Shape(1, 1, series.width())))
          .hasMessageStartingWith("With privacy.epsilon, ");
    }
  }
}
