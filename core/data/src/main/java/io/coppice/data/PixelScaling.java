package io.coppice.data;

import java.util.Collections;
import java.util.List;

/**
 * How a value becomes a network's input: {@code (value - mean) / deviation}. Pixels are in [0, 1].
 *
 * @param means the mean of each channel
 * @param deviations the standard deviation of each channel, not 0; -1 with a mean of 1 inverts the
 *     image
 */
public record PixelScaling(List<Double> means, List<Double> deviations) {

  /** Mean and deviation of CIFAR-10. PruneFL's authors normalise with them. */
  public static final PixelScaling CIFAR10 =
      new PixelScaling(List.of(0.4914, 0.4822, 0.4465), List.of(0.2023, 0.1994, 0.2010));

  /** Mean and deviation of ImageNet. The pretrained networks of torchvision expect them. */
  public static final PixelScaling IMAGENET =
      new PixelScaling(List.of(0.485, 0.456, 0.406), List.of(0.229, 0.224, 0.225));

  public PixelScaling {
    means = List.copyOf(means);
    deviations = List.copyOf(deviations);
  }

  /** Leaves values as they are. */
  public static PixelScaling none(int channels) {
    return new PixelScaling(Collections.nCopies(channels, 0.0), Collections.nCopies(channels, 1.0));
  }

  /** Turns pixels into values from 0 to 255. */
  public static PixelScaling bytes(int channels) {
    return new PixelScaling(
        Collections.nCopies(channels, 0.0), Collections.nCopies(channels, 1 / 255.0));
  }

  /** Whether it leaves values as they are. */
  public boolean isNone() {
    return equals(none(means.size()));
  }

  /**
   * Scales a sample in place.
   *
   * @param plane the number of values in one channel
   */
  public void apply(float[] values, int offset, int plane) {
    for (int c = 0, i = offset; c < means.size(); c++) {
      float mean = means.get(c).floatValue();
      float deviation = deviations.get(c).floatValue();
      for (int end = i + plane; i < end; i++) {
        values[i] = (values[i] - mean) / deviation;
      }
    }
  }
}
