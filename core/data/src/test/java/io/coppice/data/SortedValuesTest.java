package io.coppice.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Numbers;
import io.coppice.common.random.SplitMix64;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SortedValuesTest {

  @Test
  void sortsStablyAndLeavesOutWhatIsBeyondTheBounds() {
    SplitMix64 random = new SplitMix64(2);
    float[] some = {0f, -0f, Float.NaN, 1, -1, Float.MIN_VALUE, -1e30f, 1e30f};
    float[] values =
        Numbers.floats(
            5000,
            i ->
                i % 2 == 0
                    ? some[random.nextInt(some.length)]
                    : Float.intBitsToFloat(random.nextInt()));
    List<Integer> expected =
        IntStream.range(0, values.length)
            .filter(i -> Math.abs(values[i]) <= 1e20f)
            .boxed()
            .sorted(Comparator.comparing(i -> values[i] + 0f))
            .toList();

    SortedValues sorted = SortedValues.of(values, new Bounds(-1e20f, 1e20f));

    assertThat(IntStream.range(0, sorted.size()).map(sorted::index)).isEqualTo(expected);
    assertThat(IntStream.range(0, sorted.size()))
        .allMatch(rank -> sorted.value(rank) == values[sorted.index(rank)]);
  }
}
