package io.coppice.run;

import io.coppice.common.encoding.Encoding;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.Shards;
import io.coppice.protocol.LogTensors;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;

/** Records of a small run: an mlp on 4 x 4 pixels, its 35,000 parameters in shards of 9,000. */
public final class TestRecords {

  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  static {
    TrustedRecords.register();
  }

  private TestRecords() {}

  public static TrainingPlan run() {
    return TrainingPlan.of(definition().build(), 42);
  }

  public static TrainingRun.Builder definition() {
    TrainingRun.Builder run = Definitions.run("run").setShardValues(9000);
    return run;
  }

  /** A mask that keeps the weights of every layer whose index has this remainder modulo 2. */
  public static Mask half(TrainingPlan run, int remainder) {
    List<BitSet> layers = new ArrayList<>();
    run.layout()
        .prunable()
        .forEach(
            weight -> {
              BitSet bits = new BitSet();
              for (int i = remainder; i < weight.size(); i += 2) {
                bits.set(i);
              }
              layers.add(bits);
            });
    return Mask.of(run.layout(), layers);
  }

  public static MaskPublished published(int version, int effectiveRound, Mask mask) {
    return new MaskPublished(
        "run",
        version,
        effectiveRound,
        version == 0 ? MaskOrigin.INITIAL : MaskOrigin.RECONFIGURATION,
        LogTensors.toLog(mask),
        mask.activeParameters(),
        mask.density(),
        null,
        List.of(),
        null,
        NONE);
  }

  public static RoundClosed closed(TrainingPlan run, int round, int maskVersion, Mask mask) {
    return closed(run, round, maskVersion, mask, false);
  }

  public static RoundClosed closed(
      TrainingPlan run, int round, int maskVersion, Mask mask, boolean importance) {
    Shards shards = run.shards();
    return new RoundClosed(
        round,
        maskVersion,
        importance,
        CloseReason.ALL_REPORTED,
        List.of(new Contributor("a", 1L, NONE)),
        run.shards(ShardKind.DELTA).count(mask.activeParameters()),
        importance ? shards.count(run.layout().size()) : 0,
        TensorEncoding.FLOAT32,
        Instant.EPOCH,
        NONE,
        NONE,
        NONE,
        NONE,
        NONE,
        List.of(),
        0.0,
        0,
        ByteBuffer.allocate(0),
        null,
        null,
        run.shards(ShardKind.DELTA).leading());
  }

  /** The blocks of an aggregate whose values are all the same. */
  public static List<AggregateShard> aggregate(
      TrainingPlan run, ShardKind kind, int round, int maskVersion, int length, float value) {
    float[] values = new float[length];
    java.util.Arrays.fill(values, value);
    Shards shards = run.shards(kind);
    List<AggregateShard> blocks = new ArrayList<>();
    for (int s = 0; s < shards.count(length); s++) {
      int count = shards.length(length, s);
      blocks.add(
          new AggregateShard(
              "run",
              round,
              maskVersion,
              kind,
              s,
              shards.count(length),
              TensorEncoding.FLOAT32,
              count,
              Encoding.FLOAT32.encode(values, shards.from(s), count),
              1L,
              List.of(new Contribution("a", 0L)),
              NONE,
              ByteBuffer.allocate(0)));
    }
    return blocks;
  }

  /** The mask that leaves so many units of each hidden layer. */
  public static Mask firstUnits(TrainingPlan run, int count) {
    Units units = Units.of(run.architecture().stack());
    BitSet active = new BitSet();
    for (Units.Group group : units.groups()) {
      Arrays.stream(group.units())
          .limit(group.fixed() ? Long.MAX_VALUE : count)
          .forEach(active::set);
    }
    return new UnitMasks(units, run.layout()).mask(active);
  }

  /** A plan with any layout, whatever the definition's network is. */
  public static TrainingPlan withLayout(TrainingRun run, ParameterLayout layout) {
    run.getCost()
        .setComputationSecondsPerWeight(
            run.getCost().getComputationSecondsPerWeight().subList(0, layout.prunable().size()));
    return new TrainingPlan(run, 0, layout);
  }
}
