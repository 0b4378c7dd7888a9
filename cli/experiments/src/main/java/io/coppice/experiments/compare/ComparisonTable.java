package io.coppice.experiments.compare;

import static io.coppice.common.Figures.bytes;
import static io.coppice.common.Figures.decimals;
import static io.coppice.common.Figures.duration;

import io.coppice.common.Figures;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** What each run took to reach given scores, and where it ended. */
final class ComparisonTable {

  /**
   * A run after one of its rounds, with all that it has spent until then, including a warm start.
   *
   * @param score on the test data; NaN if the round was not evaluated
   * @param parameters that are active
   * @param estimatedSeconds by the cost model of the definition
   * @param bytes sent and read by all agents
   */
  record Standing(
      int round,
      double score,
      double density,
      int parameters,
      double estimatedSeconds,
      double seconds,
      long bytes) {}

  private final Map<String, List<Standing>> runs = new LinkedHashMap<>();
  private final List<Double> wanted;
  private String scoreName = "accuracy";

  /**
   * @param wanted scores to reach; if there are none, the highest that all runs have reached
   */
  ComparisonTable(List<Double> wanted) {
    this.wanted = wanted;
  }

  /** Adds a finished run. */
  void add(String policy, RunView run) {
    List<Standing> standings = new ArrayList<>();
    double estimated = 0;
    double seconds = 0;
    long bytes = 0;
    for (RoundProgress round : run.roundsWithWarmStart()) {
      scoreName = round.verdict().map(MetricsSummary::scoreName).orElse(scoreName);
      estimated += round.estimatedSeconds();
      seconds += round.seconds();
      bytes += round.bytesUp() + round.bytesDown();
      standings.add(
          new Standing(
              round.round(),
              round.verdict().map(MetricsSummary::score).orElse(Double.NaN),
              round.mask().density(),
              round.mask().activeParameters(),
              estimated,
              seconds,
              bytes));
    }
    add(policy, standings);
  }

  void add(String policy, List<Standing> standings) {
    runs.put(policy, standings);
  }

  private List<Double> scores() {
    if (!wanted.isEmpty()) {
      return wanted;
    }
    double reachedByAll =
        runs.values().stream().mapToDouble(ComparisonTable::highest).min().orElse(0);
    return reachedByAll > 0 ? List.of(Math.floor(reachedByAll * 100) / 100) : List.of();
  }

  private static double highest(List<Standing> run) {
    return run.stream().mapToDouble(Standing::score).filter(score -> score > 0).max().orElse(0);
  }

  private static Optional<Standing> reaching(List<Standing> run, double score) {
    return run.stream().filter(standing -> standing.score >= score).findFirst();
  }

  /** Prints a part for the end of the runs, and one for each score. */
  void print(PrintWriter out) {
    out.printf(
        "%n%-16s %6s %9s %8s %10s %9s %9s %9s%n",
        "", "round", "score", "density", "parameters", "data", "time", "estimated");
    runs.forEach((policy, run) -> print(policy, Optional.of(run.getLast()), out));
    for (double score : scores()) {
      out.printf("%nUntil %s %s:%n", scoreName, score);
      runs.entrySet().stream()
          .sorted(Comparator.comparingDouble(run -> seconds(run.getValue(), score)))
          .forEach(run -> print(run.getKey(), reaching(run.getValue(), score), out));
    }
    if (runs.values().stream().anyMatch(run -> run.getFirst().round < 0)) {
      out.printf("%nData and times include these warm starts:%n");
      runs.entrySet().stream()
          .filter(run -> run.getValue().getFirst().round < 0)
          .forEach(run -> print(run.getKey(), Optional.of(run.getValue().getFirst()), out));
    }
  }

  private static double seconds(List<Standing> run, double score) {
    return reaching(run, score).map(Standing::seconds).orElse(Double.POSITIVE_INFINITY);
  }

  private static void print(String policy, Optional<Standing> found, PrintWriter out) {
    if (found.isEmpty()) {
      out.printf("%-16s never%n", policy);
      return;
    }
    Standing at = found.get();
    out.printf(
        "%-16s %6s %9s %8s %10s %9s %9s %9s%n",
        policy,
        at.round < 0 ? "" : at.round,
        Double.isNaN(at.score) ? "" : decimals(at.score, 4),
        decimals(at.density, 4),
        Figures.count(at.parameters),
        bytes(at.bytes),
        duration(at.seconds),
        duration(at.estimatedSeconds));
  }

  /** Returns the comparison's figures as CSV (docs/research.md). */
  String csv() {
    StringBuilder csv =
        new StringBuilder(
            "policy,until,round,score,density,parameters,bytes,seconds,estimated_seconds\n");
    runs.forEach(
        (policy, run) -> {
          csv.append(row(policy, "end", run.getLast()));
          for (double score : scores()) {
            reaching(run, score).ifPresent(at -> csv.append(row(policy, score, at)));
          }
        });
    return csv.toString();
  }

  private static String row(String policy, Object until, Standing at) {
    return String.format(
        "%s,%s,%d,%s,%s,%d,%d,%s,%s%n",
        policy,
        until,
        at.round,
        at.score,
        at.density,
        at.parameters,
        at.bytes,
        at.seconds,
        at.estimatedSeconds);
  }
}
