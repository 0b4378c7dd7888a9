package io.coppice.agent;

import java.util.Comparator;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/**
 * Measures an agent's link by its uploads in the last rounds before each mask decision.
 *
 * <p>An empty probe precedes each timed upload, and only the difference counts towards the speed.
 * Otherwise latency would make a small update look slow, and the model would shrink ever further.
 */
final class LinkTimer {

  /** The median of so many uploads ignores one that was disturbed. */
  private static final int TIMED_ROUNDS = 3;

  /** Bytes of the probes that replace an upload. A slow link gets only the first. */
  private static final List<Integer> PADDINGS = List.of(8_000, 64_000);

  private static final double LONG_ENOUGH_SECONDS = 0.25;
  private static final double RESOLUTION_SECONDS = 0.001;

  /** A transaction, from its first record to the confirmed commit. */
  record Transfer(long bytes, double seconds) {}

  /**
   * @param latency seconds of a transaction with next to no bytes
   */
  record Speed(double bytesPerSecond, double latency) {
    static Speed between(Transfer small, Transfer large) {
      double seconds = Math.max(RESOLUTION_SECONDS, large.seconds - small.seconds);
      return new Speed(Math.max(1, (large.bytes - small.bytes) / seconds), small.seconds);
    }
  }

  /** Writes a record with so many bytes of padding to the log. */
  interface Probe {
    Transfer send(int padding) throws InterruptedException;
  }

  private final IntPredicate statesCostIn;
  private final Probe probe;
  private final NavigableMap<Integer, Speed> byRound = new TreeMap<>();

  /** The probe of the current round; null if its upload is not timed. */
  private Transfer empty;

  LinkTimer(IntPredicate statesCostIn, Probe probe) {
    this.statesCostIn = statesCostIn;
    this.probe = probe;
  }

  /** Starts a round. Call it before training, while the link is idle. */
  void begin(int round) throws InterruptedException {
    byRound.headMap(round - TIMED_ROUNDS).clear();
    boolean isTimed = IntStream.rangeClosed(round + 1, round + TIMED_ROUNDS).anyMatch(statesCostIn);
    empty = isTimed ? probe.send(0) : null;
  }

  void uploaded(int round, Transfer update) {
    if (empty != null) {
      byRound.put(round, Speed.between(empty, update));
    }
  }

  /** Forgets earlier uploads, because one was too slow for its round. */
  void gaveUp() {
    byRound.clear();
  }

  /** Returns the median of the recent uploads. Without any, it times padded probes. */
  Speed speed() throws InterruptedException {
    if (byRound.isEmpty()) {
      return probeSpeed();
    }
    return byRound.values().stream()
        .sorted(Comparator.comparingDouble(Speed::bytesPerSecond))
        .toList()
        .get((byRound.size() - 1) / 2);
  }

  private Speed probeSpeed() throws InterruptedException {
    probe.send(0); // may have to connect, or share the link with a download
    Transfer small = probe.send(0);
    Transfer large = small;
    for (int padding : PADDINGS) {
      if (large.seconds - small.seconds < LONG_ENOUGH_SECONDS) {
        large = probe.send(padding);
      }
    }
    return Speed.between(small, large);
  }
}
