package io.coppice.schemas;

import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Collections;
import java.util.Optional;
import java.util.OptionalInt;
import org.apache.avro.Schema;

/**
 * The number of the format of logs and bundles. It stays 22, because that format only grows
 * (CONTRIBUTING.md). Logs of earlier formats are refused.
 *
 * <p>A run's record tells its format through its schema: by the property {@code format} in a
 * registry, and by the range of its id in {@link ReleasedSchemas}.
 */
public final class LogFormat {

  public static final int CURRENT = 22;

  /** Far above the ids that a registry assigns. */
  private static final int FIRST_ID = 1_000_000;

  private static final int END_OF_IDS = 1_099_900;

  /** Of each earlier format. The current one has all higher ids. */
  private static final int IDS_PER_FORMAT = 100;

  private LogFormat() {}

  /** The lowest schema id of a format. No two formats share an id. */
  public static int firstId(int format) {
    return FIRST_ID + (format - 1) * IDS_PER_FORMAT;
  }

  /** The format of a serialised record that has a fixed schema id; empty for any other bytes. */
  public static OptionalInt ofFixedId(ByteBuffer value) {
    int id = schemaId(value);
    return id >= FIRST_ID && id < END_OF_IDS
        ? OptionalInt.of(Math.min(CURRENT, 1 + (id - FIRST_ID) / IDS_PER_FORMAT))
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

  /** Whether an id is in the range of {@link ReleasedSchemas}, of this version or a later one. */
  static boolean isCurrentId(int id) {
    return id >= firstId(CURRENT) && id < END_OF_IDS;
  }

  /** Whether a schema is that of a run in an earlier format. */
  static boolean isOlder(Schema schema) {
    return schema.getFullName().equals(TrainingRun.class.getName()) && of(schema) < CURRENT;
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
    int format = Collections.max(formats);
    return Optional.of(
        format > CURRENT
            ? "%s needs a newer Coppice, because it has format %d.".formatted(what, format)
            : ("%s has format %d, but Coppice reads only format %d, so it is left untouched;"
                    + " docs/operations.md#logs-before-format-22 names the commit that opens it.")
                .formatted(what, format, CURRENT));
  }
}
