package io.coppice.agent;

import io.coppice.engine.WarmUp;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.training.CostProfiler;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.Device;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunFollower;
import io.coppice.run.model.SharedFollower;
import io.coppice.service.HeapGuard;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * What the agents of a process share. One of them reads the log for all, and the device is measured
 * once. More computing agents than cores would only evict each other's caches, so the others wait.
 * Large layers also use the cores that no agent needs ({@link io.coppice.engine.Cores}). A
 * trainer's buffers are several times the model, so there are only as many trainers as agents that
 * compute.
 */
public final class SharedDevice implements Device {

  /** Long enough for a small network to be measured many times. */
  private static final Duration MEASURING_TIME = Duration.ofMillis(2500);

  private static final Duration REST = Duration.ofSeconds(3);

  /** How long the warm-up waits for the first round to be over. */
  private static final int PATIENCE_SECONDS = 5;

  private record Shape(Architecture architecture, Loss loss, int batchSize, double maxNorm) {
    Shape(TrainingPlan run) {
      this(
          run.architecture(),
          run.loss(),
          run.definition().getTraining().getBatchSize(),
          run.definition().getTraining().getMaxGradientNorm());
    }
  }

  private record Round(Shape shape, int localSteps, boolean withImportance) {}

  private final SharedFollower.Group followers = new SharedFollower.Group();
  private final Semaphore places;
  private final RunMemory memory;
  private final CompletableFuture<Void> used = new CompletableFuture<>();
  private final Map<Shape, Queue<LocalTrainer>> idle = new ConcurrentHashMap<>();
  private final ReentrantLock measuring = new ReentrantLock();
  private final Map<Round, CostProfiler.Profile> profiles = new HashMap<>();
  private volatile long lastUse = System.nanoTime();

  /**
   * Creates a device whose runs may reserve the whole heap.
   *
   * @param places agents that may compute at the same time, at least 1
   */
  public SharedDevice(int places) {
    this(places, Runtime.getRuntime()::maxMemory);
  }

  /**
   * @param places agents that may compute at the same time, at least 1
   * @param freeHeap bytes that all runs together may take; asked while no run is open
   */
  public SharedDevice(int places, LongSupplier freeHeap) {
    this.places = new Semaphore(places, true);
    this.memory = new RunMemory(freeHeap);
  }

  /**
   * Creates the device of an agent that has its process to itself. From then on, it forces a
   * garbage collection whenever the heap has clearly grown, so call it only once.
   */
  public static SharedDevice forOneAgent() {
    return forOneAgent(12); // with less, a small heap would be collected in every round
  }

  /**
   * Like {@link #forOneAgent()}, but collects less often. Beside a script with PyTorch, some more
   * megabytes matter less than a full collection in every round.
   */
  public static SharedDevice forOneScript() {
    return forOneAgent(48);
  }

  private static SharedDevice forOneAgent(long growthMegabytes) {
    HeapGuard.start(growthMegabytes);
    return new SharedDevice(1, RunMemory::freeHeap);
  }

  /**
   * Compiles the fast kernels in the background, after the first update or five seconds, whichever
   * comes first. Meanwhile all networks of the process use plain loops.
   *
   * @param forImages false for tables, which need few of the kernels
   */
  public void warmUp(boolean forImages) {
    WarmUp.start(forImages, used.completeOnTimeout(null, PATIENCE_SECONDS, TimeUnit.SECONDS));
  }

  /** Returns the account of the heap that this device's open runs have reserved. */
  public RunMemory memory() {
    return memory;
  }

  /** Creates a device for many agents in one process. One of them may compute on each processor. */
  public static SharedDevice forThisMachine() {
    return new SharedDevice(Runtime.getRuntime().availableProcessors());
  }

  /** Follows a run from the newest checkpoint. */
  SharedFollower follow(EventLog log, TrainingPlan run, RunFollower.Listener listener) {
    return followers.follow(log, run, listener);
  }

  @Override
  public <V> V compute(Supplier<V> work) throws InterruptedException {
    places.acquire();
    try {
      return work.get();
    } finally {
      lastUse = System.nanoTime();
      places.release();
    }
  }

  /**
   * Notes that an update is in the log. The {@linkplain #warmUp warm-up} may start now, because it
   * can no longer delay the first update.
   */
  void submitted() {
    used.complete(null);
  }

  /** Whether a place is free, and no computation has ended in the last three seconds. */
  public boolean isIdle() {
    return places.availablePermits() > 0 && System.nanoTime() - lastUse > REST.toNanos();
  }

  @Override
  public <V> V train(TrainingPlan run, Function<LocalTrainer, V> work) throws InterruptedException {
    Shape shape = new Shape(run);
    return compute(
        () -> {
          LocalTrainer lent = idle(shape).poll();
          LocalTrainer trainer =
              lent == null
                  ? new LocalTrainer(shape.architecture, shape.loss, shape.batchSize, shape.maxNorm)
                  : lent;
          try {
            return work.apply(trainer);
          } finally {
            idle(shape).add(trainer);
          }
        });
  }

  private Queue<LocalTrainer> idle(Shape shape) {
    return idle.computeIfAbsent(shape, _ -> new ConcurrentLinkedQueue<>());
  }

  /**
   * Frees the idle trainers of a network. In a series of runs, each run has a different network.
   */
  void free(TrainingPlan run) {
    if (run.hasLayers()) {
      idle.remove(new Shape(run));
    }
  }

  /**
   * What the training of a round costs on this device. It is measured once.
   *
   * @param cancelled asked while it is measured
   * @throws InterruptedException if the thread was interrupted, or it was cancelled
   */
  public CostProfiler.Profile profile(TrainingPlan run, BooleanSupplier cancelled)
      throws InterruptedException {
    Shape shape = new Shape(run);
    int steps = run.definition().getTraining().getLocalSteps();
    Round round = new Round(shape, steps, run.accumulatesImportance());
    measuring.lockInterruptibly();
    try {
      CostProfiler.Profile profile = profiles.get(round);
      if (profile == null) {
        CostProfiler profiler =
            new CostProfiler(
                shape.architecture, shape.loss, shape.batchSize, steps, round.withImportance);
        WarmUp.end(); // plain loops have other costs
        places.acquire();
        try {
          profile = profiler.measure(MEASURING_TIME, cancelled);
        } finally {
          places.release();
        }
        profiles.put(round, profile);
      }
      return profile;
    } finally {
      measuring.unlock();
    }
  }
}
