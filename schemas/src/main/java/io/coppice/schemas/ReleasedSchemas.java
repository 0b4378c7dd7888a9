package io.coppice.schemas;

import io.coppice.common.Resources;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.avro.Schema;

/**
 * Every schema that a supported version has written records with, and the id that these records
 * have in a log without a registry of its own. A changed schema becomes a new line of the file;
 * ReleasedSchemasTest checks that.
 *
 * <p>Missing ids belonged to development versions, and must not be used again.
 */
public final class ReleasedSchemas {

  static final String FILE = "released-schemas.txt";

  /** The id of the oldest supported schema of {@link TrainingRun}. */
  private static final int FIRST_RUN_ID = 1_000_027;

  private ReleasedSchemas() {}

  /**
   * Whether a serialised run, which may be null, has the id of a schema that is no longer
   * supported.
   */
  public static boolean isRetiredRun(ByteBuffer value) {
    return value != null
        && value.remaining() > Integer.BYTES
        && value.get(0) == 0
        && value.getInt(1) < FIRST_RUN_ID;
  }

  /** The schema with this fixed id, if there is one. */
  static Optional<Schema> schemaOf(int id) {
    return Optional.ofNullable(Parsed.BY_ID.get(id));
  }

  /** The fixed id of a schema, if it was released. */
  static Optional<Integer> idOf(Schema schema) {
    return Parsed.BY_ID.keySet().stream()
        .filter(id -> Parsed.BY_ID.get(id).equals(schema))
        .findFirst();
  }

  /** Loaded on first use, which most programs never reach. */
  private static final class Parsed {
    static final SortedMap<Integer, Schema> BY_ID = byId();
  }

  /** Returns all released schemas by their fixed id. Each call parses the file into a new map. */
  public static SortedMap<Integer, Schema> byId() {
    SortedMap<Integer, Schema> schemas = new TreeMap<>();
    for (String line : Resources.text(ReleasedSchemas.class, FILE).lines().toList()) {
      String[] parts = line.split(" ", 2);
      schemas.put(Integer.parseInt(parts[0]), new Schema.Parser().parse(parts[1]));
    }
    return schemas;
  }
}
