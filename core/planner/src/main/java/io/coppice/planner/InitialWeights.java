package io.coppice.planner;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.run.ImportedNetwork;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.stream.IntStream;

/** What is known about the weights that a run starts from. Pruning harms trained ones far more. */
enum InitialWeights {
  /** From the seed, or from a file whose normalisation layers all have constant scales. */
  UNTRAINED,

  /**
   * From an earlier run or a pretrained backbone, or from a file with varying scales or with frozen
   * tensors.
   */
  TRAINED,

  /** From a file without normalisation layers. */
  UNKNOWN;

  /**
   * @param run a definition that is filled in at least up to the model
   */
  static InitialWeights of(RunDraft draft, TrainingRun run) {
    ModelDefinition model = run.getModel();
    if (model == null) {
      return UNTRAINED;
    }
    if (draft.continues()
        || Pretrained.hasNewHead(draft)
        || !model.getFrozen().isEmpty()
        || FineTuning.isExported(run)) {
      return TRAINED;
    }
    ParameterLayout layout = ImportedNetwork.layout(model);
    List<ParameterTensor> scales =
        layout.tensors().stream().filter(tensor -> isScale(tensor, layout)).toList();
    if (scales.isEmpty()) {
      return UNKNOWN;
    }
    float[] values = draft.parameters().orElseThrow();
    return scales.stream().allMatch(scale -> isConstant(scale, values)) ? UNTRAINED : TRAINED;
  }

  /**
   * An .npz file names no kinds of layers, so a scale is a vector with a bias, or a telling name.
   */
  private static boolean isScale(ParameterTensor tensor, ParameterLayout layout) {
    return tensor.role() == ParameterTensor.Role.WEIGHT
        && tensor.shape().size() == 1
        && tensor.size() > 1
        && (layout.find(tensor.layer(), ParameterTensor.Role.BIAS).isPresent()
            || tensor.layer().matches("(?i).*(norm|\\bln)[_\\df]*"));
  }

  private static boolean isConstant(ParameterTensor tensor, float[] values) {
    return IntStream.range(tensor.offset(), tensor.end())
        .allMatch(i -> values[i] == values[tensor.offset()]);
  }
}
