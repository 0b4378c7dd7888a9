package io.coppice.serving;

import static io.coppice.data.table.ChangeLog.KEY;
import static io.coppice.data.table.prediction.TextRecords.HEADER;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.table.prediction.TextRecords;
import io.coppice.data.table.reading.AvroRows;
import io.coppice.schemas.ConfluentSchemaRegistry;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.SchemaRegistry.RegistryException;
import io.coppice.schemas.SchemaRegistry.UnusableSchemaException;
import io.coppice.schemas.WrittenSchema;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.DecoderFactory;

/**
 * Decodes the JSON and Avro records of a partner's own topic. The message of a {@link
 * DataFormatException} completes the sentence "The record ...". A {@link RegistryException} means
 * that the schema registry is at fault, not the record.
 */
final class RecordDecoder {

  /** Limits a record's size, because a parsed row needs many times as much memory. */
  private static final int MAX_ROW_BYTES = 2_000_000;

  private final Optional<SchemaRegistry> registry;
  private final Function<String, RuntimeException> withoutRegistry;
  private final Map<Integer, GenericDatumReader<Object>> schemas = new HashMap<>();
  private final Map<Integer, String> schemaFaults = new HashMap<>();

  /**
   * @param withoutRegistry creates the exception, from a phrase, for an Avro record if the user has
   *     named no schema registry
   */
  RecordDecoder(OwnTopic topic, Function<String, RuntimeException> withoutRegistry) {
    this.withoutRegistry = withoutRegistry;
    Map<String, String> properties = topic.config().registry();
    registry =
        Optional.ofNullable(properties.get("schema.registry.url"))
            .map(url -> ConfluentSchemaRegistry.withReferences(url, properties));
  }

  /** The fields of a record's value. Nested ones get dotted names, such as {@code user.age}. */
  Map<String, Object> value(byte[] value) {
    if (value.length > MAX_ROW_BYTES) {
      throw new DataFormatException("is larger than 2 MB");
    }
    return isFramed(value)
        ? TextRecords.framedJson(value).orElseGet(() -> avro(value, false))
        : TextRecords.json(value);
  }

  /**
   * The fields of a record's key. Unlike its bytes, they stay the same if its schema gets another
   * id.
   */
  Map<String, Object> key(byte[] key) {
    // A long or a binary UUID may start with a zero byte, like the schema registry's framing.
    boolean mayBeBinary = key.length == Long.BYTES || key.length == 2 * Long.BYTES;
    try {
      if (isFramed(key) && (!mayBeBinary || (registry.isPresent() && schemaId(key) > 0))) {
        return TextRecords.framedJson(key).orElseGet(() -> avro(key, true));
      }
      if (key.length > 0 && key[0] == '{') {
        return TextRecords.json(key);
      }
    } catch (DataFormatException e) {
      if (isFramed(key) && !mayBeBinary) {
        throw e;
      }
    }
    return Map.of(KEY, AvroRows.text(key));
  }

  /**
   * Whether a value is Avro, or JSON in Kafka Connect's envelope. Only such values list their empty
   * fields, too.
   */
  static boolean hasSchema(byte[] value) {
    String start = new String(value, 0, Math.min(value.length, 16), StandardCharsets.ISO_8859_1);
    return isFramed(value)
        ? TextRecords.framedJson(value).isEmpty()
        : start.startsWith("{\"schema\"");
  }

  private static boolean isFramed(byte[] bytes) {
    return bytes.length >= HEADER && bytes[0] == 0;
  }

  private static int schemaId(byte[] framed) {
    return ByteBuffer.wrap(framed).getInt(1);
  }

  private Map<String, Object> avro(byte[] bytes, boolean isKey) {
    if (registry.isEmpty()) {
      throw withoutRegistry.apply(
          "looks like Avro, which needs schema.registry.url in the file of --kafka-config");
    }
    int id = schemaId(bytes);
    try {
      var decoder = DecoderFactory.get().binaryDecoder(bytes, HEADER, bytes.length - HEADER, null);
      Object decoded = schemas.computeIfAbsent(id, this::newReader).read(null, decoder);
      if (isKey && !decoder.isEnd()) {
        // Otherwise two different binary keys could decode to the same one.
        throw new IOException("further bytes follow");
      }
      return isKey && !(decoded instanceof GenericRecord)
          ? Collections.singletonMap(KEY, AvroRows.cell(decoded))
          : AvroRows.cells((GenericRecord) decoded);
    } catch (RegistryException e) {
      throw e;
    } catch (UnusableSchemaException e) {
      throw new DataFormatException(e, "is unreadable, because %s", e.getMessage());
    } catch (IOException | RuntimeException e) {
      throw new DataFormatException(e, "is not an Avro record of the registry's schema %d", id);
    }
  }

  /**
   * Checks a schema before using it. Anybody who may write records could register one whose records
   * take hours to read.
   */
  private GenericDatumReader<Object> newReader(int id) {
    if (!schemaFaults.containsKey(id)) {
      Schema schema = registry.orElseThrow().schemaOf(id);
      try {
        WrittenSchema.check(schema);
        return new GenericDatumReader<>(schema);
      } catch (IOException e) {
        schemaFaults.put(id, e.getMessage());
      }
    }
    throw new UnusableSchemaException(schemaFaults.get(id));
  }
}
