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
import java.util.Set;
import java.util.stream.Stream;

/**
 * Recognises a run that starts from the published MobileNet, with Coppice's new head. The operator
 * has chosen none of those weights, so it cannot have crafted them for an attack. Partners need no
 * copy to check this: a definition has the digest of each tensor, and every reader of the initial
 * model checks those.
 */
public final class KnownNetwork {

  /**
   * For each {@link MobileNet}, one digest over the digests of all its tensors except the head's.
   */
  private static final Set<String> MOBILENETS =
      Set.of(
          "3a64a7e1f3f1523651763eeb7ac9933c64961335643b3f9c45859462f08e1287",
          "cd0efc946413a32a12547f073df1ed6df1f29d197ff7f7f223cdb544519c36cc",
          "5bf2f75616b386fb88591cb2d6aa2a87ca732d5628b24cdec37a6ac29c433d67",
          "aacf282022cfc56c3c91e6621835311e1050ebe18ffb770e1c811bbc45642e89");

  /**
   * Limits the memory for the head that is built for comparison, because a definition may claim any
   * number of classes.
   */
  private static final int MAX_CLASSES = 10_000;

  private static final int HEAD_TENSORS = 2;

  private KnownNetwork() {}

  /**
   * Whether a run has exactly the graph and weights of a known MobileNet, and gets pixels from 0 to
   * 1 without further scaling.
   */
  public static boolean isIn(TrainingRun run) {
    return backboneDigest(run).filter(MOBILENETS::contains).isPresent();
  }

  /**
   * Whether the operator cannot have crafted a run's initial weights, because they come from the
   * seed or from a known network.
   */
  public static boolean hasPublicStart(TrainingRun run) {
    return run.getModel() == null || isIn(run);
  }

  /**
   * The digest of the run's tensors before the head. Empty if the run differs from a MobileNet in
   * anything but the values of those tensors.
   */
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
    return Stream.of(MobileNet.values())
        .filter(kind -> kind.tensors() + HEAD_TENSORS == run.getModel().getTensors().size())
        .flatMap(kind -> digest(run, kind.withoutWeights(input).withHead(classes)).stream())
        .findFirst();
  }

  private static Optional<String> digest(TrainingRun run, OnnxNetwork network) {
    List<TensorDefinition> tensors = ImportedNetwork.toLog(network, network.weights()).getTensors();
    List<ByteBuffer> digests =
        run.getModel().getTensors().stream()
            .limit(tensors.size() - HEAD_TENSORS)
            .map(TensorDefinition::getSha256)
            .toList();
    for (int t = 0; t < digests.size(); t++) {
      tensors.get(t).setSha256(digests.get(t));
    }
    ModelDefinition expected =
        new ModelDefinition(
            tensors, network.architecture().onnx(), null, false, List.of(), null, null);
    return expected.equals(run.getModel())
        ? Optional.of(Digests.hex(ContentDigest.ofValues("Backbone", digests)))
        : Optional.empty();
  }
}
