package io.coppice.common.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.random.SplitMix64;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;

class MaskTest {

  @Property
  void bitsAndIndexesRoundTrip(@ForAll("masks") Mask mask) {
    int layers = mask.layout().prunable().size();
    int[][] indexes = new int[layers][];
    Arrays.setAll(indexes, l -> mask.bits(l).stream().toArray());

    assertThat(Mask.of(mask.layout(), indexes)).isEqualTo(mask).hasSameHashCodeAs(mask);
    assertThat(Mask.of(mask.layout(), IntStream.range(0, layers).mapToObj(mask::bits).toList()))
        .isEqualTo(mask);
  }

  @Property
  void spansListTheActiveParametersInLayoutOrder(@ForAll long seed) {
    SplitMix64 random = new SplitMix64(seed);
    ParameterLayout layout = layout(random);
    List<BitSet> layers = bits(layout, random);
    Mask mask = Mask.of(layout, layers);
    int next = 0;
    for (ParameterTensor tensor : layout.tensors()) {
      int layer = layout.prunable().indexOf(tensor);
      IntPredicate isActive = i -> layer < 0 || layers.get(layer).get(i);
      Mask.Span span = mask.span(tensor);
      assertThat(span.from()).isEqualTo(next);
      int rank = 0;
      for (int i = 0; i < tensor.size(); i++) {
        assertThat(span.rank(i)).isEqualTo(rank);
        assertThat(span.contains(i)).isEqualTo(isActive.test(i));
        if (isActive.test(i)) {
          assertThat(span.index(rank++)).isEqualTo(i);
        }
      }
      assertThat(span.rank(tensor.size())).isEqualTo(rank).isEqualTo(span.length());
      assertThat(span.isFull()).isEqualTo(rank == tensor.size());
      next = span.to();
    }
    assertThat(mask.activeParameters()).isEqualTo(next);
  }

  @Property
  void filterAndGrowthMatchBitSets(@ForAll("masks") Mask mask, @ForAll long seed) {
    List<BitSet> others = bits(mask.layout(), new SplitMix64(seed));

    Mask both = mask.filter(l -> others.get(l)::get);
    int[] grown = mask.grownSince(Mask.of(mask.layout(), others));

    for (int l = 0; l < others.size(); l++) {
      BitSet expected = mask.bits(l);
      expected.and(others.get(l));
      assertThat(both.bits(l)).isEqualTo(expected);
      assertThat(grown[l]).isEqualTo(mask.kept(l) - expected.cardinality());
    }
  }

  @Property
  void selectMapsAMaskOfThePackedLayoutBack(@ForAll("masks") Mask mask, @ForAll long seed) {
    ParameterLayout packed = mask.packed();
    List<BitSet> ranks = bits(packed, new SplitMix64(seed));

    assertThat(packed.tensors().stream().map(ParameterTensor::offset).toList())
        .isEqualTo(mask.spans().stream().map(Mask.Span::from).toList());
    assertThat(packed.size()).isEqualTo(mask.activeParameters());
    assertThat(mask.select(Mask.full(packed))).isEqualTo(mask);
    assertThat(mask.select(Mask.of(packed, ranks)))
        .isEqualTo(mask.filter(l -> i -> ranks.get(l).get(mask.span(l).rank(i))));
  }

  @Property
  void countsAndDensitiesMatchTheBits(@ForAll("masks") Mask mask) {
    ParameterLayout layout = mask.layout();
    float[] ones = new float[layout.size()];
    Arrays.fill(ones, 1);
    float[] factors = Weights.ofDense(mask, ones).dense();
    int kept = 0;
    for (int l = 0; l < layout.prunable().size(); l++) {
      ParameterTensor tensor = layout.prunable().get(l);
      BitSet active = mask.bits(l);
      int layer = 0;
      for (int i = 0; i < tensor.size(); i++) {
        layer += factors[tensor.offset() + i] == 1 ? 1 : 0;
        assertThat(factors[tensor.offset() + i] == 1).isEqualTo(active.get(i));
      }
      assertThat(mask.kept(l)).isEqualTo(layer);
      assertThat(mask.keptPerLayer()[l]).isEqualTo(layer);
      assertThat(mask.density(l)).isEqualTo((double) layer / tensor.size());
      kept += layer;
    }
    assertThat(mask.kept()).isEqualTo(kept);
    assertThat(mask.density()).isEqualTo((double) kept / layout.prunableSize());
    assertThat(mask.activeParameters()).isEqualTo(kept + layout.size() - layout.prunableSize());
    for (ParameterTensor tensor : layout.tensors()) {
      if (!tensor.prunable()) {
        assertThat(Arrays.copyOfRange(factors, tensor.offset(), tensor.end())).containsOnly(1);
      }
    }
  }

  @Property
  void fullMaskGrewWhereAMaskHasZeros(@ForAll("masks") Mask mask) {
    Mask full = Mask.full(mask.layout());
    assertThat(full.density()).isEqualTo(1);
    int[] grown = full.grownSince(mask);
    for (int l = 0; l < grown.length; l++) {
      assertThat(grown[l]).isEqualTo(full.kept(l) - mask.kept(l));
    }
    assertThat(mask.grownSince(full)).containsOnly(0);
  }

  @Test
  void indexesMustAscendStrictlyWithinTheirLayer() {
    ParameterLayout layout = ParameterLayout.builder().weight("w", List.of(1, 3)).build();
    // Three indexes must not pass for a full layer.
    for (int[] indexes : new int[][] {{3}, {-1}, {1, 1}, {2, 0}, {0, 0, 2}, {0, 1, 2, 3}}) {
      assertThatThrownBy(() -> Mask.of(layout, new int[][] {indexes}))
          .hasMessage("The active weights of layer w must ascend strictly, from 0 to at most 2.");
    }
    assertThatThrownBy(() -> Mask.of(layout, List.of(BitSet.valueOf(new byte[] {8}))))
        .hasMessageEndingWith("from 0 to at most 2.");
    assertThatThrownBy(() -> Mask.of(layout, List.of()))
        .hasMessage("A mask needs 1 layers, not 0.");
  }

  @Provide
  Arbitrary<Mask> masks() {
    return Arbitraries.longs().map(SplitMix64::new).map(random -> mask(layout(random), random));
  }

  static Mask mask(ParameterLayout layout, SplitMix64 random) {
    return Mask.of(layout, bits(layout, random));
  }

  static ParameterLayout layout(SplitMix64 random) {
    ParameterLayout.Builder builder = ParameterLayout.builder();
    int layers = 1 + random.nextInt(4);
    for (int l = 0; l < layers; l++) {
      builder.weight("layer" + l, List.of(1 + random.nextInt(5), 1 + random.nextInt(40)));
      if (random.nextBoolean()) {
        builder.bias("layer" + l, 1 + random.nextInt(5));
      }
      if (random.nextBoolean()) {
        int channels = 1 + random.nextInt(5);
        builder.unprunableWeight("norm" + l, List.of(channels));
        if (random.nextBoolean()) {
          builder.bias("norm" + l, channels).runningStatistics("norm" + l, channels);
        }
      }
    }
    return builder.build();
  }

  private static List<BitSet> bits(ParameterLayout layout, SplitMix64 random) {
    List<BitSet> bits = new ArrayList<>();
    for (ParameterTensor tensor : layout.prunable()) {
      double density = random.nextInt(5) / 4.0;
      BitSet layer = new BitSet();
      for (int i = 0; i < tensor.size(); i++) {
        layer.set(i, random.nextDouble() < density);
      }
      bits.add(layer);
    }
    return bits;
  }
}
