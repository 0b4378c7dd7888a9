package io.coppice.run.settings;

import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.apache.avro.Schema;
import org.apache.avro.generic.IndexedRecord;

/**
 * One setting of a run.
 *
 * @param key name in files and options, such as {@code training.batch}
 * @param field path in {@link TrainingRun}, such as {@code training.batchSize}
 * @param kind the allowed values
 * @param byDefault the default for people, in words
 * @param fallback the default as text, which may depend on earlier settings; null leaves the field
 *     unset
 * @param about one sentence about its meaning
 * @param isAlwaysShown whether descriptions of a run show it even with its default value
 */
public record Setting(
    String key,
    String field,
    SettingType kind,
    String byDefault,
    Function<TrainingRun, String> fallback,
    String about,
    boolean isAlwaysShown) {

  /** A setting with a fixed default, whose field has the same name. */
  static Setting of(String key, SettingType kind, String byDefault, String about) {
    return new Setting(key, camelCase(key), kind, byDefault, run -> byDefault, about, false);
  }

  /** A setting that has no value unless it is given. */
  static Setting optional(String key, SettingType kind, String byDefault, String about) {
    return of(key, kind, byDefault, about).otherwise(run -> null);
  }

  private static String camelCase(String key) {
    return Pattern.compile("-(.)")
        .matcher(key)
        .replaceAll(m -> m.group(1).toUpperCase(Locale.ROOT));
  }

  /** Sets another field name. */
  Setting in(String otherField) {
    return new Setting(key, otherField, kind, byDefault, fallback, about, isAlwaysShown);
  }

  /** Sets a default that depends on earlier settings; null leaves the field unset. */
  Setting otherwise(Function<TrainingRun, String> dependent) {
    return new Setting(key, field, kind, byDefault, dependent, about, isAlwaysShown);
  }

  Setting alwaysShown() {
    return new Setting(key, field, kind, byDefault, fallback, about, true);
  }

  /** The value in a definition; empty if unset. */
  public Optional<Object> value(TrainingRun run) {
    return parent(run).map(parent -> parent.get(parent.getSchema().getField(name()).pos()));
  }

  /** The value in a definition as text; empty if unset, or without content. */
  public Optional<String> text(TrainingRun run) {
    return value(run)
        .filter(value -> !value.equals(List.of()) && !value.equals(""))
        .map(kind.writer());
  }

  /**
   * Sets the value in a definition.
   *
   * @return false if the definition lacks the group of this setting
   */
  public boolean set(TrainingRun run, Object value) {
    Optional<IndexedRecord> parent = parent(run);
    parent.ifPresent(
        record -> {
          Schema.Field target = record.getSchema().getField(name());
          boolean isInt = value instanceof Long && !accepts(target.schema(), Schema.Type.LONG);
          record.put(target.pos(), isInt ? Integer.valueOf(Math.toIntExact((long) value)) : value);
        });
    return parent.isPresent();
  }

  private static boolean accepts(Schema schema, Schema.Type type) {
    return schema.isUnion()
        ? schema.getTypes().stream().anyMatch(branch -> branch.getType() == type)
        : schema.getType() == type;
  }

  private String name() {
    return field.substring(field.lastIndexOf('.') + 1);
  }

  private Optional<IndexedRecord> parent(TrainingRun run) {
    int dot = field.indexOf('.');
    return dot < 0
        ? Optional.of(run)
        : Optional.ofNullable(
            (IndexedRecord) run.get(run.getSchema().getField(field.substring(0, dot)).pos()));
  }
}
