package io.coppice.engine;

import com.sun.management.OperatingSystemMXBean;
import io.coppice.common.Diagnostic;
import io.coppice.common.Numbers;
import io.coppice.engine.kernels.Kernels;
import java.lang.management.ManagementFactory;
import java.util.Optional;
import java.util.Properties;
import java.util.Random;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads and checks ND4J when the first layer wants it. If it is missing or faulty, all layers use
 * Coppice's own kernels. The system property {@code coppice.without-nd4j=true} turns it off.
 */
public final class Nd4jSupport {

  private static final Logger LOG = LoggerFactory.getLogger(Nd4jSupport.class);

  private static final String OFF = "coppice.without-nd4j";

  /** The memory needed outside the heap: about half for the JVM itself, and half for ND4J. */
  private static final long OUTSIDE_HEAP_BYTES = 230L << 20;

  /** Native memory per thread: its tiles, and the part of OpenBLAS's buffer that is touched. */
  private static final long THREAD_BYTES = 4L << 20;

  private static volatile Consumer<Diagnostic> listener = _ -> {};

  /** A lazy holder: Java initialises this class once, at its first use. */
  private static final class Loaded {
    static final boolean IS_USABLE = !Boolean.getBoolean(OFF) && load();
  }

  private Nd4jSupport() {}

  /**
   * Sets a listener that is told if ND4J is missing or faulty, which is also logged. That happens
   * at most once.
   */
  public static void onFallback(Consumer<Diagnostic> user) {
    listener = user;
  }

  /**
   * The bytes by which the full heap plus ND4J would exceed the available memory; 0 or less if they
   * fit. A container that exceeds its memory is killed, which is worse than training slowly.
   */
  private static long missingBytes() {
    long device =
        ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getTotalMemorySize();
    return Runtime.getRuntime().maxMemory()
        + OUTSIDE_HEAP_BYTES
        + Cores.count() * THREAD_BYTES
        - device;
  }

  static boolean isOffered() {
    return !Boolean.getBoolean(OFF) && isInstalled() && missingBytes() <= 0;
  }

  /** The first call loads the library, which takes a second or two. */
  static boolean isUsable() {
    return Loaded.IS_USABLE;
  }

  private static boolean isInstalled() {
    return Nd4jSupport.class.getResource("/org/nd4j/linalg/factory/Nd4j.class") != null;
  }

  private static boolean load() {
    if (!isInstalled()) {
      tell(
          Diagnostic.info(
              "This network is large. Coppice's full archive or image would compute its dense"
                  + " layers faster, because it includes ND4J."));
      return false;
    }
    if (missingBytes() > 0) {
      tell(
          warning(
              "needs "
                  + Math.ceilDiv(missingBytes(), 1 << 20)
                  + " MB more memory than the heap's limit (-Xmx) leaves"));
      return false;
    }
    Properties properties = System.getProperties();
    properties.putIfAbsent("org.nd4j.log.initialization", "false");
    // Turn off JavaCPP's memory limits. By default they derive from the heap size, and ND4J would
    // then trigger garbage collections endlessly.
    properties.putIfAbsent("org.bytedeco.javacpp.maxbytes", "0");
    properties.putIfAbsent("org.bytedeco.javacpp.maxphysicalbytes", "0");
    Optional<Diagnostic> fault =
        check(
            (product, to) ->
                Nd4jTiles.multiply(product, 0, product.rows(), 0, product.columns(), to));
    fault.ifPresentOrElse(Nd4jSupport::tell, () -> LOG.info("ND4J computes large dense layers."));
    return fault.isEmpty();
  }

  private static void tell(Diagnostic notice) {
    LOG.warn("{}", notice);
    listener.accept(notice);
  }

  /**
   * Tests the library's matrix product against plain Java, with each transposition that layers use.
   * Returns a warning if the result is wrong or the library does not load.
   */
  static Optional<Diagnostic> check(BiConsumer<NativeProduct, NativeProduct.Target> library) {
    try {
      return isRight(library, false, false)
              && isRight(library, true, false)
              && isRight(library, false, true)
          ? Optional.empty()
          : Optional.of(warning("computes a wrong matrix product on this processor"));
    } catch (LinkageError | RuntimeException e) {
      LOG.debug("ND4J does not load.", e);
      Throwable cause = e;
      while (cause.getCause() != null) {
        cause = cause.getCause();
      }
      return Optional.of(warning("does not load (" + cause + ")"));
    }
  }

  private static Diagnostic warning(String fault) {
    return Diagnostic.warning(
        "nd4j-unusable",
        "ND4J %s, so Coppice uses its own kernels, which are slower for large dense layers."
            + " To stop trying, set COPPICE_JAVA_OPTS=-D%s=true.",
        fault,
        OFF);
  }

  private static boolean isRight(
      BiConsumer<NativeProduct, NativeProduct.Target> library, boolean ofA, boolean ofB) {
    int n = 127; // not a multiple of any vector length, and too large for BLAS's shortcuts
    float[] a = wholeNumbers(n * n, 1);
    float[] b = wholeNumbers(n * n, 2);
    float[] actual = new float[n * n];
    library.accept(
        new NativeProduct(MatrixView.of(a, n, n), ofA, MatrixView.of(b, n, n), ofB),
        MatrixView.of(actual, n, n).adder(Kernels.scalar()));
    for (int row = 0; row < n; row++) {
      for (int column = 0; column < n; column++) {
        float sum = 0;
        for (int k = 0; k < n; k++) {
          sum += a[ofA ? k * n + row : row * n + k] * b[ofB ? column * n + k : k * n + column];
        }
        if (actual[row * n + column] != sum) {
          return false;
        }
      }
    }
    return true;
  }

  /** Returns random small integers, because their float sums are exact in any order. */
  private static float[] wholeNumbers(int count, long seed) {
    Random random = new Random(seed);
    return Numbers.floats(count, _ -> random.nextInt(-100, 100));
  }
}
