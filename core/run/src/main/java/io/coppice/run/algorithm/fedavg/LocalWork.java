package io.coppice.run.algorithm.fedavg;

import io.coppice.common.Figures;
import io.coppice.data.BatchSequence;
import io.coppice.data.Dataset;
import io.coppice.engine.Network;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.AgentData;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.ImportanceSum;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.schemas.InitialPruning;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.UpdateWeights;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;

/**
 * What an agent computes on its data: local training, initial pruning, and the importance that mask
 * decisions need. It is accumulated since the last upload (PruneFL), or is that of one round.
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
    InitialPruning initial = run.definition().getInitialPruning();
    return Math.max(weight(run, data.train()), initial == null ? 0 : initial.getSamples());
  }

  /** How much an update counts. */
  static long weight(TrainingPlan run, Dataset train) {
    return run.definition().getTraining().getWeights() == UpdateWeights.SAMPLES
        ? train.size()
        : run.samplesPerRound();
  }

  @Override
  public Optional<ClientUpdate> compute(RunModel model, Turn turn) throws InterruptedException {
    return RunDefinition.isInitialPruning(model.nextRound())
        ? new InitialWork(run, agentId, turn)
            .prune(model, data.initialPruning().orElse(data.train()), device)
        : Optional.of(train(model, turn));
  }

  /**
   * If time runs out, the update has fewer steps and counts for less. Not in private runs, where
   * all count the same.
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
                  model.parameters(),
                  model.mask(),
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
              new Values.Mean(
                  update.decayed(model.parameters(), model.mask(), decay).activeDelta()),
              importance.upload(round),
              Optional.empty());
        });
  }

  static void checkSpeed(int steps, int all, double seconds, Turn turn) {
    if (steps < all) {
      turn.tooSlow(
          "it trained %d of %d steps; all would take %s"
              .formatted(steps, all, Figures.duration(seconds * all / steps)));
    }
  }

  /**
   * The samples of a round. In a private run nobody else knows them. Otherwise the same run,
   * started twice, once without this agent, would differ by its update.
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
