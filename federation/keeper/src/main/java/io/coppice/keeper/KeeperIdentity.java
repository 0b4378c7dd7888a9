package io.coppice.keeper;

import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.RunMember;
import io.coppice.protocol.log.EventLog;
import java.security.KeyPair;

/**
 * Which partner a keeper works for, and whom it knows.
 *
 * @param name of the partner, as in the definitions of runs
 * @param key the partner's long-lived key, with which it vouches for its agents and its keeper
 */
public record KeeperIdentity(String name, KeyPair key, ConsentPolicy consent) {

  RunMember in(EventLog log, String runId) {
    String transactionalId = log.cluster().topicPrefix() + "keeper." + name + "." + runId;
    return new RunMember(log, runId, transactionalId, name, key.getPrivate());
  }
}
