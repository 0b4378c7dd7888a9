package io.coppice.engine;

/**
 * How a backward pass uses the gradients.
 *
 * @param learningRate every active parameter moves by minus this times its gradient
 */
record TrainingStep(float learningRate, Collect collect) {

  /** What a gradient adds to the sums. */
  float summand(float gradient) {
    return switch (collect) {
      case NOTHING -> 0;
      case GRADIENTS -> gradient;
      case ACTIVE_SQUARES -> gradient * gradient;
    };
  }
}
