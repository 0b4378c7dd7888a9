package io.coppice.engine;

import io.coppice.common.model.Weights;
import io.coppice.engine.kernels.Kernels;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets networks use plain loops until the JIT compiler has optimised the Vector API kernels, which
 * are far slower before that. The results of the two kinds of kernels may differ in the last bits.
 */
public final class WarmUp {

  private static final Logger LOG = LoggerFactory.getLogger(WarmUp.class);
  private static final Kernels PLAIN = Kernels.scalar();

  /** The usual batch size. Other sizes take other code paths, which are compiled on use. */
  private static final int BATCH = 20;

  /** Limits the warm-up, because on some processors the Vector API may never be twice as fast. */
  private static final int MAX_STEPS = 200;

  /** The pause between two steps, which leaves the processor to the JIT compiler. */
  private static final Duration PAUSE = Duration.ofMillis(50);

  private static final Executor THREAD = Thread.ofPlatform().daemon().name("warm-up")::start;

  private static volatile boolean isPending;
  private static volatile boolean hasRun;

  private WarmUp() {}

  static Kernels kernels() {
    return isPending ? PLAIN : Kernels.best();
  }

  /**
   * Switches all networks of the process to plain loops, and back once the Vector API is faster.
   *
   * @param forImages whether to also warm up convolutions and sparse layers
   * @param turn the warm-up begins when this future completes
   * @return a future that completes after the switch back
   */
  public static CompletableFuture<Void> start(boolean forImages, CompletableFuture<?> turn) {
    isPending = true;
    return turn.thenRunAsync(() -> compile(forImages, () -> isPending), THREAD);
  }

  /**
   * Warms up the Vector API kernels in the background while a program starts. Unlike {@link
   * #start}, it does not switch to plain loops, so a seed always gives the same bits.
   *
   * @param forImages whether to also warm up convolutions and sparse layers
   * @return a future that completes after the warm-up
   */
  public static CompletableFuture<Void> ahead(boolean forImages) {
    return CompletableFuture.runAsync(() -> compile(forImages, () -> true), THREAD);
  }

  /** Whether this process has warmed up its kernels. Until then, they may be 30 times slower. */
  public static boolean hasRun() {
    return hasRun;
  }

  /** Switches to the fast kernels now, compiled or not. */
  public static void end() {
    isPending = false;
  }

  /** Trains a tiny network on both kinds of kernels, until the Vector API is twice as fast. */
  private static void compile(boolean forImages, BooleanSupplier isWanted) {
    try {
      Architecture tiny =
          forImages
              ? new Architecture("lenet5", 1, 12, 12, 10)
              : new Architecture("tabular", 108, 1, 1, 10);
      int steps = Kernels.best().getClass() == PLAIN.getClass() ? 0 : MAX_STEPS;
      for (KernelPolicy policy :
          forImages
              ? List.of(KernelPolicy.DENSE, KernelPolicy.SPARSE)
              : List.of(KernelPolicy.DENSE)) {
        while (steps-- > 0
            && isWanted.getAsBoolean()
            && 2 * nanos(tiny, Kernels.best(), policy) > nanos(tiny, PLAIN, policy)) {
          LockSupport.parkNanos(PAUSE.toNanos());
        }
      }
      hasRun = true;
      LOG.info("The kernels are warmed up.");
    } finally {
      end();
    }
  }

  private static long nanos(Architecture tiny, Kernels kernels, KernelPolicy policy) {
    float[] values = InitialParameters.of(tiny, 0); // also serve as images and gradients
    Network network = Network.on(kernels, tiny.stack(), BATCH, policy, true);
    network.load(Weights.full(tiny.layout(), values));
    long start = CpuClock.nanos();
    network.forward(values, new float[BATCH * tiny.classes()]);
    network.train(values, 0, /* maxNorm= */ 1, Collect.GRADIENTS);
    return CpuClock.nanos() - start;
  }
}
