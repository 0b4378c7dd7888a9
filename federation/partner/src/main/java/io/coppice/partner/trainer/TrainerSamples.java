package io.coppice.partner.trainer;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.RunFacts;
import io.coppice.data.BatchSequence;
import io.coppice.data.RareValueSuppression;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.run.TrainingPlan;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.stream.IntStream;

/** Chooses which of a trainer's samples each round of one run uses. */
final class TrainerSamples {
  /**
   * How many samples that {@link Trainer#usable} drops still count towards the minimum sample count
   * of a run. Otherwise a small site could fall below the minimum, and its refusal would reveal
   * that it has a rare class.
   */
  private static final int RARE = 2 * RareValueSuppression.MIN_PEOPLE;

  private static final SecureRandom SECRET = new SecureRandom();

  private final TrainingPlan run;
  private final Trainer trainer;
  private final PartnerHome home;
  private final ConsentPolicy consent;
  private final Notifier say;

  private int count;

  /** The samples' hashes at the last check; null if the trainer provides none. */
  private long[] hashes;

  private int[] usable;

  TrainerSamples(
      TrainingPlan run, Trainer trainer, PartnerHome home, ConsentPolicy consent, Notifier say) {
    this.run = run;
    this.trainer = trainer;
    this.home = home;
    this.consent = consent;
    this.say = say;
  }

  /**
   * Checks the trainer's samples for changes, updates which may be used, and returns the total
   * count.
   *
   * @throws RefusedException if too few of them may be used
   */
  int refresh() {
    int now = trainer.sampleCount();
    checkArgument(now > 0, "The trainer has no samples.");
    if (run.isPrivate() && !run.hasDifferentialPrivacy()) {
      long[] newest = trainer.sampleHashes().map(long[]::clone).orElse(null);
      checkArgument(
          newest == null || newest.length == now,
          "The trainer must have a hash for each of its %d samples.",
          now);
      if (now != count || !Arrays.equals(newest, hashes)) {
        usable = newest == null ? usableOf(IntStream.range(0, now).toArray()) : guarded(newest);
        hashes = newest;
      }
    }
    count = now;
    return count;
  }

  /**
   * Returns the sample indices of each batch in a round. Under secure aggregation, they are not
   * derived from the run's public seed. With repeatable batches, an attacker could arrange two runs
   * whose sums differ by exactly one partner's update.
   */
  int[][] batches(int round) {
    refresh();
    if (run.hasDifferentialPrivacy()) {
      return IntStream.range(0, count).mapToObj(sample -> new int[] {sample}).toArray(int[][]::new);
    }
    int steps = run.definition().getTraining().getLocalSteps();
    int size = run.definition().getTraining().getBatchSize();
    int[] drawn =
        run.isPrivate()
            ? SECRET.ints(run.samplesPerRound(), 0, usable.length).map(i -> usable[i]).toArray()
            : new BatchSequence(count, run.definition().getSeed(), Voucher.agentOf(home.partner()))
                .indices(round, steps, size);
    return IntStream.range(0, steps)
        .mapToObj(step -> Arrays.copyOfRange(drawn, step * size, (step + 1) * size))
        .toArray(int[][]::new);
  }

  private int[] guarded(long[] present) {
    HashedCohorts guard = new HashedCohorts(home, present);
    int[] cohort = guard.choose(say);
    int[] kept = usableOf(cohort);
    guard.remember(cohort);
    return kept;
  }

  private int[] usableOf(int[] cohort) {
    consent.decide(run, new RunFacts.Cohort(cohort.length)).enforce();
    int[] kept = IntStream.of(trainer.usable(run.id(), cohort.clone())).distinct().toArray();
    checkArgument(
        IntStream.of(kept).allMatch(sample -> Arrays.binarySearch(cohort, sample) >= 0),
        "The trainer's usable samples must be a part of the cohort.");
    consent.decide(run, new RunFacts.Cohort(Math.min(cohort.length, kept.length + RARE))).enforce();
    return kept;
  }
}
