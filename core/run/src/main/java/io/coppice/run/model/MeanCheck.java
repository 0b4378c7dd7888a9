package io.coppice.run.model;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.Mask;
import io.coppice.run.ClientUpdate;
import io.coppice.run.OwnScore;
import io.coppice.run.TrainingPlan;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;

/**
 * Compares the mean of each round with one partner's own updates. A far longer mean suggests that
 * another partner has had an accident, such as unscaled inputs or a wrong learning rate. Many
 * partners dilute such an update, so a moderately long mean counts, too, if the partner's training
 * loss then jumps. Immutable.
 *
 * <p>The result depends on the partner's data. So it must never change whether the partner takes
 * part, nor anything that it writes to the log or reads from it.
 *
 * @param peaks the partner's peaks after its updates, oldest first. Of a series of equal peaks,
 *     only the first and the last are kept
 * @param unjudged the rounds that the partner has trained in, until their means are known
 * @param newest the mean of the newest such round, which the next loss may speak against
 * @param finding the first mean that was too long
 */
/*
 * Earlier means would be the wrong reference: a fault that is there from the start would set the
 * standard, and the end of a plateau would look like a fault. An own update starts from the same
 * model and mask as the mean, so it grows whenever honest means do. Later own updates are no
 * reference either, because they are long when they undo an accident.
 */
