package io.coppice.console;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import io.coppice.data.Dataset;
import java.nio.FloatBuffer;
import java.nio.file.Path;
import java.util.Map;

/** Runs exported models in ONNX Runtime. */
final class OnnxRuntime {

  private OnnxRuntime() {}

  /** The logits of MNIST's images, by image and class. */
  static float[][] logits(Path onnx, Dataset data) throws OrtException {
    float[] images = new float[data.size() * data.sampleSize()];
    for (int i = 0; i < data.size(); i++) {
      data.copySample(i, images, i * data.sampleSize());
    }
    OrtEnvironment runtime = OrtEnvironment.getEnvironment();
    long[] shape = {data.size(), 1, 28, 28};
    try (OrtSession session = runtime.createSession(onnx.toString());
        OnnxTensor tensor = OnnxTensor.createTensor(runtime, FloatBuffer.wrap(images), shape);
        OrtSession.Result result = session.run(Map.of("images", tensor))) {
      return (float[][]) result.get("logits").orElseThrow().getValue();
    }
  }
}
