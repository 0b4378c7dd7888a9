package io.coppice.learning.export;

/**
 * Plans where each layer's activations lie in the single buffer of a {@link CFile}. A layer reads
 * from one end of the buffer, and writes to the other. Values that a residual block needs later
 * stay at their end, as on a stack. All sizes are in floats.
 */
final class CBuffer {

  /**
   * The place of a layer's values. {@link #toString} gives their address as a C expression.
   *
   * @param offset the distance from the start of the buffer, or from its end if {@code isAtEnd}
   */
  record Slot(boolean isAtEnd, long offset, int size) {
    private int side() {
      return isAtEnd ? 1 : 0;
    }

    @Override
    public String toString() {
      return isAtEnd ? "ram + SIZE - " + (offset + size) : "ram + " + offset;
    }
  }

  /** How many floats are reserved for later use at the start of the buffer, and at its end. */
  private final long[] held = new long[2];

  private Slot current;
  private long peak;

  CBuffer(int inputSize) {
    current = new Slot(false, 0, inputSize);
    peak = inputSize;
  }

  Slot current() {
    return current;
  }

  /** Whether the current values must not be overwritten. */
  boolean isHeld() {
    return current.offset < held[current.side()];
  }

  /** Places the output of a layer that reads the current values, and makes it current. */
  Slot next(int size) {
    Slot input = current;
    current = new Slot(!input.isAtEnd, held[1 - input.side()], size);
    peak = Math.max(peak, input.offset + input.size + current.offset + size);
    return current;
  }

  void hold(Slot slot) {
    held[slot.side()] = slot.offset + slot.size;
  }

  /** Releases the slot that was reserved last at its end of the buffer, and makes it current. */
  void resume(Slot slot) {
    held[slot.side()] = slot.offset;
    current = slot;
  }

  /** The size that the buffer needs, in floats. */
  long peak() {
    return peak;
  }
}
