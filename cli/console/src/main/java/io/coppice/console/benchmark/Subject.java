package io.coppice.console.benchmark;

import io.coppice.data.Dataset;
import io.coppice.engine.Network.LayerChoice;
import io.coppice.learning.export.TrainedModel;
import java.util.List;

/**
 * A model and its test images.
 *
 * @param model with zeros for pruned weights
 * @param compact the same without useless channels and neurons, as in a file
 * @param data the images
 * @param choices how the pruned model's layers are computed
 * @param kernels the sparse kernels of this processor
 */
record Subject(
    TrainedModel model,
    TrainedModel compact,
    Dataset data,
    List<LayerChoice> choices,
    String kernels) {

  /** Parameters of the dense model. */
  int parameters() {
    return model.parameters().length;
  }
}
