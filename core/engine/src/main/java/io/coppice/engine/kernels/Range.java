package io.coppice.engine.kernels;

/** The indices from {@code from} to {@code to}, exclusive: one thread's part of a layer. */
public record Range(int from, int to) {

  int size() {
    return to - from;
  }
}
