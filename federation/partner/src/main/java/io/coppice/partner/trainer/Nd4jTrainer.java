package io.coppice.partner.trainer;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.encoding.Encoding;
import io.coppice.common.model.ParameterLayout;
import io.coppice.learning.onnx.WeightsFile;
import io.coppice.run.ImportedNetwork;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.FloatBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.nd4j.linalg.api.buffer.DataType;
import org.nd4j.linalg.api.ndarray.INDArray;
import org.nd4j.linalg.factory.Nd4j;

/**
 * Trains your own network on ND4J's arrays. It needs ND4J and one of its backends on the class
 * path. Runs with class weights are refused.
 */
public final class Nd4jTrainer implements Trainer {

  /** The forward and backward pass. */
  @FunctionalInterface
  public interface Network {
    /**
     * Computes the loss and its gradients for one batch.
     *
     * @param inputs the batch's inputs, of shape [batch size, ...]
     * @param targets the batch's targets, of shape [batch size, ...]
     * @param gradients an empty map to fill with each parameter's gradient, under the parameter's
     *     name and in its shape
     * @return the loss, as a mean over the batch
     */
    double backward(
        Map<String, INDArray> parameters,
        INDArray inputs,
        INDArray targets,
        Map<String, INDArray> gradients);
  }

  private final SortedMap<String, INDArray> initial;
  private final ParameterLayout layout;
  private final Network network;
  private final INDArray inputs;
  private final INDArray targets;
  private final long[] hashes;

  /**
   * Creates a trainer with a float32 copy of the samples.
   *
   * @param initial the parameters by name, such as {@code hidden.weight}; those with at least two
   *     dimensions can be pruned
   * @param inputs all inputs, of shape [samples, ...], scaled to mean 0 and standard deviation 1
   * @param targets all targets, of shape [samples, ...]
   * @throws IllegalArgumentException if inputs and targets differ in their number of samples
   */
  public Nd4jTrainer(
      Map<String, INDArray> initial, Network network, INDArray inputs, INDArray targets) {
    checkArgument(
        inputs.size(0) == targets.size(0),
        "There are %d inputs and %d targets; each sample needs both.",
        inputs.size(0),
        targets.size(0));
    this.initial = new TreeMap<>(initial);
    this.network = network;
    this.inputs = inputs.castTo(DataType.FLOAT).dup('c');
    this.targets = targets.castTo(DataType.FLOAT).dup('c');
    ParameterLayout.Builder tensors = ParameterLayout.builder();
    this.initial.forEach(
        (name, array) ->
            WeightsFile.add(
                tensors, name, LongStream.of(array.shape()).mapToInt(Math::toIntExact).toArray()));
    layout = tensors.build();
    hashes = IntStream.range(0, sampleCount()).mapToLong(this::hash).toArray();
  }

  /**
   * Writes the initial parameters as float32 into an {@code .npz} file, for {@code run start
   * --model}. An existing file is replaced.
   *
   * @throws IOException if it cannot be written
   */
  public void save(Path file) throws IOException {
    try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(file))) {
      for (var parameter : initial.entrySet()) {
        zip.putNextEntry(new ZipEntry(parameter.getKey() + ".npy"));
        zip.write(Nd4j.toNpyByteArray(parameter.getValue().castTo(DataType.FLOAT).dup('c')));
      }
    }
  }

  /**
   * Copies a flat parameter vector, such as a run's result, into arrays with the names and shapes
   * of the network.
   *
   * @throws IllegalArgumentException if its length is not the network's parameter count
   */
  public Map<String, INDArray> arrays(float[] vector) {
    checkArgument(
        vector.length == layout.size(),
        "The vector has %d values, but the network has %d.",
        vector.length,
        layout.size());
    Map<String, INDArray> arrays = new TreeMap<>();
    FloatBuffer rest = FloatBuffer.wrap(vector);
    initial.forEach(
        (name, example) -> {
          float[] part = new float[(int) example.length()];
          rest.get(part);
          arrays.put(name, Nd4j.createFromArray(part).reshape('c', example.shape()));
        });
    return arrays;
  }

  /**
   * Checks that a run fits this network.
   *
   * @throws IllegalArgumentException if its tensors have other names or shapes, or it uses class
   *     weights
   */
  @Override
  public void prepare(TrainingRun run) {
    ParameterLayout theirs = ImportedNetwork.layout(run.getModel());
    checkArgument(theirs.equals(layout), "Its network has %s, but yours has %s.", theirs, layout);
    checkArgument(
        !run.getTraining().getClassWeights(),
        "Rare classes count more in it; define it with training.class-weights=false.");
  }

  @Override
  public int sampleCount() {
    return (int) inputs.size(0);
  }

  /** Returns the first 64 bits of the SHA-256 of each sample's inputs and targets; never empty. */
  @Override
  public Optional<long[]> sampleHashes() {
    return Optional.of(hashes.clone());
  }

  /**
   * Calls the network once per batch, and takes a step of plain SGD on the unpruned parameters.
   *
   * @throws IllegalArgumentException if the network omits a gradient, or gives one of another shape
   */
  @Override
  public Update train(Round round) {
    INDArray before = Nd4j.createFromArray(round.parameters());
    INDArray rates = Nd4j.createFromArray(round.mask()).muli(round.learningRate());
    INDArray parameters = before.dup();
    INDArray summed = Nd4j.zerosLike(before);
    double loss = 0;
    for (int[] batch : round.batches()) {
      Map<String, INDArray> gradients = new HashMap<>();
      loss +=
          network.backward(
              arrays(parameters.toFloatVector()),
              rows(inputs, batch),
              rows(targets, batch),
              gradients);
      INDArray gradient = joined(gradients);
      summed.addi(gradient);
      parameters.subi(gradient.mul(rates));
    }
    return new Update(
        parameters.subi(before).toFloatVector(),
        summed.toFloatVector(),
        loss / round.batches().length);
  }

  private INDArray joined(Map<String, INDArray> gradients) {
    List<INDArray> parts = new ArrayList<>();
    initial.forEach(
        (name, parameter) -> {
          INDArray gradient = gradients.get(name);
          checkArgument(
              gradient != null && gradient.equalShapes(parameter),
              "The network must give a gradient of shape %s for %s.",
              Arrays.toString(parameter.shape()),
              name);
          parts.add(gradient.castTo(DataType.FLOAT));
        });
    return Nd4j.toFlattened('c', parts);
  }

  private static INDArray rows(INDArray all, int... samples) {
    long[] shape = all.shape().clone();
    shape[0] = samples.length;
    return Nd4j.pullRows(all.reshape('c', all.size(0), -1), 1, samples, 'c').reshape('c', shape);
  }

  private long hash(int sample) {
    float[] values =
        Nd4j.toFlattened('c', rows(inputs, sample), rows(targets, sample)).toFloatVector();
    return ContentDigest.ofBytes(Encoding.FLOAT32.encode(values, 0, values.length)).getLong();
  }
}
