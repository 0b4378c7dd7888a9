package io.coppice.agent;

import io.coppice.common.model.ParameterLayout;
import io.coppice.engine.Network;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.run.EvaluationRecords;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.service.Meters;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

/** The metrics of an agent in one run. */
public final class AgentMetrics {

  private final Meters meters;
  private final Counter failures;

  /**
   * Registers the meters {@code coppice.agent.*}, tagged with agent and run. The counter of
   * failures has no run, so all runs of the agent share it.
   */
  public AgentMetrics(MeterRegistry registry, String agentId, String runId) {
    meters = new Meters(registry, "agent", agentId, "run", runId);
    failures =
        new Meters(registry, "agent", agentId)
            .counter("coppice.agent.failures", "Times that work on a run failed and started over");
    submitted(-1);
    lag(0);
    folded(-1, 1);
  }

  /** Attempts to take part that failed, in all runs of the agent. */
  Counter failures() {
    return failures;
  }

  /** Shows what the agent is doing. */
  void show(Supplier<EdgeAgent.Phase> phase) {
    for (EdgeAgent.Phase each : EdgeAgent.Phase.values()) {
      meters.gauge(
          "coppice.agent.phase",
          "1 for what it is doing, 0 for the rest",
          () -> phase.get() == each ? 1 : 0,
          "phase",
          Meters.label(each));
    }
  }

  void lag(long records) {
    meters.set("coppice.agent.lag.records", "Records of the log not read yet", records);
  }

  void evaluated(RoundEvaluated evaluated) {
    meters.set(
        "coppice.agent.evaluation.accuracy",
        "Accuracy on its hold-out, 0 to 1; R² if the run predicts a number",
        EvaluationRecords.accuracy(evaluated));
    meters.set("coppice.agent.evaluation.loss", "Mean loss on its hold-out", evaluated.getLoss());
  }

  private void submitted(int round) {
    meters.set("coppice.agent.round.submitted", "Last round that it submitted for", round);
  }

  /**
   * Records a round's training time and loss. Do not call it in private runs, because both reveal
   * something about the agent's data.
   */
  void trained(double seconds, double loss) {
    meters.set("coppice.agent.train.loss", "Mean loss of its last round", loss);
    meters
        .timer("coppice.agent.train", "Time of a round's training")
        .record(Duration.ofNanos((long) (seconds * 1e9)));
  }

  void submitted(long bytesUp, long bytesDown, int round) {
    meters.traffic("coppice.agent.bytes", bytesUp, bytesDown);
    submitted(round);
  }

  void folded(int round, double density) {
    meters.set("coppice.agent.round.folded", "Last round that is in its model", round);
    meters.set("coppice.agent.density", "Density of its mask", density);
  }

  void measured(ParameterLayout layout, CostProfile profile) {
    meters.set(
        "coppice.agent.cost.fixed.seconds",
        "Measured fixed time of a round",
        profile.getFixedSeconds());
    for (int l = 0; l < layout.prunable().size(); l++) {
      meters.set(
          "coppice.agent.cost.weight.seconds",
          "Measured time of an active weight",
          profile.getComputationSecondsPerWeight().get(l),
          "layer",
          layout.prunable().get(l).layer());
    }
  }

  void computed(List<Network.LayerChoice> choices) {
    choices.forEach(
        choice ->
            meters.set(
                "coppice.agent.layer.sparse",
                "1 if it computes the layer by its active weights, 0 if by all",
                choice.sparse() ? 1 : 0,
                "layer",
                choice.layer()));
  }

  void ignored(IgnoredRecord record) {
    meters.ignored(record);
  }

  void rejected(RejectReason reason) {
    meters
        .counter(
            "coppice.agent.rejected", "Rejections of its updates", "reason", Meters.label(reason))
        .increment();
  }

  /** Removes the run's figures. */
  void forget() {
    meters.close();
  }
}
