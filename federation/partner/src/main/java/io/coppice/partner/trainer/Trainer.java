package io.coppice.partner.trainer;

import io.coppice.schemas.TrainingRun;
import java.util.Arrays;
import java.util.BitSet;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Optional;

/**
 * Connects your own network, samples and training code to federated training. The partner (your
 * {@code PartnerNode}) decides which runs it joins and which samples they use. It also masks the
 * updates for secure aggregation, and tracks the privacy budget.
 *
 * <p>Parameters and gradients are flat vectors: the run's tensors in order, each row-major. Samples
 * are numbered from 0, and each counts as one person in privacy guarantees. Calls come from
 * different threads, but never two at once. Rounds of different runs may interleave, so keep no
 * state between rounds. After an exception, the partner no longer trains in that run.
 */
public interface Trainer {

  /**
   * Checks that a run fits your network. It is called before this partner's first round in the run,
   * and again after restarts.
   *
   * @param run the run's definition; {@code getModel().getTensors()} has the names and shapes of
   *     its parameters
   * @throws IllegalArgumentException if the network does not fit. The run's operator sees the
   *     refusal, so it must not depend on the values of samples
   */
  void prepare(TrainingRun run);

  /**
   * Whether {@link #train} chooses its own batches and optimiser. The owner must then agree to lose
   * some protections, and the partner refuses runs with differential privacy. By default, it does
   * not.
   */
  default boolean hasOwnLoop() {
    return false;
  }

  /**
   * The names of the tensors that are sent, but are neither trained weights nor statistics of batch
   * normalisation. They could hold samples, so the owner is asked about them. By default, there are
   * none.
   */
  default List<String> buffers() {
    return List.of();
  }

  /** The number of samples now; at least 1. */
  int sampleCount();

  /**
   * A hash of each sample's content that stays the same across restarts. It is called before each
   * round of a run with secure aggregation, but without differential privacy.
   *
   * @return the hashes, or empty if you cannot provide stable ones. In that case, always change at
   *     least 50 samples at once, because comparing summed updates could otherwise reveal one
   */
  Optional<long[]> sampleHashes();

  /**
   * Leaves out samples that the summed updates could reveal without differential privacy, such as
   * those of a very rare class.
   *
   * @param cohort the indices of the samples that the run may use
   * @return the subset from which batches are drawn; by default, all of them
   */
  default int[] usable(String runId, int[] cohort) {
    return cohort;
  }

  /**
   * Takes one step of plain SGD for each batch. Pruned parameters must stay zero.
   *
   * @return the update, whose vectors are as long as {@link Round#parameters}
   * @throws ConcurrentModificationException if a sample no longer has the hash that {@link
   *     #sampleHashes} returned; the round then starts again
   */
  Update train(Round round);

  /**
   * Replaces {@link #train} under differential privacy, where each batch has one sample. By
   * default, it calls that method for each sample. A sample that fails adds nothing.
   *
   * @param sensitivity the fixed-point scale: the L2 norm that a gradient of norm 1 has once it is
   *     encoded as integers
   * @return the negated sum of the per-sample gradients, with zeros for pruned parameters. Each
   *     gradient is first clipped to norm 1, multiplied by the sensitivity and rounded towards zero
   */
  default long[] clippedSum(Round round, double sensitivity) {
    return TrainerWork.clipEachSample(this, round, sensitivity);
  }

  /**
   * The inputs for one round of local training. Do not change its arrays.
   *
   * @param number the round's number, counted from 0
   * @param parameters the parameters to start from; pruned ones are zero
   * @param pruned the indices of the pruned parameters
   * @param batches the sample indices of each step, [steps][batch size]
   * @param classWeights each class's weight in the loss; empty if the loss is unweighted
   * @param needsGradients whether the update must have gradients
   */
  @SuppressWarnings("ArrayRecordComponent") // instances are never compared
  record Round(
      String runId,
      int number,
      float[] parameters,
      BitSet pruned,
      int[][] batches,
      double learningRate,
      List<Double> classWeights,
      boolean needsGradients) {
    /** Returns a new vector with 1 for each active parameter, and 0 for each pruned one. */
    public float[] mask() {
      float[] mask = new float[parameters.length];
      Arrays.fill(mask, 1);
      pruned.stream().forEach(i -> mask[i] = 0);
      return mask;
    }
  }

  /**
   * The result of a round.
   *
   * @param delta the parameters after the steps minus those before
   * @param gradients the gradients summed over the steps, including those of pruned parameters; may
   *     be empty unless {@link Round#needsGradients} is set
   * @param loss the mean loss over the steps; only runs without secure aggregation publish it. It
   *     also helps to notice another partner's accident
   */
  @SuppressWarnings("ArrayRecordComponent") // instances are never compared
  record Update(float[] delta, float[] gradients, double loss) {}
}
