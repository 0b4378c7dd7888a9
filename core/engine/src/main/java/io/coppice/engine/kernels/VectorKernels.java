package io.coppice.engine.kernels;

/** Kernels on the Vector API (JEP 508), in the widest vectors that the processor prefers. */
final class VectorKernels implements VectorActivations, VectorConvolution, VectorLinear {

  @Override
  public String description() {
    return "Vector API, vectors of " + S.vectorBitSize() + " bits";
  }
}
