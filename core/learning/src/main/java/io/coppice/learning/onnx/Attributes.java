package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.learning.onnx.proto.AttributeProto;
import io.coppice.learning.onnx.proto.AttributeProto.AttributeType;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * The attributes of a node. Every one must be read: {@link #finish} rejects the rest, because
 * ignoring an attribute would change the node's meaning.
 */
final class Attributes {

  private final Node node;
  private final Map<String, AttributeProto> unread;

  Attributes(Node node) {
    this.node = node;
    this.unread = new HashMap<>(node.attributes());
  }

  /** Rejects attributes that nobody has read. */
  void finish() {
    checkArgument(
        unread.isEmpty(),
        "%s has attributes that Coppice does not know: %s.",
        node,
        String.join(", ", new TreeSet<>(unread.keySet())));
  }

  /** Marks an attribute as read, because it does not affect the result. */
  void ignore(String name) {
    unread.remove(name);
  }

  long integer(String name, long defaultValue) {
    AttributeProto found = take(name, AttributeType.INT);
    return found == null ? defaultValue : found.getI();
  }

  double real(String name, double defaultValue) {
    AttributeProto found = take(name, AttributeType.FLOAT);
    if (found != null && Float.isNaN(found.getF())) {
      throw refused(name, Float.NaN, "It must be a number.");
    }
    return found == null ? defaultValue : found.getF();
  }

  String text(String name, String defaultValue) {
    AttributeProto found = take(name, AttributeType.STRING);
    return found == null ? defaultValue : found.getS().toStringUtf8();
  }

  /**
   * @return null if the attribute is missing
   */
  List<Long> integers(String name) {
    AttributeProto found = take(name, AttributeType.INTS);
    return found == null ? null : found.getIntsList();
  }

  /**
   * @return null if the attribute is missing
   */
  Tensor tensor(String name) {
    AttributeProto found = take(name, AttributeType.TENSOR);
    return found == null ? null : Tensor.of(found.getT());
  }

  /**
   * Throws unless a numeric attribute has the one supported value.
   *
   * @param defaultValue ONNX's value for a missing attribute
   * @param instead a sentence for the error, which tells the user what to do
   */
  void require(String name, double only, double defaultValue, String instead) {
    AttributeProto found = unread.get(name);
    boolean whole = found != null && found.getType() == AttributeType.INT;
    double value = whole ? integer(name, 0) : real(name, defaultValue);
    if (value != only) {
      throw refused(name, value, instead);
    }
  }

  /**
   * Throws unless the attribute {@code axis} names the first axis after the batch.
   *
   * @param sample the shape of a sample, without the batch
   */
  void requireFirstAxis(List<Integer> sample, long defaultValue, String instead) {
    long axis = integer("axis", defaultValue);
    if (axis != 1 && axis != -sample.size()) {
      throw refused("axis", axis, instead);
    }
  }

  IllegalArgumentException refused(String name, Object value, String instead) {
    return illegal("%s has %s = %s. %s", node, name, value, instead);
  }

  private AttributeProto take(String name, AttributeType type) {
    AttributeProto found = unread.remove(name);
    if (found != null && found.getType() != type) {
      throw illegal("%s: %s must be %s, not %s.", node, name, type, found.getType());
    }
    return found;
  }
}
