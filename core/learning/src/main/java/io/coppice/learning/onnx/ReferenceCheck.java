package io.coppice.learning.onnx;

import io.coppice.common.Numbers;
import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.array.NumpyArrays;
import io.coppice.engine.Collect;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import java.nio.file.Path;
import java.util.Map;
import java.util.OptionalDouble;

/**
 * Compares Coppice with the framework that a network comes from. The reference is an {@code .npz}
 * file with these arrays (docs/models.md):
 *
 * <pre>
 * inputs         [samples, ...]       one batch
 * logits         [samples, outputs]   what the ONNX file computes for it
 * train_inputs   [steps, batch, ...]  batches to train on
 * train_labels   [steps, batch]
 * losses         [steps]              cross-entropy of each batch in training
 * after/NAME                          each parameter after these steps of SGD
 * </pre>
 *
 * @param outputs largest difference of an output, by the largest output
 * @param losses largest difference of a loss; empty without a reference for training
 * @param parameters largest difference of a parameter after training, by the largest of its tensor
 *     or 1; empty as {@code losses}
 */
public record ReferenceCheck(double outputs, OptionalDouble losses, OptionalDouble parameters) {

  private static final float LEARNING_RATE = 0.05f;
  private static final double MAX_FOR_OUTPUTS = 1e-4;
  private static final double MAX_AFTER_TRAINING = 1e-3;

  /** Whether all differences are small enough to be rounding errors. */
  public boolean agrees() {
    return outputs <= MAX_FOR_OUTPUTS
        && losses.orElse(0) <= MAX_AFTER_TRAINING
        && parameters.orElse(0) <= MAX_AFTER_TRAINING;
  }

  /**
   * Repeats the reference's computations and compares the results.
   *
   * @throws DataFormatException if a file cannot be read, or the files do not match
   */
  public static ReferenceCheck of(Path onnx, Path reference) {
    OnnxNetwork network = OnnxNetwork.read(onnx);
    NumpyArrays arrays = NumpyArrays.in(reference);
    float[] parameters = network.parameters();
    double outputs = outputs(network, parameters, arrays);
    if (!arrays.names().contains("losses")) {
      return new ReferenceCheck(outputs, OptionalDouble.empty(), OptionalDouble.empty());
    }
    double losses = train(network, parameters, arrays);
    return new ReferenceCheck(
        outputs,
        OptionalDouble.of(losses),
        OptionalDouble.of(parameters(network, parameters, arrays)));
  }

  private static double[] find(NumpyArrays arrays, String name, long size) {
    double[] values = arrays.read(name).numbers();
    if (values.length != size) {
      throw new DataFormatException(
          "%s: the array %s has %d values where %d belong.",
          arrays.where(), name, values.length, size);
    }
    return values;
  }

  private static float[] floats(double[] values, int from, int length) {
    return Numbers.floats(length, i -> values[from + i]);
  }

  private static double outputs(OnnxNetwork network, float[] parameters, NumpyArrays arrays) {
    LayerStack stack = network.stack();
    int samples = arrays.read("inputs").numbers().length / stack.input().size();
    double[] inputs = find(arrays, "inputs", (long) samples * stack.input().size());
    float[] logits = new float[samples * stack.output().size()];
    Network engine = Network.forInference(stack, samples, KernelPolicy.of(stack));
    engine.load(Weights.full(stack.layout(), parameters));
    engine.infer(floats(inputs, 0, inputs.length), logits);
    float[] results = network.results(logits);
    double[] expected = find(arrays, "logits", results.length);
    return difference(results, expected, 0);
  }

  /**
   * The largest absolute difference, divided by the largest absolute expected value, or by {@code
   * least} if that is larger.
   */
  private static double difference(float[] actual, double[] expected, double least) {
    double distance = 0;
    double largest = least;
    for (int i = 0; i < actual.length; i++) {
      // A NaN counts as an infinite difference.
      double own = Math.abs(actual[i] - expected[i]);
      distance = Double.isNaN(own) ? Double.POSITIVE_INFINITY : Math.max(distance, own);
      largest = Math.max(largest, Math.abs(expected[i]));
    }
    return distance == 0 ? 0 : distance / largest;
  }

  /**
   * Repeats the reference's SGD steps on {@code parameters} in place, and returns the largest
   * difference of a loss.
   */
  private static double train(OnnxNetwork network, float[] parameters, NumpyArrays arrays) {
    LayerStack stack = network.stack();
    Loss loss = network.loss(Loss.SOFTMAX_CROSS_ENTROPY);
    double[] expected = arrays.read("losses").numbers();
    double[] labels = arrays.read("train_labels").numbers();
    int steps = expected.length;
    int batch = labels.length / Math.max(1, steps);
    int inputs = batch * stack.input().size();
    double[] images = find(arrays, "train_inputs", (long) steps * inputs);
    int classes = stack.output().size();
    float[] logits = new float[batch * classes];
    float[] gradient = new float[logits.length];
    float[] losses = new float[steps];
    Network engine = Network.forTraining(stack, batch, KernelPolicy.of(stack));
    engine.load(Weights.full(stack.layout(), parameters));
    for (int step = 0; step < steps; step++) {
      float[] classesOfBatch = floats(labels, step * batch, batch);
      engine.forward(floats(images, step * inputs, inputs), logits);
      losses[step] = (float) (loss.sum(logits, classesOfBatch, batch, classes) / batch);
      loss.gradient(logits, classesOfBatch, batch, classes, gradient);
      engine.train(gradient, LEARNING_RATE, Collect.NOTHING);
    }
    engine.store(Weights.full(stack.layout(), parameters));
    return difference(losses, expected, 1);
  }

  private static double parameters(OnnxNetwork network, float[] parameters, NumpyArrays arrays) {
    double worst = 0;
    Weights trained = Weights.full(network.stack().layout(), parameters);
    for (Map.Entry<String, PackedWeights.Content> tensor : network.contents(trained).entrySet()) {
      float[] actual = tensor.getValue().inFile(tensor.getValue().values()).values();
      double[] expected = find(arrays, "after/" + tensor.getKey(), actual.length);
      worst = Math.max(worst, difference(actual, expected, 1));
    }
    return worst;
  }
}