public record MeanCheck(
    List<Peak> peaks,
    Set<Integer> unjudged,
    Optional<RoundNorms> newest,
    Optional<Finding> finding) {

  /** The check before the partner's first update. */
  public static final MeanCheck NEW =
      new MeanCheck(List.of(), Set.of(), Optional.empty(), Optional.empty());

  /** Among partners of similar size, honest means stay below this many times an own update. */
  private static final double USUAL_RATIO = 3;

  /** From this ratio on, the length alone makes a mean suspect. */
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
   * The highest figures of a partner's updates up to a round. The norms are those of {@link Norms}.
   *
   * @param maskVersion the version of the pruning mask that this round trained with
   * @param loss the highest mean training loss; empty if the trainer has reported none
   * @param allowance the factor by which a small partner's limit is higher; at least 1
   */
  public record Peak(
      int round,
      int maskVersion,
      double learned,
      double statistics,
      Optional<Double> loss,
      double allowance) {

    private boolean isLevelWith(Peak other) {
      return equals(
          new Peak(
              round, maskVersion, other.learned, other.statistics, other.loss, other.allowance));
    }
  }

  /**
   * A mean that was too long.
   *
   * @param tensor the name of the tensor that adds most to the mean's norm
   * @param ratio a lower bound for the mean's norm divided by that of the longest own update
   * @param raisedLoss whether the partner's training loss jumped afterwards
   */
  public record Finding(int round, String tensor, double ratio, boolean raisedLoss) {

    /** Says what was found, and what usually causes it. */
    public Diagnostic warning(String runId) {
      return Diagnostic.warning(
          "long-mean",
          "In round %d of run %s, the mean of all updates was at least %s times as long as your own, mostly in %s.%s Another partner may scale its data differently, or use a far higher learning rate, so the model may be ruined. The cause may also be harmless: the others may take far more steps than you, or have very different data.",
          round,
          runId,
          Figures.count((long) ratio),
          tensor,
          raisedLoss ? " Your training loss then more than doubled." : "");
    }
  }

  public MeanCheck {
    peaks = List.copyOf(peaks);
    unjudged = Set.copyOf(unjudged);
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
    if (!judges(run) || update.round() >= run.trainingRounds()) {
      return this;
    }
    Norms norms = Norms.of(update.values().floats(), mask);
    return withUpdate(update.round(), update.maskVersion(), norms, update.trainLoss(), epoch);
  }

  MeanCheck withUpdate(int round, int maskVersion, Norms update, double loss, OptionalInt epoch) {
    Peak before = peakIn(round).orElse(new Peak(round, maskVersion, 0, 0, Optional.empty(), 1));
    Peak now =
        new Peak(
            round,
            maskVersion,
            Math.max(before.learned, update.learned().norm()),
            Math.max(before.statistics, update.statistics().norm()),
            Double.isFinite(loss)
                ? Optional.of(Math.max(loss, before.loss.orElse(loss)))
                : before.loss,
            epoch.isPresent() ? Math.max(1, USUAL_SAMPLES / epoch.getAsInt()) : 1);
    List<Peak> more = new ArrayList<>(peaks);
    more.removeIf(peak -> peak.round >= round); // a round is trained again after a restart
    if (more.size() > 1 && now.isLevelWith(more.get(more.size() - 2))) {
      more.removeLast();
    }
    more.add(now);
    Set<Integer> waiting = new HashSet<>(unjudged);
    waiting.add(round);
    MeanCheck next = new MeanCheck(more, waiting, newest, finding);
    return newest.map(mean -> next.judged(mean, Norms.ZERO)).orElse(next);
  }

  /** Judges a round's mean, unless the partner has missed that round, or judged it already. */
  public MeanCheck withMean(RoundNorms round) {
    Set<Integer> rest = new HashSet<>(unjudged);
    if (!rest.remove(round.round())) {
      return this;
    }
    RoundNorms later = newest.filter(other -> other.round() > round.round()).orElse(round);
    return new MeanCheck(peaks, rest, Optional.of(later), finding).judged(round, Norms.ZERO);
  }

  /**
   * Judges all rounds in their order, including those that the partner has missed. Honest updates
   * may have grown while it was away, so each mean that passes also raises the reference.
   *
   * @param rounds all rounds of the run so far, oldest first
   */
  public MeanCheck withAll(List<RoundNorms> rounds) {
    MeanCheck check = this;
    Norms passed = Norms.ZERO;
    for (RoundNorms round : rounds) {
      check = check.withMean(round).judged(round, passed);
      passed = passed.max(round.mean());
    }
    return check;
  }

  private Optional<Peak> peakIn(int round) {
    return peaks.reversed().stream().filter(peak -> peak.round <= round).findFirst();
  }

  /** Compares a mean with the own updates up to its round, or with {@code passed} if longer. */
  private MeanCheck judged(RoundNorms round, Norms passed) {
    Peak own = peakIn(round.round()).orElse(null);
    if (own == null || finding.filter(first -> first.round <= round.round()).isPresent()) {
      return this;
    }
    Norms mean = round.mean();
    Norms model = round.model();
    double statistics = Math.max(own.statistics, passed.statistics().norm());
    double learned = Math.max(own.learned, passed.learned().norm());
    return judge(round.round(), own, mean.statistics(), model.statistics(), statistics)
        .or(() -> judge(round.round(), own, mean.learned(), model.learned(), learned))
        .map(found -> new MeanCheck(peaks, unjudged, newest, Optional.of(found)))
        .orElse(this);
  }

  private Optional<Finding> judge(
      int round, Peak own, Norms.Part mean, Norms.Part model, double longest) {
    double reference = Math.max(longest, MIN_SHARE_OF_MODEL * model.norm());
    double limit = MAX_RATIO * reference;
    double smallLimit = Math.min(limit * own.allowance, MAX_SMALL_LIMIT * model.norm());
    double ratio = mean.norm() / reference;
    boolean raisedLoss =
        peaks.stream()
            .filter(peak -> peak.round > round)
            .findFirst()
            .filter(next -> own.loss.isPresent())
            .filter(next -> OwnScore.isFarHigherLoss(next.loss.orElseThrow(), own.loss.get()))
            // Pruning raises the loss, too, so a small partner then needs its allowance.
            .filter(
                next ->
                    ratio > USUAL_RATIO * (next.maskVersion == own.maskVersion ? 1 : own.allowance))
            .isPresent();
    return raisedLoss || mean.norm() > Math.max(limit, smallLimit)
        ? Optional.of(new Finding(round, mean.tensor(), ratio, raisedLoss))
        : Optional.empty();
  }
}
