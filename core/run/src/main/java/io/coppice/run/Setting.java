package io.coppice.run;

import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.apache.avro.generic.IndexedRecord;

/**
 * One setting of a run.
 *
 * @param key name in files and options, such as {@code training.batch}
 * @param field path in {@link TrainingRun}, such as {@code training.batchSize}
 * @param type the allowed values
 * @param byDefault describes the default in words, for the docs
 * @param fallback computes the default, which may depend on earlier settings; null leaves the field
 *     unset
 * @param about one sentence about the setting's meaning
 * @param isAlwaysShown whether descriptions of a run show the setting even at its default value
 */
public record Setting<T>(
    String key,
    String field,
    SettingType<T> type,
    String byDefault,
    Function<TrainingRun, T> fallback,
    String about,
    boolean isAlwaysShown) {

  /** A setting with a fixed default. Its field's name is the key in camel case. */
  public static <T> Setting<T> of(String key, SettingType<T> type, T byDefault, String about) {
    return optional(key, type, type.writer().apply(byDefault), about).otherwise(_ -> byDefault);
  }

  /** A setting that has no value unless it is given, or gets one from {@link #otherwise}. */
  public static <T> Setting<T> optional(
      String key, SettingType<T> type, String byDefault, String about) {
    return new Setting<>(key, camelCase(key), type, byDefault, _ -> null, about, false);
  }

  private static String camelCase(String key) {
    return Pattern.compile("-(.)")
        .matcher(key)
        .replaceAll(m -> m.group(1).toUpperCase(Locale.ROOT));
  }

  /** Returns a copy that is stored under another path in {@link TrainingRun}. */
  public Setting<T> in(String otherField) {
    return new Setting<>(key, otherField, type, byDefault, fallback, about, isAlwaysShown);
  }

  /**
   * Returns a copy whose default depends on earlier settings. A null result leaves the field unset.
   */
  public Setting<T> otherwise(Function<TrainingRun, T> dependent) {
    return new Setting<>(key, field, type, byDefault, dependent, about, isAlwaysShown);
  }

  public Setting<T> alwaysShown() {
    return new Setting<>(key, field, type, byDefault, fallback, about, true);
  }

  /** The value in a definition; empty if unset. */
  public Optional<Object> value(TrainingRun run) {
    return parent(run).map(parent -> parent.get(parent.getSchema().getField(name()).pos()));
  }

  /** The value in a definition as text; empty if it is unset, an empty list or an empty string. */
  public Optional<String> text(TrainingRun run) {
    return value(run)
        .filter(value -> !value.equals(List.of()) && !value.equals(""))
        .map(type.field().writer());
  }

  /**
   * Sets the value in a definition.
   *
   * @return false if the definition lacks this setting's group, such as {@code privacy} in an open
   *     run
   */
  public boolean set(TrainingRun run, Object value) {
    Optional<IndexedRecord> parent = parent(run);
    parent.ifPresent(record -> record.put(record.getSchema().getField(name()).pos(), value));
    return parent.isPresent();
  }

  /** Whether a definition has this value. Null stands for an unset field. */
  public boolean is(TrainingRun run, T value) {
    return text(run).equals(Optional.ofNullable(value).map(type.writer()));
  }

  /** Finds this setting in a list of settings whose defaults were replaced. */
  @SuppressWarnings("unchecked") // settings with the same key have the same type
  public Optional<Setting<T>> among(List<Setting<?>> replaced) {
    return replaced.stream()
        .filter(other -> other.key.equals(key))
        .map(other -> (Setting<T>) other)
        .findFirst();
  }

  /** Whether this setting belongs to a group, such as {@code training}, or is that group itself. */
  public boolean isIn(String group) {
    return key.equals(group) || key.startsWith(group + ".");
  }

  @Override
  public String toString() {
    return key;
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
