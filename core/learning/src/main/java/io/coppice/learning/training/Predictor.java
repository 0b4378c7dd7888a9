package io.coppice.learning.training;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * Computes a trained model's predictions, batch by batch. Reading and computing are separate, so
 * that each can be timed. Not thread-safe.
 */
public final class Predictor {

  private final Architecture architecture;
  private final Loss loss;
  private final Network network;
  private final float[] images;
  private final float[] logits;
  private int samples;
  private List<Double> offsets = List.of();

  /** Null unless the network is {@link #blended}. */
  private Blend blend;

  /** Null unless the blend has a network of its own. */
  private Predictor own;

  /**
   * @param loss what the model was trained with, which also turns its logits into probabilities
   * @param batch images per batch, at least 1
   * @throws IllegalArgumentException if the model does not fit the network
   */
  public Predictor(Architecture architecture, Loss loss, Weights model, int batch) {
    this.architecture = architecture;
    this.loss = loss;
    // A single prediction should not wait for ND4J to load.
    KernelPolicy policy = batch == 1 ? KernelPolicy.DEFAULT : KernelPolicy.of(architecture.stack());
    this.network = Network.forInference(architecture.stack(), batch, policy);
    this.images = new float[Math.multiplyExact(batch, architecture.stack().input().size())];
    this.logits = new float[batch * architecture.classes()];
    network.load(model);
  }

  /**
   * Makes this predictor undo class weights in probabilities and predicted classes, by subtracting
   * these {@link Loss#offsets} from the logits.
   */
  public Predictor calibrated(List<Double> byClass) {
    offsets = byClass;
    return this;
  }

  /**
   * Makes this predictor use a blend, with its own network as the common model. Returns this
   * predictor.
   */
  public Predictor blended(Blend members) {
    blend = members;
    Architecture layers = Blend.architecture(architecture);

    own =
        members
            .network()
            .map(
                weights ->
                    new Predictor(layers, loss, Weights.full(layers.layout(), weights), batch()))
            .orElse(null);
    return this;
  }

  public int batch() {
    return network.batch();
  }

  public int classes() {
    return architecture.classes();
  }

  /**
   * Reads images as the next batch.
   *
   * @param from index of the first one
   * @param count at least 1 and at most a batch
   * @throws IllegalArgumentException if the images do not fit the network
   * @throws IndexOutOfBoundsException if there are not so many images
   */
  public void read(Dataset data, int from, int count) {
    LabelledBatch.checkFits(data, architecture);
    for (int i = 0; i < count; i++) {
      data.copySample(from + i, images, i * data.sampleSize());
    }
    samples = count;
  }

  /**
   * Reads one image.
   *
   * @param values in the order channel, row, column
   * @throws IllegalArgumentException if there are not as many as the network takes
   */
  public void read(float[] values) {
    int wanted = architecture.stack().input().size();
    checkArgument(
        values.length == wanted, "The network takes %d values, not %d.", wanted, values.length);
    System.arraycopy(values, 0, images, 0, wanted);
    samples = 1;
  }

  /** Computes the logits of the images that were read. */
  public void compute() {
    network.infer(images, logits);
    if (blend != null) {
      blend();
    }
  }

  /**
   * Replaces the logits by the blend's. It adds the class weights' offsets back in, because readers
   * of the logits subtract them.
   */
  private void blend() {
    float[] ofOwn = own == null ? new float[logits.length] : own.logits;
    if (own != null) {
      own.network.infer(images, ofOwn);
    }
    int inputs = architecture.stack().input().size();
    for (int sample = 0; sample < samples; sample++) {
      float[] blended =
          blend.of(
              Arrays.copyOfRange(images, sample * inputs, (sample + 1) * inputs),
              Arrays.copyOfRange(ofOwn, at(sample), at(sample) + classes()),
              corrected(sample));
      for (int c = 0; c < blended.length; c++) {
        logits[at(sample) + c] = blended[c] + (offsets.isEmpty() ? 0 : offsets.get(c).floatValue());
      }
    }
  }

  /**
   * Computes all samples of a data set.
   *
   * @return {@code [samples, classes]}: logits without the offsets, or scaled numbers
   */
  public float[] outputs(Dataset data) {
    float[] outputs = new float[data.size() * classes()];
    for (int from = 0; from < data.size(); from += batch()) {
      read(data, from, Math.min(batch(), data.size() - from));
      compute();
      System.arraycopy(logits, 0, outputs, from * classes(), samples * classes());
    }
    LabelledBatch.subtract(offsets, outputs);
    return outputs;
  }

  /**
   * A raw output, not corrected for class weights.
   *
   * @param sample index in the batch
   */
  public float logit(int sample, int label) {
    return logits[at(sample) + label];
  }

  /** The input of the last layer with parameters, as {@code [batch, features]}. */
  public float[] features() {
    return network.input(architecture.stack().parameterised().getLast().layer().name());
  }

  /** The most probable class. On ties the first. */
  public int predicted(int sample) {
    return LabelledBatch.highest(corrected(sample), 0, classes());
  }

  /**
   * The class with the highest raw logit. Unlike {@link #predicted}, it keeps the class weights'
   * preference for rare classes.
   */
  public int favoured(int sample) {
    return LabelledBatch.highest(logits, at(sample), architecture.classes());
  }

  /** The probability of a class ({@link Loss#probability}), in [0, 1]. */
  public double probability(int sample, int label) {
    return loss.probability(corrected(sample), 0, classes(), label);
  }

  /** The {@link #probability} of each class. */
  public double[] probabilities(int sample) {
    float[] own = corrected(sample);
    double[] probabilities = new double[own.length];
    for (int label = 0; label < own.length; label++) {
      probabilities[label] = loss.probability(own, 0, own.length, label);
    }
    return probabilities;
  }

  private float[] corrected(int sample) {
    float[] own = Arrays.copyOfRange(logits, at(sample), at(sample) + classes());
    LabelledBatch.subtract(offsets, own);
    return own;
  }

  private int at(int sample) {
    Objects.checkIndex(sample, samples);
    return sample * architecture.classes();
  }
}
