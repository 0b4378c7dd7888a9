package io.coppice.benchmarks;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.OrtSession.SessionOptions;
import io.coppice.common.Numbers;
import io.coppice.engine.CpuClock;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.OnnxNetwork;
import java.nio.FloatBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.Random;

/**
 * Processor time per picture of an ONNX file, in Coppice and in ONNX Runtime. Both run on this
 * thread and take turns, so that other programs disturb them alike.
 */
public final class FrameBenchmark {
  private static final int TURNS = 100;
  private static final int PICTURES_PER_TURN = 40;

  private FrameBenchmark() {}

  /** Takes the file, and optionally the pictures in a batch. */
  public static void main(String[] args) throws OrtException {
    OnnxNetwork file = OnnxNetwork.read(Path.of(args[0]));
    int batch = args.length > 1 ? Integer.parseInt(args[1]) : 1;
    LayerStack stack = file.architecture().stack();
    Shape in = stack.input();
    Random random = new Random(0);
    float[] pictures = Numbers.floats(batch * in.size(), _ -> random.nextFloat());
    long[] shape = {batch, in.channels(), in.height(), in.width()};
    OrtEnvironment runtime = OrtEnvironment.getEnvironment();
    try (SessionOptions options = new SessionOptions()) {
      options.setIntraOpNumThreads(1);
      try (OrtSession peer = runtime.createSession(args[0], options);
          OnnxTensor tensor = OnnxTensor.createTensor(runtime, FloatBuffer.wrap(pictures), shape)) {
        Network own = Network.forInference(stack, batch, KernelPolicy.DEFAULT);
        own.load(file.weights());
        compare(own, pictures, peer, Map.of(peer.getInputNames().iterator().next(), tensor));
      }
    }
  }

  private static void compare(
      Network own, float[] pictures, OrtSession peer, Map<String, OnnxTensor> input)
      throws OrtException {
    float[] logits = new float[own.batch() * own.outputs()];
    int calls = Math.ceilDiv(PICTURES_PER_TURN, own.batch());
    long[] ours = new long[TURNS];
    long[] theirs = new long[TURNS];
    for (int turn = 0; turn < TURNS; turn++) {
      long start = CpuClock.nanos();
      for (int call = 0; call < calls; call++) {
        own.infer(pictures, logits);
      }
      ours[turn] = CpuClock.nanos() - start;
      for (int call = 0; call < calls; call++) {
        peer.run(input).close();
      }
      theirs[turn] = CpuClock.nanos() - start - ours[turn];
    }
    double scale = 1e-6 / calls / own.batch();
    System.out.printf(
        Locale.ROOT,
        "%,d parameters, ms per picture: Coppice %.2f, ONNX Runtime %.2f, ratio %.1f%n",
        own.layout().size(),
        scale * median(ours),
        scale * median(theirs),
        median(ours) / median(theirs));
  }

  private static double median(long[] nanos) {
    Arrays.sort(nanos);
    return (double) nanos[nanos.length / 2];
  }
}
