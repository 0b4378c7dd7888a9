package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.coppice.protocol.RefusedException;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RunMemoryTest {

  private static final long PLENTY = 1L << 40;

  private final TrainingPlan run = TrainingPlan.of(Definitions.run("r").build(), 0);
  private final AtomicLong freeHeap = new AtomicLong(PLENTY);
  private final RunMemory memory = new RunMemory(freeHeap::get);

  /** Conv-2 at a density, or unpruned. */
  private static TrainingPlan conv2(double density, int batch) {
    TrainingRun.Builder run =
        Definitions.run("r")
            .setArchitecture(
                new Architecture("conv2", List.of(1, 28, 28), 62, null, null, null, false));
    run.getCost().setComputationSecondsPerWeight(List.of(1.0, 1.0, 1.0, 1.0));
    run.getTraining().setBatchSize(batch);
    run.getPruning().setPolicy(density < 1 ? "probe" : "none");
    if (density < 1) {
      run.getPruning().setStartDensity(density / 3);
      run.getPruning().setTargetDensity(density);
      run.getPruning().setDecisions(MaskPolicy.named("probe").schedule(run.build()));
    }
    return TrainingPlan.of(run.build(), 0);
  }

  @Test
  void advisesALowerDensityIfTheWeightsDoNotFit() {
    freeHeap.set(50 << 20);

    assertThatThrownBy(() -> memory.reserve(conv2(1, 20)))
        .isInstanceOf(RefusedException.class)
        .hasMessageContainingAll("-Xmx", "with --pruning probe at a lower --density");
    assertThat(memory.reserve(conv2(0.006, 20))).contains("Java has 50 MB");
  }

  @Test
  void advisesTheLargestBatchThatFits() {
    freeHeap.set(50 << 20);

    String refusal = catchThrowable(() -> memory.reserve(conv2(0.006, 256))).getMessage();
    int batch = Integer.parseInt(refusal.replaceAll(".*--batch (\\d+) or less.*", "$1"));
    assertThatThrownBy(() -> memory.reserve(conv2(0.006, batch + 4)))
        .isInstanceOf(RefusedException.class);
    assertThat(memory.reserve(conv2(0.006, batch))).contains("Java has 50 MB");
  }

  @Test
  void aNewRunWaitsUntilOtherWorkHasFreedItsMemory() {
    CompletableFuture<String> reserved = new CompletableFuture<>();
    memory.betweenRuns(
        () -> {
          freeHeap.set(0);
          assertThat(memory.isWanted()).isFalse();
          reserved.completeAsync(
              () -> {
                memory.announce(run);
                return memory.reserve(run);
              });
          Await.until("the run has asked", () -> memory.isWanted() || reserved.isDone(), () -> "");
          freeHeap.set(PLENTY);
        });

    assertThat(reserved.join()).contains("other runs take 0 MB");
  }

  @Test
  void otherWorkWaitsUntilTheLastRunHasEnded() {
    AtomicInteger done = new AtomicInteger();
    memory.announce(run);
    memory.betweenRuns(done::incrementAndGet);
    assertThat(done).hasValue(0);

    memory.release(run);
    memory.betweenRuns(done::incrementAndGet);
    assertThat(done).hasValue(1);
  }
}
