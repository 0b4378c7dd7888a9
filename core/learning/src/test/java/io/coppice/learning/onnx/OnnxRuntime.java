package io.coppice.learning.onnx;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import io.coppice.learning.onnx.proto.ModelProto;
import java.nio.FloatBuffer;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;

/** Computes models with ONNX Runtime. */
final class OnnxRuntime {

  private static final OrtEnvironment RUNTIME = OrtEnvironment.getEnvironment();

  private OnnxRuntime() {}

  /**
   * The first output of a model with one input.
   *
   * @throws OrtException if the model is invalid
   */
  static float[] outputs(ModelProto model, float[] inputs) throws OrtException {
    Graph graph = Graph.of(model);
    List<Integer> sample = graph.sampleShape();
    int size = sample.stream().reduce(1, (a, b) -> a * b);
    long[] shape =
        LongStream.concat(
                LongStream.of(inputs.length / size), sample.stream().mapToLong(length -> length))
            .toArray();
    try (OrtSession session = RUNTIME.createSession(model.toByteArray());
        OnnxTensor tensor = OnnxTensor.createTensor(RUNTIME, FloatBuffer.wrap(inputs), shape);
        OrtSession.Result result = session.run(Map.of(graph.input(), tensor))) {
      FloatBuffer output = ((OnnxTensor) result.get(0)).getFloatBuffer();
      float[] values = new float[output.remaining()];
      output.get(values);
      return values;
    }
  }

  /**
   * The largest difference relative to the largest expected value. Infinite if sizes or NaN differ.
   */
  static double distance(float[] actual, float[] expected) {
    if (actual.length != expected.length) {
      return Double.POSITIVE_INFINITY;
    }
    double distance = 0;
    double largest = 1e-3;
    for (int i = 0; i < actual.length; i++) {
      double own = Math.abs(actual[i] - expected[i]);
      distance = own <= Float.MAX_VALUE ? Math.max(distance, own) : Double.POSITIVE_INFINITY;
      largest = Math.max(largest, Math.abs(expected[i]));
    }
    return distance / largest;
  }
}
