package io.coppice.aggregator.records;

import io.coppice.aggregator.state.Reference;
import io.coppice.aggregator.state.TaskPosition;
import io.coppice.common.Buffers;
import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.ledger.Participant;
import io.coppice.protocol.ledger.RunProgress;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrustedRecords;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HexFormat;
import java.util.stream.Stream;
import org.apache.avro.SchemaNormalization;
import org.apache.avro.message.BinaryMessageDecoder;
import org.apache.avro.message.BinaryMessageEncoder;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;

/**
 * Encodes entries of state stores with Avro's single-object encoding. It needs no registry. Each
 * entry starts with the fingerprint of its schema.
 */
public final class StateCodec {

  static {
    TrustedRecords.register();
  }

  /**
   * A fingerprint of all schemas of records and stored entries. A task rebuilds a store of another
   * format.
   */
  public static final String FORMAT =
      Stream.concat(
              Stream.of(Topic.values()).map(Topic::type),
              Stream.of(
                  Agent.class,
                  Participant.class,
                  RunProgress.class,
                  Reference.class,
                  TaskPosition.class))
          .map(type -> SchemaNormalization.parsingFingerprint64(SpecificData.get().getSchema(type)))
          .reduce(Long::sum)
          .map(HexFormat.of()::toHexDigits)
          .orElseThrow();

  private StateCodec() {}

  /** Creates an encoder for entries of a class that Avro has generated. */
  public static <T> BinaryMessageEncoder<T> encoder(Class<T> type) {
    SpecificData model = SpecificData.getForClass(type);
    return new BinaryMessageEncoder<>(model, model.getSchema(type));
  }

  /**
   * Creates a decoder for entries of a class that Avro has generated. It reads only the current
   * schema, see {@link #FORMAT}.
   */
  public static <T> BinaryMessageDecoder<T> decoder(Class<T> type) {
    SpecificData model = SpecificData.getForClass(type);
    return new BinaryMessageDecoder<>(model, model.getSchema(type));
  }

  /**
   * Encodes an entry: two marker bytes, the schema's 8-byte fingerprint, and Avro's binary
   * encoding.
   */
  public static <T extends SpecificRecord> byte[] encode(BinaryMessageEncoder<T> encoder, T entry) {
    try {
      return Buffers.toArray(encoder.encode(entry));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Decodes what {@link #encode} has written.
   *
   * @param bytes null if the store has no such entry; the result is then null, too
   * @throws org.apache.avro.AvroRuntimeException if the bytes were written with another schema
   */
  public static <T extends SpecificRecord> T decode(BinaryMessageDecoder<T> decoder, byte[] bytes) {
    try {
      return bytes == null ? null : decoder.decode(bytes);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
