package io.coppice.protocol.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.LogKeys;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;

class PartitionShardsTest {

  @Property
  void everyShardHasExactlyOnePartition(
      @ForAll @IntRange(max = 200) int shards,
      @ForAll @IntRange(min = 1, max = 20) int partitions) {
    assertThat(
            IntStream.range(0, partitions)
                .flatMap(p -> new PartitionShards(p, partitions).of(shards))
                .sorted())
        .containsExactlyElementsOf(IntStream.range(0, shards).boxed().toList());
  }

  @Property
  void findsTheShardsWhereTheirWriterPutsThem(
      @ForAll String run,
      @ForAll @IntRange(max = 200) int shards,
      @ForAll @IntRange(max = 19) int partition,
      @ForAll @IntRange(min = 20, max = 30) int partitions) {
    assertThat(PartitionShards.in(run, partition, partitions).of(shards))
        .containsExactlyElementsOf(
            IntStream.range(0, shards)
                .filter(k -> LogKeys.shardPartition(run, k, partitions) == partition)
                .boxed()
                .toList());
  }

  @Property
  void involvedPartitionsHoldShards(
      @ForAll @IntRange(min = 1, max = 40) int deltaShards,
      @ForAll @IntRange(max = 40) int importanceShards,
      @ForAll @IntRange(min = 1, max = 20) int partitions) {
    long holding =
        IntStream.range(0, partitions)
            .mapToObj(p -> new PartitionShards(p, partitions))
            .filter(p -> p.count(deltaShards) + p.count(importanceShards) > 0)
            .count();
    assertThat(PartitionShards.involved(deltaShards, importanceShards, partitions))
        .isEqualTo((int) holding);
  }
}
