package io.coppice.learning.solve;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.LayerStack;
import io.coppice.pruning.CompactStack;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Detects photos that are unlike the training data, by the Mahalanobis distance of their features
 * to the nearest class mean (Lee et al., 2018). Means and covariance can reveal which photos were
 * used, so they never go into a model's file.
 *
 * @param head the sum of the head's absolute weights. This fingerprint identifies the model, also
 *     after its biases were adapted, or in float16
 * @param images the number of training images
 * @param limit the largest squared distance at which a photo counts as known
 * @param whitening a lower triangle that turns the covariance into the identity
 * @param means of the classes, whitened
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record NoveltyDetector(
    double head, double images, double limit, float[][] whitening, float[][] means) {

  /** A feature counts as unused if all its weights in the head are at most this large. */
  public static final double UNUSED_WEIGHT = 1e-5;

  /** The limit is set so that this share of the calibration photos counts as known. */
  private static final double KNOWN = 0.95;

  /** At least this share of the mean variance is added to each variance; more with few images. */
  private static final double RIDGE = 0.01;

  /** Fewer photos cannot calibrate the distance limit. */
  private static final int MIN_PHOTOS = 20;

  private static final int MAX_PHOTOS = 1000;
  private static final ObjectMapper JSON = new ObjectMapper();

  public NoveltyDetector {
    checkArgument(
        limit > 0
            && means.length > 0
            && IntStream.range(0, whitening.length).allMatch(i -> whitening[i].length == i + 1)
            && Stream.of(means).allMatch(mean -> mean.length == whitening.length),
        "The limit, the matrix and the means do not fit together.");
  }

  /**
   * Builds a detector whose limit is not set yet. Covariance and means cover all features, but only
   * those that the head uses are kept.
   */
  static NoveltyDetector of(
      double[][] covariance, double[][] means, double images, LayerStack stack, Weights weights) {
    int[] used = usedFeatures(stack, weights);
    float[][] whitening =
        Gram.whitening(covariance, used, Math.max(RIDGE, used.length / (2 * images)));
    float[][] whitened =
        Stream.of(means)
            .map(mean -> whiten(whitening, Arrays.stream(used).mapToDouble(i -> mean[i]).toArray()))
            .toArray(float[][]::new);
    return new NoveltyDetector(head(stack, weights), images, Double.MAX_VALUE, whitening, whitened);
  }

  private static ParameterTensor weight(LayerStack stack) {
    return new LinearDiscriminant(stack).weight();
  }

  private static double head(LayerStack stack, Weights weights) {
    Mask.Span span = weights.mask().span(weight(stack));
    return IntStream.range(span.from(), span.to())
        .mapToDouble(i -> Math.abs(weights.values()[i]))
        .sum();
  }

  /** The features that the head reads. An export may leave out the others. */
  public static int[] usedFeatures(LayerStack stack, Weights weights) {
    ParameterTensor weight = weight(stack);
    Mask.Span span = weights.mask().span(weight);
    int features = weight.size() / weight.shape().getFirst();
    BitSet used = new BitSet();
    for (int k = 0; k < span.length(); k++) {
      if (Math.abs(weights.values()[span.from() + k]) > UNUSED_WEIGHT) {
        used.set(span.index(k) % features);
      }
    }
    return Mask.indexes(used);
  }

  /** Returns this detector for the same network with its weights in another precision. */
  public NoveltyDetector forRounded(LayerStack stack, Weights weights) {
    return new NoveltyDetector(head(stack, weights), images, limit, whitening, means);
  }

  /**
   * Whether this detector was built for this model, judged by the head's fingerprint and its number
   * of features.
   */
  public boolean belongsTo(LayerStack stack, Weights weights) {
    try {
      return Math.abs(head(stack, weights) - head) < 2e-4 * head
          && usedFeatures(stack, weights).length == whitening.length;
    } catch (IllegalArgumentException e) {
      return false; // it has no solved head
    }
  }

  /**
   * Returns a detector whose limit accepts 95 % of these photos.
   *
   * @param photos preprocessed photos of the model's classes
   * @param isUnseen false if they may be among the training images. They are then nearer to the
   *     means than new photos would be, so the limit is raised
   * @throws DataFormatException if they are too few
   */
  public NoveltyDetector limitedBy(
      Dataset photos, boolean isUnseen, LayerStack stack, Weights weights) {
    if (photos.size() < MIN_PHOTOS) {
      throw new DataFormatException(
          "There are %d photos of its classes, but the answer 'unknown' needs %d.",
          photos.size(), MIN_PHOTOS);
    }
    CompactStack compact = CompactStack.of(stack, weights.mask());
    Weights left = compact.weights(weights);
    int[] used = usedFeatures(compact.stack(), left);
    ParameterTensor weight = weight(compact.stack());
    double[] distances = new double[Math.min(MAX_PHOTOS, photos.size())];
    int[] sample = new int[distances.length];
    Arrays.setAll(sample, i -> (int) ((long) i * photos.size() / sample.length));
    ForwardPass pass = new ForwardPass(compact.stack(), left, photos.subset(sample));
    for (int i = 0; i < distances.length; i++) {
      pass.run(i);
      distances[i] = distance(pass.input(weight.layer()), used);
    }
    Arrays.sort(distances);
    double found =
        distances[Math.min(distances.length - 1, (int) (KNOWN * (distances.length + 1)))];
    // The leave-one-out distance, as if the photo had not gone into the covariance
    // (Sherman-Morrison).
    double leftOut = isUnseen ? found : found / Math.max(0.5, 1 - found / images);
    return new NoveltyDetector(head, images, leftOut, whitening, means);
  }

  /**
   * Whether a photo is within the limit of some class.
   *
   * @param features the head's input for the photo
   * @param used from {@link #usedFeatures}
   */
  public boolean isKnown(float[] features, int[] used) {
    return distance(features, used) <= limit;
  }

  private double distance(float[] features, int[] used) {
    float[] own = whiten(whitening, Arrays.stream(used).mapToDouble(i -> features[i]).toArray());
    double least = Double.POSITIVE_INFINITY;
    for (float[] mean : means) {
      double sum = 0;
      for (int i = 0; i < own.length; i++) {
        sum += (own[i] - mean[i]) * (own[i] - mean[i]);
      }
      least = Math.min(least, sum);
    }
    return least;
  }

  private static float[] whiten(float[][] whitening, double[] vector) {
    float[] whitened = new float[vector.length];
    for (int i = 0; i < vector.length; i++) {
      double sum = 0;
      for (int j = 0; j <= i; j++) {
        sum += whitening[i][j] * vector[j];
      }
      whitened[i] = (float) sum;
    }
    return whitened;
  }

  /** The path of the detector's file for a model's file. */
  public static Path beside(Path model) {
    return Path.of(model + ".known.json");
  }

  /**
   * Reads what {@link #toJson} has made; empty if there is no such file.
   *
   * @throws DataFormatException if it is damaged, or cannot be read
   */
  public static Optional<NoveltyDetector> read(Path file) {
    try {
      return Files.exists(file)
          ? Optional.of(JSON.readValue(file.toFile(), NoveltyDetector.class))
          : Optional.empty();
    } catch (IOException | NullPointerException e) {
      throw new DataFormatException(
          e, "%s is damaged or not readable; replace or remove it.", file);
    }
  }

  public byte[] toJson() throws IOException {
    return JSON.writeValueAsBytes(this);
  }
}
