package io.coppice.engine.nn;

/**
 * A function that is applied to every value, with up to two parameters. ReLU is a layer of its own,
 * because it is faster.
 */
public enum ActivationFunction {
  /** {@code a * x + b}, such as a rescaling of pixels. */
  LINE,
  /** Clamps {@code x} between {@code a} and {@code b}, as ReLU6 does. */
  CLIP,
  /** {@code a * x} below 0, and otherwise {@code x}. */
  LEAKY_RELU,
  /** {@code a * (exp(x) - 1)} below 0, and otherwise {@code x}. */
  ELU,
  SIGMOID,
  TANH,
  /** {@code a * x + b}, clamped between 0 and 1. */
  HARD_SIGMOID,
  /** {@code x} times a hard sigmoid (Howard et al., "Searching for MobileNetV3", 2019). */
  HARD_SWISH,
  /** {@code x * sigmoid(x)}, also called Swish. */
  SILU,
  /** {@code x} times the standard normal cumulative distribution function at x. */
  GELU,
  /** {@link #GELU} approximated by a hyperbolic tangent. */
  GELU_TANH;

  private static final double SCALE = Math.sqrt(2 / Math.PI);
  private static final double CUBE = 0.044715;

  /**
   * The error function, with an absolute error of at most 1.5e-7 (Abramowitz and Stegun, "Handbook
   * of Mathematical Functions", 7.1.26).
   */
  public static double erf(double x) {
    double t = 1 / (1 + 0.3275911 * Math.abs(x));
    double sum =
        t
            * (0.254829592
                + t * (-0.284496736 + t * (1.421413741 + t * (-1.453152027 + t * 1.061405429))));
    return Math.copySign(1 - sum * Math.exp(-x * x), x);
  }

  public double value(double x, double a, double b) {
    return switch (this) {
      case LINE -> a * x + b;
      case CLIP -> Math.max(a, Math.min(x, b));
      case LEAKY_RELU -> x < 0 ? a * x : x;
      case ELU -> x < 0 ? a * Math.expm1(x) : x;
      case SIGMOID -> sigmoid(x);
      case TANH -> Math.tanh(x);
      case HARD_SIGMOID -> Math.clamp(a * x + b, 0.0, 1.0);
      case HARD_SWISH -> x * Math.clamp(x / 6 + 0.5, 0.0, 1.0);
      case SILU -> x / (1 + Math.exp(-x));
      case GELU -> x * normal(x);
      case GELU_TANH -> x / 2 * (1 + tanhOfCube(x));
    };
  }

  /** The derivative at x. Where the function has a kink, it is the value that PyTorch uses. */
  public double slope(double x, double a, double b) {
    return switch (this) {
      case LINE -> a;
      case CLIP -> x > a && x < b ? 1 : 0;
      case LEAKY_RELU -> x > 0 ? 1 : a;
      case ELU -> x > 0 ? 1 : a * Math.exp(x);
      case SIGMOID -> {
        double y = sigmoid(x);
        yield y * (1 - y);
      }
      case TANH -> {
        double y = Math.tanh(x);
        yield 1 - y * y;
      }
      case HARD_SIGMOID -> a * x + b > 0 && a * x + b < 1 ? a : 0;
      case HARD_SWISH -> x <= -3 ? 0 : x < 3 ? x / 3 + 0.5 : 1;
      case SILU -> {
        double y = sigmoid(x);
        yield y * (1 + x * (1 - y));
      }
      case GELU -> normal(x) + x * Math.exp(-x * x / 2) / Math.sqrt(2 * Math.PI);
      case GELU_TANH -> {
        double y = tanhOfCube(x);
        yield (1 + y) / 2 + x / 2 * (1 - y * y) * (SCALE * (1 + 3 * CUBE * x * x));
      }
    };
  }

  private static double sigmoid(double x) {
    return 1 / (1 + Math.exp(-x));
  }

  private static double normal(double x) {
    return (1 + erf(x / Math.sqrt(2))) / 2;
  }

  private static double tanhOfCube(double x) {
    return Math.tanh(SCALE * (x + CUBE * x * x * x));
  }
}
