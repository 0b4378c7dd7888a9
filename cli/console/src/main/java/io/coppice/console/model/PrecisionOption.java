package io.coppice.console.model;

import io.coppice.common.Diagnostic;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.partner.card.ModelCard;
import io.coppice.relay.Coalition;
import io.coppice.run.DeviceBudget;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The option that chooses between a packed model file and one in float32. */
final class PrecisionOption {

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
      ModelOption.keptBy(demo.get(), card).ifPresent(card::copyRoundingTest);
      return;
    }
    try {
      Coalition.find(Path.of(Coalition.DEFAULT_DIRECTORY))
          .flatMap(coalition -> coalition.testData(card.model().run()))
          .ifPresent(path -> card.testRounding(Datasets.open(path, Split.TEST)));
    } catch (IllegalArgumentException e) {
      out.println(
          Diagnostic.warning(
              "untested-model",
              "The file was not tested on the run's test data: %s",
              e.getMessage()));
    }
  }

  /** Warns of a file that exceeds the budget although the default one would fit. */
  static Optional<Diagnostic> overBudget(ModelCard card, Path file) throws IOException {
    DeviceBudget budget = card.budget();
    return Files.size(file) > budget.maxBytes() && budget.holds(budget.rounded(card.model()))
        ? Optional.of(
            Diagnostic.warning(
                "over-budget",
                "This file does not fit %s; without %s, it would.",
                budget.options(),
                budget.holds(card.model()) ? "--full-size" : "--float"))
        : Optional.empty();
  }
}
