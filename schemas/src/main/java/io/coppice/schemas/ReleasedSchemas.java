package io.coppice.schemas;

import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.avro.Schema;

/**
 * Every schema that Coppice has written records with, and the id that these records have in a log
 * without a registry of its own. A changed schema becomes a new line of the file;
 * ReleasedSchemasTest checks that.
 *
 * <p>The ids are high, because logs may also have ids from 1, which a registry has given.
 */
public final class ReleasedSchemas {

  static final String FILE = "released-schemas.txt";

  private ReleasedSchemas() {}

  /** The schemas by id. */
  public static SortedMap<Integer, Schema> byId() {
    SortedMap<Integer, Schema> schemas = new TreeMap<>();
    for (String line : Resources.text(ReleasedSchemas.class, FILE).lines().toList()) {
      String[] parts = line.split(" ", 2);
      schemas.put(Integer.parseInt(parts[0]), new Schema.Parser().parse(parts[1]));
    }
    return schemas;
  }
}
