package io.coppice.console.audit;

import static io.coppice.common.Figures.count;
import static io.coppice.common.Figures.decimals;

import io.coppice.audit.explain.Explanation;
import io.coppice.audit.explain.Explanation.Contribution;
import io.coppice.audit.explain.Explanation.Facts;
import io.coppice.audit.explain.Explanation.LayerChange;
import io.coppice.audit.explain.Explanation.MaskInForce;
import io.coppice.audit.explain.Explanation.Opening;
import io.coppice.audit.explain.Explanation.PruneFlDecision;
import io.coppice.audit.explain.Explanation.Recomputation;
import io.coppice.audit.explain.Explanation.Rejection;
import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.common.TextTable;
import io.coppice.schemas.CloseReason;
import java.io.PrintWriter;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** An explanation for people: labelled lines and tables. */
public record ExplanationText(PrintWriter out) {

  private static final int MAX_NAMED = 12;

  public void print(Explanation explanation) {
    out.printf("Round %d of run %s%n%n", explanation.round(), explanation.run());
    print(explanation.facts());
    print(explanation.mask());
    if (explanation.decision() != null) {
      print(explanation.decision(), explanation.policy());
    } else {
      out.println(
          explanation.decisionDue()
              ? "A new mask is due after this round, but the log does not hold it yet."
              : "No mask was decided after this round.");
    }
  }

  private void line(String label, String format, Object... values) {
    out.printf("%-10s%s%n", label, PlainText.line(format.formatted(values)));
  }

  private void print(Facts facts) {
    for (Opening opening : facts.openings()) {
      line(
          "opened",
          "%s, deadline %s (%s)",
          opening.openedAt(),
          opening.deadlineAt(),
          opening.record());
    }
    line(
        "closed",
        "%s, after %s s: %s (%s)",
        facts.closing().closedAt(),
        number(facts.closing().seconds()),
        facts.contributions().isEmpty()
            ? "its sum was dropped"
            : facts.closing().reason() == CloseReason.ALL_REPORTED
                ? "all agents had reported"
                : "the deadline had passed",
        facts.closing().record());
    line("asked", "%s", names(facts.asked()));
    line("silent", "%s", names(facts.silent()));
    if (!facts.unblindedBy().isEmpty()) {
      line("unblinded", "by %s", names(facts.unblindedBy()));
    }
    for (Rejection rejection : facts.rejections()) {
      line(
          "rejected",
          "%s: %s, %s (%s)",
          rejection.agent(),
          rejection.reason(),
          rejection.detail(),
          rejection.record());
    }
    out.println();
    TextTable table =
        new TextTable(1, "agent", "weight", "share", "loss", "seconds", "sent", "signed", "record");
    for (Contribution one : facts.contributions()) {
      table.row(
          one.agent(),
          count(one.weight()),
          decimals(100 * one.share(), 1) + " %",
          number(one.trainLoss()),
          number(one.trainSeconds()),
          one.payloadBytes() == null ? "-" : Figures.bytes(one.payloadBytes()),
          one.signed() == null ? "-" : one.signed() ? "yes" : "no",
          one.record() == null ? "not in the log" : one.record());
    }
    table.print(out);
    out.println();
  }

  private void print(MaskInForce mask) {
    line(
        "mask",
        "%d, %s (%s)",
        mask.version(),
        switch (mask.origin()) {
          case INITIAL -> "the run's first one: " + text(mask.recomputation());
          case RECONFIGURATION -> "decided after round " + (mask.effectiveRound() - 1);
        },
        mask.record());
    line(
        "density",
        "%s, %s active parameters; a round takes %s s by the cost model",
        decimals(mask.density(), 4),
        count(mask.activeParameters()),
        number(mask.estimatedSeconds()));
    out.println();
  }

  private void print(PruneFlDecision decision, String policy) {
    out.printf(
        "After this round, mask %d was decided (%s).%n%n", decision.version(), decision.record());
    line("checked", "%s", text(decision.recomputation()));
    line("policy", "%s, stopped by %s", policy, decision.stopReason());
    Map<String, Double> figures = decision.figures();
    if (figures.keySet().equals(Set.of("grown", "dropped", "probes"))) {
      line("grown", "%s stayed", count(figures.get("grown").longValue(), "probe"));
      line("dropped", "%s", count(figures.get("dropped").longValue(), "older weight"));
      line(
          "probes",
          "%s new ones, which the table counts as regrown",
          count(figures.get("probes").longValue()));
    } else {
      decision.figures().forEach((name, value) -> line("", "%s %s", name, number(value)));
    }
    line(
        "density",
        "%s before, %s after",
        decimals(decision.densityBefore(), 4),
        decimals(decision.densityAfter(), 4));
    line(
        "a round",
        "%s s before, %s s after, by cost model %s",
        number(decision.secondsBefore()),
        number(decision.secondsAfter()),
        decision.costModel());
    if (decision.bytesPerSecond() != null) {
      List<String> slowestFirst =
          decision.statedSpeeds().entrySet().stream()
              .sorted(Map.Entry.comparingByValue())
              .map(one -> one.getKey() + " (" + Figures.speed(one.getValue()) + ")")
              .toList();
      line(
          "link",
          "%s, from the statements of %s",
          Figures.speed(decision.bytesPerSecond()),
          Figures.list(slowestFirst, 10));
    }
    boolean compares = decision.objectiveAfter() != null && decision.objectiveAfter() != 0;
    if (compares) {
      line(
          "objective",
          "importance per second of a round: %s before, %s after",
          number(decision.objectiveBefore()),
          number(decision.objectiveAfter()));
      line("", "Weights below it are removed; those above it stay, or grow again.");
    }
    out.println();
    TextTable table =
        new TextTable(
            1,
            "layer",
            "weights",
            "before",
            "removed",
            "regrown",
            "after",
            compares ? "most removed" : "",
            compares ? "least regrown" : "");
    for (LayerChange layer : decision.layers()) {
      table.row(
          layer.name(),
          count(layer.weights()),
          count(layer.before()),
          count(layer.removed()),
          count(layer.regrown()),
          count(layer.after()),
          compares ? number(layer.mostRemoved()) : "",
          compares ? number(layer.leastRegrown()) : "");
    }
    table.print(out);
  }

  private static String text(Recomputation recomputation) {
    return switch (recomputation.outcome()) {
      case SAME -> "recomputed and equal, bit for bit";
      case DIFFERENT -> "THE MASK IS WRONG: recomputed, it differs in " + recomputation.reason();
      case IMPOSSIBLE -> "it cannot be recomputed: " + recomputation.reason();
    };
  }

  private static String names(List<String> agents) {
    return agents.isEmpty() ? "none" : agents.size() + ": " + Figures.list(agents, MAX_NAMED);
  }

  private static String number(Double number) {
    return number == null ? "-" : Figures.digits(number, 4);
  }
}
