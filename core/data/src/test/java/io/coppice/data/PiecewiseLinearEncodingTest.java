package io.coppice.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PiecewiseLinearEncodingTest {
  @TempDir private Path directory;

  /** For the values from 0. */
  private static Optional<PiecewiseLinearEncoding> of(
      int values, IntToLongFunction count, int columns) {
    TreeMap<Double, Long> histogram = new TreeMap<>();
    IntStream.range(0, values).forEach(i -> histogram.put((double) i, count.applyAsLong(i)));
    return PiecewiseLinearEncoding.withAtMost(
        PiecewiseLinearEncoding.mostRamps(
            histogram.values().stream().mapToLong(Long::longValue).sum(), columns),
        histogram,
        0);
  }

  private Dataset table(int rows, IntFunction<Object> cell) throws IOException {
    Stream<String> lines = IntStream.range(0, rows).mapToObj(i -> cell.apply(i) + "," + i % 2);
    return Datasets.open(
        Files.write(
            directory.resolve("a.csv"), Stream.concat(Stream.of("x,label"), lines).toList()),
        Split.TRAIN);
  }

  @Test
  void knotsAreQuantilesThatFiveRowsReach() {
    assertThat(of(100, _ -> 1, 1).orElseThrow().knots())
        .containsExactly(4.0, 19.0, 39.0, 59.0, 79.0, 95.0);
    assertThat(of(2, i -> i == 0 ? 100 : 4, 1)).isEmpty();
    assertThat(of(5, i -> i % 2 * 5L, 1).orElseThrow().knots()).containsExactly(1.0, 3.0);
    assertThat(of(0, _ -> 0, 1)).isEmpty();
  }

  @Test
  void aFrequentValueLeavesTheKnotsToTheOthers() {
    assertThat(of(1000, i -> i == 0 ? 1_000_000 : 1, 1).orElseThrow().means())
        .hasSizeBetween(30, 32);
  }

  @Test
  void wideAndSmallTablesGetFewerRamps() {
    assertThat(of(100_000, _ -> 1, 256).orElseThrow().means()).hasSize(4);
    assertThat(of(480, _ -> 1, 10).orElseThrow().means()).hasSize(3);
  }

  @Test
  void aColumnHasMean0AndVariance1() throws IOException {
    Random random = new Random(1);
    Dataset data = table(2000, _ -> Math.exp(3 * random.nextGaussian()));
    Dataset fitted = new Preprocessing(data.spec()).apply(data);
    int inputs = data.spec().inputs();
    float[] all = new float[2000 * inputs];
    IntStream.range(0, 2000).forEach(i -> fitted.copySample(i, all, i * inputs));

    assertThat(inputs).isEqualTo(32);
    assertThat(IntStream.range(0, all.length).mapToDouble(i -> all[i]).sum() / all.length)
        .isCloseTo(0, within(0.01));
    assertThat(IntStream.range(0, all.length).mapToDouble(i -> all[i] * all[i]).sum() / 2000)
        .isCloseTo(1, within(0.06));
  }

  @Test
  void warnsWhenDataLeaveTheKnots() throws IOException {
    DataSpec spec = table(100, i -> i + 0.5).spec();

    assertThat(new Preprocessing(spec).apply(table(100, i -> i + 3.5)).notes()).isEmpty();
    assertThat(new Preprocessing(spec).apply(table(100, i -> i + 30.5)).notes())
        .singleElement()
        .asString()
        .contains("well outside the model's range", "x (23 of 100 outside 2.5 to 97.5)");
  }

  @Test
  void noDefinitionMakesInputsLarge() {
    assertThatThrownBy(
            () -> new PiecewiseLinearEncoding(List.of(0.0, 1.0), List.of(0.0), 0.19, false))
        .hasMessage("The deviation of ramps is 0.19; it must be from 0.200 to 1.");
    assertThatThrownBy(
            () -> new PiecewiseLinearEncoding(List.of(1.0, 1 + 1e-9), List.of(0.5), 1, false))
        .hasMessageContaining("knots must ascend");
  }
}
