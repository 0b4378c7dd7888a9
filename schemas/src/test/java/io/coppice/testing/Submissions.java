package io.coppice.testing;

import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.List;

/** Submissions without shards or signature, for readers that only ask who has answered. */
public final class Submissions {

  private Submissions() {}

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
