package io.coppice.learning.training;

import io.coppice.common.Numbers;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.ReferenceNetwork;

/** Local training in double precision, exactly as the algorithm is described. */
final class ReferenceTrainer {

  /** The parameters after the last step, and the sum of the gradients of all steps. */
  @SuppressWarnings("ArrayRecordComponent")
  record Outcome(double[] parameters, double[] gradientSum) {}

  private ReferenceTrainer() {}

  /** 1 for every active parameter and 0 for every pruned one, in layout order. */
  static float[] factors(Mask mask) {
    return new Weights(mask, Numbers.floats(mask.activeParameters(), _ -> 1)).dense();
  }

  static Outcome train(
      Architecture architecture,
      Loss loss,
      Dataset data,
      int[] indices,
      int steps,
      float[] model,
      float[] factors,
      double learningRate) {
    int batch = indices.length / steps;
    double[] w = new double[model.length];
    for (int i = 0; i < w.length; i++) {
      w[i] = model[i] * factors[i];
    }
    double[] sum = new double[w.length];
    for (int s = 0; s < steps; s++) {
      double[] images = new double[batch * data.sampleSize()];
      float[] labels = new float[batch];
      float[] image = new float[data.sampleSize()];
      for (int b = 0; b < batch; b++) {
        data.copySample(indices[s * batch + b], image, 0);
        for (int k = 0; k < image.length; k++) {
          images[b * image.length + k] = image[k];
        }
        labels[b] = data.targetValue(indices[s * batch + b]);
      }
      ReferenceNetwork network = new ReferenceNetwork(architecture.stack(), w);
      double[] exact = network.forward(images);
      float[] logits = new float[exact.length];
      for (int k = 0; k < logits.length; k++) {
        logits[k] = (float) exact[k];
      }
      float[] rounded = new float[logits.length];
      loss.gradient(logits, labels, batch, architecture.classes(), rounded);
      double[] logitGradient = new double[rounded.length];
      for (int k = 0; k < rounded.length; k++) {
        int sample = indices[s * batch + k / architecture.classes()];
        logitGradient[k] = data.weight(sample) * rounded[k];
      }
      double[] gradient = network.backward(logitGradient);
      double[] current = network.parameters();
      for (int i = 0; i < w.length; i++) {
        sum[i] += gradient[i];
        w[i] = (current[i] - learningRate * gradient[i]) * factors[i];
      }
    }
    return new Outcome(w, sum);
  }
}
