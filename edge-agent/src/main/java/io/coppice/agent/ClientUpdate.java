package io.coppice.agent;

import io.coppice.learning.model.Mask;
import io.coppice.run.LogTensors;
import io.coppice.run.RunDefinition;
import io.coppice.run.ledger.UpdateShape;
import io.coppice.run.log.UpdateRecords;
import io.coppice.run.privacy.Blinder;
import io.coppice.schemas.Basis;
import io.coppice.schemas.Blinding;
import io.coppice.schemas.ProbeLosses;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.security.PrivateKey;
import java.util.Optional;

/**
 * The result of a round of local training, and how it becomes records.
 *
 * @param round the round
 * @param maskVersion the mask of the round
 * @param weight how much the update counts in the mean
 * @param trainLoss mean loss over the local steps
 * @param trainSeconds seconds of local training
 * @param delta differences of the active parameters, in layout order
 * @param upload the importance that the mask decision needs, one value per parameter in layout
 *     order; empty if the round does not ask for it
 * @param proposedMask the result of initial pruning; empty in every other round
 * @param probe losses before the training; empty if the run does not ask for them
 */
record ClientUpdate(
    int round,
    int maskVersion,
    long weight,
    double trainLoss,
    double trainSeconds,
    float[] delta,
    Optional<float[]> upload,
    Optional<Mask> proposedMask,
    Optional<ProbeLosses> probe) {

  /**
   * The update's records in an open run.
   *
   * @param basis what it was trained from
   * @param key signs it
   */
  UpdateRecords toRecords(RunDefinition run, String agentId, Basis basis, PrivateKey key) {
    UpdateSubmitted statement = statement(run, agentId, basis);
    statement.setTrainLoss(trainLoss);
    statement.setTrainSeconds(trainSeconds);
    return UpdateRecords.of(
        run,
        shape(run),
        statement,
        (kind, shard, from, count) ->
            LogTensors.encoding(
                    kind == ShardKind.DELTA
                        ? run.definition().getEncoding().getDelta()
                        : run.definition().getEncoding().getImportance())
                .encode(vector(kind), from, count),
        Optional.of(key));
  }

  /**
   * The update's records in a private run. Loss and seconds would tell how well the model knows the
   * agent's data, and how fast its device is.
   *
   * @param start digest of the model that the training started from
   */
  UpdateRecords toRecords(
      RunDefinition run,
      String agentId,
      Basis basis,
      PrivateKey key,
      Blinder blinder,
      ByteBuffer start) {
    UpdateSubmitted statement = statement(run, agentId, basis);
    statement.setBlinding(new Blinding(start, blinder.encapsulations()));
    return UpdateRecords.of(
        run,
        shape(run),
        statement,
        (kind, shard, from, count) -> blinder.blind(kind, shard, vector(kind), from, count),
        Optional.of(key));
  }

  private UpdateSubmitted statement(RunDefinition run, String agentId, Basis basis) {
    return UpdateRecords.statement(run, round, agentId)
        .setMaskVersion(maskVersion)
        .setWeight(weight)
        .setProposedMask(proposedMask.map(LogTensors::toLog).orElse(null))
        .setProbe(probe.orElse(null))
        .setBasis(basis)
        .build();
  }

  private UpdateShape shape(RunDefinition run) {
    return new UpdateShape(run.shards(), delta.length, upload.map(all -> all.length).orElse(0));
  }

  private float[] vector(ShardKind kind) {
    return kind == ShardKind.DELTA ? delta : upload.orElseThrow();
  }
}
