package io.coppice.data;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.random.SplitMix64;

/**
 * The endless order in which an agent uses its samples: one permutation of all samples after
 * another. A training round takes the next {@code steps x batchSize} samples. So an epoch may end
 * within a batch, and an agent with few samples may use some twice in a round, as in the code of
 * PruneFL's authors.
 *
 * <p>There is no state: after a restart an agent gets the same batches. Epoch e is {@link
 * SplitMix64#permutation} with {@code SplitMix64.seed(seed, SplitMix64.seed(agent), e)}.
 */
public final class BatchSequence {

  private final int samples;
  private final long seed;
  private final long agent;

  /**
   * Creates the batch order of one agent, which is a training client.
   *
   * @param samples number of the agent's samples, at least 1
   * @param seed the run's seed
   * @param agent the agent's name
   * @throws IllegalArgumentException if there are no samples
   */
  public BatchSequence(int samples, long seed, String agent) {
    checkArgument(samples >= 1, "Agent %s has no samples; it needs at least 1 to train.", agent);
    this.samples = samples;
    this.seed = seed;
    this.agent = SplitMix64.seed(agent);
  }

  /**
   * The samples of a round, batch after batch.
   *
   * @param round the round's number, from 0; all rounds must use the same number of samples
   * @return {@code steps x batchSize} indices in [0, samples)
   */
  public int[] indices(int round, int steps, int batchSize) {
    int[] indices = new int[Math.multiplyExact(steps, batchSize)];
    long position = (long) round * indices.length;
    for (int filled = 0; filled < indices.length; ) {
      int[] epoch = epoch((position + filled) / samples);
      int start = (int) ((position + filled) % samples);
      int count = Math.min(samples - start, indices.length - filled);
      System.arraycopy(epoch, start, indices, filled, count);
      filled += count;
    }
    return indices;
  }

  private int[] epoch(long number) {
    return new SplitMix64(SplitMix64.seed(seed, agent, number)).permutation(samples);
  }
}
