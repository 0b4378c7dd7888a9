package io.coppice.agent;

import io.coppice.consent.Budget;
import io.coppice.run.settings.Consent;
import io.coppice.schemas.LogKeys;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Who an agent is.
 *
 * @param agentId unique within every run
 * @param key signs the submissions
 * @param consent to which definitions
 * @param demand empty for an agent that takes part in open runs, too
 * @param budget empty in a trial, in which one person is everybody
 */
public record AgentIdentity(
    String agentId,
    AgentKey key,
    Consent consent,
    Optional<PrivacyDemand> demand,
    Optional<Budget> budget) {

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
