package io.coppice.run.model;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.schemas.MeasuredCost;
import io.coppice.schemas.RoundClosed;
import java.nio.ByteBuffer;

/**
 * A round whose aggregate a {@link ModelFold} has just applied to the model. Do not change its
 * vectors.
 *
 * @param closed the ledger entry that closed the round
 * @param mask the mask that the round trained with
 * @param before the model before the round
 * @param after the model after the round, before the next mask is applied
 * @param delta the mean of the updates; null without {@link FoldDetail#DECISIONS} or a mask
 *     decision. With the plain server optimiser, it is multiplied by the server's learning rate. A
 *     dropped round has no mean, so this holds the active parameters themselves
 * @param upload sum of what agents uploaded for the next mask decision; null if there is none
 * @param cost the speeds that the contributors have measured, for the next mask decision; null if
 *     there are none, or without {@link FoldDetail#DECISIONS}
 * @param deltas digest of the round's deltas, as agents sign it
 * @param sum the round's aggregate if the algorithm {@linkplain io.coppice.run.Algorithm#solvesHead
 *     solves a head}; otherwise null
 * @param norms null unless this is a training round, and its aggregate is a mean
 */
@SuppressWarnings("ArrayRecordComponent") // the vectors of a model: handed over, never compared
public record FoldedRound(
    RoundClosed closed,
    Mask mask,
    Weights before,
    Weights after,
    Weights delta,
    float[] upload,
    MeasuredCost cost,
    ByteBuffer deltas,
    long[] sum,
    RoundNorms norms) {

  public int round() {
    return closed.getRound();
  }

  /**
   * Whether the round left the model unchanged, because the norm of its aggregate was implausibly
   * large.
   */
  @SuppressWarnings("ReferenceEquality") // every step makes a new model
  public boolean isSkipped() {
    return after == before;
  }

  /** A copy in which all vectors are null, so that {@link #isSkipped} means nothing. */
  FoldedRound withoutVectors() {
    return new FoldedRound(closed, mask, null, null, null, null, cost, deltas, null, norms);
  }

  /** This round as the input of a mask decision. */
  public RoundOutcome outcome(TrainingPlan run) {
    return new RoundOutcome(run, run.cost(cost), round(), before, delta, after, upload);
  }
}
