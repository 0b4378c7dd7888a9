package io.coppice.audit.bundle;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrustedRecords;
import java.nio.ByteBuffer;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.avro.AvroTypeException;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.apache.avro.Schema.Field;
import org.apache.avro.Schema.Type;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.IndexedRecord;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;

/** An entry of a bundle's file: a record of the log with its position. */
final class EntrySchema {

  private static final String NAMESPACE = "io.coppice.bundle";

  private static final Map<Topic, Schema> SCHEMAS = new EnumMap<>(Topic.class);

  static {
    TrustedRecords.register();
    for (Topic topic : Topic.values()) {
      if (!topic.isInternal()) {
        SCHEMAS.put(topic, newSchema(topic));
      }
    }
  }

  private EntrySchema() {}

  /**
   * The schema of a topic's entries.
   *
   * @throws IllegalArgumentException if the topic is internal
   */
  static Schema of(Topic topic) {
    Schema schema = SCHEMAS.get(topic);
    checkArgument(schema != null, "Topic %s is internal; bundles do not hold it.", topic.suffix());
    return schema;
  }

  private static Schema newSchema(Topic topic) {
    Schema timestamp = LogicalTypes.timestampMillis().addToSchema(Schema.create(Type.LONG));
    Schema text = Schema.create(Type.STRING);
    GenericData.setStringType(text, GenericData.StringType.String);
    List<Field> fields =
        List.of(
            new Field("offset", Schema.create(Type.LONG), "Offset in the partition of the log."),
            new Field("timestamp", timestamp, "When the broker appended it."),
            new Field("key", optional(text), "Key of the record."),
            new Field(
                "value",
                optional(SpecificData.get().getSchema(topic.type())),
                "Value of the record; null if it has none, or one that cannot be decoded."),
            new Field(
                "valueBytes",
                Schema.create(Type.INT),
                "Length of the value in the log, in the wire format; 0 if it has none."),
            new Field(
                "raw",
                optional(Schema.create(Type.BYTES)),
                "The value as it lies in the log, where it cannot be decoded."),
            new Field("fault", optional(text), "Why it cannot be decoded."));
    return Schema.createRecord(
        name(topic), "A record of topic " + topic.suffix() + ".", NAMESPACE, false, fields);
  }

  private static Schema optional(Schema schema) {
    return Schema.createUnion(Schema.create(Type.NULL), schema);
  }

  private static String name(Topic topic) {
    String suffix = topic.suffix();
    return suffix.substring(0, 1).toUpperCase(Locale.ROOT) + suffix.substring(1) + "Entry";
  }

  static IndexedRecord toEntry(LogRecord log) {
    GenericData.Record entry = new GenericData.Record(of(log.topic()));
    entry.put("offset", log.offset());
    entry.put("timestamp", log.timestamp());
    entry.put("key", log.key());
    entry.put("value", log.value());
    entry.put("valueBytes", log.bytes());
    entry.put("raw", log.raw());
    entry.put("fault", log.fault());
    return entry;
  }

  /**
   * The record of the log that an entry holds.
   *
   * @throws AvroTypeException if its fields contradict each other
   */
  static LogRecord toLog(Topic topic, int partition, GenericData.Record entry) {
    SpecificRecord value = (SpecificRecord) entry.get("value");
    ByteBuffer raw = (ByteBuffer) entry.get("raw");
    String fault = (String) entry.get("fault");
    if ((raw == null) != (fault == null) || (raw != null && value != null)) {
      throw new AvroTypeException("the entry's value, raw and fault contradict each other");
    }
    return new LogRecord(
        topic,
        partition,
        (long) entry.get("offset"),
        (long) entry.get("timestamp"),
        (String) entry.get("key"),
        value,
        fault,
        (int) entry.get("valueBytes"),
        raw);
  }
}
