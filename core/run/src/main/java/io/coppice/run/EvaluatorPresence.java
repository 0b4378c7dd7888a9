package io.coppice.run;

import io.coppice.common.CoppiceVersion;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.schemas.AgentPresent;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the watchers of a run that it has an evaluator, and repeats that while the evaluator is
 * busy. So they can tell a late score from one that never comes.
 */
public final class EvaluatorPresence implements AutoCloseable {

  /** No agent can have this name. The relay accepts it only from the operator's evaluator. */
  public static final String NAME = "the evaluator";

  private static final Duration INTERVAL = Duration.ofSeconds(20);

  /** After this time without a sign, an evaluator counts as gone. */
  public static final Duration SILENCE = INTERVAL.multipliedBy(6);

  private static final Logger LOG = LoggerFactory.getLogger(EvaluatorPresence.class);

  private final EventLog log;
  private final String runId;
  private final String transactionalId;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final AtomicBoolean wasIdle = new AtomicBoolean();

  private EvaluatorPresence(EventLog log, String runId, String transactionalId) {
    this.log = log;
    this.runId = runId;
    this.transactionalId = transactionalId;
  }

  /**
   * Starts a thread that writes the signs.
   *
   * @param role the start of the transactional ids that the caller may use, without the log's
   *     prefix
   * @param isKnown whether the log has a sign already. An evaluator that keeps failing at once then
   *     writes none, and so keeps nobody waiting
   */
  public static EvaluatorPresence start(EventLog log, String runId, String role, boolean isKnown) {
    String id = log.cluster().topicPrefix() + role + runId + ".presence";
    EvaluatorPresence presence = new EvaluatorPresence(log, runId, id);
    Thread.ofPlatform().name("presence-" + runId).daemon().start(() -> presence.repeat(isKnown));
    return presence;
  }

  /** Whether an event of the topic {@code metrics} is a sign of the evaluator. */
  public static boolean isSign(Object event) {
    return event instanceof AgentPresent present && present.getAgentId().equals(NAME);
  }

  /** Call this whenever there is nothing to evaluate, so that a waiting run gets no records. */
  public void idle() {
    wasIdle.set(true);
  }

  private void repeat(boolean isKnown) {
    if (!isKnown) {
      tell();
    }
    try {
      while (!closed.await(INTERVAL.toMillis(), TimeUnit.MILLISECONDS)) {
        if (!wasIdle.getAndSet(false)) {
          tell();
        }
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private void tell() {
    try (TransactionalWriter writer = log.writer(transactionalId, runId)) {
      writer.begin();
      writer.sendMetric(log.serdes(), new AgentPresent(NAME, CoppiceVersion.read()));
      writer.commit();
    } catch (RuntimeException e) {
      LOG.debug("run {}: the evaluator's sign was not written", runId, e); // scores fail, too
    }
  }

  @Override
  public void close() {
    closed.countDown();
  }
}
