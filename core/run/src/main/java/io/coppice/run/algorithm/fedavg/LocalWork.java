package io.coppice.run.algorithm.fedavg;

import io.coppice.common.Figures;
import io.coppice.data.BatchSequence;
import io.coppice.data.Dataset;
import io.coppice.engine.Network;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.run.AgentData;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.ImportanceSum;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.UpdateWeights;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;

/**
 * An agent's part of {@link FedAvg} in one run: it trains on its own data in each round, and
 * measures the importance of the weights if the pruning policy needs that.
 */
final class LocalWork implements ClientWork {

  private static final SecureRandom SECRET = new SecureRandom();

  private final TrainingPlan run;
  private final String agentId;
  private final AgentData data;
  private final Dataset cached;
  private final Device device;
  private final BatchSequence batches;
  private final LocalTraining training;
  private final ImportanceSum importance;

  private List<Network.LayerChoice> choices = List.of();

  LocalWork(TrainingPlan run, String agentId, AgentData data, Device device) {
    this.run = run;
    this.agentId = agentId;
    this.data = data;
    this.cached = data.train().cached();
    this.device = device;

    this.training = run.definition().getTraining();
    this.batches = new BatchSequence(data.train().size(), run.definition().getSeed(), agentId);
    this.importance = new ImportanceSum(run);
  }

  @Override
  public long maxWeight() {
    return weight(run, data.train());
  }

  /**
   * The weight of an agent's update in the mean: the size of its data, or the samples of one round.
   */
  static long weight(TrainingPlan run, Dataset train) {
    return run.definition().getTraining().getWeights() == UpdateWeights.SAMPLES
        ? train.size()
        : run.samplesPerRound();
  }

  @Override
  public Optional<ClientUpdate> compute(RunModel model, Turn turn) throws InterruptedException {
    return Optional.of(train(model, turn));
  }

  /**
   * Trains for one round. If the deadline nears, it stops early, and the update gets a smaller
   * weight. A private run always takes all steps, because all its updates have the same weight.
   */
  private ClientUpdate train(RunModel model, Turn turn) throws InterruptedException {
    int round = model.nextRound();
    int[] samples = samples(round);
    return device.train(
        run,
        trainer -> {
          long start = System.nanoTime();
          LocalUpdate update =
              trainer.train(
                  cached,
                  samples,
                  training.getLocalSteps(),
                  model.weights(),
                  run.learningRate(round),
                  importance.targetIn(round),
                  () -> run.isPrivate() || turn.allows(ClientUpdate.secondsSince(start)));
          double seconds = ClientUpdate.secondsSince(start);
          int steps = update.steps();
          checkSpeed(steps, training.getLocalSteps(), seconds, turn);
          long weight = Math.max(1, weight(run, data.train()) * steps / training.getLocalSteps());
          choices = trainer.choices();
          double decay = run.weightDecay(round) * steps / training.getLocalSteps();
          return new ClientUpdate(
              round,
              model.maskVersion(),
              weight,
              update.meanLoss(),
              seconds,
              new Values.Mean(update.decayed(model.weights(), decay).activeDelta()),
              importance.upload(round));
        });
  }

  /** Tells the device's owner if time ran out before all steps were done. */
  static void checkSpeed(int steps, int all, double seconds, Turn turn) {
    if (steps < all) {
      turn.tooSlow(
          "it trained %d of %d steps; all would take %s"
              .formatted(steps, all, Figures.duration(seconds * all / steps)));
    }
  }

  /**
   * Draws the samples of a round. A private run draws them secretly. Otherwise an operator could
   * repeat the run without this agent, and learn its update from the difference of the sums.
   */
  private int[] samples(int round) {
    return run.isPrivate()
        ? SECRET.ints(run.samplesPerRound(), 0, data.train().size()).toArray()
        : batches.indices(round, training.getLocalSteps(), training.getBatchSize());
  }

  @Override
  public List<Network.LayerChoice> choices() {
    return choices;
  }
}
