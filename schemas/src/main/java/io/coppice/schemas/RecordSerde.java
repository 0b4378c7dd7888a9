package io.coppice.schemas;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.BinaryEncoder;
import org.apache.avro.io.DatumReader;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificDatumWriter;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;

/**
 * Avro in Confluent's wire format: a zero byte, the schema id as a big-endian int, and Avro's
 * binary encoding. Any tool for that format can read our topics.
 *
 * <p>Avro converts records with another compatible schema to the current class. Safe for use by
 * many threads.
 */
public final class RecordSerde<T extends SpecificRecord> implements Serializer<T>, Deserializer<T> {

  private static final byte MAGIC = 0;
  private static final int HEADER_BYTES = 5;

  /** Initial buffer size for all fields except the tensor. */
  private static final int ENVELOPE_BYTES = 512;

  static {
    TrustedRecords.register();
  }

  /**
   * The schema behind an id, with a reader for it.
   *
   * @param reader kept because matching two schemas takes ten times as long as reading a record, or
   *     more
   */
  private record Written<T>(String name, DatumReader<T> reader, NewerSchema additions) {}

  /**
   * The records that must be understood in full. A run's other records use an addition only if its
   * definition does.
   */
  private static final Set<Class<?>> READ_IN_FULL = Set.of(TrainingRun.class, LedgerEntry.class);

  private final SchemaRegistry registry;
  private final Schema schema;
  private final boolean readsInFull;
  private final SpecificDatumWriter<T> writer;
  private final ConcurrentHashMap<String, Integer> idByTopic = new ConcurrentHashMap<>();
  private final ConcurrentHashMap<Integer, Written<T>> writtenById = new ConcurrentHashMap<>();
  private final ConcurrentHashMap<Integer, String> faultById = new ConcurrentHashMap<>();

  /**
   * Creates a serde. It asks the registry once per topic that it writes, and caches the schemas
   * that it reads.
   *
   * @param type a class that Avro has generated
   */
  public RecordSerde(SchemaRegistry registry, Class<T> type) {
    this.registry = registry;
    this.schema = SpecificData.get().getSchema(type);
    this.readsInFull = READ_IN_FULL.contains(type);
    this.writer = new SpecificDatumWriter<>(schema);
  }

  /** Returns the schema that records are written with, and converted to when they are read. */
  public Schema schema() {
    return schema;
  }

  /**
   * Registers the schema of a topic. Otherwise this happens with the first record.
   *
   * @param topic the topic's full name
   * @return the schema's id
   * @throws SchemaRegistry.RegistryException if the registry does not answer, or refuses the schema
   */
  public int register(String topic) {
    return idByTopic.computeIfAbsent(topic, t -> registry.idOf(t + "-value", schema));
  }

  /**
   * Encodes a record, and {@linkplain #register registers} its schema if that is still due.
   *
   * @param topic the topic's full name
   * @return null for a null record, which is a tombstone
   * @throws SerializationException if a required field is null
   * @throws SchemaRegistry.RegistryException if the registry does not answer, or refuses the schema
   */
  @Override
  public byte[] serialize(String topic, T record) {
    if (record == null) {
      return null;
    }
    int id = register(topic);
    try {
      ByteArrayOutputStream out = new ByteArrayOutputStream(ENVELOPE_BYTES + payloadBytes(record));
      out.write(MAGIC);
      out.writeBytes(ByteBuffer.allocate(Integer.BYTES).putInt(id).array());
      BinaryEncoder encoder = EncoderFactory.get().directBinaryEncoder(out, null);
      writer.write(record, encoder);
      encoder.flush();
      return out.toByteArray();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (NullPointerException | ClassCastException | AvroRuntimeException e) {
      throw new SerializationException(
          "A record for " + topic + " has no value for a required field: " + e.getMessage(), e);
    }
  }

  /**
   * Decodes a record. The bytes may come from anybody.
   *
   * @param topic ignored, because the bytes name their schema
   * @return null for null bytes, which are a tombstone
   * @throws NewerRecordException if a definition or a ledger entry needs a later version
   * @throws SerializationException if the bytes are not such a record, or the registry has no
   *     usable schema for them
   * @throws SchemaRegistry.RegistryException if the registry does not answer
   */
  @Override
  public T deserialize(String topic, byte[] bytes) {
    if (bytes == null) {
      return null;
    }
    if (!namesSchema(ByteBuffer.wrap(bytes))) {
      throw new SerializationException(
          "not in Confluent's wire format (a zero byte, then a 4-byte schema id)");
    }
    int id = ByteBuffer.wrap(bytes, 1, Integer.BYTES).getInt();
    Written<T> written = written(id);
    if (!written.name().equals(schema.getFullName())) {
      throw new SerializationException(
          "a " + written.name() + " where a " + schema.getFullName() + " is expected");
    }
    try {
      if (readsInFull) {
        written.additions().checkUnused(ByteBuffer.wrap(bytes).position(HEADER_BYTES));
      }
      BinaryDecoder decoder =
          DecoderFactory.get()
              .binaryDecoder(bytes, HEADER_BYTES, bytes.length - HEADER_BYTES, null);
      T record = written.reader().read(null, decoder);
      if (!decoder.isEnd()) {
        throw new SerializationException("bytes are left over after a " + schema.getName());
      }
      return record;
    } catch (SerializationException e) {
      throw e;
    } catch (IOException | RuntimeException e) {
      throw new SerializationException(
          "not a readable " + schema.getName() + ": " + e.getMessage(), e);
    }
  }

  /** Whether a value starts with the wire format's header. The schema id may be unknown. */
  public static boolean namesSchema(ByteBuffer value) {
    return value.remaining() >= HEADER_BYTES && value.get(value.position()) == MAGIC;
  }

  private Written<T> written(int id) {
    if (faultById.containsKey(id)) {
      throw new SerializationException(faultById.get(id));
    }
    try {
      return writtenById.computeIfAbsent(id, this::usable);
    } catch (SchemaRegistry.UnusableSchemaException e) {
      throw new SerializationException("unreadable, because " + e.getMessage(), e);
    } catch (SchemaRegistry.UnknownSchemaException e) {
      if (readsInFull && LogFormat.isCurrentId(id)) {
        throw new NewerRecordException(List.of("schema " + id));
      }
      throw new SerializationException("schema id " + id + " is not in the registry", e);
    }
  }

  /** Anybody who may write records can register a schema that takes hours to read. */
  private Written<T> usable(int id) {
    Schema written = registry.schemaOf(id);
    try {
      WrittenSchema.check(written);
      return new Written<>(
          written.getFullName(),
          SpecificData.getForSchema(schema)
              .getFastReaderBuilder()
              .createDatumReader(written, schema),
          new NewerSchema(written, schema));
    } catch (IOException | RuntimeException e) {
      faultById.put(id, "unreadable, because " + e.getMessage());
      throw new SerializationException(faultById.get(id), e);
    }
  }

  private int payloadBytes(T record) {
    int bytes = 0;
    for (Schema.Field field : schema.getFields()) {
      if (record.get(field.pos()) instanceof ByteBuffer tensor) {
        bytes += tensor.remaining();
      }
    }
    return bytes;
  }

  @Override
  public void configure(java.util.Map<String, ?> configs, boolean isKey) {
    // Everything it needs was given to the constructor.
  }

  @Override
  public void close() {
    // The registry client is shared and outlives the serde.
  }
}
