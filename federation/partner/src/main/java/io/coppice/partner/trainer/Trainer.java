package io.coppice.partner.trainer;

import io.coppice.schemas.TrainingRun;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Optional;

/**
 * A network and its samples that you compute yourself. The partner decides which runs it joins and
 * which samples they use. It also masks the updates for secure aggregation, and counts the privacy
 * budget.
 *
 * <p>A vector has one value per parameter: the run's tensors in order, each row-major. Samples are
 * numbered from 0, and each counts as one person. Calls come from different threads, but never two
 * at once. Runs take turns, so keep no state between rounds. After an exception, the partner no
 * longer trains in that run.
 */
public interface Trainer {

  /**
   * Is called before a run's first round here, and again after restarts.
   *
   * @param run {@code getModel().getTensors()} has the names and shapes of its parameters
   * @throws IllegalArgumentException if the network does not fit. The operator sees that you stay
   *     away, so this must not depend on the values of samples
   */
  void prepare(TrainingRun run);

  /** The number of samples now; at least 1. */
  int sampleCount();

  /**
   * A hash of each sample's content that stays the same across restarts. It is asked before each
   * round of a private run without differential privacy.
   *
   * @return empty if samples cannot be recognised. Then you must change at least 50 of them at
   *     once, or the difference of two sums could show one
   */
  Optional<long[]> sampleHashes();

  /**
   * Leaves out samples that the summed updates could reveal without differential privacy, such as
   * those of a very rare class.
   *
   * @param cohort the samples that the run may use
   * @return those from which batches are drawn; by default, all
   */
  default int[] usable(String runId, int[] cohort) {
    return cohort;
  }

  /**
   * Takes one step of plain SGD for each batch. Pruned parameters must stay zero.
   *
   * @return vectors as long as {@link Round#parameters}
   * @throws ConcurrentModificationException if a sample no longer has the hash that you gave; the
   *     round then starts again
   */
  Update train(Round round);

  /**
   * Replaces {@link #train} under differential privacy, where each batch has one sample. By
   * default, it calls that method for each sample. A sample that fails adds nothing.
   *
   * @param sensitivity the fixed-point value of an L2 norm of 1
   * @return minus the sum of the masked gradients. Each is first clipped to norm 1, multiplied by
   *     the sensitivity and rounded towards zero
   */
  default long[] clippedSum(Round round, double sensitivity) {
    return TrainerWork.clipEachSample(this, round, sensitivity);
  }

  /**
   * What a round asks for. Do not change its arrays.
   *
   * @param number from 0
   * @param parameters to start from; pruned ones are zero
   * @param mask 1 for each active parameter, 0 for each pruned one
   * @param batches the samples of each step, [steps][batch size]
   * @param classWeights how much a sample of each class counts; empty if all count once
   * @param needsGradients whether the update must have gradients
   */
  @SuppressWarnings("ArrayRecordComponent") // the vectors of a model: handed over, never compared
  record Round(
      String runId,
      int number,
      float[] parameters,
      float[] mask,
      int[][] batches,
      double learningRate,
      List<Double> classWeights,
      boolean needsGradients) {}

  /**
   * The result of a round.
   *
   * @param delta the parameters after the steps minus those before
   * @param gradients summed over the steps, also of pruned parameters; may be empty unless the
   *     round needs them
   * @param loss the mean over the steps; only runs without secure aggregation publish it
   */
  @SuppressWarnings("ArrayRecordComponent") // the vectors of a model: handed over, never compared
  record Update(float[] delta, float[] gradients, double loss) {}
}
