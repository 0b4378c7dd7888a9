package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Participation;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A run uploads importance in 8 bits. Aggregation, decisions and audit work as usual. */
@Tag("variants")
@ExtendWith(SharedCluster.class)
class ThinUploadsTest {

  private static final List<String> AGENTS = List.of("agent-0", "agent-1");

  @Test
  void importanceMayHaveEightBits(LocalCluster cluster) throws Exception {
    TrainingRun.Builder run =
        TestRuns.prunefl("eight-bits", 3, new Participation(2, 2, Definitions.NO_DEADLINE, null))
            .setShardValues(16_000);
    run.getEncoding().setImportance(TensorEncoding.UFLOAT8);
    TrainingPlan definition = cluster.define(run.build());
    for (String agent : AGENTS) {
      cluster.startAgent(definition, agent);
    }
    RunLog log = cluster.finish(definition);
    assertThat(log.masks()).hasSize(2);
    assertThat(log.masks().getLast().getDensity()).isBetween(0.05, 0.95);
    for (UpdateShard shard : importance(log)) {
      assertThat(shard.getEncoding()).isEqualTo(TensorEncoding.UFLOAT8);
      assertThat(shard.getValues().remaining()).isEqualTo(1 + shard.getValueCount());
    }
  }

  private static List<UpdateShard> importance(RunLog log) {
    List<UpdateShard> shards =
        log.updates().stream().filter(shard -> shard.getKind() == ShardKind.IMPORTANCE).toList();
    assertThat(shards).isNotEmpty();
    return shards;
  }
}
