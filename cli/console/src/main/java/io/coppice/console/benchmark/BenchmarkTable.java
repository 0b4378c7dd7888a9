package io.coppice.console.benchmark;

import static io.coppice.common.Figures.bytes;
import static io.coppice.common.Figures.count;
import static io.coppice.common.Figures.decimals;
import static io.coppice.common.Figures.digits;

import io.coppice.common.TextTable;
import io.coppice.console.common.LoggedModel;
import io.coppice.data.Dataset;
import io.coppice.data.Target;
import io.coppice.engine.Network.LayerChoice;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.IntStream;

/** The comparison as a table for people. */
record BenchmarkTable(PrintWriter out, Subject subject) {

  /** With more layers, only their number is printed. */
  private static final int MAX_NAMES = 8;

  void print(List<Comparison> comparisons) {
    printSubject();
    TextTable table =
        new TextTable(
            2,
            "batch",
            "model",
            comparisons.getFirst().pruned().predictsNumbers() ? "mean error" : "accuracy",
            "p50 ms",
            "p90 ms",
            "p99 ms",
            "images/s",
            "speed-up",
            "parameters",
            "as float32");
    for (Comparison comparison : comparisons) {
      long dense = subject.model().denseBytes();
      long pruned = subject.compact().denseBytes();
      int active = subject.model().mask().activeParameters();
      String speedUp = decimals(comparison.speedUp(), 2);
      row(table, comparison, comparison.dense(), "dense", "", subject.parameters(), dense);
      row(table, comparison, comparison.pruned(), "pruned", speedUp, active, pruned);
    }
    table.print(out);
    out.printf(
        "%nLatency is the wall-clock time of a batch on one thread. The speed-up compares"
            + " medians.%n");
    out.println(agreement(comparisons));
  }

  private void printSubject() {
    LoggedModel.describe(subject.model(), out);
    out.printf("Dense: every layer with all weights, zeros for pruned ones.%n");
    out.printf(
        "Pruned: only active weights (%s): %s; dense: %s.%n",
        subject.kernels(), layers(true), layers(false));
    out.printf("On %s.%n", subject.data());
    subject.data().notes().forEach(out::println);
    printUnknown();
    out.println();
  }

  private void printUnknown() {
    Dataset data = subject.data();
    long unknown = IntStream.range(0, data.size()).filter(i -> !data.isKnown(i)).count();
    if (unknown == data.size()) {
      out.println("The samples have no labels, so there is no accuracy.");
    } else if (unknown > 0) {
      out.printf(
          "%s of %s samples have no label that the model knows, so they do not count.%n",
          count(unknown), count(data.size()));
    }
  }

  private String layers(boolean sparse) {
    List<String> names =
        subject.choices().stream()
            .filter(choice -> choice.sparse() == sparse)
            .map(LayerChoice::layer)
            .toList();
    if (names.isEmpty()) {
      return "no layer";
    }
    return names.size() <= MAX_NAMES ? String.join(", ", names) : names.size() + " layers";
  }

  private static void row(
      TextTable table,
      Comparison comparison,
      Side side,
      String name,
      String speedUp,
      int parameters,
      long bytes) {
    table.row(
        comparison.batch(),
        name,
        quality(side),
        decimals(side.percentile(50), 3),
        decimals(side.percentile(90), 3),
        decimals(side.percentile(99), 3),
        count(Math.round(comparison.imagesPerSecond(side))),
        speedUp,
        count(parameters),
        bytes(bytes));
  }

  private static String quality(Side side) {
    OptionalDouble figure = side.predictsNumbers() ? side.error() : side.accuracy();
    return figure.isEmpty()
        ? "unknown"
        : side.predictsNumbers()
            ? digits(figure.getAsDouble(), 4)
            : decimals(figure.getAsDouble(), 4);
  }

  /** Whether both ways predict the same. */
  private String agreement(List<Comparison> comparisons) {
    int differing = comparisons.stream().mapToInt(Comparison::differing).max().orElse(0);
    double largest =
        comparisons.stream().mapToDouble(Comparison::largestLogitDifference).max().orElse(0);
    Optional<Target> target = subject.data().target();
    if (target.isPresent()) {
      return String.format(
              "The numbers of dense and pruned differ by at most %s %s.",
              digits(largest * target.get().deviation(), 2), target.get().unit())
          .replace(" .", ".");
    }
    String images = count(subject.data().size());
    return String.format(
        Locale.ROOT,
        "%s; their logits differ by at most %.1e.",
        differing == 0
            ? "Dense and pruned predict the same class for all " + images + " samples"
            : "Dense and pruned predict different classes for %s of %s samples"
                .formatted(count(differing), images),
        largest);
  }
}
