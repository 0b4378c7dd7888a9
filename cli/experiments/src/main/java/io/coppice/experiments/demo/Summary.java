package io.coppice.experiments.demo;

import static io.coppice.common.Figures.bytes;
import static io.coppice.common.Figures.clock;
import static io.coppice.common.Figures.count;
import static io.coppice.common.Figures.decimals;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.learning.export.TrainedModel;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.MaskSize;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.PruningSavings;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunView;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;

/**
 * What a run took. Times are in seconds, bytes are the sums over all agents.
 *
 * @param seconds measured, including a warm start
 * @param estimatedSeconds by the cost model, likewise
 * @param firstTraining of an agent in the first rounds
 * @param lastTraining of an agent in the last rounds
 * @param savings against the same run without pruning
 */
record Summary(
    long bytesUp,
    long bytesDown,
    double seconds,
    double estimatedSeconds,
    Training firstTraining,
    Training lastTraining,
    PruningSavings savings) {

  /** Rounds at the beginning and at the end whose training is compared. */
  private static final int COMPARED_ROUNDS = 10;

  private static final ObjectMapper JSON = new ObjectMapper();

  /**
   * What local training took in some rounds.
   *
   * @param seconds of a round, mean over its agents, median over the rounds
   * @param density of the mask, mean over the rounds
   */
  record Training(double seconds, double density) {

    static Training of(List<RoundProgress> rounds) {
      double[] seconds =
          rounds.stream().mapToDouble(RoundProgress::trainSeconds).sorted().toArray();
      return new Training(
          seconds.length == 0 ? 0 : seconds[seconds.length / 2],
          rounds.stream().mapToDouble(round -> round.mask().density()).average().orElse(1));
    }
  }

  static Summary of(RunView view, TrainedModel model) {
    List<RoundProgress> rounds = view.rounds();
    List<RoundProgress> all = view.roundsWithWarmStart();
    return new Summary(
        all.stream().mapToLong(RoundProgress::bytesUp).sum(),
        all.stream().mapToLong(RoundProgress::bytesDown).sum(),
        all.stream().mapToDouble(RoundProgress::seconds).sum(),
        all.stream().mapToDouble(RoundProgress::estimatedSeconds).sum(),
        Training.of(rounds.subList(0, Math.min(COMPARED_ROUNDS, rounds.size()))),
        Training.of(rounds.subList(Math.max(0, rounds.size() - COMPARED_ROUNDS), rounds.size())),
        PruningSavings.of(view, Optional.of(model)));
  }

  /**
   * All figures of the run, with the names of {@code coppice run status --json}.
   *
   * @param data a description of the data
   */
  ObjectNode json(RunView view, String data) {
    ObjectNode document = JSON.createObjectNode().put("run", view.run().id());
    document.set("settings", RunJson.settings(view.run()).put("data", data));
    ArrayNode rounds = document.putArray("rounds");
    view.rounds().forEach(round -> rounds.add(RunJson.of(view, round)));
    document.set("cost", JSON.valueToTree(view.run().cost()));
    ObjectNode end = RunJson.of(view, Optional.empty());
    document.set("final", end.setAll(JSON.<ObjectNode>valueToTree(this)));
    return document;
  }

  /** How the model that the demo reports does on the test data. */
  static Optional<MetricsSummary> verdict(RunView view) {
    return best(view).or(view::newestVerdict);
  }

  private static Optional<MetricsSummary> best(RunView view) {
    return ResultChoice.of(view)
        .best()
        .filter(best -> best.round() < view.lastClosedRound())
        .flatMap(RoundProgress::verdict);
  }

  void print(RunView view, PrintWriter out, PrintWriter details) {
    ResultChoice choice = ResultChoice.of(view);
    Optional<MetricsSummary> best = best(view);
    Optional<MetricsSummary> verdict = verdict(view);
    out.printf(
        "%nAfter %s: %s.%n",
        count(view.lastClosedRound() + 1, "round"),
        verdict.map(MetricsSummary::withBaseline).orElse("accuracy unknown"));
    best.ifPresent(
        found ->
            out.printf(
                "That is the best model, from round %d. %s%n",
                found.round(),
                choice.isByValidation()
                    ? "The partners' validation chose it."
                    : ResultChoice.CHOSEN_BY_SCORE));
    choice.whyNotHighest().ifPresent(out::println);
    view.validatedResult().ifPresent(out::println);
    verdict
        .flatMap(MetricsSummary::recall)
        .ifPresent(recall -> out.printf("Recall: %s.%n", recall));
    view.protection().ofModel().forEach(details::println);
    choice.best().map(RoundProgress::mask).or(view::mask).ifPresent(mask -> print(view, mask, out));
    (savings.rows().isEmpty() ? out : details)
        .printf(
            "All agents together sent %s and read %s, in %s.%n",
            bytes(bytesUp), bytes(bytesDown), clock(seconds));
    if (!savings.rows().isEmpty()) {
      out.println();
      row(out, savings.title(), List.of("this run", "unpruned", "ratio"));
      savings.rows().forEach(row -> row(out, row.name(), row.texts()));
      details.println(savings.note());
      out.println();
    }
    // In a private run, agents do not say how long they train.
    if (!view.run().isPrivate() && !view.run().hasExactSums()) {
      training(details, "training of a round, first", firstTraining);
      training(details, "training of a round, last", lastTraining);
    }
  }

  private static void print(RunView view, MaskSize mask, PrintWriter out) {
    Optional<Integer> width = Settings.neuronsPerLayer(view.run().definition());
    if (width.isPresent() && mask.density() == 1) {
      out.printf(
          "The network has %d neurons per layer, and %s parameters.%n",
          width.get(), count(mask.activeParameters()));
      return;
    }
    out.printf(
        "Density %s, %s of %s parameters active.%n",
        decimals(mask.density(), 4), count(mask.activeParameters()), count(mask.layout().size()));
  }

  private static void training(PrintWriter out, String what, Training training) {
    out.printf(
        "%-28s %14s   at density %s%n",
        what, decimals(1000 * training.seconds(), 1) + " ms", decimals(training.density(), 3));
  }

  private static void row(PrintWriter out, String what, List<String> cells) {
    out.printf("%-28s %14s %14s    %s%n", what, cells.get(0), cells.get(1), cells.get(2));
  }
}
