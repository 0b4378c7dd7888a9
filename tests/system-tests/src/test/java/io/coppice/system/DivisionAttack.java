package io.coppice.system;

import io.coppice.common.model.ParameterTensor;
import io.coppice.data.Dataset;
import io.coppice.protocol.LogTensors;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.UpdateShard;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Finds training images in an update. In the first linear layer, the gradient of a neuron's weights
 * is the gradient of its bias times the input. If most of it comes from one image, a division gives
 * that image.
 */
final class DivisionAttack {

  /** Two images with this correlation look the same to people. */
  private static final double SAME = 0.97;

  private DivisionAttack() {}

  /** An agent's update, which anybody can read in the log. The run has no pruned weights yet. */
  static float[] update(RunLog log, String agent, int round) {
    float[] update = new float[log.run().layout().size()];
    List<UpdateShard> shards =
        log.updates().stream()
            .filter(u -> u.getAgentId().equals(agent) && u.getRound() == round)
            .filter(u -> u.getKind() == ShardKind.DELTA)
            .sorted(Comparator.comparingInt(UpdateShard::getShard))
            .toList();
    for (UpdateShard shard : shards) {
      LogTensors.encoding(shard.getEncoding())
          .decode(
              shard.getValues(),
              update,
              log.run().shards().from(shard.getShard()),
              shard.getValueCount());
    }
    return update;
  }

  /** Counts the images that an update reveals. */
  static long imagesIn(float[] update, TrainingPlan run, Dataset images) {
    ParameterTensor weight = run.layout().tensors().get(0);
    ParameterTensor bias = run.layout().tensors().get(1);
    int pixels = weight.size() / bias.size();
    return IntStream.range(0, images.size())
        .filter(
            image -> {
              float[] wanted = new float[pixels];
              images.copySample(image, wanted, 0);
              return IntStream.range(0, bias.size())
                  .filter(neuron -> update[bias.offset() + neuron] != 0)
                  .anyMatch(
                      neuron -> {
                        float[] found = new float[pixels];
                        for (int i = 0; i < pixels; i++) {
                          found[i] =
                              update[weight.offset() + neuron * pixels + i]
                                  / update[bias.offset() + neuron];
                        }
                        return correlation(found, wanted) > SAME;
                      });
            })
        .count();
  }

  private static double correlation(float[] x, float[] y) {
    double meanX = mean(x);
    double meanY = mean(y);
    double xy = 0;
    double xx = 0;
    double yy = 0;
    for (int i = 0; i < x.length; i++) {
      xy += (x[i] - meanX) * (y[i] - meanY);
      xx += (x[i] - meanX) * (x[i] - meanX);
      yy += (y[i] - meanY) * (y[i] - meanY);
    }
    return xy / Math.sqrt(xx * yy);
  }

  private static double mean(float[] values) {
    double sum = 0;
    for (float value : values) {
      sum += value;
    }
    return sum / values.length;
  }
}
