package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.engine.model.Mask;
import io.coppice.run.LogTensors;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Participation;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Runs that upload importance in 8 bits, for all parameters or a share of them. Aggregation,
 * decisions and audit work as usual.
 */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class ThinUploadsTest {

  private static final double SHARE = 0.1;
  private static final List<String> AGENTS = List.of("agent-0", "agent-1");

  @Test
  void importanceMayBePartialAndHaveEightBits(LocalCluster cluster) throws Exception {
    allIsSent(finished(cluster, "eight-bits", 3, TensorEncoding.UFLOAT8, null));
    aShareIsSent(finished(cluster, "share", 5, TensorEncoding.SPARSE_UFLOAT8, SHARE));
  }

  private static RunLog finished(
      LocalCluster cluster, String id, int rounds, TensorEncoding encoding, Double share)
      throws Exception {
    TrainingRun.Builder run =
        TestRuns.prunefl(id, rounds, new Participation(2, 2, Definitions.NO_DEADLINE, null))
            .setShardValues(16_000);
    run.getEncoding().setImportance(encoding);
    run.getPruning().setImportanceShare(share);
    RunDefinition definition = cluster.define(run.build());
    for (String agent : AGENTS) {
      cluster.startAgent(definition, agent);
    }
    RunLog log = cluster.finish(definition);
    assertThat(log.masks()).hasSize(1 + rounds / 2);
    assertThat(log.masks().getLast().getDensity()).isBetween(0.05, 0.95);
    return log;
  }

  private static void allIsSent(RunLog log) {
    for (UpdateShard shard : importance(log)) {
      assertThat(shard.getEncoding()).isEqualTo(TensorEncoding.UFLOAT8);
      assertThat(shard.getValues().remaining()).isEqualTo(1 + shard.getValueCount());
    }
  }

  private static void aShareIsSent(RunLog log) {
    MaskPublished published = log.masks().get(1);
    Mask mask = LogTensors.fromLog(log.run().layout(), published.getLayers());
    int pruned = log.run().layout().prunableSize() - mask.kept();
    float[] active = mask.factors();
    for (String agent : AGENTS) {
      float[] sent = new float[active.length];
      int next = 0;
      long bytes = 0;
      for (UpdateShard shard : importance(log)) {
        if (shard.getAgentId().equals(agent) && shard.getMaskVersion() == published.getVersion()) {
          LogTensors.encoding(shard.getEncoding())
              .decode(shard.getValues(), sent, next, shard.getValueCount());
          next += shard.getValueCount();
          bytes += shard.getValues().remaining();
        }
      }
      assertThat(next).isEqualTo(sent.length);
      int[] nonZero = new int[2];
      for (int i = 0; i < sent.length; i++) {
        nonZero[(int) active[i]] += sent[i] == 0 ? 0 : 1;
      }
      // The weights of LeNet-5's dead units have no gradient, but they are not among the largest.
      assertThat(nonZero[0]).isEqualTo((int) (SHARE * pruned));
      assertThat(nonZero[1]).isGreaterThan(mask.kept() / 2);
      assertThat(bytes).isLessThan(sent.length);
    }
  }

  private static List<UpdateShard> importance(RunLog log) {
    List<UpdateShard> shards =
        log.updates().stream()
            .filter(shard -> shard.getKind() == ShardKind.IMPORTANCE)
            .sorted(Comparator.comparingInt(UpdateShard::getShard))
            .toList();
    assertThat(shards).isNotEmpty();
    return shards;
  }
}
