package io.coppice.common.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

class ShardsTest {

  @Property
  void shardsCoverAVectorWithoutGapOrOverlap(
      @ForAll @IntRange(min = 1, max = 100) int valuesPerShard,
      @ForAll @IntRange(max = 2000) int values) {
    Shards shards = new Shards(valuesPerShard);
    int next = 0;
    for (int shard = 0; shard < shards.count(values); shard++) {
      assertThat(shards.from(shard)).isEqualTo(next);
      assertThat(shards.length(values, shard)).isBetween(1, valuesPerShard);
      next += shards.length(values, shard);
    }
    assertThat(next).isEqualTo(values);
  }

  @Test
  void largestVectorDoesNotOverflow() {
    int values = Integer.MAX_VALUE;
    Shards shards = new Shards(65_536);
    int last = shards.count(values) - 1;
    assertThat(last).isEqualTo(32_767);
    assertThat(shards.length(values, last)).isEqualTo(65_535);
  }

  @Test
  void rejectsEmptyShards() {
    assertThatThrownBy(() -> new Shards(0)).hasMessage("A shard needs at least 1 value, not 0.");
  }
}
