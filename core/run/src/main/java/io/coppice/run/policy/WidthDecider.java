package io.coppice.run.policy;

import io.coppice.engine.model.Mask;
import io.coppice.pruning.UnitMasks;
import io.coppice.run.RunDefinition;
import io.coppice.run.validation.RoundControl;
import io.coppice.run.validation.RoundControl.Validity;
import io.coppice.run.validation.ValidationSums;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Decides width, learning rate and end of a run from its validation sums alone. Audits repeat this
 * for stored logs, so the rule must never change; docs/policies.md describes it.
 */
/*
 * Agents also train and validate the first half of the neurons. So the harm of a cut is measured before
 * the cut. Growth needs a lead of the whole network as well as progress, because an error that still
 * falls may only mean that the network is still learning.
 */
final class WidthDecider implements Decider {

  private static final int MIN_WIDTH = 16;

  /** Measurements from one decision to the next. */
  private static final int WINDOW = 4;

  /** Each stall halves the learning rate, and this one ends the run. */
  private static final int LAST_STALL = 4;

  /** From so many windows in a row without progress, each one is a stall, too. */
  private static final int PLATEAU = 12;

  // Differences of the relative error.
  private static final double LEAD_TO_GROW = 0.01;
  private static final double LEAD_TO_STAY = 0.004;
  private static final double CLEAR_PROGRESS = 0.01;
  private static final double RISE = 0.002;

  /** Larger errors swing more by chance, so lead and progress must be larger in proportion. */
  private static final double STEADY_ERROR = 0.3;

  private final RunDefinition run;
  private final List<ValidationSums> window = new ArrayList<>();
  private ValidationSums previous;

  /** The lowest mean error of an earlier window. Single rounds swing too much to compare them. */
  private double lowest = Double.POSITIVE_INFINITY;

  private int width;
  private int ceiling;
  private int stalls;
  private int flatWindows;

  WidthDecider(RunDefinition run) {
    this.run = run;
    this.width = run.definition().getPruning().getWidth();
    this.ceiling = run.definition().getPruning().getMaxWidth();
  }

  @Override
  public boolean remembers() {
    return true;
  }

  @Override
  public PruningDecision decide(RoundOutcome round) {
    int before = width;
    Optional<ValidationSums> sums =
        ValidationSums.of(round.upload())
            .filter(
                found ->
                    !run.isPrivate() || found.agents() <= run.definition().getTrustedKeys().size());
    // Round 0 measures the initial model. In a series, large steps first make that worse.
    if (sums.isPresent()
        && round.round() > 0
        && round.round() < run.lastRound()
        && stalls < LAST_STALL) {
      take(sums.get(), round.round());
    }
    Validity validity =
        sums.isPresent()
            ? Validity.VALID
            : ValidationSums.hasAbstention(round.upload()) ? Validity.TOO_FEW : Validity.IMPOSSIBLE;
    double rate = stalls == LAST_STALL ? 0 : Math.scalb(1.0, -stalls);
    Mask mask =
        width == before ? round.mask() : UnitMasks.ofWidth(run.architecture().stack(), width);
    return PruningDecision.of(mask, validity.word())
        .with(new RoundControl(width, rate, validity, sums).figures());
  }

  private void take(ValidationSums sums, int round) {
    if (previous != null && !sums.hasRowsOf(previous)) {
      window.clear();
      lowest = Double.POSITIVE_INFINITY;
    }
    window.add(sums);
    if (window.size() == WINDOW) {
      double reached =
          window.stream().mapToDouble(ValidationSums::relativeError).average().orElseThrow();
      double progress = lowest - reached;
      flatWindows = progress < RISE ? flatWindows + 1 : 0;
      stalls += progress < -RISE || flatWindows >= PLATEAU ? 1 : 0;
      if (Double.isFinite(progress) && stalls < LAST_STALL && RoundControl.maySize(run, round)) {
        double swing = Math.max(1, reached / STEADY_ERROR);
        resize((previous.lead() + sums.lead()) / 2 / swing, progress / swing);
      }
      lowest = Math.min(lowest, reached);
      window.clear();
    }
    previous = sums;
  }

  private void resize(double lead, double progress) {
    if (lead > LEAD_TO_GROW && progress > CLEAR_PROGRESS && width < ceiling) {
      width = Math.min(2 * width, ceiling);
    } else if (lead < LEAD_TO_STAY && progress < CLEAR_PROGRESS && width > MIN_WIDTH) {
      width = Math.max(width / 2, MIN_WIDTH);
      ceiling = width;
    }
  }
}
