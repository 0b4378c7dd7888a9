package io.coppice.run.model;

import io.coppice.common.model.Mask;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.schemas.MeasuredCost;
import io.coppice.schemas.RoundClosed;
import java.nio.ByteBuffer;

/**
 * A round that a {@link ModelFold} has just added. Vectors have one value per parameter, in layout
 * order. Do not change them.
 *
 * @param closed the round's end in the ledger
 * @param mask the round's mask
 * @param before the model before the round; pruned parameters have their last value
 * @param after the model after the round, still without the next mask
 * @param delta the mean of the updates, with 0 for pruned parameters; null without {@link
 *     FoldDetail#DECISIONS} or a decision. Times the server learning rate if the run has no other
 *     server optimiser. In a dropped round, the active parameters themselves
 * @param upload sum of what agents uploaded for the next mask decision; null if there is none
 * @param proposed the mask that initial pruning proposes; null in other rounds, or without {@link
 *     FoldDetail#DECISIONS}
 * @param cost what the contributors have measured for the next mask; null if nothing, or without
 *     {@link FoldDetail#DECISIONS}
 * @param deltas digest of the round's deltas, as agents sign it
 * @param sum the round's aggregate if the algorithm solves a head; otherwise null
 */
@SuppressWarnings("ArrayRecordComponent") // the vectors of a model: handed over, never compared
public record FoldedRound(
    RoundClosed closed,
    Mask mask,
    float[] before,
    float[] after,
    float[] delta,
    float[] upload,
    Mask proposed,
    MeasuredCost cost,
    ByteBuffer deltas,
    long[] sum) {

  public int round() {
    return closed.getRound();
  }

  /** Whether the aggregate was far too long, and has changed nothing. */
  @SuppressWarnings("ReferenceEquality") // every step makes a new array
  public boolean isSkipped() {
    return after == before;
  }

  /** This round as the input of a mask decision. */
  public RoundOutcome outcome(TrainingPlan run) {
    return new RoundOutcome(run, run.cost(cost), round(), mask, before, delta, after, upload);
  }
}
