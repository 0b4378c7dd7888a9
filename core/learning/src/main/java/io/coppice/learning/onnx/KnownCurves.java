package io.coppice.learning.onnx;

import io.coppice.engine.nn.ActivationFunction;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerSpec.Activation;
import java.util.List;
import java.util.Optional;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * Recognises a composed activation by comparing its results at sample points with those of known
 * ones. In many files, GELU, SiLU and others have no operator of their own, and every exporter
 * decomposes them differently.
 */
final class KnownCurves {

  /** The identity function. */
  static final Activation NOTHING = new Activation(ActivationFunction.LINE, 1, 0);

  private static final List<Activation> KNOWN =
      List.of(
          new Activation(ActivationFunction.SILU),
          new Activation(ActivationFunction.GELU),
          new Activation(ActivationFunction.GELU_TANH),
          new Activation(ActivationFunction.HARD_SWISH),
          new Activation(ActivationFunction.HARD_SIGMOID, 1.0 / 6, 0.5),
          new Activation(ActivationFunction.SIGMOID),
          new Activation(ActivationFunction.CLIP, 0, 6));

  /**
   * Allows for the file's float32 constants, and for our approximation of erf, whose error is up to
   * 1.5e-7.
   */
  private static final double TOLERANCE = 2e-6;

  private static final double[] SAMPLES =
      DoubleStream.concat(
              IntStream.rangeClosed(-80, 80).mapToDouble(i -> i * 0.11),
              DoubleStream.of(-300, -40, -15, 15, 40, 300))
          .toArray();

  private KnownCurves() {}

  static Optional<LayerSpec> find(DoubleUnaryOperator function) {
    if (isSame(function, x -> Math.max(x, 0))) {
      return Optional.of(new LayerSpec.Relu());
    }
    double constant = function.applyAsDouble(0);
    double slope = function.applyAsDouble(1) - constant;
    if (isSame(function, x -> x)) {
      return Optional.of(NOTHING);
    }
    if (isSame(function, x -> slope * x + constant)) {
      return Optional.of(new Activation(ActivationFunction.LINE, slope, constant));
    }
    return KNOWN.stream()
        .filter(known -> isSame(function, x -> known.curve().value(x, known.a(), known.b())))
        .map(known -> (LayerSpec) known)
        .findFirst();
  }

  private static boolean isSame(DoubleUnaryOperator a, DoubleUnaryOperator b) {
    double usual = Math.max(Math.abs(b.applyAsDouble(-3)), Math.abs(b.applyAsDouble(3)));
    return DoubleStream.of(SAMPLES)
        .allMatch(
            x -> {
              double expected = b.applyAsDouble(x);
              double distance = Math.abs(a.applyAsDouble(x) - expected);
              return distance <= TOLERANCE * Math.max(usual, Math.abs(expected));
            });
  }
}
