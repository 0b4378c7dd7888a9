package io.coppice.agent;

import io.coppice.consent.ConsentPolicy;
import io.coppice.schemas.LogKeys;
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
}
