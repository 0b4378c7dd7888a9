package io.coppice.run.algorithm.fedavg;

import io.coppice.data.BatchSequence;
import io.coppice.data.Dataset;
import io.coppice.learning.training.CappedError;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.learning.training.NestedTrainer;
import io.coppice.pruning.UnitMasks;
import io.coppice.run.AgentData;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.RefusedException;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.Values;
import io.coppice.run.validation.RoundControl;
import io.coppice.run.validation.ValidationSums;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.LocalTraining;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Optional;

/** An agent's round of {@link TableFedAvg}: it validates the common model, and then trains it. */
final class TableWork implements ClientWork {

  private static final SecureRandom SECRET = new SecureRandom();

  private final RunDefinition run;
  private final LocalTraining training;
  private final String agentId;
  private final Dataset train;
  private final Optional<Dataset> heldOut;
  private final Device device;

  /** For the width of the last round; null before the first. */
  private NestedTrainer trainer;

  TableWork(RunDefinition run, String agentId, AgentData data, Device device) {
    this.run = run;
    this.training = run.definition().getTraining();
    this.agentId = agentId;
    this.train = data.train().cached();
    this.heldOut = data.holdOut().map(Dataset::cached);
    this.device = device;
  }

  @Override
  public long maxWeight() {
    return LocalWork.weight(run, train);
  }

  @Override
  public Optional<ClientUpdate> compute(RunModel model, Turn turn) throws InterruptedException {
    RoundControl control = RoundControl.of(run, model.published());
    if (control.rate() == 0) {
      throw new RefusedException(
          AbsenceReason.LOG,
          "Run %s asks for another round, although its validation has ended it.",
          run.id());
    }
    if (!model.mask().equals(UnitMasks.ofWidth(run.architecture().stack(), control.width()))) {
      throw new RefusedException(
          AbsenceReason.LOG,
          "Mask %d of run %s has other neurons than the definition allows.",
          model.maskVersion(),
          run.id());
    }
    return Optional.of(device.compute(() -> update(model, control, turn)));
  }

  private ClientUpdate update(RunModel model, RoundControl control, Turn turn) {
    long start = System.nanoTime();
    int round = model.nextRound();
    if (trainer == null || trainer.width() != control.width()) {
      trainer =
          new NestedTrainer(
              run.architecture(), run.loss(), control.width(), training.getBatchSize());
    }
    boolean isSizing =
        RoundControl.maySize(run, round)
            && heldOut.isPresent()
            && control.validity() != RoundControl.Validity.TOO_FEW;
    float[] errors =
        heldOut
            .map(rows -> validate(model.parameters(), rows, isSizing))
            .orElseGet(() -> ValidationSums.abstention(SECRET));
    LocalUpdate update =
        trainer.train(
            train,
            samples(round),
            model.parameters(),
            control.rate() * run.learningRate(round),
            isSizing,
            () -> run.isPrivate() || turn.allows(ClientUpdate.secondsSince(start)));
    double seconds = ClientUpdate.secondsSince(start);
    LocalWork.checkSpeed(update.steps(), training.getLocalSteps(), seconds, turn);
    double done = (double) update.steps() / training.getLocalSteps();
    double decay =
        done
            * Math.min(
                RunDefinition.MAX_DECAY,
                run.weightDecay(round) * control.rate() * penalty(control));
    return new ClientUpdate(
        round,
        model.maskVersion(),
        Math.max(1, (long) (done * maxWeight())),
        update.meanLoss(),
        seconds,
        new Values.Mean(update.decayed(model.parameters(), model.mask(), decay).activeDelta()),
        Optional.of(errors).filter(_ -> run.uploadsIn(round)),
        Optional.empty());
  }

  /**
   * The factor on the weight decay. A stall suggests overfitting, so each one raises it, but only
   * up to the ratio of noise to signal. Beyond that, the decay itself would raise the error, and
   * cause the next stall.
   */
  private static double penalty(RoundControl control) {
    double error = Math.min(0.99, control.sums().map(ValidationSums::relativeError).orElse(0.0));
    return Math.min(1 / (control.rate() * control.rate()), Math.max(2, error / (1 - error)));
  }

  /** The half's error is published only while a decision needs it. */
  private float[] validate(float[] model, Dataset rows, boolean isSizing) {
    double error = mean(trainer.errors(model, false, rows, ValidationSums.CAP));
    CappedError capped = new CappedError(run.architecture(), run.loss(), ValidationSums.CAP);
    return ValidationSums.upload(
        error,
        isSizing ? mean(trainer.errors(model, true, rows, ValidationSums.CAP)) : error,
        mean(capped.ofGuessing(run.dataSpec().shares(), run.classWeights(), rows)));
  }

  private static double mean(double[] errors) {
    return Arrays.stream(errors).average().orElseThrow();
  }

  /** In a private run they are secret, for the same reason as in {@link LocalWork}. */
  private int[] samples(int round) {
    long seed = run.isPrivate() ? SECRET.nextLong() : run.definition().getSeed();
    return new BatchSequence(train.size(), seed, agentId)
        .indices(round, training.getLocalSteps(), training.getBatchSize());
  }
}
