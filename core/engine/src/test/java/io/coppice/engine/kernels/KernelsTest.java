package io.coppice.engine.kernels;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.util.Arrays;
import java.util.Random;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the kernels in use with plain loops. All values are small whole numbers. Float
 * arithmetic is exact on them, so results are equal bit for bit in any order of addition.
 */
class KernelsTest {

  /** Marks places that kernels must not write to. */
  private static final float CANARY = 12345;

  private static final int[] BATCHES = {1, 4, 8, 12, 16, 20, 24, 28, 32, 36, 40, 64, 100};

  private final Kernels kernels = Kernels.best();
  private final Kernels scalar = Kernels.scalar();

  @Property(tries = 300, seed = "1")
  void correlate(
      @ForAll @IntRange(min = 1, max = 6) int maps,
      @ForAll @IntRange(min = 1, max = 20) int channels,
      @ForAll @IntRange(min = 1, max = 12) int rows,
      @ForAll @IntRange(min = 1, max = 180) int run,
      @ForAll boolean inStep,
      @ForAll boolean withBias,
      @ForAll long seed) {
    Convolution c = new Convolution(new Random(seed), maps, channels, rows, run, inStep);
    float[] bias = withBias ? c.draw(maps) : null;
    float[] expected = c.canaries();
    scalar.correlate(
        c.taps, bias, c.in, c.inOrigin, expected, c.outOrigin, c.sweep, new Range(0, maps));
    float[] actual = c.canaries();
    // Backwards, so that writing into the next map would show.
    for (int map = maps - 1; map >= 0; map--) {
      kernels.correlate(
          c.taps, bias, c.in, c.inOrigin, actual, c.outOrigin, c.sweep, new Range(map, map + 1));
    }
    for (int map = 0; map < maps; map++) {
      for (int y = 0; y < rows; y++) {
        int from = c.outOrigin + map * c.sweep.outPlane() + y * c.sweep.outPitch();
        assertThat(unsigned(Arrays.copyOfRange(actual, from, from + run)))
            .as("map %d, row %d", map, y)
            .isEqualTo(unsigned(Arrays.copyOfRange(expected, from, from + run)));
      }
    }
    assertCanaries(actual, 0, c.outOrigin);
    // Kernels may write anything between the rows, and in the slack after the last one.
    int end = c.outOrigin + (maps - 1) * c.sweep.outPlane() + (rows - 1) * c.sweep.outPitch();
    assertCanaries(actual, end + Kernels.withSlack(run) + Kernels.SLACK, actual.length);
  }

  @Property(tries = 200, seed = "2")
  void correlateGradient(
      @ForAll @IntRange(min = 1, max = 6) int maps,
      @ForAll @IntRange(min = 1, max = 20) int channels,
      @ForAll @IntRange(min = 1, max = 12) int rows,
      @ForAll @IntRange(min = 1, max = 180) int run,
      @ForAll long seed) {
    Convolution c = new Convolution(new Random(seed), maps, channels, rows, run, false);
    float[] outGradient = new float[c.canaries().length];
    for (int map = 0; map < maps; map++) {
      for (int y = 0; y < rows; y++) {
        int from = c.outOrigin + map * c.sweep.outPlane() + y * c.sweep.outPitch();
        System.arraycopy(c.draw(run), 0, outGradient, from, run);
      }
    }
    compare(
        c.taps.values().length,
        (on, gradient) ->
            on.correlateGradient(
                c.taps,
                c.in,
                c.inOrigin,
                outGradient,
                c.outOrigin,
                c.sweep,
                new Range(0, maps),
                gradient));
  }

  @Property(tries = 100, seed = "9")
  void addProduct(
      @ForAll @IntRange(min = 1, max = 70) int rows,
      @ForAll @IntRange(min = 1, max = 100) int length,
      @ForAll @IntRange(min = 0, max = 9) int count,
      @ForAll long seed) {
    Random random = new Random(seed);
    int run = Kernels.withSlack(length);
    int pitch = run + 1;
    float[] in = draw(random, 3 + 30 + run);
    int[] starts = random.ints(count, 0, 30).toArray();
    Rows factors = new Rows(draw(random, 2 + rows * (count + 1)), 2, count + 1);
    float[] expected = new float[1 + (rows + 1) * pitch];
    Arrays.fill(expected, CANARY);
    float[] actual = expected.clone();
    scalar.addProduct(factors, rows, starts, count, in, 3, new Rows(expected, 1, pitch), length);
    kernels.addProduct(factors, rows, starts, count, in, 3, new Rows(actual, 1, pitch), length);
    for (int slack = 1 + length; slack < rows * pitch; slack += pitch) {
      Arrays.fill(actual, slack, slack + run - length, CANARY);
    }
    assertThat(actual).isEqualTo(expected);
  }

