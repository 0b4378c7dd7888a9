package io.coppice.testing;

import io.coppice.schemas.Basis;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.List;

/** Submissions without shards or signature, for readers that only ask who has answered. */
public final class Submissions {

  private Submissions() {}

  /** The basis of an agent that begins in a round, and names no model. */
  public static Basis basis(
      TrainingRun run, int round, MaskPublished mask, List<RoundClosed> closed) {
    ByteBuffer none = ByteBuffer.allocate(0);
    ByteBuffer previous =
        closed.stream()
            .filter(earlier -> earlier.getRound() == round - 1)
            .map(RoundClosed::getDigest)
            .findFirst()
            .orElse(none);
    return new Basis(ContentDigest.of(run), previous, mask.getDigest(), none, round, none);
  }

  public static UpdateSubmitted of(String run, int round, String agent) {
    return UpdateSubmitted.newBuilder()
        .setRunId(run)
        .setRound(round)
        .setAgentId(agent)
        .setMaskVersion(0)
        .setWeight(1)
        .setTrainLoss(0)
        .setTrainSeconds(0)
        .setPayloadBytes(0)
        .setShards(List.of())
        .setSignature(ByteBuffer.allocate(0))
        .build();
  }
}
