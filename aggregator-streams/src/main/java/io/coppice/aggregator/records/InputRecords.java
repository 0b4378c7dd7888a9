package io.coppice.aggregator.records;

import static io.coppice.aggregator.records.UnusableRecordException.unusable;

import io.coppice.protocol.Fault;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;

/**
 * Decodes records in the processors. In Streams, a failed deserializer stops the thread or skips
 * the record silently. Here an invalid record becomes a {@link RejectedRecord}.
 */
public final class InputRecords {

  /** What shard aggregators read. */
  public static final List<Topic> BY_SHARD = List.of(Topic.UPDATES, Topic.CLOSES);

  /** What round coordinators read. */
  public static final List<Topic> BY_RUN =
      List.of(
          Topic.RUNS,
          Topic.COMMANDS,
          Topic.AGENTS,
          Topic.MASKS,
          Topic.SUBMISSIONS,
          Topic.CHECKS,
          Topic.DIGESTS,
          Topic.TICKS);

  /** Space in a record for its key, and for the fields around a payload. */
  public static final int ENVELOPE_BYTES = 16 << 10;

  /** Longer than any valid key. */
  public static final int MAX_KEY_BYTES = 256;

  private InputRecords() {}

  /**
   * Decodes the value of an input record. It never returns null.
   *
   * @throws UnusableRecordException if there is no value, or it does not match the topic's schema
   * @throws io.coppice.schemas.SchemaRegistry.RegistryException if the registry does not answer,
   *     which is not the record's fault
   */
  public static <T extends SpecificRecord> T decode(RecordSerde<T> serde, byte[] value)
      throws UnusableRecordException {
    if (value == null) {
      throw unusable(RejectReason.UNDECODABLE, "The record has no value.");
    }
    try {
      return serde.deserialize("", value);
    } catch (SerializationException e) {
      throw unusable(RejectReason.UNDECODABLE, "The record is %s.", e.getMessage());
    }
  }

  /**
   * The entry for {@code rejects}. It omits a payload that may not fit into the topic; topic and
   * offset still lead to it.
   *
   * @param topic the input's full name
   * @param value the rejected record's value; may be null
   */
  public static RejectedRecord rejected(
      String topic, int partition, long offset, Fault fault, byte[] value) {
    boolean fits = value != null && value.length <= Topic.MIN_RECORD_BYTES - ENVELOPE_BYTES;
    return new RejectedRecord(
        topic,
        partition,
        offset,
        fault.reason(),
        Fault.shortened(fault.detail()),
        fits ? ByteBuffer.wrap(value) : ByteBuffer.allocate(0));
  }
}
