package io.coppice.audit;

import io.coppice.protocol.UpdateShape;
import io.coppice.protocol.ledger.ModelRules;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * What the shards of a round must match.
 *
 * @param closed the ledger's entry that closes the round
 * @param shape of the round's updates
 * @param submissions those of contributors and keepers, by sender
 * @param digests content digests of these submissions, by sender
 */
record RoundEvidence(
    RoundClosed closed,
    UpdateShape shape,
    Map<String, UpdateSubmitted> submissions,
    Map<String, ByteBuffer> digests) {

  static RoundEvidence of(
      ClosedRound round, UpdateShape shape, Map<String, UpdateSubmitted> submissions) {
    return new RoundEvidence(
        round.closed(),
        shape,
        submissions,
        ModelRules.summands(round.closed()).stream()
            .collect(Collectors.toMap(Contributor::getAgentId, Contributor::getSubmissionDigest)));
  }

  int round() {
    return closed.getRound();
  }

  /**
   * SHA-256 of a shard's values, as its sender submitted it. Admission has checked the list's
   * order.
   */
  ByteBuffer sha256(UpdateSubmitted submission, ShardKind kind, int shard) {
    int index = kind == ShardKind.DELTA ? shard : shape.deltaShards() + shard;
    return submission.getShards().get(index).getSha256();
  }
}
