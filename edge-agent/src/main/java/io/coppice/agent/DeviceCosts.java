package io.coppice.agent;

import io.coppice.learning.training.CostProfiler;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.CostProfile;
import java.util.Arrays;
import java.util.Collections;

/** What training and uploads cost on this device, for runs that prune by measured costs. */
final class DeviceCosts {

  private final TrainingPlan run;
  private final LinkTimer timer;

  /** The link as this round's update states it; null if it states no costs. */
  private LinkTimer.Speed speed;

  /** What training costs on this device; null if it was not measured. */
  private CostProfile profile;

  DeviceCosts(TrainingPlan run, LinkTimer.Probe probe) {
    this.run = run;
    this.timer = new LinkTimer(run::statesCostIn, probe);
  }

  /** What training costs; null if it was not measured. */
  CostProfile profile() {
    return profile;
  }

  void measured(CostProfiler.Profile computation) {
    profile =
        CostProfile.newBuilder()
            .setFixedSeconds(computation.fixedSeconds())
            .setComputationSecondsPerWeight(
                Arrays.stream(computation.secondsPerWeight()).boxed().toList())
            .setBytesPerSecond(0)
            .build();
  }

  /** Starts a round. Call it before training, because it may probe the idle link. */
  void begin(int round) throws InterruptedException {
    timer.begin(round);
    speed = run.statesCostIn(round) ? timer.speed() : null;
  }

  void uploaded(int round, LinkTimer.Transfer update) {
    timer.uploaded(round, update);
  }

  void gaveUp() {
    timer.gaveUp();
  }

  /**
   * The cost of training and link together; null if this round states none.
   *
   * @param trainSeconds stands in for a missing profile
   */
  CostProfile stated(double trainSeconds) {
    if (speed == null) {
      return null;
    }
    CostProfile training = profile == null ? fixedProfile(trainSeconds) : profile;
    return new CostProfile(
        training.getFixedSeconds() + 2 * speed.latency(), // up and down
        training.getComputationSecondsPerWeight(),
        speed.bytesPerSecond());
  }

  /** The profile of training whose time does not depend on the mask, as in a PyTorch script. */
  private CostProfile fixedProfile(double seconds) {
    return new CostProfile(seconds, Collections.nCopies(run.layout().prunable().size(), 0.0), 0.0);
  }
}
