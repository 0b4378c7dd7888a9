package io.coppice.schemas;

import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Collections;
import java.util.Optional;
import java.util.OptionalInt;
import org.apache.avro.Schema;

/**
 * The number of the format of logs and bundles. This version reads only its own format.
 *
 * <p>A run's record tells its format through its schema: by the property {@code format} in a
 * registry, and by the range of its id in {@link ReleasedSchemas}. {@code
 * deploy/release/renew-format} changes both.
 */
public final class LogFormat {

  public static final int CURRENT = of(TrainingRun.getClassSchema());

  /** Far above the ids that a registry assigns. */
  private static final int FIRST_ID = 1_000_000;

  private static final int IDS_PER_FORMAT = 100;
  private static final int MAX_FORMATS = 1000;

  private LogFormat() {}

  /** The lowest schema id of a format. No two formats share an id. */
  public static int firstId(int format) {
    return FIRST_ID + (format - 1) * IDS_PER_FORMAT;
  }

  /** The format of a serialised record that has a fixed schema id; empty for any other bytes. */
  public static OptionalInt ofFixedId(ByteBuffer value) {
    int id = schemaId(value);
    return id >= FIRST_ID && id < firstId(MAX_FORMATS)
        ? OptionalInt.of(1 + (id - FIRST_ID) / IDS_PER_FORMAT)
        : OptionalInt.empty();
  }

  /**
   * The format of a serialised run; empty if the bytes have no schema of a run.
   *
   * @throws SchemaRegistry.RegistryException if the registry does not answer
   */
  public static OptionalInt ofRun(ByteBuffer value, SchemaRegistry registry) {
    if (ofFixedId(value).isPresent()) {
      return ofFixedId(value);
    }
    try {
      Schema schema = registry.schemaOf(schemaId(value));
      return schema.getFullName().equals(TrainingRun.class.getName())
          ? OptionalInt.of(of(schema))
          : OptionalInt.empty();
    } catch (SchemaRegistry.UnknownSchemaException _) {
      return OptionalInt.empty();
    }
  }

  private static int of(Schema run) {
    return run.getObjectProp("format") instanceof Integer format ? format : 1;
  }

  /** Returns -1 for null, and for bytes that are not in Confluent's wire format. */
  static int schemaId(ByteBuffer value) {
    return value == null || value.remaining() <= Integer.BYTES || value.get(value.position()) != 0
        ? -1
        : value.getInt(value.position() + 1);
  }

  /**
   * One sentence on why a log or a bundle cannot be read. It is empty if any run has the current
   * format, so that a stray record never condemns a log.
   *
   * @param what the subject of the sentence, such as "The log in coalition"
   * @param formats the formats of its runs
   */
  public static Optional<String> refusal(String what, Collection<Integer> formats) {
    if (formats.isEmpty() || formats.contains(CURRENT)) {
      return Optional.empty();
    }
    return Optional.of(
        ("%s has %s format than this version of Coppice reads, so it is left untouched; open it"
                + " with the version that wrote it (docs/operations.md#what-stays-compatible).")
            .formatted(what, Collections.max(formats) < CURRENT ? "an older" : "a newer"));
  }
}
