package io.coppice.learning.onnx;

/** How a file stores the weights of convolutions and linear layers. All else is float32. */
public enum Precision {
  INT8(1),
  INT16(2),
  FLOAT32(4);

  private final int bytes;

  Precision(int bytes) {
    this.bytes = bytes;
  }

  public int bytes() {
    return bytes;
  }

  public int bits() {
    return Byte.SIZE * bytes;
  }
}
