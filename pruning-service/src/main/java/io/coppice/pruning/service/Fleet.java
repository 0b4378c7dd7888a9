package io.coppice.pruning.service;

import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import java.util.Collection;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.kafka.common.errors.SerializationException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The agents of a run. */
final class Fleet {

  private static final Logger LOG = LoggerFactory.getLogger(Fleet.class);

  private Fleet() {}

  /**
   * Each agent's newest join, in ascending order of agent ids. Anybody can write one, so only those
   * with the key that the ledger accepted count.
   */
  static Collection<AgentJoined> of(EventLog log, TrainingPlan run) {
    Map<String, Agent> accepted = log.stateWithAgents(run).agents();
    SortedMap<String, AgentJoined> newest = new TreeMap<>();
    log.read(run, Topic.AGENTS, run.since(), entry -> take(entry, log, run, accepted, newest));
    return newest.values();
  }

  private static void take(
      LogReader.Entry entry,
      EventLog log,
      TrainingPlan run,
      Map<String, Agent> accepted,
      SortedMap<String, AgentJoined> newest) {
    if (entry.value() == null) {
      return;
    }
    try {
      AgentJoined joined = log.serdes().agents.deserialize(entry.topic().suffix(), entry.value());
      Agent agent = accepted.get(joined.getAgentId());
      if (entry.key().equals(LogKeys.agent(run.id(), joined.getAgentId()))
          && joined.getRunId().equals(run.id())
          && agent != null
          && agent.getPublicKey().equals(joined.getPublicKey())) {
        newest.put(entry.key(), joined);
      } else {
        LOG.debug("agents-{}@{} is not what an agent has said", entry.partition(), entry.offset());
      }
    } catch (SerializationException e) {
      LOG.debug("agents-{}@{} is not readable", entry.partition(), entry.offset(), e);
    }
  }
}
