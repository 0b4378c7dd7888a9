package io.coppice.benchmarks;

import io.coppice.common.Numbers;
import io.coppice.common.model.Mask;
import io.coppice.common.model.RandomMask;
import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.engine.Cores;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.training.CostProfiler;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.pruning.CostModel;
import io.coppice.pruning.PruneFlDecision;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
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

  /** A built-in network, or the path of an ONNX file. */
  @Param({"conv2", "lenet5", "vgg11", "resnet18"})
  private String network;

  @Param({"1", "0.3", "0.1", "0.05", "0.01"})
  private double density;

  @Param("1")
  private int threads = 1;

  /** The limit for gradient clipping; 0 turns it off. */
  @Param("2")
  private double maxNorm = LocalTrainer.DEFAULT_MAX_NORM;

  private Weights model;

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
    Cores.limit(threads);
    Architecture architecture =
        switch (network) {
          case "conv2" -> new Architecture(network, 1, 28, 28, 62);
          case "vgg11" -> new Architecture(network, 3, 32, 32, 10);
          case "resnet18" -> new Architecture(network, 3, 96, 96, 10);
          case String file when file.endsWith(".onnx") ->
              OnnxNetwork.read(Path.of(file)).architecture();
          default -> new Architecture(network, 1, 28, 28, 10);
        };
    float[] dense = InitialParameters.of(architecture, 0);
    Mask mask = RandomMask.of(architecture.layout(), density, 0);
    model = Weights.ofDense(mask, dense);

    samples = CostProfiler.randomSamples(architecture, BATCH);
    batches = IntStream.range(0, STEPS * BATCH).map(i -> i % BATCH).toArray();
    trainer = new LocalTrainer(architecture, Loss.SOFTMAX_CROSS_ENTROPY, BATCH, maxNorm);
    gathered = new float[dense.length];

    inference = Network.forInference(architecture.stack(), 1, KernelPolicy.DEFAULT);
    inference.load(model);
    sample = new float[samples.sampleSize()];
    samples.copySample(0, sample, 0);
    logits = new float[architecture.classes()];

    importance = Numbers.floats(dense.length, i -> dense[i] * dense[i]);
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
    return trainer.train(samples, batches, STEPS, model, 0.01, into);
  }

  @Benchmark
  public float[] inferOne() {
    inference.infer(sample, logits);
    return logits;
  }

  @Benchmark
  public PruneFlDecision.Result decideMask() {
    return PruneFlDecision.decide(model, importance, cost, 0.3, OptionalDouble.empty());
  }

  /**
   * Times rounds for step_time.py, which lets them take turns with PyTorch. The argument names the
   * network. Each line of input has a density, the threads, and whether to collect importance. The
   * answer is a step's milliseconds.
   */
  public static void main(String[] args) {
    Map<String, ModelBenchmark> byDensity = new HashMap<>();
    for (String line = IO.readln(); line != null; line = IO.readln()) {
      String[] words = line.split(" ", -1);
      ModelBenchmark benchmark = byDensity.computeIfAbsent(words[0], own -> opened(args[0], own));
      Cores.limit(Integer.parseInt(words[1]));
      long start = System.nanoTime();
      benchmark.train(Boolean.parseBoolean(words[2]) ? benchmark.gathered : null);
      IO.println((System.nanoTime() - start) / 1e6 / STEPS);
    }
  }

  private static ModelBenchmark opened(String network, String density) {
    ModelBenchmark benchmark = new ModelBenchmark();
    benchmark.network = network;
    benchmark.density = Double.parseDouble(density);
    benchmark.open();
    return benchmark;
  }
}
