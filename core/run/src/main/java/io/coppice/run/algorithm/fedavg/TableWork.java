package io.coppice.run.algorithm.fedavg;

import io.coppice.data.BatchSequence;
import io.coppice.data.Dataset;
import io.coppice.learning.training.CappedError;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.run.AgentData;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.ImportanceSum;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.validation.ValidationSums;
import io.coppice.schemas.LocalTraining;
import java.nio.FloatBuffer;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Optional;

/**
 * An agent's part of {@link TableFedAvg} in one run. In each round, it scores the shared model on
 * its held-out rows, and then trains it on the other rows.
 */
final class TableWork implements ClientWork {

  private static final SecureRandom SECRET = new SecureRandom();

  private final TrainingPlan run;
  private final LocalTraining training;
  private final String agentId;
  private final Dataset train;
  private final Optional<Dataset> heldOut;
  private final Device device;

  private final ImportanceSum importance;

  TableWork(TrainingPlan run, String agentId, AgentData data, Device device) {
    this.run = run;
    this.training = run.definition().getTraining();
    this.agentId = agentId;
    this.train = data.train().cached();
    this.heldOut = data.holdOut().map(Dataset::cached);
    this.device = device;
    this.importance = new ImportanceSum(run);
  }

  @Override
  public long maxWeight() {
    return LocalWork.weight(run, train);
  }

  @Override
  public Optional<ClientUpdate> compute(RunModel model, Turn turn) throws InterruptedException {
    return Optional.of(device.train(run, trainer -> update(model, trainer, turn)));
  }

  private ClientUpdate update(RunModel model, LocalTrainer trainer, Turn turn) {
    long start = System.nanoTime();
    int round = model.nextRound();
    float[] errors =
        heldOut
            .map(rows -> validate(model, rows))
            .orElseGet(() -> ValidationSums.abstention(SECRET));
    LocalUpdate update =
        trainer.train(
            train,
            samples(round),
            training.getLocalSteps(),
            model.weights(),
            run.learningRate(round),
            importance.targetIn(round),
            () -> run.isPrivate() || turn.allows(ClientUpdate.secondsSince(start)));
    double seconds = ClientUpdate.secondsSince(start);
    LocalWork.checkSpeed(update.steps(), training.getLocalSteps(), seconds, turn);
    double done = (double) update.steps() / training.getLocalSteps();
    double decay = done * run.weightDecay(round);
    return new ClientUpdate(
        round,
        model.maskVersion(),
        Math.max(1, (long) (done * maxWeight())),
        update.meanLoss(),
        seconds,
        new Values.Mean(update.decayed(model.weights(), decay).activeDelta()),
        Optional.of(upload(round, errors)));
  }

  /** Returns the round's upload: any importance that is due, followed by the validation errors. */
  private float[] upload(int round, float[] errors) {
    FloatBuffer upload = FloatBuffer.allocate(run.uploadValues(round));
    importance.upload(round).ifPresent(upload::put);
    return upload.put(errors).array();
  }

  private float[] validate(RunModel model, Dataset rows) {
    CappedError capped = new CappedError(run.architecture(), run.loss(), ValidationSums.CAP);
    return ValidationSums.upload(
        mean(capped.of(model.weights(), rows)),
        mean(capped.ofGuessing(run.dataSpec().shares(), run.classWeights(), rows)));
  }

  private static double mean(double[] errors) {
    return Arrays.stream(errors).average().orElseThrow();
  }

  /**
   * Draws the round's rows. A private run draws them secretly, so that repeating it without this
   * agent cannot reveal its update.
   */
  private int[] samples(int round) {
    long seed = run.isPrivate() ? SECRET.nextLong() : run.definition().getSeed();
    return new BatchSequence(train.size(), seed, agentId)
        .indices(round, training.getLocalSteps(), training.getBatchSize());
  }
}
