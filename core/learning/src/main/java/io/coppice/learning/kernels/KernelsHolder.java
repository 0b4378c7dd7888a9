package io.coppice.learning.kernels;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Chooses the kernels at their first use. */
final class KernelsHolder {

  private static final Logger LOG = LoggerFactory.getLogger(KernelsHolder.class);

  static final Kernels BEST = choose();

  private KernelsHolder() {}

  private static Kernels choose() {
    // Without the optimising compiler, the Vector API is far slower than plain loops.
    if (ModuleLayer.boot().findModule("jdk.incubator.vector").isPresent()
        && !System.getProperty("java.vm.info", "").contains("emulated-client")) {
      Kernels kernels = new VectorKernels();
      LOG.info("Kernels: {}.", kernels.description());
      return kernels;
    }
    Kernels kernels = Kernels.scalar();
    LOG.warn(
        "Kernels: {}, several times slower; the fast ones need Java's optimising compiler, and"
            + " --add-modules jdk.incubator.vector.",
        kernels.description());
    return kernels;
  }
}
