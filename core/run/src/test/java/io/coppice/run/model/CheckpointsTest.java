package io.coppice.run.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.random.SplitMix64;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.protocol.log.IgnoredRecord.Reason;
import io.coppice.run.TestRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.Checkpoints.Checkpoint;
import io.coppice.run.model.Checkpoints.Collector;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CheckpointsTest {

  private static final List<Long> POSITIONS = List.of(3L, 0L, 17L);

  private final TrainingPlan run = TestRecords.run();
  private final List<IgnoredRecord> ignored = new ArrayList<>();
  private final Collector collector = new Collector(ignored::add);

  private void publishMask(int version) {
    collector.expect(version, run.layout().size());
  }

  private void add(CheckpointShard shard) {
    collector.add(shard, null);
  }

  private List<CheckpointShard> cut(int round, float[] parameters) {
    return cut(round, 2, parameters);
  }

  private List<CheckpointShard> cut(int round, int maskVersion, float[] parameters) {
    return Checkpoints.cut(
        run,
        round,
        TestRecords.published(maskVersion, round, Mask.full(run.layout())),
        parameters,
        POSITIONS);
  }

  private float[] parameters(long seed) {
    SplitMix64 random = new SplitMix64(seed);
    float[] parameters = new float[run.layout().size()];
    for (int i = 0; i < parameters.length; i++) {
      parameters[i] = (float) random.nextDouble();
    }
    return parameters;
  }

  @Test
  void collectsShardsInAnyOrder() {
    float[] parameters = parameters(1);
    List<CheckpointShard> shards = cut(4, parameters);
    assertThat(shards).hasSizeGreaterThan(2);
    assertThat(shards).allMatch(shard -> shard.getDigest().equals(ContentDigest.of(shard)));
    publishMask(2);
    shards.reversed().forEach(this::add);
    Checkpoint found = collector.latest().orElseThrow();
    assertThat(found.values()).containsExactly(parameters);
    assertThat(found.round()).isEqualTo(4);
    assertThat(found.maskVersion()).isEqualTo(2);
    assertThat(found.aggregatePositions()).isEqualTo(POSITIONS);
  }

  @Test
  void takesTheNewestCompleteCheckpoint() {
    publishMask(2);
    cut(9, parameters(9)).stream().skip(1).forEach(this::add);
    cut(6, parameters(6)).forEach(this::add);
    cut(3, parameters(3)).forEach(this::add);
    assertThat(collector.latest().orElseThrow().round()).isEqualTo(6);
  }

  @Test
  void ignoresIncompleteCheckpoints() {
    publishMask(2);
    assertThat(collector.latest()).isEmpty();
    cut(9, parameters(9)).stream().skip(1).forEach(this::add);
    assertThat(collector.latest()).isEmpty();
  }

  @Test
  void repeatedShardCountsOnce() {
    publishMask(2);
    List<CheckpointShard> shards = cut(9, parameters(9));
    shards.stream().skip(1).forEach(this::add);
    add(shards.getLast());
    assertThat(collector.latest()).isEmpty();
    add(shards.getFirst());
    assertThat(collector.latest().orElseThrow().values()).containsExactly(parameters(9));
  }

  @Test
  void keepsOnlyTheNewestCheckpointAndLaterShards() {
    publishMask(2);
    int shards = cut(0, parameters(0)).size();
    for (int round = 0; round < 50; round += 5) {
      cut(round, parameters(round)).forEach(this::add);
      assertThat(collector.size()).isEqualTo(shards);
    }
    cut(60, parameters(60)).stream().skip(1).forEach(this::add);
    assertThat(collector.size()).isEqualTo(2 * shards - 1);
    cut(40, parameters(40)).forEach(this::add);
    cut(42, parameters(42)).forEach(this::add);
    assertThat(ignored).isEmpty();
    cut(40, parameters(41)).forEach(this::add);
    assertThat(ignored).hasSize(shards).allMatch(record -> record.reason() == Reason.DUPLICATE);
    assertThat(collector.size()).isEqualTo(2 * shards - 1);
    assertThat(collector.latest().orElseThrow().values()).containsExactly(parameters(45));
  }

  @Test
  void checkpointWaitsForItsMask() {
    publishMask(1);
    cut(3, 1, parameters(3)).forEach(this::add);
    cut(6, 2, parameters(6)).forEach(this::add);
    cut(9, 3, parameters(9)).forEach(this::add);
    assertThat(collector.latest().orElseThrow().round()).isEqualTo(3);
    publishMask(2);
    assertThat(collector.latest().orElseThrow().round()).isEqualTo(6);
    publishMask(3);
    assertThat(collector.latest().orElseThrow().values()).containsExactly(parameters(9));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aCheckpointThatContradictsItsMaskCannotDisplaceTheTrueOne(boolean isMaskFirst) {
    int fewer = run.layout().size() - 1;
    List<CheckpointShard> forged =
        Checkpoints.cut(
            run, new Checkpoints.Id(4, 2, fewer), new float[fewer], List.of(), POSITIONS);
    if (isMaskFirst) {
      publishMask(2);
    }
    forged.forEach(this::add);
    cut(4, parameters(4)).forEach(this::add);
    publishMask(2);

    assertThat(collector.latest().orElseThrow().values()).containsExactly(parameters(4));
    assertThat(ignored)
        .hasSameSizeAs(forged)
        .allMatch(record -> record.reason() == Reason.MALFORMED);
  }
}
