package io.coppice.learning.solve;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.ParameterTensor.Role;
import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.pruning.CompactStack;
import io.coppice.pruning.Growth;
import java.nio.DoubleBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Computes a network's last layer, the head, in closed form, by linear discriminant analysis with
 * shrinkage (Friedman, 1989). The <em>features</em> are the head's inputs.
 */
/*
 * The sums begin with the Gram matrix of the features. Then each class has its number of images,
 * the sum of their features, and the same sum for their mirror images. Mirror images improve the
 * estimates. They are summed separately, because some classes differ only in their direction, such
 * as left and right arrows.
 */
public final class LinearDiscriminant implements Solver {

  private static final int MAX_FEATURES = 4096;

  /**
   * The logit of a class without images. The other classes' logits have a mean of 0, so it never
   * wins.
   */
  private static final float UNSEEN = -8;

  /**
   * The weight of the federation's class shares in a site's adapted prior, so that the site still
   * recognises classes that it lacks.
   */
  private static final double COMMON_PRIOR = 0.1;

  private final LayerStack stack;
  private final ParameterTensor weight;
  private final ParameterTensor bias;
  private final int features;

  /**
   * @throws IllegalArgumentException if the network has no head that can be solved
   */
  public LinearDiscriminant(LayerStack stack) {
    if (!(stack.layers().getLast() instanceof LayerSpec.Linear head && head.bias())) {
      throw illegal("its last layer must be fully connected, with a bias");
    }
    this.stack = stack;
    this.weight = stack.layout().find(head.name(), Role.WEIGHT).orElseThrow();
    this.bias = stack.layout().find(head.name(), Role.BIAS).orElseThrow();
    this.features = stack.parameterised().getLast().input().size();
    checkArgument(
        features <= MAX_FEATURES,
        "its last layer must have at most %,d inputs, not %,d",
        MAX_FEATURES,
        features);
  }

  /** The head's weight matrix, as {@code [classes, features]}. */
  public ParameterTensor weight() {
    return weight;
  }

  /** The indexes of the classes that had no images when the head was solved. */
  public IntStream unseen(Weights model) {
    float[] biases = model.values(bias);
    return IntStream.range(0, bias.size()).filter(c -> biases[c] == UNSEEN);
  }

  @Override
  public int length() {
    return start(bias.size());
  }

  /** The index of a class's first entry in the vector that {@link #sums} returns. */
  private int start(int label) {
    return Gram.length(features) + label * (1 + 2 * features);
  }

  @Override
  public double[] sums(Dataset images, Weights model) {
    double[] sums = new double[length()];
    Gram gram = new Gram(features);
    CompactStack compact = CompactStack.of(stack, model.mask());
    int[] kept = compact.columns(weight); // the sums of the other features stay 0
    ForwardPass pass = new ForwardPass(compact.stack(), compact.weights(model), images);
    for (int image = 0; image < images.size(); image++) {
      int at = start(images.label(image));
      sums[at]++;
      pass.run(image);
      add(pass.input(weight.layer()), kept, gram, sums, at + 1);
    }
    for (int image = 0; image < images.size(); image++) {
      pass.run(image, /* mirrored= */ true);
      add(pass.input(weight.layer()), kept, gram, sums, start(images.label(image)) + 1 + features);
    }
    gram.write(DoubleBuffer.wrap(sums));
    return sums;
  }

  private void add(float[] found, int[] kept, Gram gram, double[] sums, int at) {
    double[] vector = new double[features];
    for (int i = 0; i < found.length; i++) {
      vector[kept[i]] = found[i];
      sums[at + kept[i]] += found[i];
    }
    gram.add(vector, 1);
  }

  /** The number of images of each class. */
  double[] counts(double[] sums) {
    return IntStream.range(0, bias.size()).mapToDouble(c -> sums[start(c)]).toArray();
  }

