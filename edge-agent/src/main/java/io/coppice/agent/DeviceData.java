package io.coppice.agent;

import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.data.partition.HoldOut;
import io.coppice.data.partition.Partitioner;
import io.coppice.data.partition.Partitioners;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.run.AgentData;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The options for the device's data, and the data that they name. */
final class DeviceData {

  @Option(names = "--data", paramLabel = "PATH", defaultValue = "data")
  private Path data;

  @Option(names = "--hold-out", paramLabel = "FRACTION", defaultValue = "0")
  private double holdOut;

  @Option(names = "--partition", paramLabel = "HOW")
  private String partition;

  @Option(names = "--partition-index", paramLabel = "N", defaultValue = "0")
  private int index;

  @Option(names = "--partition-count", paramLabel = "N", defaultValue = "1")
  private int count;

  @Option(names = "--partition-seed", paramLabel = "N", defaultValue = "0")
  private long seed;

  Path path() {
    return data;
  }

  int partitionCount() {
    return count;
  }

  /**
   * Reads the data, takes the agent's part, and sets aside the hold-out.
   *
   * @param slot the number of the agent's slot, if it has one
   * @throws UserError if an option is wrong
   */
  AgentData read(Optional<Integer> slot) {
    if (!(holdOut >= 0 && holdOut < 1)) {
      throw UserError.badInput("--hold-out is " + holdOut + "; it must be at least 0 and below 1.");
    }
    int part = slot.orElse(index);
    Dataset all = UserError.reading("--data", () -> Datasets.open(data, Split.TRAIN));
    return holdOut(partition == null ? all : part(all, part), part);
  }

  private Dataset part(Dataset all, int part) {
    if (part < 0 || part >= count) {
      throw UserError.badInput(
          "--partition-index is %d; it must be 0 to %d (--partition-count minus 1).",
          part, count - 1);
    }
    try {
      Partitioner partitioner = Partitioners.parse(partition);
      Dataset prepared = partitioner.prepare(all);
      return prepared.subset(partitioner.split(prepared, count, seed)[part]);
    } catch (IllegalArgumentException e) {
      throw UserError.badInput(e, "--partition: " + e.getMessage());
    }
  }

  /**
   * Splits the samples into training data and hold-out. The split is deterministic, so a restarted
   * agent does not train on its hold-out.
   */
  private AgentData holdOut(Dataset own, int part) {
    int[][] groups = holdOut == 0 ? new int[0][] : own.groups();
    int heldOut = (int) Math.round(holdOut * groups.length);
    if (heldOut == 0) {
      return AgentData.of(own);
    }
    if (heldOut == groups.length) {
      throw UserError.badInput(
          "--hold-out is %s, which leaves none of %d samples to train on.", holdOut, own.size());
    }
    int[] order = new SplitMix64(SplitMix64.seed(seed, part)).permutation(groups.length);
    BitSet chosen =
        HoldOut.latest(own, holdOut)
            .orElseGet(
                () ->
                    Arrays.stream(order)
                        .limit(heldOut)
                        .flatMap(group -> Arrays.stream(groups[group]))
                        .collect(BitSet::new, BitSet::set, BitSet::or));
    return new AgentData(own.where(i -> !chosen.get(i)), Optional.of(own.where(chosen::get)));
  }
}
