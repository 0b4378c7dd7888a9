package io.coppice.console.benchmark;

/**
 * A model, computed dense and pruned on the same images, with one batch size.
 *
 * @param dense every layer with all weights, and zeros for pruned ones
 * @param pruned only active weights, in layers where that is faster
 * @param largestLogitDifference the largest difference between both, over all images and classes
 */
record Comparison(int batch, Side dense, Side pruned, double largestLogitDifference) {

  /** The pruned model's speed-up, from the medians. */
  double speedUp() {
    return dense.percentile(50) / pruned.percentile(50);
  }

  double imagesPerSecond(Side side) {
    return batch * 1000 / side.mean();
  }

  /** Number of images whose predicted class differs. */
  int differing() {
    return pruned.differing(dense);
  }
}
