package io.coppice.schemas;

import io.coppice.common.Resources;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.avro.Schema;

/**
 * The schemas of the current {@link LogFormat}, with the ids that their records have in a log
 * without a registry of its own. {@code deploy/release/renew-format} writes the list.
 */
public final class ReleasedSchemas {

  static final String FILE = "released-schemas.txt";

  private ReleasedSchemas() {}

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
