package io.coppice.console.tail;

import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.Topic;
import java.util.Arrays;
import java.util.Collection;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import org.apache.avro.Schema;
import org.apache.avro.generic.IndexedRecord;
import org.apache.kafka.common.errors.SerializationException;

/**
 * The round and the agents of a record. Finds them by field names, so that it works for future
 * record types, too.
 *
 * @param round the record's round: for a mask the first round under it, for a checkpoint the round
 *     that starts from it; empty for records of the whole run
 * @param agents all agents that it names, in any role
 */
record Subject(OptionalInt round, Set<String> agents) {

  private static final Set<String> AGENT_FIELDS = Set.of("agentId", "evaluator");
  private static final String AGENT_LIST = "participants";

  static Subject of(IndexedRecord record) {
    Set<String> agents = new TreeSet<>();
    collect(record, agents);
    return new Subject(round(record), agents);
  }

  /**
   * The subject of a record without a value, whose key may name an agent ({@link LogKeys#agent}).
   */
  static Subject ofKey(String key) {
    String[] parts = key == null ? new String[0] : key.split("/");
    return new Subject(OptionalInt.empty(), parts.length == 2 ? Set.of(parts[1]) : Set.of());
  }

  /** The subject of the record that was rejected; empty if its copy is missing or unreadable. */
  static Optional<Subject> ofPayload(RejectedRecord rejected, LogSerdes serdes) {
    byte[] payload = new byte[rejected.getPayload().remaining()];
    rejected.getPayload().duplicate().get(payload);
    try {
      return Arrays.stream(Topic.values())
          .filter(topic -> rejected.getTopic().endsWith(topic.suffix()))
          .findFirst()
          .map(topic -> of(serdes.of(topic).deserialize(topic.suffix(), payload)));
    } catch (SerializationException e) {
      return Optional.empty();
    }
  }

  private static OptionalInt round(IndexedRecord record) {
    if (record instanceof MaskPublished mask) {
      return OptionalInt.of(mask.getEffectiveRound());
    }
    if (FieldText.field(record, "round") instanceof Integer number) {
      return OptionalInt.of(number);
    }
    return FieldText.field(record, "event") instanceof IndexedRecord inner
        ? round(inner)
        : OptionalInt.empty();
  }

  private static void collect(IndexedRecord record, Set<String> agents) {
    for (Schema.Field field : record.getSchema().getFields()) {
      Object value = record.get(field.pos());
      if (AGENT_FIELDS.contains(field.name()) && value != null) {
        agents.add(value.toString());
      } else if (value instanceof IndexedRecord inner) {
        collect(inner, agents);
      } else if (value instanceof Collection<?> list) {
        for (Object element : list) {
          if (element instanceof IndexedRecord inner) {
            collect(inner, agents);
          } else if (field.name().equals(AGENT_LIST)) {
            agents.add(element.toString());
          }
        }
      }
    }
  }
}