  @Property(tries = 200, seed = "3")
  void addRuns(
      @ForAll @IntRange(min = 1, max = 300) int length,
      @ForAll @IntRange(min = 0, max = 40) int count,
      @ForAll long seed) {
    Random random = new Random(seed);
    int places = 30;
    int p = random.nextInt(5);
    float[] in = draw(random, p + places + Kernels.withSlack(length));
    int from = random.nextInt(5);
    int to = from + count;
    int[] starts = random.ints(to, 0, places + 1).toArray();
    float[] factors = draw(random, to);
    int o = 7;
    float[] expected = draw(random, o + Kernels.withSlack(length));
    float[] actual = expected.clone();
    scalar.addRuns(starts, factors, from, to, in, p, expected, o, length);
    kernels.addRuns(starts, factors, from, to, in, p, actual, o, length);
    // What follows a run may be added, too.
    assertThat(unsigned(Arrays.copyOf(actual, o + length)))
        .isEqualTo(unsigned(Arrays.copyOf(expected, o + length)));
  }

  @Property(tries = 300, seed = "4")
  void linearLayers(
      @ForAll @IntRange(min = 1, max = 20) int rows,
      @ForAll @IntRange(min = 1, max = 700) int columns,
      @ForAll @IntRange(min = 0, max = 100) int percent,
      @ForAll @IntRange(min = 0, max = 12) int batchNumber,
      @ForAll boolean inBlocks,
      @ForAll boolean isFirst,
      @ForAll long seed) {
    Random random = new Random(seed);
    int batch = BATCHES[batchNumber];
    int[] active =
        IntStream.range(0, rows * columns)
            // Some rows and columns are empty.
            .filter(i -> (i / columns + 1) % 4 != 0 && (i % columns + 1) % 5 != 0)
            .filter(i -> random.nextInt(100) < percent)
            .toArray();
    SparseMatrix matrix =
        inBlocks
            ? SparseMatrix.inBlocks(rows, columns, active, batch)
            : SparseMatrix.inFewestBlocks(rows, columns, active);
    float[] weights = draw(random, active.length);
    float[] bias = draw(random, rows);
    float[] x = draw(random, columns * batch);
    float[] yGradient = draw(random, rows * batch);

    System.arraycopy(weights, 0, matrix.values(), 0, weights.length);
    compare(rows * batch, (on, y) -> on.multiply(matrix, bias, x, y, batch, new Range(0, rows)));
    float[][] gradients = {weights.clone(), weights.clone()}; // must be overwritten
    compare(
        columns * batch,
        (on, to) -> {
          int which = on == kernels ? 0 : 1;
          on.backward(
              matrix,
              x,
              yGradient,
              isFirst ? null : to,
              batch,
              gradients[which],
              new Range(0, matrix.blocks()));
        });
    assertThat(unsigned(gradients[0])).isEqualTo(unsigned(gradients[1]));
  }

  @Test
  void matrixFindsItsWeights() {
    int[] active = IntStream.range(0, 40 * 900).filter(i -> i % 3 != 1).toArray();
    SparseMatrix matrix = SparseMatrix.inBlocks(40, 900, active, 64);
    assertThat(matrix.blocks()).isGreaterThan(1);
    for (int k = 0; k < active.length; k++) {
      assertThat(active[matrix.ranks()[k]]).isEqualTo(matrix.indices()[k]);
    }
    for (int segment = 0; segment < 40 * matrix.blocks(); segment++) {
      for (int k = matrix.start(segment); k < matrix.end(segment); k++) {
        assertThat(matrix.row(segment) * 900 + matrix.firstColumn(segment) + matrix.columns()[k])
            .isEqualTo(matrix.indices()[k]);
      }
    }
    assertThat(Arrays.stream(matrix.ranks()).sorted().toArray())
        .isEqualTo(IntStream.range(0, active.length).toArray());
  }

  @Property(tries = 100, seed = "6")
  void sumsAndClipping(@ForAll @IntRange(min = 0, max = 100) int length, @ForAll long seed) {
    Random random = new Random(seed);
    int p = random.nextInt(9);
    int q = random.nextInt(9);
    float[] in = draw(random, 2 * (p + length) + Kernels.SLACK);
    float[] byOut = draw(random, q + length);
    assertThat(kernels.sum(in, p, length)).isEqualTo(scalar.sum(in, p, length));
    Rows rows = new Rows(in, p, p + length);
    int pitch = length + q;
    float[] expected = new float[2 * pitch + Kernels.SLACK];
    float[] actual = expected.clone();
    in[p] = Float.NaN;
    scalar.clip(rows, new Rows(expected, 0, pitch), 2, length, -1, 1);
    kernels.clip(rows, new Rows(actual, 0, pitch), 2, length, -1, 1);
    assertThat(actual).isEqualTo(expected);
    compare(length, (on, to) -> on.clipGradient(in, p, byOut, q, to, 0, length, -1, 1));
  }

  @Property(tries = 100, seed = "10")
  void elementWiseKernels(@ForAll @IntRange(min = 1, max = 100) int length, @ForAll long seed) {
    Random random = new Random(seed);
    float[] a = draw(random, 3 + length);
    float[] b = draw(random, 5 + length);
    boolean[] isActive = new boolean[2 + length];
    random.ints(length, 0, isActive.length).forEach(i -> isActive[i] = true);
    compare(1 + length, (on, to) -> on.combine(2, a, 3, -3, b, 5, 1, 7, to, 1, length));
    compare(1, (on, to) -> to[0] = on.centredDot(a, 3, 1, b, 5, -2, length));
    compare(2 + length, (on, to) -> on.mask(to, isActive, 2, length));
  }

