package io.coppice.run.model;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.Mask;
import io.coppice.run.ClientUpdate;
import io.coppice.run.TrainingPlan;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * Compares the mean of each round with one partner's own updates. A far longer mean suggests that
 * another partner has had an accident, such as unscaled inputs or a wrong learning rate. Immutable.
 *
 * <p>The result depends on the partner's data. So it must never change whether the partner takes
 * part, nor anything that it writes to the log or reads from it.
 *
 * @param longest the longest own update of the run so far
 * @param unjudged for each round that the partner has trained in, until its mean is known: the
 *     longest own update up to that round
 * @param finding the first mean that was too long
 */
/*
 * Earlier means would be the wrong reference: a fault that is there from the start would set the
 * standard, and the end of a plateau would look like a fault. An own update starts from the same
 * model and mask as the mean, so it grows whenever honest means do.
 */
public record MeanCheck(Own longest, Map<Integer, Own> unjudged, Optional<Finding> finding) {

  /** The check before the partner's first update. */
  public static final MeanCheck NEW = new MeanCheck(new Own(0, 0, 1), Map.of(), Optional.empty());

  /** Among partners of similar size, honest means stay below three times an own update. */
  private static final double MAX_RATIO = 10;

  /** A partner whose data the model fits already has tiny updates, while others still learn. */
  private static final double MIN_SHARE_OF_MODEL = 0.01;

  /**
   * In one epoch, a partner with few samples takes few steps. Below this number of samples, its
   * limit therefore rises in proportion, but only to {@link #MAX_SMALL_LIMIT} times the model's
   * norm.
   */
  private static final double USUAL_SAMPLES = 1000;

  private static final double MAX_SMALL_LIMIT = 2;

  /**
   * The norms of a partner's update, as in {@link Norms}.
   *
   * @param allowance the factor by which a small partner's limit is higher; at least 1
   */
  public record Own(double learned, double statistics, double allowance) {}

  /**
   * A mean that was too long.
   *
   * @param tensor the name of the tensor that adds most to the mean's norm
   * @param ratio a lower bound for the mean's norm divided by that of the longest own update
   */
  public record Finding(int round, String tensor, double ratio) {

    /** Says what was found, and what usually causes it. */
    public Diagnostic warning(String runId) {
      return Diagnostic.warning(
          "long-mean",
          "In round %d of run %s, the mean of all updates was at least %s times as long as your own, mostly in %s. Another partner may scale its data differently, or use a far higher learning rate, so the model may be ruined.",
          round,
          runId,
          Figures.count((long) ratio),
          tensor);
    }
  }

  public MeanCheck {
    unjudged = Map.copyOf(unjudged);
  }

  /** Whether a run's means can be judged. With differential privacy, noise dominates them. */
  public static boolean judges(TrainingPlan run) {
    return run.algorithm().trainsNetwork() && !run.hasExactSums() && !run.hasDifferentialPrivacy();
  }

  /**
   * Adds the partner's update of a round, if that round's mean can be judged.
   *
   * @param epoch the number of the partner's samples if its own code chooses the steps; empty if it
   *     takes the run's number of steps
   */
  public MeanCheck withUpdate(TrainingPlan run, ClientUpdate update, Mask mask, OptionalInt epoch) {
    return judges(run) && update.round() >= 0 && update.round() < run.trainingRounds()
        ? withUpdate(update.round(), Norms.ofUpdate(update.values().floats(), mask), epoch)
        : this;
  }

  MeanCheck withUpdate(int round, Norms update, OptionalInt epoch) {
    Own own =
        new Own(
            Math.max(longest.learned, update.learned().norm()),
            Math.max(longest.statistics, update.statistics().norm()),
            epoch.isPresent() ? Math.max(1, USUAL_SAMPLES / epoch.getAsInt()) : 1);
    Map<Integer, Own> more = new HashMap<>(unjudged);
    more.put(round, own);
    return new MeanCheck(own, more, finding);
  }

  /** Judges a round's mean, unless the partner has missed that round, or judged it already. */
  public MeanCheck withMean(RoundNorms round) {
    Map<Integer, Own> rest = new HashMap<>(unjudged);
    Own own = rest.remove(round.round());
    if (own == null) {
      return this;
    }
    Norms mean = round.mean();
    Norms model = round.model();
    Optional<Finding> first =
        finding
            .filter(earlier -> earlier.round < round.round())
            .or(() -> judge(round, mean.statistics(), model.statistics(), own.statistics, own))
            .or(() -> judge(round, mean.learned(), model.learned(), own.learned, own))
            .or(() -> finding);
    return new MeanCheck(longest, rest, first);
  }

  /**
   * Judges the rounds that the partner has missed. It has no update of those, and honest updates
   * may have grown meanwhile. So each mean that passes also raises the reference.
   *
   * @param rounds all rounds of the run so far, oldest first
   */
  public MeanCheck withMissed(List<RoundNorms> rounds) {
    if (longest.equals(NEW.longest)) {
      return this;
    }
    MeanCheck check = this;
    Own reference = longest;
    for (RoundNorms round : rounds) {
      check =
          new MeanCheck(longest, Map.of(round.round(), reference), check.finding).withMean(round);
      reference =
          new Own(
              Math.max(reference.learned, round.mean().learned().norm()),
              Math.max(reference.statistics, round.mean().statistics().norm()),
              longest.allowance);
    }
    return new MeanCheck(longest, unjudged, check.finding);
  }

  private static Optional<Finding> judge(
      RoundNorms round, Norms.Part mean, Norms.Part model, double update, Own own) {
    double reference = Math.max(update, MIN_SHARE_OF_MODEL * model.norm());
    double limit = MAX_RATIO * reference;
    double smallLimit = Math.min(limit * own.allowance, MAX_SMALL_LIMIT * model.norm());
    return mean.norm() > Math.max(limit, smallLimit)
        ? Optional.of(new Finding(round.round(), mean.tensor(), mean.norm() / reference))
        : Optional.empty();
  }
}
