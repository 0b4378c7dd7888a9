package io.coppice.learning.training;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.data.DataKind;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import java.util.Random;

/**
 * Trains on one partner's data, for as long as held-out samples show a gain. Not thread-safe.
 *
 * @param maxNorm gradients are clipped to this Euclidean norm; 0 turns that off
 * @param start all parameters, in layout order
 * @param pause called between steps; it may wait for more urgent work
 */
/*
 * It tries ever longer trainings, each with a learning rate that falls to 0. The weight decay is
 * stronger with fewer samples.
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record SoloTrainer(
    Architecture network, Loss loss, double maxNorm, Mask mask, float[] start, Runnable pause) {

  private static final int BATCH = 20;

  /** Steps between two changes of the learning rate. */
  private static final int STEPS = 25;

  private static final int SHORTEST = 2 * STEPS;

  /** The longest training, in steps. Images get fewer, because their steps take much longer. */
  private static final int MAX_STEPS = 12_800;

  private static final int MAX_STEPS_ON_IMAGES = 3_200;

  /** Limits the passes over the data. But 800 steps are always allowed, however few the samples. */
  private static final int MAX_EPOCHS = 150;

  /**
   * The length and the learning rate of one training.
   *
   * @param rate the learning rate of the first step
   */
  public record Plan(int steps, double rate) {}

  /**
   * A plan and its result.
   *
   * @param loss mean on the held-out samples; infinite if the training has diverged
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Trial(Plan plan, float[] model, double loss) {}

  /**
   * The training with the lowest loss on held-out samples.
   *
   * @param rate the largest learning rate to try
   */
  public Trial search(Dataset train, Dataset heldOut, double rate) {
    Trial best = trial(new Plan(SHORTEST, rate), train, heldOut);
    int longest =
        Math.clamp(
            (long) MAX_EPOCHS * train.size() / BATCH,
            16 * SHORTEST,
            train.kind() == DataKind.IMAGES ? MAX_STEPS_ON_IMAGES : MAX_STEPS);
    Trial last = best;
    // Stops only after two lengths without a gain, because one may be chance, or a slow start.
    for (int steps = 4 * SHORTEST;
        steps <= Math.min(longest, 16 * best.plan().steps());
        steps *= 4) {
      last = trial(new Plan(steps, last.plan().rate()), train, heldOut);
      best = last.loss() < best.loss() ? last : best;
    }
    return best;
  }

  /** Trains by a plan. If that diverges, it tries again with a quarter of the learning rate. */
  private Trial trial(Plan plan, Dataset train, Dataset heldOut) {
    float[] model = train(plan, train);
    double found = loss(model, heldOut);
    return Double.isFinite(found) || plan.rate() < 1e-4
        ? new Trial(plan, model, found)
        : trial(new Plan(plan.steps(), plan.rate() / 4), train, heldOut);
  }

  /** The mean loss of a model; infinite instead of NaN. */
  private double loss(float[] model, Dataset samples) {
    Evaluator evaluator = new Evaluator(network, loss);
    double found = evaluator.evaluate(model, mask, samples).meanLoss();
    return Double.isNaN(found) ? Double.POSITIVE_INFINITY : found;
  }

  /**
   * Repeats a trial's plan on all samples, and returns the parameters. If that more than doubles
   * the loss, it returns the trial's own.
   */
  public float[] finish(Trial trial, Dataset all) {
    float[] model = train(trial.plan(), all);
    return loss(model, all) <= 2 * loss(trial.model(), all) ? model : trial.model();
  }

  private float[] train(Plan plan, Dataset samples) {
    LocalTrainer trainer = new LocalTrainer(network, loss, BATCH, maxNorm);
    Dataset cached = samples.cached();
    Random random = new Random(0);
    float[] model = start.clone();
    for (int done = 0; done < plan.steps(); done += STEPS) {
      pause.run();
      double rate = plan.rate() * (plan.steps() - done) / plan.steps();
      int[] batches = random.ints(STEPS * BATCH, 0, samples.size()).toArray();
      mask.scatterAdd(
          trainer.train(cached, batches, STEPS, model, mask, rate, null).activeDelta(), model);
      double share = Math.min(0.1, STEPS * rate * WeightDecay.ofSamples(samples.size()));
      pull(model, (float) (share * WeightDecay.ofClasses(network.classes())));
    }
    return model;
  }

  private void pull(float[] model, float share) {
    for (ParameterTensor weights : network.layout().prunable()) {
      for (int i = weights.offset(); i < weights.end(); i++) {
        model[i] -= share * model[i];
      }
    }
  }
}
