package io.coppice.console.tail;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.Digests;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.apache.avro.Schema;
import org.apache.avro.generic.IndexedRecord;

/**
 * Records as JSON: every field by its name in the schema, and a summary instead of a tensor's
 * bytes. {@code event} names the event of a ledger or metric entry; the event's fields are on the
 * same level.
 */
public final class JsonFormat {

  /** Byte strings up to this length, such as digests, signatures and keys, are written whole. */
  private static final int SHOWN_BYTES = 64;

  private final ObjectMapper json = new ObjectMapper();

  /** A record in one line. */
  public String line(LogRecord record) {
    Map<String, Object> line = new LinkedHashMap<>();
    line.put("topic", record.topic().suffix());
    line.put("partition", record.partition());
    line.put("offset", record.offset());
    line.put("timestamp", record.timestamp());
    line.put("key", record.key());
    if (record.fault() != null) {
      line.put("unreadable", record.fault());
      line.put("bytes", record.bytes());
    } else {
      line.put("value", record.value() == null ? null : fields(record.value()));
    }
    try {
      return json.writeValueAsString(line);
    } catch (JsonProcessingException e) {
      throw new IllegalStateException(e);
    }
  }

  private static Map<String, Object> fields(IndexedRecord record) {
    Map<String, Object> fields = new LinkedHashMap<>();
    for (Schema.Field field : record.getSchema().getFields()) {
      Object value = record.get(field.pos());
      if (field.name().equals("event") && value instanceof IndexedRecord event) {
        fields.put("event", event.getSchema().getName());
        fields.putAll(fields(event));
      } else if (field.name().equals("values") && value instanceof ByteBuffer tensor) {
        fields.put("values", tensor(record, tensor));
      } else {
        fields.put(field.name(), value(value));
      }
    }
    return fields;
  }

  private static Object value(Object value) {
    return switch (value) {
      case null -> null;
      case IndexedRecord record -> fields(record);
      case ByteBuffer bytes when bytes.remaining() <= SHOWN_BYTES -> Digests.hex(bytes);
      case ByteBuffer bytes -> bytes.remaining() + " bytes";
      case Collection<?> list -> list.stream().map(JsonFormat::value).toList();
      case Number number -> number;
      case Boolean flag -> flag;
      default -> value.toString();
    };
  }

  private static Object tensor(IndexedRecord record, ByteBuffer tensor) {
    Optional<TensorFigures> figures = TensorFigures.of(record, tensor);
    return figures.isPresent() ? figures.get() : tensor.remaining() + " bytes";
  }
}
