package io.coppice.data.partition;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import java.util.Map;

/** A way to divide the samples of a data set among agents. */
@FunctionalInterface
public interface Partitioner {

  /**
   * Divides the samples.
   *
   * @param data the data set, as {@link #prepare} returns it
   * @param agents the number of agents, at least 1
   * @param seed the random seed; it gives the same partition on every machine
   * @return every agent's samples as indices into {@code data}, none of them twice
   * @throws IllegalArgumentException if the samples cannot be divided like this
   * @throws DataFormatException if a partition from a file does not fit the data
   */
  int[][] split(Dataset data, int agents, long seed);

  /**
   * Removes the feature by which the data are partitioned, such as the name of a hospital.
   *
   * @throws DataFormatException if the data cannot be divided like this
   */
  default Dataset prepare(Dataset data) {
    return data;
  }

  /**
   * The samples of each site by its name, in the order of the agents; empty unless a column divides
   * the data.
   */
  default Map<String, int[]> sites(Dataset data) {
    return Map.of();
  }

  /**
   * Returns a partitioner in which a site with fewer people than this joins the next larger one.
   */
  default Partitioner joiningSites(Dataset data, int people) {
    return this;
  }

  /**
   * Returns a partitioner that gives each agent at least this many samples, where sizes are random.
   */
  default Partitioner withAtLeast(int samples) {
    return this;
  }
}
