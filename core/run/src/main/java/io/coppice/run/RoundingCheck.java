package io.coppice.run;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.Mask;
import io.coppice.data.Notation;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.schemas.ShardKind;
import java.util.Optional;

/**
 * Warns about updates that are too large or too small for the fixed-point numbers of secure
 * aggregation. The warnings depend on the partner's data, so they must never be published.
 */
public final class RoundingCheck {
  private final TrainingPlan run;

  // Squared norms, summed over all rounds so far. So a few rounds with tiny updates, as in a
  // learning rate's warm-up or final decay, cause no warning.
  private double updateSquares;
  private double errorSquares;
  private int rounds;
  private boolean hasWarned;

  public RoundingCheck(TrainingPlan run) {
    this.run = run;
  }

  /**
   * Warns if changes exceed the fixed-point range and will be clipped. Names the tensor with the
   * largest such change.
   *
   * @param delta the changes of the mask's active parameters, in layout order
   */
  public static Optional<Diagnostic> clipping(
      TrainingPlan run, int round, Mask mask, float[] delta) {
    double usualRange = FixedPoint.of(run, round, ShardKind.DELTA).largest(run);
    double preciseRange = FixedPoint.PRECISE.largest(run);
    long clipped = 0;
    double largest = 0;
    Mask.Span worst = null;
    for (Mask.Span span : mask.spans()) {
      double range = run.isPrecise(span.tensor()) ? preciseRange : usualRange;
      for (int i = span.from(); i < span.to(); i++) {
        double change = Math.abs(delta[i]);
        if (change > range) {
          clipped++;
          worst = change > largest ? span : worst;
          largest = Math.max(largest, change);
        }
      }
    }
    if (worst == null) {
      return Optional.empty();
    }
    String remedy =
        run.isPrecise(worst.tensor())
            ? "Scale your inputs and targets to standard deviation 1."
            : "Lower the learning rate, or ask the operator for a run with --set privacy.range=%s."
                .formatted(Notation.plain(2 * largest, 1));
    return Optional.of(
        Diagnostic.warning(
            "clipped-update",
            "Round %d of run %s clipped %s of your update; the largest was %s, in %s. %s",
            round,
            run.id(),
            Figures.count(clipped, "value"),
            Notation.plain(largest, 3),
            worst.tensor().name(),
            remedy));
  }

  /**
   * Records the next update, and warns once if rounding drowns the updates. That is the case if the
   * expected rounding error, averaged over all agents, has a larger norm than the updates.
   *
   * @param delta the changes of the mask's active parameters, in layout order
   */
  public Optional<Diagnostic> drowning(int round, Mask mask, float[] delta) {
    FixedPoint numbers = FixedPoint.of(run, round, ShardKind.DELTA);
    double perUnit = 1 / numbers.unit();
    double squares = 0;
    double variance = 0;
    for (Mask.Span span : mask.spans()) {
      if (!run.isPrecise(span.tensor())) {
        for (int i = span.from(); i < span.to(); i++) {
          double units = delta[i] * perUnit;
          double fraction = units - Math.floor(units);
          squares += units * units;
          variance += fraction * (1 - fraction); // the variance of stochastic rounding
        }
      }
    }
    updateSquares += squares;
    errorSquares += variance / run.definition().getTrustedKeys().size();
    rounds++;
    if (hasWarned || errorSquares <= updateSquares || (rounds == 1 && round < run.lastRound())) {
      return Optional.empty();
    }
    hasWarned = true;
    return Optional.of(
        Diagnostic.warning(
            "drowned-update",
            "In run %s, your updates are smaller than their rounding errors, which can cost accuracy. Ask the operator for a run with %s.",
            run.id(),
            numbers.bytesPerValue() == Short.BYTES
                ? "--set encoding.bits=0, which sends 32 bits per value"
                : "a smaller privacy.range"));
  }
}