  @Property(tries = 200, seed = "7")
  void maxPooling(
      @ForAll @IntRange(min = 0, max = 9) int pixels,
      @ForAll @IntRange(min = 0, max = 12) int batchNumber,
      @ForAll boolean rectified,
      @ForAll long seed) {
    Random random = new Random(seed);
    int batch = BATCHES[batchNumber];
    int lower = 2 * pixels * batch + 3;
    float[] in = draw(random, 2 * lower);
    float[] byOut = draw(random, pixels * batch);
    compare(
        pixels * batch, (on, out) -> on.maxPool2(in, 0, lower, out, 0, pixels, batch, rectified));
    float[] out = new float[pixels * batch];
    scalar.maxPool2(in, 0, lower, out, 0, pixels, batch, rectified);
    compare(
        4 * pixels * batch,
        (on, to) ->
            on.maxPool2Gradient(
                in,
                0,
                lower,
                out,
                0,
                byOut,
                0,
                to,
                0,
                2 * pixels * batch,
                pixels,
                batch,
                rectified));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 5, 6, 7, 18})
  void rejectsIncompleteBatches(int batch) {
    assumeFalse(kernels instanceof ScalarKernels, "plain loops take any batch");
    SparseMatrix matrix = SparseMatrix.inFewestBlocks(1, 1, new int[] {0});
    float[] values = new float[64];
    assertThatThrownBy(
            () -> kernels.multiply(matrix, new float[1], values, values, batch, new Range(0, 1)))
        .hasMessageStartingWith("A batch is 1 or a multiple of 4, not ");
  }

  /** A call whose result is compared. */
  private interface Call {
    void on(Kernels kernels, float[] result);
  }

  /**
   * Compares the output of both kernels. Both add to the same values, and must not write beyond the
   * end.
   */
  private void compare(int size, Call call) {
    float[] start = new float[size + 2 * Kernels.SLACK];
    for (int i = 0; i < size; i++) {
      start[i] = i % 3;
    }
    Arrays.fill(start, size, start.length, CANARY);
    float[] expected = start.clone();
    call.on(scalar, expected);
    float[] actual = start.clone();
    call.on(kernels, actual);
    assertThat(unsigned(actual)).isEqualTo(unsigned(expected));
    assertCanaries(actual, size, actual.length);
  }

  /** Drops the sign of zeros, which depends on the start of a sum. */
  private static float[] unsigned(float[] values) {
    float[] unsigned = new float[values.length];
    for (int i = 0; i < values.length; i++) {
      unsigned[i] = values[i] + 0f;
    }
    return unsigned;
  }

  private static void assertCanaries(float[] values, int from, int to) {
    for (int i = from; i < to; i++) {
      assertThat(values[i]).as("value %d", i).isEqualTo(CANARY);
    }
  }

  private static float[] draw(Random random, int size) {
    float[] values = new float[size];
    for (int i = 0; i < size; i++) {
      values[i] = random.nextInt(5) - 2;
    }
    return values;
  }

  /** A convolution with random weights, whose windows begin anywhere in their channel. */
  private static final class Convolution {

    private final Random random;
    private final Taps taps;
    private final float[] in;
    private final int inOrigin;
    private final int outOrigin;
    private final Sweep sweep;

    Convolution(Random random, int maps, int channels, int rows, int run, boolean inStep) {
      this.random = random;
      int outPitch = Kernels.withSlack(run) + 4 * random.nextInt(3);
      int inPitch = inStep ? outPitch : run + random.nextInt(40);
      int plane = (rows + 2) * inPitch;
      int[] starts = new int[maps + 1];
      IntStream.Builder seen = IntStream.builder();
      IntStream.Builder offsets = IntStream.builder();
      int weights = 0;
      for (int map = 0; map < maps; map++) {
        for (int channel = 0; channel < channels; channel++) {
          // Some maps have no weights at all, others have many for one channel.
          int ofChannel = map % 3 == 2 ? 0 : random.nextInt(7);
          for (int k = 0; k < ofChannel; k++, weights++) {
            seen.add(channel);
            offsets.add(channel * plane + random.nextInt(2 * inPitch));
          }
        }
        starts[map + 1] = weights;
      }
      this.taps = new Taps(starts, seen.build().toArray(), offsets.build().toArray(), channels);
      System.arraycopy(draw(weights), 0, taps.values(), 0, weights);
      this.inOrigin = random.nextInt(5);
      this.in = draw(inOrigin + channels * plane + run + 2 * Kernels.SLACK);
      this.outOrigin = random.nextInt(5);
      this.sweep = new Sweep(rows, run, inPitch, outPitch, rows * outPitch + random.nextInt(9));
    }

    float[] draw(int size) {
      return KernelsTest.draw(random, size);
    }

    float[] canaries() {
      float[] out = new float[outOrigin + taps.maps() * sweep.outPlane() + 4 * Kernels.SLACK];
      Arrays.fill(out, CANARY);
      return out;
    }
  }
}
