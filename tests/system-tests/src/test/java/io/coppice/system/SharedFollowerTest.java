package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.ledger.LedgerEvent;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.RunFollower;
import io.coppice.run.model.SharedFollower;
import io.coppice.schemas.Participation;
import io.coppice.testing.Definitions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.errors.InterruptException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Several followers of a run share one reader. Each takes new records when it wants. */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class SharedFollowerTest {

  private static final Duration POLL = Duration.ofMillis(200);

  private final SharedFollower.Group group = new SharedFollower.Group();

  /** Records what a follower is told, in order. */
  private static final class Told implements RunFollower.Listener {
    private final List<Object> events = new ArrayList<>();

    @Override
    public void ledger(LedgerEvent event) {
      events.add(event);
    }

    @Override
    public void folded(FoldedRound round) {
      events.add(round);
    }
  }

  @Test
  void onlyEarlyReadersShareAFollower(LocalCluster cluster) throws Exception {
    RunDefinition run =
        cluster.define(
            TestRuns.tiny("shared", 2, new Participation(1, 1, Definitions.NO_DEADLINE, null))
                .build());
    Told quick = new Told();
    Told slow = new Told();
    Told late = new Told();
    try (SharedFollower first = group.follow(cluster.kafka(), run, quick);
        SharedFollower second = group.follow(cluster.kafka(), run, slow)) {
      cluster.startAgent(run, "agent-0");
      RunModel last = modelAfter(run, first);
      assertThat(slow.events).isEmpty();
      assertThat(second.model()).isEmpty();
      assertThat(second.bytesRead()).isZero();

      second.poll(Duration.ZERO);
      assertThat(slow.events).isEqualTo(quick.events).isNotEmpty();
      assertThat(second.model()).contains(last);
      assertThat(second.bytesRead()).isEqualTo(first.bytesRead()).isPositive();

      cluster.finish(run);
      try (SharedFollower third = group.follow(cluster.kafka(), run, late)) {
        assertThat(late.events).isEmpty();
        RunModel own = modelAfter(run, third);
        assertThat(own.parameters()).isNotSameAs(last.parameters()).isEqualTo(last.parameters());
      }
    }
  }

  @Test
  void allReadersRestartAfterAFailure(LocalCluster cluster) throws Exception {
    RunDefinition run =
        cluster.define(
            TestRuns.tiny("failed", 1, new Participation(1, 1, Definitions.NO_DEADLINE, null))
                .build());
    try (SharedFollower reader = group.follow(cluster.kafka(), run, new Told());
        SharedFollower other = group.follow(cluster.kafka(), run, new Told())) {
      Thread.currentThread().interrupt();
      assertThatThrownBy(() -> reader.poll(POLL)).isInstanceOf(InterruptException.class);
      assertThat(Thread.interrupted()).isTrue();
      assertThatThrownBy(() -> other.poll(POLL)).hasMessageContaining("can no longer be read");
      try (SharedFollower next = group.follow(cluster.kafka(), run, new Told())) {
        cluster.startAgent(run, "agent-0");
        modelAfter(run, next);
      }
    }
    cluster.finish(run);
  }

  /** The model after the last round. */
  private static RunModel modelAfter(RunDefinition run, SharedFollower follower)
      throws InterruptedException {
    while (follower.model().filter(model -> model.round() == run.lastRound()).isEmpty()) {
      follower.poll(POLL);
    }
    return follower.model().orElseThrow();
  }
}
