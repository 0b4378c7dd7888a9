package io.coppice.engine.kernels;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Chooses the kernels at their first use. */
final class KernelsHolder {

  private static final Logger LOG = LoggerFactory.getLogger(KernelsHolder.class);

  static final Kernels BEST = choose();

  private KernelsHolder() {}

  /**
   * Asks the class loader, because the command line loads the module after the JVM's boot layer.
   */
  private static boolean hasVectorApi() {
    try {
      Class.forName("jdk.incubator.vector.FloatVector", false, Kernels.class.getClassLoader());
      return true;
    } catch (ClassNotFoundException e) {
      return false;
    }
  }

  private static Kernels choose() {
    // Without the optimising compiler, the Vector API is far slower than plain loops.
    if (hasVectorApi() && !System.getProperty("java.vm.info", "").contains("emulated-client")) {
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
