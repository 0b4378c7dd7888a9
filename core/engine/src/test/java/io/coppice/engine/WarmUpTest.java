package io.coppice.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.engine.kernels.Kernels;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("A warm-up changes the last bits of every network in this JVM.")
@Tag("slow")
class WarmUpTest {

  @Test
  void plainLoopsComputeUntilTheWarmUpIsOver() {
    CompletableFuture<Void> turn = new CompletableFuture<>();
    CompletableFuture<Void> over = WarmUp.start(true, turn);
    Kernels before = WarmUp.kernels();
    turn.complete(null);
    over.join();
    assertThat(before).hasSameClassAs(Kernels.scalar());
    assertThat(WarmUp.kernels()).isSameAs(Kernels.best());
  }
}
