package io.coppice.agent;

import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.RunMember;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.keys.PublicKeys;
import java.nio.ByteBuffer;

/**
 * Who an agent is.
 *
 * @param agentId unique within every run
 * @param key signs the submissions
 * @param consent decides which runs it joins
 */
public record AgentIdentity(String agentId, AgentKey key, ConsentPolicy consent) {

  /**
   * @throws IllegalArgumentException if the id is not allowed
   */
  public AgentIdentity {
    LogKeys.checkName("Agent id", agentId);
  }

  ByteBuffer publicKey() {
    return key.publicKey();
  }

  /** What the operator can do if a run refuses the key. */
  String advice() {
    return "This agent signs with " + key.place() + "; use the right --key-file, or another --id.";
  }

  /**
   * Returns the agent in a run. In its transactional id, the agent's name precedes the run's, so
   * ACLs can grant the ids by prefix. No name contains a dot.
   */
  RunMember in(EventLog log, RunDefinition run) {
    // A short ledger does not show that the name is taken, and a namesake must not fence its owner.
    return in(log, run.id(), run.hasShortLedger() ? "." + PublicKeys.fingerprint(publicKey()) : "");
  }

  /** Returns the agent in a run that it refuses. It must not fence a newer namesake. */
  RunMember in(EventLog log, RefusedRun run) {
    return in(log, run.id(), "." + PublicKeys.fingerprint(publicKey()));
  }

  private RunMember in(EventLog log, String runId, String suffix) {
    String id = log.cluster().topicPrefix() + "agent." + agentId + "." + runId;
    return new RunMember(log, runId, id + suffix, agentId, key.pair().getPrivate());
  }
}
