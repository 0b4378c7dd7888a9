package io.coppice.benchmarks;

import io.coppice.common.Numbers;
import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.data.Dataset;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.training.CostProfiler;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.pruning.CostModel;
import io.coppice.pruning.MaskDecision;
import java.util.OptionalDouble;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/** What an agent computes with a network that is pruned at random. */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MILLISECONDS)
@Fork(
    value = 1,
    // As ./coppice does.
    jvmArgsAppend = {"-XX:+UseSerialGC", "-XX:MaxNewSize=128m", "-XX:PretenureSizeThreshold=200k"})
@Warmup(iterations = 3, time = 2)
@Measurement(iterations = 5, time = 2)
public class ModelBenchmark {

  private static final int BATCH = 20;

  /**
   * The steps of a round. Every step has its share of loading the model and collecting the delta.
   */
  private static final int STEPS = 5;

  @Param({"conv2", "lenet5", "vgg11"})
  private String network;

  @Param({"1", "0.3", "0.1", "0.05", "0.01"})
  private double density;

  private float[] model;
  private Mask mask;

  private Dataset samples;
  private int[] batches;
  private LocalTrainer trainer;
  private float[] gathered;

  private Network inference;
  private float[] sample;
  private float[] logits;

  private float[] importance;
  private CostModel cost;

  @Setup
  public void open() {
    Architecture architecture =
        switch (network) {
          case "conv2" -> new Architecture(network, 1, 28, 28, 62);
          case "vgg11" -> new Architecture(network, 3, 32, 32, 10);
          default -> new Architecture(network, 1, 28, 28, 10);
        };
    model = InitialParameters.of(architecture, 0);
    mask = RandomMask.of(architecture.layout(), density, 0);

    samples = CostProfiler.randomSamples(architecture, BATCH);
    batches = IntStream.range(0, STEPS * BATCH).map(i -> i % BATCH).toArray();
    trainer = new LocalTrainer(architecture, Loss.SOFTMAX_CROSS_ENTROPY, BATCH);
    gathered = new float[model.length];

    inference = Network.forInference(architecture.stack(), 1, KernelPolicy.DEFAULT);
    inference.load(model, mask);
    sample = new float[samples.sampleSize()];
    samples.copySample(0, sample, 0);
    logits = new float[architecture.classes()];

    importance = Numbers.floats(model.length, i -> model[i] * model[i]);
    cost = new CostModel("equal", 0, 1e-6, new double[mask.keptPerLayer().length]);
  }

  @Benchmark
  @OperationsPerInvocation(STEPS)
  public LocalUpdate step() {
    return train(null);
  }

  @Benchmark
  @OperationsPerInvocation(STEPS)
  public LocalUpdate stepWithImportance() {
    return train(gathered);
  }

  private LocalUpdate train(float[] into) {
    return trainer.train(samples, batches, STEPS, model, mask, 0.01, into);
  }

  @Benchmark
  public float[] inferOne() {
    inference.infer(sample, logits);
    return logits;
  }

  @Benchmark
  public MaskDecision.Result decideMask() {
    return MaskDecision.decide(mask, model, importance, cost, 0.3, OptionalDouble.empty());
  }

  @TearDown
  public void close() {

    inference.close();
  }
}
