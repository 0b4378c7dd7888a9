package io.coppice.planner;

import static io.coppice.run.settings.Settings.POLICY;

import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.Footprint;
import io.coppice.run.SizeLimit;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Chooses the pretrained MobileNet and the input size for photos. Under device limits, it picks a
 * truncated network that needs little pruning to fit, because heavy pruning of a larger one loses
 * more accuracy.
 */
record PhotoStart(MobileNet network, Shape input) {

  /** The candidate side lengths in pixels. Larger inputs did not improve accuracy. */
  private static final int[] SIDES = {48, 64, 80};

  /**
   * The number of classes assumed for sizing an unpruned network, because the real one is not known
   * yet.
   */
  private static final int CLASSES = 20;

  /** The estimated bytes in a model file other than its weights. */
  private static final int OTHER_BYTES = 12_000;

  static PhotoStart of(Overrides given) {
    SizeLimit sizeLimit = given.sizeLimit();
    if (sizeLimit.isSet() && given.get(POLICY).equals(Optional.of(RunDefinition.NO_PRUNING))) {
      return dense(sizeLimit, DataDefaults.input(given));
    }
    MobileNet network = network(sizeLimit);
    return new PhotoStart(
        network, DataDefaults.input(given).orElseGet(() -> input(network, sizeLimit)));
  }

  /**
   * Picks the widest truncated network, and then the largest input, that fit the device without
   * pruning. If nothing fits, it picks the smallest of both.
   */
  private static PhotoStart dense(SizeLimit sizeLimit, Optional<Shape> input) {
    List<PhotoStart> starts =
        Stream.of(MobileNet.SHORT_025, MobileNet.SHORT_050, MobileNet.SHORT_075)
            .flatMap(
                network ->
                    IntStream.of(SIDES)
                        .mapToObj(side -> new PhotoStart(network, input.orElse(square(side)))))
            .toList();
    return starts.reversed().stream()
        .filter(start -> MobileNet.takes(start.input) && sizeLimit.holds(start.footprint()))
        .findFirst()
        .orElse(starts.getFirst());
  }

  private Footprint footprint() {
    LayerStack stack = network.withoutWeights(input).withHead(CLASSES).stack();
    return new Footprint(OTHER_BYTES + NetworkSize.of(stack).bytes(), stack.multiplications());
  }

  private static MobileNet network(SizeLimit sizeLimit) {
    if (!sizeLimit.isSet()) {
      return MobileNet.LONG;
    }
    if (sizeLimit.maxMacs() < 1_500_000 || sizeLimit.maxBytes() < 25_000) {
      return MobileNet.SHORT_025;
    }
    return sizeLimit.maxMacs() < 5_000_000 || sizeLimit.maxBytes() < 70_000
        ? MobileNet.SHORT_050
        : MobileNet.SHORT_075;
  }

  /**
   * Picks an input size that makes full use of the device's limits. That is the smallest one at
   * which the network, pruned to the file size limit, still has too many multiplications; further
   * pruning removes the excess. If there is no such size, it picks the largest.
   */
  private static Shape input(MobileNet network, SizeLimit sizeLimit) {
    if (!sizeLimit.isSet()) {
      return MobileNet.DEFAULT_INPUT;
    }
    return square(
        IntStream.of(SIDES)
            .filter(side -> multiplications(network, side, sizeLimit) > sizeLimit.maxMacs())
            .findFirst()
            .orElse(SIDES[SIDES.length - 1]));
  }

  private static Shape square(int side) {
    return new Shape(3, side, side);
  }

  /**
   * Estimates the multiplications after pruning to the size limit. Keeping a share s of the weights
   * keeps about s^(2/3) of the multiplications. That does not hold for a small s, so s is clamped.
   */
  private static double multiplications(MobileNet network, int side, SizeLimit sizeLimit) {
    LayerStack stack = network.withoutWeights(square(side)).withHead(2).stack();
    double share = (double) sizeLimit.maxBytes() / NetworkSize.of(stack).bytes();
    return stack.multiplications() * StrictMath.pow(Math.clamp(share, 0.45, 1), 2.0 / 3);
  }
}
