package io.coppice.aggregator.records;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.schemas.ReleasedSchemas;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.stream.Stream;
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

  /** A decoder that also reads entries as earlier versions have stored them. */
  public static <T> BinaryMessageDecoder<T> decoder(Class<T> type) {
    SpecificData model = SpecificData.getForClass(type);
    return new BinaryMessageDecoder<>(model, model.getSchema(type), StateCodec::released);
  }

  private static Schema released(long fingerprint) {
    return Stream.concat(ReleasedSchemas.byId().values().stream(), earlierStates().stream())
        .filter(schema -> SchemaNormalization.parsingFingerprint64(schema) == fingerprint)
        .findAny()
        .orElse(null);
  }

  /** The earlier schemas of entries that exist only in state stores. */
  static List<Schema> earlierStates() {
    try (InputStream file = StateCodec.class.getResourceAsStream("earlier-schemas.txt")) {
      return new String(file.readAllBytes(), UTF_8)
          .lines()
          .filter(line -> !line.startsWith("#"))
          .map(line -> new Schema.Parser().parse(line))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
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
