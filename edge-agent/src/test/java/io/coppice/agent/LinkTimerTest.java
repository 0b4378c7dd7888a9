package io.coppice.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.coppice.agent.LinkTimer.Transfer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LinkTimerTest {

  private static final double LATENCY = 0.6;

  private final List<Integer> probes = new ArrayList<>();
  private double bytesPerSecond = 1e6;
  private final LinkTimer timer = new LinkTimer(round -> round % 10 == 0, this::probe);

  private Transfer probe(int padding) {
    probes.add(padding);
    return transfer(50 + padding);
  }

  private Transfer transfer(int bytes) {
    return new Transfer(bytes, LATENCY + bytes / bytesPerSecond);
  }

  private void play(int from, int to) throws InterruptedException {
    for (int round = from; round < to; round++) {
      timer.begin(round);
      timer.uploaded(round, transfer(5_000));
    }
  }

  private void assertStates(int round, double speed) throws InterruptedException {
    timer.begin(round);
    assertThat(timer.speed().bytesPerSecond()).isCloseTo(speed, withinPercentage(1));
  }

  @Test
  void latencyDoesNotMakeASmallUpdateLookSlow() throws Exception {
    play(1, 10);
    assertStates(10, 1e6);
    assertThat(timer.speed().latency()).isCloseTo(LATENCY, withinPercentage(1));
    assertThat(probes).containsExactly(0, 0, 0);
  }

  @Test
  void followsAChangeButNotASingleUpload() throws Exception {
    play(1, 9);
    bytesPerSecond = 8_000;
    play(9, 10);
    assertStates(10, 1e6);
    play(11, 20);
    assertStates(20, 8_000);
  }

  @Test
  void probesInsteadOfStatingAnOldSpeed() throws Exception {
    play(1, 10);
    bytesPerSecond = 8_000;
    assertStates(20, 8_000);
    assertThat(probes).filteredOn(padding -> padding > 0).containsExactly(8_000);
  }

  @Test
  void runWithoutMeasuredCostsSendsNoProbe() throws Exception {
    new LinkTimer(_ -> false, this::probe).begin(9);
    assertThat(probes).isEmpty();
  }
}
