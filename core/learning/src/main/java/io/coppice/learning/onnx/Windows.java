package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static java.util.Collections.nCopies;

import io.coppice.engine.nn.Axis;
import java.util.Arrays;
import java.util.List;

/**
 * The sliding windows of a convolution or a pooling layer.
 *
 * @param rows {@link Axis#SINGLE} for signals
 * @param padded whether the file asks for padding
 * @param prolonged whether {@code ceil_mode} adds a last window beyond the padding. The axes then
 *     include it as further padding
 */
record Windows(Axis rows, Axis columns, boolean padded, boolean prolonged) {

  /** Bounds kernel sizes, strides, dilations and padding. */
  private static final long MAX_PIXELS = 1 << 20;

  /**
   * Reads the attributes of a node.
   *
   * @param kernel the size of the kernel along every axis; null if only an attribute gives it
   * @param input the size of the feature maps along every axis
   */
  static Windows read(Node node, Attributes attributes, List<Integer> kernel, List<Integer> input) {
    int axes = input.size();
    checkArgument(axes >= 1 && axes <= 2, "%s has windows of %d axes, not 1 or 2.", node, axes);
    List<Integer> sizes = numbers(node, attributes, "kernel_shape", axes, kernel);
    if (kernel != null && !kernel.equals(sizes)) {
      throw attributes.refused("kernel_shape", sizes, "Its weight is for " + kernel + ".");
    }
    List<Integer> strides = numbers(node, attributes, "strides", axes, nCopies(axes, 1));
    List<Integer> dilations = numbers(node, attributes, "dilations", axes, nCopies(axes, 1));
    List<Integer> pads = numbers(node, attributes, "pads", 2 * axes, nCopies(2 * axes, 0));
    boolean ceil = attributes.integer("ceil_mode", 0) != 0;
    String automatic = attributes.text("auto_pad", "NOTSET");
    Axis[] result = new Axis[axes];
    boolean prolonged = false;
    for (int i = 0; i < axes; i++) {
      Axis axis =
          new Axis(sizes.get(i), strides.get(i), pads.get(i), pads.get(axes + i), dilations.get(i));
      Axis padded = automaticallyPadded(axis, input.get(i), automatic, attributes);
      result[i] = ceil ? prolonged(padded, input.get(i)) : padded;
      prolonged |= !result[i].equals(padded);
    }
    boolean hasPadding = Arrays.stream(result).anyMatch(a -> a.before() > 0 || a.after() > 0);
    return new Windows(
        axes == 1 ? Axis.SINGLE : result[0],
        result[axes - 1],
        prolonged ? pads.stream().anyMatch(p -> p > 0) : hasPadding,
        prolonged);
  }

  private static List<Integer> numbers(
      Node node, Attributes attributes, String name, int count, List<Integer> defaultValue) {
    List<Long> found = attributes.integers(name);
    List<? extends Number> values = found == null ? defaultValue : found;
    checkArgument(values != null, "%s lacks %s.", node, name);
    if (values.size() != count
        || values.stream().mapToLong(Number::longValue).anyMatch(v -> v < 0 || v > MAX_PIXELS)) {
      throw attributes.refused(name, values, "It must be " + count + " numbers, none negative.");
    }
    return values.stream().map(Number::intValue).toList();
  }

  /**
   * Applies {@code auto_pad}. SAME adds the least padding that gives {@code ceil(pixels / stride)}
   * windows.
   */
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

  /**
   * Applies {@code ceil_mode}: adds padding at the end, so that leftover pixels get a window of
   * their own. A window that would start in the padding is dropped, as in PyTorch.
   */
  private static Axis prolonged(Axis axis, int pixels) {
    int rest = (axis.padded(pixels) - axis.span()) % axis.stride();
    boolean startsInPadding = axis.windows(pixels) * axis.stride() >= axis.before() + pixels;
    return rest <= 0 || startsInPadding
        ? axis
        : padded(axis, axis.before(), axis.after() + axis.stride() - rest);
  }

  private static Axis padded(Axis axis, int before, int after) {
    return new Axis(axis.size(), axis.stride(), before, after, axis.dilation());
  }
}
