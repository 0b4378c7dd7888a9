package io.coppice.engine.kernels;

/**
 * The active weights (filter taps) of a convolution, as compressed sparse rows with one row per
 * output map. In place of a column index, each weight has its offset into the padded input. Within
 * a map, the weights are ordered by input channel.
 *
 * <p>They are cut into blocks of input channels, so that a block's input stays in the L1 cache
 * while all maps use it.
 */
public final class Taps {

  /**
   * The least average number of weights per map and block. With fewer, loading and storing the sums
   * would dominate.
   */
  private static final int WEIGHTS_A_BLOCK = 24;

  /** The number of input channels of which a few rows fit into the L1 cache. */
  private static final int CHANNELS_A_BLOCK = 8;

  private final int maps;
  private final int blocks;
  private final int[] blockStarts;
  private final int[] offsets;
  private final float[] values;

  /**
   * @param starts index of every map's first weight, and at the end the number of weights
   * @param channels the input channel of each weight, ascending within a map
   * @param offsets the weights' offsets into the input
   */
  public Taps(int[] starts, int[] channels, int[] offsets, int inputChannels) {
    this.maps = starts.length - 1;
    this.offsets = offsets;
    this.values = new float[offsets.length];
    int perMap = offsets.length / Math.max(1, maps);
    this.blocks =
        Math.clamp(perMap / WEIGHTS_A_BLOCK, 1, Math.ceilDiv(inputChannels, CHANNELS_A_BLOCK));
    int channelsABlock = Math.ceilDiv(inputChannels, blocks);
    this.blockStarts = new int[maps * blocks + 1];
    for (int map = 0; map < maps; map++) {
      int k = starts[map];
      for (int block = 0; block < blocks; block++) {
        blockStarts[map * blocks + block] = k;
        while (k < starts[map + 1] && channels[k] < (block + 1) * channelsABlock) {
          k++;
        }
      }
    }
    blockStarts[maps * blocks] = offsets.length;
  }

  /** The active weights' values, to be read and changed in place. */
  public float[] values() {
    return values;
  }

  public int maps() {
    return maps;
  }

  int blocks() {
    return blocks;
  }

  int[] offsets() {
    return offsets;
  }

  /** Index of the first weight of a map. */
  int start(int map) {
    return blockStarts[map * blocks];
  }

  /** Index after the last weight of a map. */
  int end(int map) {
    return blockStarts[(map + 1) * blocks];
  }

  /** Index of the first weight of a map in a block of input channels. */
  int start(int map, int block) {
    return blockStarts[map * blocks + block];
  }

  /** Index after the last weight of a map in a block of input channels. */
  int end(int map, int block) {
    return blockStarts[map * blocks + block + 1];
  }
}
