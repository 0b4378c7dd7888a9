package io.coppice.console.benchmark;

import io.coppice.common.Figures;
import io.coppice.common.user.ReportFile;
import io.coppice.common.user.UserError;
import io.coppice.console.common.ProgressLine;
import io.coppice.data.Dataset;
import io.coppice.engine.KernelPolicy;
import io.coppice.engine.Network.LayerChoice;
import io.coppice.engine.kernels.Kernels;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.Predictor;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Predicts the classes of images with a dense and a pruned model, side by side.
 *
 * @param data at least one image
 * @param err receives the progress on a terminal
 */
public record Benchmark(TrainedModel model, Dataset data, PrintWriter err) {

  /** The maximum size of a batch's activations. */
  private static final long MAX_ACTIVATION_BYTES = 1L << 30;

  /**
   * @throws UserError if the images do not fit the model's network
   */
  public Benchmark {
    try {
      Predictor.checkFits(data, model.architecture());
    } catch (IllegalArgumentException e) {
      throw UserError.badInput(e, "--data: " + e.getMessage());
    }
  }

  /**
   * Predicts, prints the table, and writes the report.
   *
   * @param batches the batch sizes
   * @param out receives the table
   * @throws UserError if a batch is too large for the images or the memory, or a file cannot be
   *     written
   */
  public void run(List<Integer> batches, Optional<Path> report, PrintWriter out) {
    batches.forEach(this::checkBatch);
    List<Comparison> comparisons = new ArrayList<>();
    List<LayerChoice> choices = List.of();
    TrainedModel compact = CompactModel.of(model);
    for (int batch : batches) {
      try (Predictor dense = model.predictor(batch, KernelPolicy.DENSE);
          Predictor pruned = compact.predictor(batch, KernelPolicy.USUAL)) {
        choices = pruned.choices();
        comparisons.add(compare(dense, pruned));
      }
    }
    Subject subject = new Subject(model, compact, data, choices, Kernels.best().description());
    new BenchmarkTable(out, subject).print(comparisons);
    report.ifPresent(file -> ReportFile.write(file, BenchmarkReport.of(subject, comparisons)));
  }

  private void checkBatch(int batch) {
    if (batch > data.size()) {
      throw UserError.badInput("--batch is %d; there are only %d images.", batch, data.size());
    }
    long bytes =
        Math.multiplyExact(Float.BYTES * model.architecture().stack().activations(), (long) batch);
    if (batch > 1 && bytes > MAX_ACTIVATION_BYTES) {
      throw UserError.badInput(
          "--batch %d needs %s for activations; the maximum is %s.",
          batch, Figures.bytes(bytes), Figures.bytes(MAX_ACTIVATION_BYTES));
    }
  }

  private Comparison compare(Predictor dense, Predictor pruned) {
    try (ProgressLine line = new ProgressLine(err, "batches of " + dense.batch())) {
      return new SideBySide(data, dense, pruned, SideBySide.Effort.USUAL, line::show).run();
    }
  }
}