  /**
   * The Gram matrix of the features with a 1 appended. An image and its mirror image each have
   * weight one half.
   */
  double[][] gram(double[] sums) {
    double[][] matrix = new double[features + 1][features + 1];
    double[][] products = Gram.read(DoubleBuffer.wrap(sums), features);
    for (int c = 0; c < bias.size(); c++) {
      int at = start(c);
      matrix[features][features] += sums[at];
      for (int i = 0; i < features; i++) {
        matrix[features][i] += (sums[at + 1 + i] + sums[at + 1 + features + i]) / 2;
      }
    }
    for (int i = 0; i < features; i++) {
      for (int j = 0; j < features; j++) {
        matrix[i][j] = products[i][j] / 2;
      }
      matrix[i][features] = matrix[features][i];
    }
    return matrix;
  }

  /** The mean features of a class, and those of its mirror images. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Means(int label, double count, double[] plain, double[] mirrored) {

    /**
     * Estimates the class's mean. It is the average of both means, but moves towards the unmirrored
     * one as far as they differ by more than chance (James-Stein).
     *
     * @param precision the inverse of the covariance
     * @param dimensions how many features the covariance covers
     */
    double[] estimate(double[][] precision, int dimensions) {
      double[] half = new double[plain.length];
      Arrays.setAll(half, i -> (mirrored[i] - plain[i]) / 2);
      double distance = count * Gram.dot(half, Gram.times(precision, half));
      double[] mean = plain.clone();
      Gram.addScaled(mean, dimensions / Math.max(dimensions, distance), half);
      return mean;
    }
  }

  private Means means(int label, double[] sums) {
    int at = start(label);
    double[] both =
        Arrays.stream(sums, at + 1, start(label + 1)).map(sum -> sum / sums[at]).toArray();
    return new Means(
        label,
        sums[at],
        Arrays.copyOf(both, features),
        Arrays.copyOfRange(both, features, both.length));
  }

  private List<Means> classes(double[] sums) {
    List<Means> classes =
        IntStream.range(0, bias.size())
            .filter(c -> sums[start(c)] > 0)
            .mapToObj(c -> means(c, sums))
            .toList();
    if (classes.isEmpty()) {
      throw new ArithmeticException("No class has an image.");
    }
    return classes;
  }

  /**
   * Builds a novelty detector from the class means and the covariance in the sums. Its distance
   * limit is not set yet.
   *
   * @param solved the model that these sums gave
   * @throws ArithmeticException if no images can have these sums
   */
  public NoveltyDetector known(double[] sums, Weights solved) {
    List<Means> classes = classes(sums);
    double images = classes.stream().mapToDouble(Means::count).sum();
    double[][] means = classes.stream().map(Means::plain).toArray(double[][]::new);
    return NoveltyDetector.of(covariance(sums, classes, images), means, images, stack, solved);
  }

  @Override
  public Weights solve(double[] sums, Weights before) {
    List<Means> classes = classes(sums);
    double images = classes.stream().mapToDouble(Means::count).reduce(0, Double::sum);
    int[] read = read(before.mask());
    double[][] precision =
        Gram.inverse(covariance(sums, classes, images), read, read.length / (2 * images));
    List<double[]> rows = new ArrayList<>();
    double[] common = new double[features + 1];
    for (Means one : classes) {
      double[] mean = one.estimate(precision, read.length);
      double[] row = Arrays.copyOf(Gram.times(precision, mean), features + 1);
      row[features] = StrictMath.log(one.count() / images) - Gram.dot(mean, row) / 2;
      Gram.addScaled(common, one.count() / images, row);
      rows.add(row);
    }

    float[] parameters = before.dense();
    Arrays.fill(parameters, weight.offset(), weight.end(), Growth.ACTIVE_ZERO);
    Arrays.fill(parameters, bias.offset(), bias.end(), UNSEEN);
    for (int c = 0; c < classes.size(); c++) {
      // Subtracts the classes' mean row. That changes no prediction, but makes the weights small
      // enough to be quantised to 8 bits.
      double[] row = rows.get(c);
      Gram.addScaled(row, -1, common);
      int label = classes.get(c).label();
      for (int i = 0; i < features; i++) {
        parameters[weight.offset() + label * features + i] = (float) row[i];
      }
      parameters[bias.offset() + label] = (float) row[features];
    }
    return Weights.ofDense(before.mask(), parameters);
  }

  /**
   * Returns an unpruned model with a head that is solved for these images alone, as for one site.
   *
   * @throws DataFormatException if they are too few, or all alike
   */
  public Weights solve(Dataset images, Weights before) {
    Weights full = before.under(Mask.full(stack.layout()));
    try {
      return solve(sums(images, full), full);
    } catch (ArithmeticException e) {
      throw new DataFormatException(e, "The images are too few, or all alike.");
    }
  }

  /**
   * Adapts a solved model to how frequent the classes are at one site, by Bayes' rule (label shift;
   * Saerens et al., 2002). Only the biases change.
   *
   * @param images of that site; only their classes are read
   * @return empty if the shares differ from the model's only by chance, or the model's are unknown
   */
  public Optional<Weights> withSharesOf(Dataset images, Weights model) {
    float[] solved = model.dense();
    int[] seen =
        IntStream.range(0, bias.size()).filter(c -> solved[bias.offset() + c] != UNSEEN).toArray();
    if (seen.length < 2 || seen.length > features) {
      return Optional.empty();
    }
    double[] counts = new double[bias.size()];
    IntStream.range(0, images.size()).forEach(image -> counts[images.label(image)]++);
    double total = Arrays.stream(seen).mapToDouble(c -> counts[c]).sum();
    double[] common = shares(solved, seen);
    float[] adapted = solved.clone();
    double chiSquared = 0;
    for (int c : seen) {
      double expected = total * common[c];
      if (!(expected > 0)) {
        return Optional.empty();
      }
      chiSquared += Math.pow(counts[c] - expected, 2) / expected;
      adapted[bias.offset() + c] +=
          (float) Math.log(COMMON_PRIOR + (1 - COMMON_PRIOR) * counts[c] / expected);
    }
    // Pearson's chi-squared test, at three standard deviations. The images of a person or a clip
    // count as one.
    int freedom = seen.length - 1;
    return chiSquared * images.groups().length / images.size()
            > freedom + 3 * Math.sqrt(2 * freedom)
        ? Optional.of(Weights.ofDense(model.mask(), adapted))
        : Optional.empty();
  }

  /**
   * Recovers the class shares that a head was solved with. That is possible because {@code solve}
   * centres the rows, so that their sum weighted by these shares is 0. All shares are 0 if the head
   * is empty.
   */
  private double[] shares(float[] solved, int[] seen) {
    double[][] rows = new double[bias.size()][features];
    for (int c : seen) {
      Arrays.setAll(rows[c], i -> solved[weight.offset() + c * features + i]);
    }
    double[][] gram =
        Arrays.stream(rows).map(row -> Gram.times(rows, row)).toArray(double[][]::new);
    try {
      // One step of inverse iteration finds the null vector.
      double[] parts =
          Arrays.stream(Gram.inverse(gram, seen, 1e-10))
              .mapToDouble(row -> Arrays.stream(row).sum())
              .toArray();
      double whole = Arrays.stream(parts).sum();
      return Arrays.stream(parts).map(part -> part / whole).toArray();
    } catch (ArithmeticException e) {
      return new double[bias.size()];
    }
  }

  /** The pooled within-class covariance. */
  private double[][] covariance(double[] sums, List<Means> classes, double images) {
    double[][] matrix = Gram.read(DoubleBuffer.wrap(sums), features);
    for (int i = 0; i < features; i++) {
      double[] row = matrix[i];
      for (Means one : classes) {
        Gram.addScaled(row, -one.count() * one.plain()[i], one.plain());
        Gram.addScaled(row, -one.count() * one.mirrored()[i], one.mirrored());
      }
      Arrays.setAll(row, j -> row[j] / (2 * images));
    }
    return matrix;
  }

  /** The indexes of the input features whose weight is not pruned for any class. */
  private int[] read(Mask mask) {
    BitSet bits = mask.bits(stack.layout().prunable().indexOf(weight));
    return IntStream.range(0, features)
        .filter(i -> IntStream.range(0, bias.size()).allMatch(c -> bits.get(c * features + i)))
        .toArray();
  }
}
