package io.coppice.schemas;

import java.util.HashMap;
import java.util.Map;
import org.apache.avro.specific.SpecificRecord;

/** One serde for each topic of the log, named after it. Thread-safe. */
public final class LogSerdes {

  public final RecordSerde<TrainingRun> runs;
  public final RecordSerde<RunCommand> commands;
  public final RecordSerde<AgentJoined> agents;
  public final RecordSerde<UpdateShard> updates;
  public final RecordSerde<UpdateSubmitted> submissions;
  public final RecordSerde<LedgerEntry> rounds;
  public final RecordSerde<AggregateShard> aggregates;
  public final RecordSerde<Summands> summands;
  public final RecordSerde<MaskPublished> masks;
  public final RecordSerde<CheckpointShard> checkpoints;
  public final RecordSerde<MetricEntry> metrics;
  public final RecordSerde<RejectedRecord> rejects;
  public final RecordSerde<UpdateChecked> checks;
  public final RecordSerde<LedgerEntry> closes;
  public final RecordSerde<AggregateDigests> digests;
  public final RecordSerde<Tick> ticks;

  private final Map<Class<?>, RecordSerde<?>> byType = new HashMap<>();

  /** Creates the serdes. They ask the registry only when they are used. */
  public LogSerdes(SchemaRegistry registry) {
    runs = add(registry, TrainingRun.class);
    commands = add(registry, RunCommand.class);
    agents = add(registry, AgentJoined.class);
    updates = add(registry, UpdateShard.class);
    submissions = add(registry, UpdateSubmitted.class);
    rounds = add(registry, LedgerEntry.class);
    aggregates = add(registry, AggregateShard.class);
    summands = add(registry, Summands.class);
    masks = add(registry, MaskPublished.class);
    checkpoints = add(registry, CheckpointShard.class);
    metrics = add(registry, MetricEntry.class);
    rejects = add(registry, RejectedRecord.class);
    checks = add(registry, UpdateChecked.class);
    closes = rounds;
    digests = add(registry, AggregateDigests.class);
    ticks = add(registry, Tick.class);
  }

  /**
   * Registers the schemas of all topics. So a missing registry shows at the start, not during a
   * run.
   *
   * @throws SchemaRegistry.RegistryException if the registry does not answer, or refuses a schema
   */
  public void registerAll(String topicPrefix) {
    for (Topic topic : Topic.values()) {
      of(topic).register(topic.name(topicPrefix));
    }
  }

  /** Returns the serde of a topic's values, for code that handles all topics alike. */
  public RecordSerde<? extends SpecificRecord> of(Topic topic) {
    return byType.get(topic.type());
  }

  private <T extends SpecificRecord> RecordSerde<T> add(SchemaRegistry registry, Class<T> type) {
    RecordSerde<T> serde = new RecordSerde<>(registry, type);
    byType.put(type, serde);
    return serde;
  }
}
