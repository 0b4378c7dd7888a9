package io.coppice.schemas;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.apache.avro.Schema;

/**
 * Checks that a schema has only grown. Avro's own check allows removed fields and changed defaults,
 * but both change the digests of stored records.
 */
final class SchemaGrowth {

  private final List<String> faults = new ArrayList<>();

  private SchemaGrowth() {}

  static List<String> faults(Schema released, Schema later) {
    SchemaGrowth growth = new SchemaGrowth();
    growth.compare(released, later, released.getName());
    return growth.faults;
  }

  private void compare(Schema old, Schema now, String path) {
    if (old.getType() != now.getType()
        || !old.getObjectProps().equals(now.getObjectProps())
        || (!old.isUnion() && !old.getFullName().equals(now.getFullName()))) {
      faults.add(path + " has another type");
      return;
    }
    switch (old.getType()) {
      case RECORD -> fields(old, now, path);
      case ENUM -> keeps(old.getEnumSymbols(), now.getEnumSymbols(), path);
      case ARRAY -> compare(old.getElementType(), now.getElementType(), path);
      case MAP -> compare(old.getValueType(), now.getValueType(), path);
      case UNION -> {
        keeps(branches(old), branches(now), path);
        for (Schema branch : old.getTypes()) {
          if (now.getIndexNamed(branch.getFullName()) instanceof Integer same) {
            compare(branch, now.getTypes().get(same), path);
          }
        }
      }
      default -> expect(old.equals(now), path + " has another type");
    }
  }

  private void fields(Schema old, Schema now, String path) {
    keeps(names(old), names(now), path);
    for (Schema.Field field : now.getFields()) {
      String inner = path + "." + field.name();
      Schema.Field before = old.getField(field.name());
      if (before == null) {
        expect(field.hasDefaultValue(), inner + " is new, but has no default");
      } else {
        expect(
            Objects.deepEquals(before.defaultVal(), field.defaultVal()),
            inner + " has another default");
        compare(before.schema(), field.schema(), inner);
      }
    }
  }

  private void keeps(List<String> old, List<String> now, String path) {
    old.forEach(name -> expect(now.contains(name), path + " has lost " + name));
    expect(
        now.stream()
            .filter(old::contains)
            .toList()
            .equals(old.stream().filter(now::contains).toList()),
        path + " has another order");
  }

  private static List<String> names(Schema record) {
    return record.getFields().stream().map(Schema.Field::name).toList();
  }

  private static List<String> branches(Schema union) {
    return union.getTypes().stream().map(Schema::getFullName).toList();
  }

  private void expect(boolean holds, String fault) {
    if (!holds) {
      faults.add(fault);
    }
  }
}
