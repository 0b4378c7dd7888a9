package io.coppice.run.algorithm.solve;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.learning.solve.Solver;
import io.coppice.protocol.RefusedException;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.algorithm.SumAlgorithm;
import io.coppice.run.policy.SolveRounds;
import io.coppice.schemas.AbsenceReason;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.IntStream;

/** An agent's side of {@link Solve}: the sums of one round over all its images. */
final class SolveWork implements ClientWork {

  /**
   * After so many images, an agent yields its processor, and checks that the round still wants its
   * update.
   */
  private static final int CHUNK = 200;

  private final TrainingPlan run;
  private final SolveRounds rounds;
  private final Dataset images;
  private final Device device;

  /** The weights before the cut. Null until the agent has needed them, so also after a restart. */
  private Weights uncut;

  SolveWork(TrainingPlan run, Dataset images, Device device) {
    this.run = run;
    this.rounds = new SolveRounds(run.definition());
    this.images = images;
    this.device = device;
  }

  @Override
  public Optional<ClientUpdate> compute(RunModel model, Turn turn) throws InterruptedException {
    long start = System.nanoTime();
    int round = model.nextRound();
    if (uncut == null && rounds.refits() && round < run.lastRound()) {
      uncut = round == 0 ? model.weights() : turn.initialWeights();
    }
    Solver solver = rounds.solver(round, () -> uncut);
    double[] sums = new double[solver.length()];
    for (int from = 0; from < images.size(); from += CHUNK) {
      if (from > 0 && !turn.isAsked()) {
        return Optional.empty();
      }
      Dataset chunk = images.subset(IntStream.range(from, images.size()).limit(CHUNK).toArray());
      double[] more = device.compute(() -> solver.sums(chunk, model.weights()));
      Arrays.setAll(sums, i -> sums[i] + more[i]);
    }
    return Optional.of(ClientUpdate.of(model, rounded(sums), ClientUpdate.secondsSince(start)));
  }

  private Values rounded(double[] sums) {
    double largest = SumAlgorithm.LARGEST_VALUE * Solve.UNIT;
    if (!Arrays.stream(sums).allMatch(sum -> Math.abs(sum) <= largest)) {
      throw new RefusedException(
          AbsenceReason.DATA,
          "The network of run %s gives values that are too large to sum; check data.means and data.deviations.",
          run.id());
    }
    return new Values.Sum(
        Arrays.stream(sums).mapToLong(sum -> Math.round(sum / Solve.UNIT)).toArray());
  }
}
