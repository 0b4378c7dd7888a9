package io.coppice.schemas;

import io.coppice.common.Resources;
import java.util.SortedMap;
import java.util.TreeMap;
import org.apache.avro.Schema;

/**
 * Every schema that a version has written since format 22, with the id that its records have in a
 * log without a registry of its own. {@code deploy/release/extend-format} appends to the list.
 */
public final class ReleasedSchemas {

  static final String FILE = "released-schemas.txt";

  private ReleasedSchemas() {}

  /** The schema of a run's definition in the first released version. */
  public static Schema firstRun() {
    return byId().firstEntry().getValue();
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
