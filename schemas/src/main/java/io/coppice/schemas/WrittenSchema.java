package io.coppice.schemas;

import java.io.IOException;
import java.util.IdentityHashMap;
import java.util.Map;
import org.apache.avro.Schema;

/**
 * Refuses malicious schemas: a few bytes could claim any number of values that take no bytes, in a
 * list or in records that name each other.
 */
public final class WrittenSchema {

  /** Coppice's own schemas have fewer than a hundred. */
  private static final int MAX_FIELDS = 10_000;

  /**
   * The size of a schema's values.
   *
   * @param fields number of fields, including those of inner records
   * @param takesBytes whether a value takes at least one byte
   */
  private record Size(int fields, boolean takesBytes) {

    static final Size VALUE = new Size(1, true);
    static final Size NOTHING = new Size(1, false);

    Size with(Size other) throws IOException {
      if (fields + other.fields > MAX_FIELDS) {
        throw new IOException("its schema has more than " + MAX_FIELDS + " fields");
      }
      return new Size(fields + other.fields, takesBytes || other.takesBytes);
    }
  }

  /** Sizes by record; null while a record is being measured. */
  private final Map<Schema, Size> records = new IdentityHashMap<>();

  private WrittenSchema() {}

  /**
   * Checks the schema that a file or a record was written with.
   *
   * @throws IOException if the schema is malicious; the message is one clause
   */
  public static void check(Schema schema) throws IOException {
    new WrittenSchema().size(schema);
  }

  private Size size(Schema schema) throws IOException {
    return switch (schema.getType()) {
      case NULL -> Size.NOTHING;
      case FIXED -> schema.getFixedSize() == 0 ? Size.NOTHING : Size.VALUE;
      case RECORD -> record(schema);
      case ARRAY -> {
        Size element = size(schema.getElementType());
        if (!element.takesBytes) {
          throw new IOException("its schema has a list whose elements take no bytes");
        }
        yield Size.VALUE.with(element);
      }
      case MAP -> Size.VALUE.with(size(schema.getValueType()));
      case UNION -> {
        Size all = Size.VALUE;
        for (Schema branch : schema.getTypes()) {
          all = all.with(size(branch));
        }
        yield all;
      }
      default -> Size.VALUE;
    };
  }

  private Size record(Schema schema) throws IOException {
    if (records.containsKey(schema)) {
      Size known = records.get(schema);
      if (known == null) {
        throw new IOException("its schema contains itself");
      }
      return known;
    }
    records.put(schema, null);
    Size all = Size.NOTHING;
    for (Schema.Field field : schema.getFields()) {
      all = all.with(size(field.schema()));
    }
    records.put(schema, all);
    return all;
  }
}
