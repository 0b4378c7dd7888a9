package io.coppice.run.settings;

import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.LogData;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.TensorDefinition;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * Recognises the makers' MobileNet with Coppice's new head. The operator has chosen none of its
 * weights, so partners need not trust it. They need no file either: a definition has the digest of
 * each tensor, and every reader of the initial model checks those.
 */
public final class KnownNetwork {

  /** The digest of the digests of MobileNet's tensors before the head. */
  private static final String MOBILENET =
      "3a64a7e1f3f1523651763eeb7ac9933c64961335643b3f9c45859462f08e1287";

  /** A definition may claim any number, and the head is built to compare it. */
  private static final int MAX_CLASSES = 10_000;

  private static final int HEAD_TENSORS = 2;

  private KnownNetwork() {}

  /** Whether a run has exactly that graph and these weights, and leaves pixels from 0 to 1. */
  public static boolean isIn(TrainingRun run) {
    return backboneDigest(run).equals(Optional.of(MOBILENET));
  }

  /** Whether a run starts from weights that the operator cannot craft. */
  public static boolean hasPublicStart(TrainingRun run) {
    return run.getModel() == null || isIn(run);
  }

  /** Empty if anything differs besides the values before the head. */
  static Optional<String> backboneDigest(TrainingRun run) {
    List<Integer> sides = run.getArchitecture().getInputShape();
    Shape input = new Shape(sides.get(0), sides.get(1), sides.get(2));
    int classes = run.getArchitecture().getClasses();
    if (run.getModel() == null
        || !MobileNet.takes(input)
        || classes > MAX_CLASSES
        || !LogData.read(run).scaling().isNone()) {
      return Optional.empty();
    }
    OnnxNetwork network = MobileNet.withoutWeights(input).withHead(classes);
    List<TensorDefinition> tensors =
        ImportedNetwork.toLog(network, network.parameters()).getTensors();
    List<ByteBuffer> digests =
        run.getModel().getTensors().stream()
            .limit(tensors.size() - HEAD_TENSORS)
            .map(TensorDefinition::getSha256)
            .toList();
    for (int t = 0; t < digests.size(); t++) {
      tensors.get(t).setSha256(digests.get(t));
    }
    ModelDefinition expected =
        new ModelDefinition(tensors, network.architecture().onnx(), null, false);
    return expected.equals(run.getModel())
        ? Optional.of(Digests.hex(ContentDigest.ofValues("Backbone", digests)))
        : Optional.empty();
  }
}
