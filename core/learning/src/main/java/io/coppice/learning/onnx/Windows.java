package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.engine.nn.Axis;
import java.util.Arrays;
import java.util.List;

/**
 * The windows of a convolution or a pool.
 *
 * @param rows {@link Axis#SINGLE} for signals
 * @param padded whether the file asks for padding
 * @param prolonged whether the last windows exceed the padding, which counts as more of it
 */
record Windows(Axis rows, Axis columns, boolean padded, boolean prolonged) {

  /** No more pixels than an image may have. */
  private static final long MAX_PIXELS = 1 << 20;

  /**
   * Reads the attributes of a node.
   *
   * @param kernel the size of the kernel along every axis; null if only an attribute tells it
   * @param input the size of the maps along every axis
   */
  static Windows read(Node node, Attributes attributes, List<Integer> kernel, List<Integer> input) {
    int axes = input.size();
    checkArgument(axes >= 1 && axes <= 2, "%s has windows of %d axes, not 1 or 2.", node, axes);
    long[] own = kernel == null ? null : kernel.stream().mapToLong(size -> size).toArray();
    long[] sizes = numbers(node, attributes, "kernel_shape", axes, own);
    if (own != null && !Arrays.equals(own, sizes)) {
      throw attributes.refused(
          "kernel_shape", Arrays.toString(sizes), "Its weight is for " + kernel + ".");
    }
    long[] strides = numbers(node, attributes, "strides", axes, ones(axes));
    long[] dilations = numbers(node, attributes, "dilations", axes, ones(axes));
    long[] pads = numbers(node, attributes, "pads", 2 * axes, new long[2 * axes]);
    boolean ceil = attributes.integer("ceil_mode", 0) != 0;
    String automatic = attributes.text("auto_pad", "NOTSET");
    Axis[] result = new Axis[axes];
    boolean prolonged = false;
    for (int i = 0; i < axes; i++) {
      Axis axis =
          new Axis(
              (int) sizes[i],
              (int) strides[i],
              (int) pads[i],
              (int) pads[axes + i],
              (int) dilations[i]);
      Axis padded = automaticallyPadded(axis, input.get(i), automatic, attributes);
      result[i] = ceil ? prolonged(padded, input.get(i)) : padded;
      prolonged |= !result[i].equals(padded);
    }
    boolean hasPadding = Arrays.stream(result).anyMatch(a -> a.before() > 0 || a.after() > 0);
    return new Windows(
        axes == 1 ? Axis.SINGLE : result[0],
        result[axes - 1],
        prolonged ? Arrays.stream(pads).anyMatch(p -> p > 0) : hasPadding,
        prolonged);
  }

  private static long[] ones(int count) {
    long[] ones = new long[count];
    Arrays.fill(ones, 1);
    return ones;
  }

  private static long[] numbers(
      Node node, Attributes attributes, String name, int count, long[] defaultValue) {
    long[] found = attributes.integers(name);
    long[] values = found == null ? defaultValue : found;
    checkArgument(values != null, "%s lacks %s.", node, name);
    if (values.length != count || Arrays.stream(values).anyMatch(v -> v < 0 || v > MAX_PIXELS)) {
      throw attributes.refused(
          name, Arrays.toString(values), "It must be " + count + " numbers, none negative.");
    }
    return values;
  }

  /** The least padding for as many windows as strides fit into the maps. */
  private static Axis automaticallyPadded(
      Axis axis, int pixels, String automatic, Attributes attributes) {
    switch (automatic) {
      case "NOTSET", "VALID" -> {
        return axis;
      }
      case "SAME_UPPER", "SAME_LOWER" -> {
        int windows = Math.ceilDiv(pixels, axis.stride());
        int padding = Math.max(0, (windows - 1) * axis.stride() + axis.span() - pixels);
        int less = padding / 2;
        boolean upper = automatic.equals("SAME_UPPER");
        return upper ? padded(axis, less, padding - less) : padded(axis, padding - less, less);
      }
      default ->
          throw attributes.refused(
              "auto_pad", automatic, "It must be NOTSET, VALID, SAME_UPPER or SAME_LOWER.");
    }
  }

  /** With another window for the pixels that do not fill one. */
  private static Axis prolonged(Axis axis, int pixels) {
    int rest = (axis.padded(pixels) - axis.span()) % axis.stride();
    return rest <= 0 ? axis : padded(axis, axis.before(), axis.after() + axis.stride() - rest);
  }

  private static Axis padded(Axis axis, int before, int after) {
    return new Axis(axis.size(), axis.stride(), before, after, axis.dilation());
  }
}
