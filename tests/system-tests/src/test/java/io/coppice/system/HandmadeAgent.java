package io.coppice.system;

import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.Signatures;
import java.security.KeyPair;
import java.util.Optional;

/**
 * An agent that the test plays itself. If the run needs its update, the test can halt the run at
 * any point.
 */
final class HandmadeAgent implements AutoCloseable {

  private final TestCluster cluster;
  private final TrainingPlan run;
  private final String id;
  private final KeyPair keys = Signatures.newKeyPair();
  private final TransactionalWriter writer;
  private int answered = Integer.MIN_VALUE;
  private int sent;

  /** Joins a run. */
  HandmadeAgent(TestCluster cluster, TrainingPlan run, String id) {
    this.cluster = cluster;
    this.run = run;
    this.id = id;
    this.writer = cluster.kafka().writer(id, run.id());
    cluster.join(writer, run, id, keys, 10, 10);
  }

  TransactionalWriter writer() {
    return writer;
  }

  /** An update for a round that changes nothing. It is not signed yet. */
  HandmadeUpdate update(RoundOpened open) {
    RunLog log = cluster.log(run);
    MaskPublished mask =
        log.masks().stream()
            .filter(m -> m.getVersion() == open.getMaskVersion())
            .findFirst()
            .orElseThrow();
    return new HandmadeUpdate(log, open, mask, id, sent++);
  }

  HandmadeUpdate sign(HandmadeUpdate update) {
    return update.signed(keys.getPrivate());
  }

  void send(HandmadeUpdate update) {
    update.send(writer, cluster.serdes(), shard -> true);
  }

  /** The open round, if it asks this agent and has no answer yet. */
  private Optional<RoundOpened> question(RunLog log) {
    return log.open()
        .filter(open -> open.getRound() > answered && open.getParticipants().contains(id));
  }

  /** Waits until a round needs only this agent's update, and returns the round. */
  int awaitOthers() {
    return cluster
        .await(
            run,
            "a round waits for " + id + " only",
            log ->
                question(log)
                    .filter(
                        open ->
                            open.getParticipants().stream()
                                .filter(other -> !other.equals(id))
                                .allMatch(other -> log.hasSubmitted(other, open.getRound())))
                    .isPresent())
        .open()
        .orElseThrow()
        .getRound();
  }

  /** Waits for the next round that asks this agent, answers it and returns its number. */
  int answer() {
    RunLog log = cluster.await(run, "a round asks " + id, l -> question(l).isPresent());
    RoundOpened open = question(log).orElseThrow();
    send(sign(update(open)));
    answered = open.getRound();
    return answered;
  }

  /** Answers so many rounds, and waits until the last of them is closed. */
  void play(int rounds) {
    int last = answered;
    for (int i = 0; i < rounds; i++) {
      last = answer();
    }
    int closed = last;
    cluster.await(run, "round " + last + " is closed", log -> log.hasClosed(closed));
  }

  /** Answers all remaining rounds, and verifies the run. */
  RunLog finish() throws InterruptedException {
    while (answered < run.lastRound()) {
      answer();
    }
    return cluster.finish(run);
  }

  @Override
  public void close() {
    writer.close();
  }
}
