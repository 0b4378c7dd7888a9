package io.coppice.aggregator.records;

import io.coppice.schemas.ReleasedSchemas;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaNormalization;
import org.apache.avro.message.BinaryMessageDecoder;
import org.apache.avro.message.BinaryMessageEncoder;
import org.apache.avro.message.MissingSchemaException;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.utils.Utils;

/**
 * Encodes entries of state stores with Avro's single-object encoding. It needs no registry. Each
 * entry starts with the fingerprint of its schema.
 */
public final class StateCodec {

  private StateCodec() {}

  /** A decoder that also reads the log's records as earlier versions have stored them. */
  public static <T> BinaryMessageDecoder<T> decoder(Class<T> type) {
    SpecificData model = SpecificData.getForClass(type);
    return new BinaryMessageDecoder<>(model, model.getSchema(type), StateCodec::released);
  }

  private static Schema released(long fingerprint) {
    return ReleasedSchemas.byId().values().stream()
        .filter(schema -> SchemaNormalization.parsingFingerprint64(schema) == fingerprint)
        .findAny()
        .orElse(null);
  }

  public static <T extends SpecificRecord> byte[] encode(BinaryMessageEncoder<T> encoder, T entry) {
    try {
      return Utils.toArray(encoder.encode(entry));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns null if there is no entry. */
  public static <T extends SpecificRecord> T decode(BinaryMessageDecoder<T> decoder, byte[] bytes) {
    try {
      return bytes == null ? null : decoder.decode(bytes);
    } catch (MissingSchemaException e) {
      throw new IllegalStateException(
          "The aggregator's state is of another version of Coppice, so its runs cannot"
              + " continue; for new runs use another --topic-prefix.",
          e);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
