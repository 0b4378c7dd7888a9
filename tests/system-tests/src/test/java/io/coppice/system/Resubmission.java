package io.coppice.system;

import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.Basis;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.system.RunLog.At;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Submits the updates of one run to another. It signs them again and keeps their order in every
 * partition.
 */
final class Resubmission implements AutoCloseable {

  private final LocalCluster cluster;
  private final RunLog original;
  private final TrainingPlan copy;
  private final TransactionalWriter writer;
  private int next;

  /** Joins the copy in the name of all agents. */
  Resubmission(LocalCluster cluster, RunLog original, TrainingPlan copy) {
    this.cluster = cluster;
    this.original = original;
    this.copy = copy;
    this.next = copy.firstRound();
    this.writer = cluster.kafka().writer("resubmission-" + copy.id(), copy.id());
    writer.begin();
    for (AgentJoined joined : original.joins()) {
      writer.sendByRun(
          Topic.AGENTS,
          cluster.serdes().agents,
          LogKeys.agent(copy.id(), joined.getAgentId()),
          AgentJoined.newBuilder(joined).setRunId(copy.id()).build());
    }
    writer.commit();
  }

  /** Submits the updates of each round as the copy opens it, up to and including this one. */
  void submitThrough(int last) {
    while (next <= last) {
      awaitRound();
      submit();
    }
  }

  /** Waits until the copy opens its next round. */
  void awaitRound() {
    cluster.await(
        copy,
        "round " + next + " of the copy",
        log -> log.open().filter(open -> open.getRound() == next).isPresent());
  }

  @Override
  public void close() {
    writer.close();
  }

  /** Submits the updates of the next round. */
  void submit() {
    int round = next++;
    Map<ByteBuffer, ByteBuffer> digests = new HashMap<>();
    List<UpdateSubmitted> submissions =
        original.submissions().stream().filter(s -> s.getRound() == round).toList();
    RunLog log = cluster.log(copy);
    MaskPublished mask = log.masks().get(submissions.getFirst().getMaskVersion());
    Basis basis = Submissions.basis(copy.definition(), round, mask, log.closed());
    writer.begin();
    for (UpdateSubmitted submission : submissions) {
      UpdateSubmitted copied =
          UpdateSubmitted.newBuilder(submission).setRunId(copy.id()).setBasis(basis).build();
      copied.setSignature(Signatures.sign(copied, cluster.keys(copied.getAgentId()).getPrivate()));
      digests.put(ContentDigest.of(submission), ContentDigest.of(copied));
      writer.sendByRun(Topic.SUBMISSIONS, cluster.serdes().submissions, copy.id(), copied);
    }
    original.records(Topic.UPDATES).stream()
        .sorted(
            Comparator.<At<?>>comparingInt(at -> at.place().partition())
                .thenComparingLong(at -> at.place().offset()))
        .map(at -> (UpdateShard) at.value())
        .filter(shard -> shard.getRound() == round)
        .forEach(
            shard ->
                writer.sendByShard(
                    copy,
                    Topic.UPDATES,
                    cluster.serdes().updates,
                    LogKeys.shard(copy.id(), shard.getKind(), shard.getShard()),
                    shard.getShard(),
                    UpdateShard.newBuilder(shard)
                        .setRunId(copy.id())
                        .setSubmission(digests.get(shard.getSubmission()))
                        .build()));
    writer.commit();
  }
}
