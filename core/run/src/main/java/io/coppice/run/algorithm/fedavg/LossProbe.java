package io.coppice.run.algorithm.fedavg;

import io.coppice.data.Dataset;
import io.coppice.engine.model.Mask;
import io.coppice.learning.training.Evaluator;
import io.coppice.pruning.MagnitudePruning;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.schemas.ProbeLosses;
import java.util.Arrays;
import java.util.Optional;

/**
 * Computes losses for policies that adapt the density to them: of the model before the last round,
 * of the current one, and of the current one with fewer weights. Only the losses leave the device.
 */
final class LossProbe implements AutoCloseable {

  /**
   * The first samples of the round. PruneFL's authors pool as many from each client for their
   * online baseline.
   */
  private static final int SAMPLES = 5;

  private final RunDefinition run;
  private final Dataset data;
  private final Evaluator evaluator;

  /** The last folded round, and what it started from; null before the first. */
  private int round;

  private float[] before;
  private Mask mask;

  LossProbe(RunDefinition run, Dataset data) {
    this.run = run;
    this.data = data;
    this.evaluator = new Evaluator(run.architecture(), run.loss(), SAMPLES);
  }

  void folded(int round, float[] before, Mask mask) {
    this.round = round;
    this.before = before;
    this.mask = mask;
  }

  /**
   * Computes the losses.
   *
   * @param model the round starts from it
   * @param density of every layer of the smaller model, in (0, 1]
   * @param samples indices of the round's samples
   * @return empty if the model of the round before is not known
   */
  Optional<ProbeLosses> losses(RunModel model, double density, int[] samples) {
    if (before == null || round != model.round()) {
      return Optional.empty();
    }
    Dataset tried = data.subset(Arrays.copyOf(samples, Math.min(SAMPLES, samples.length)));
    Mask smaller = MagnitudePruning.toDensity(run.layout(), model.parameters(), density);
    return Optional.of(
        ProbeLosses.newBuilder()
            .setSamples(tried.size())
            .setPrevious(evaluator.evaluate(before, mask, tried).meanLoss())
            .setCurrent(evaluator.evaluate(model.parameters(), model.mask(), tried).meanLoss())
            .setSmaller(evaluator.evaluate(model.parameters(), smaller, tried).meanLoss())
            .build());
  }

  @Override
  public void close() {
    evaluator.close();
  }
}
