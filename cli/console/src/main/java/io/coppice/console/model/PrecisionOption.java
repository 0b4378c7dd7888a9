package io.coppice.console.model;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.ParameterTensor;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.PackedWeights;
import io.coppice.learning.onnx.Precision;
import io.coppice.partner.card.ModelCard;
import io.coppice.relay.Coalition;
import io.coppice.run.SizeLimit;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import picocli.CommandLine.Option;

/** The option that chooses between a packed model file and one in float32. */
final class PrecisionOption {

  /** Fewer bytes of memory are not worth a sentence. */
  private static final long LARGE_MEMORY = 20_000_000;

  @Option(names = "--float")
  private boolean isFloat;

  /** Returns the card of the model that the file will hold. */
  ModelCard applyTo(ModelCard card) {
    return isFloat ? card.asFloat() : card.rounded();
  }

  /** Scores a rounded model on its run's test data, if the demo or the operator has them here. */
  static void testRounding(ModelCard card, Optional<Path> demo, PrintWriter out) {
    if (card.exact().isEmpty()) {
      return;
    }
    if (demo.isPresent()) {
      ModelOption.keptBy(demo.get(), card)
          .ifPresent(kept -> card.scores().copyRoundingTest(kept.scores()));
      return;
    }
    try {
      Coalition.find(Path.of(Coalition.DEFAULT_DIRECTORY))
          .flatMap(coalition -> coalition.testData(card.model().run()))
          .ifPresent(path -> card.scores().testRounding(testData(path, card.model())));
    } catch (IllegalArgumentException e) {
      out.println(
          Diagnostic.warning(
              "untested-model",
              "The file was not tested on the run's test data: %s",
              e.getMessage()));
    }
  }

  /** The schema of a run, if this command runs in the operator's directory. */
  static Optional<Path> schemaOf(String runId) {
    return Coalition.find(Path.of(Coalition.DEFAULT_DIRECTORY))
        .flatMap(coalition -> coalition.schema(runId));
  }

  static Dataset testData(Path path, TrainedModel model) {
    int window = model.data().columns().isEmpty() ? 1 : model.architecture().width();
    return Datasets.openToTest(path, Optional.empty(), window, schemaOf(model.run()));
  }

  /** States the memory that a large packed file needs, because its size suggests far less. */
  static Optional<Diagnostic> loadingCost(TrainedModel written) {
    long bytes = loadingBytes(written, written.precision());
    return written.precision() == Precision.FLOAT32 || bytes < LARGE_MEMORY
        ? Optional.empty()
        : Optional.of(
            Diagnostic.info(
                "ONNX Runtime needs about %s of memory to load this file. With --float, the file is larger, but loads in about %s.",
                Figures.bytes(bytes), Figures.bytes(loadingBytes(written, Precision.FLOAT32))));
  }

  private static long loadingBytes(TrainedModel model, Precision precision) {
    List<ParameterTensor> layers = model.layout().prunable();
    int[] active = model.mask().keptPerLayer();
    return IntStream.range(0, active.length)
        .mapToLong(i -> PackedWeights.loadingBytes(layers.get(i).size(), active[i], precision))
        .sum();
  }

  /** Warns of a file that exceeds the size limit although the default one would fit. */
  static Optional<Diagnostic> overSizeLimit(ModelCard card, Path file) throws IOException {
    SizeLimit sizeLimit = card.sizeLimit();
    return Files.size(file) > sizeLimit.maxBytes()
            && sizeLimit.holds(sizeLimit.rounded(card.model()))
        ? Optional.of(
            Diagnostic.warning(
                "over-size-limit",
                "This file does not fit %s; without %s, it would.",
                sizeLimit.options(),
                sizeLimit.holds(card.model()) ? "--full-size" : "--float"))
        : Optional.empty();
  }
}
