package io.coppice.data.table;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.MissingValues;
import io.coppice.data.Notes;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Recognises change data capture (CDC): one record for each insert, update and delete. */
/*
 * Training refuses such a log instead of replaying it. The files tell neither the primary key nor
 * whether the log is complete, and a wrong guess would train on people who were erased.
 */
public final class ChangeLog {

  /** What a record does to its table. One without markers inserts a row. */
  public enum Change {
    INSERT,
    UPDATE,
    DELETE,
    TRUNCATE;

    public boolean erases() {
      return this == DELETE || this == TRUNCATE;
    }
  }

  /** Columns that Debezium, Delta Lake, SQL Server and Snowflake add to a change. */
  private static final Predicate<String> MARKER =
      oneOf("__deleted|__op|_change_type|__\\$operation|metadata\\$action");

  /** Fivetran, Airbyte and similar tools keep a deleted row, and mark it. */
  private static final Predicate<String> SOFT_DELETE =
      oneOf("((.*\\.)?_\\w*|is_?)deleted(_?at)?|deleted_?at");

  /** Values of a deletion marker that mean "not deleted", including placeholder dates. */
  private static final Predicate<String> NOT_DELETED =
      oneOf("false|f|no|n|0([.,]0+)?|nat|(000[01]-|(1900|1970)-01-01|9999-).*");

  private static final MissingValues MISSING = MissingValues.with(List.of());

  /**
   * Short Base64, in which Kafka Connect writes decimals. Longer values are hashes or identifiers.
   */
  private static final Predicate<String> BASE64 =
      oneOf("([a-z0-9+/]{4}){0,2}[a-z0-9+/]{2}([a-z0-9+/][a-z0-9+/=]|==)");

  /** The column name for a Kafka record key that is a single value. */
  public static final String KEY = "kafka_key";

  private static final Predicate<String> OPERATION = oneOf("_*(cdc_?)?op(eration)?(_?type)?");
  private static final Predicate<String> EVENT = oneOf("(change_?)?type|action|kind|eventname");
  private static final Predicate<String> INSERT =
      oneOf("[cr]|\\+?i|(bootstrap-)?insert|create|read");
  private static final Predicate<String> CHANGE =
      oneOf("[-+]?[ud]|update|delete|modify|remove|replace");

  private static final Predicate<String> DELETE = oneOf("-?d|delete|remove");

  /** What Debezium adds when it flattens an event, such as {@code __source_ts_ms}. */
  private static final Predicate<String> ADDED = oneOf("__[a-z].*");

  /** Matches the fields in which a change event nests the row's old or new values. */
  private static final Predicate<String> IMAGE =
      oneOf("(?s)(.*\\.)?(before|after|data|columnvalues|newimage)(\\..*)?");

  private static final String AFTER = "after.";

  private ChangeLog() {}

  private static Predicate<String> oneOf(String words) {
    return Pattern.compile(words, Pattern.CASE_INSENSITIVE).asMatchPredicate();
  }

  /**
   * Checks that a table is not a change log. It also inspects ignored columns, because ignoring the
   * operation column would not remove the outdated rows.
   *
   * @throws DataFormatException if the table is a change log
   */
  static void check(Table table) {
    Notes notes = table.notes();
    boolean hasImages = table.allColumns().stream().map(Column::title).anyMatch(IMAGE);
    for (Column column : table.allColumns()) {
      String title = column.title();
      String name = title.substring(title.lastIndexOf('.') + 1);
      if (MARKER.test(name)) {
        throw refusal(table.file(), "the column " + title, "");
      }
      if (table.options().isChosen(title)) {
        continue;
      }
      if (holdsOperations(column, name, hasImages)) {
        throw refusal(
            table.file(),
            "the column " + title,
            hasImages ? "" : " If it is a feature, add 'keep: [" + title + "]' to data.yaml.");
      }
      // Only a warning, because the column may be a feature, such as a count of deleted lines.
      notes.warnIf(
          (name.equalsIgnoreCase("deleted") || isDeletionMarker(name))
              && column.count(ChangeLog::meansDeleted) > 0,
          "deleted-rows",
          "Rows that %s marks as deleted are used like all others. If they were erased, call the column is_deleted.",
          title);
      if (!table.isHidden(title) && holdsBase64(column)) {
        notes.warnItem(
            "base64-decimals",
            "These columns look like decimals in Base64, which are unreadable without a schema: %s. Set decimal.handling.mode=double in Debezium, and take a fresh snapshot.",
            title);
      }
    }
  }

  private static boolean holdsBase64(Column column) {
    Supplier<Stream<String>> words = () -> column.dictionary().stream().skip(1);
    // The first test is the quickest for most columns, and the second for identifiers.
    return words.get().limit(1).allMatch(BASE64)
        && column.count(
                word ->
                    word.endsWith("=")
                        || (word.contains("+")
                            && !column.isNumber()
                            && column.different() >= ColumnRole.MANY))
            > 0
        && words.get().allMatch(BASE64);
  }

  /** Whether a column with this title marks rows as deleted. */
  static boolean isDeletionMarker(String title) {
    return SOFT_DELETE.test(title) && !title.startsWith("before.");
  }

  /** Whether a cell of a deletion marker column marks its row as deleted. The cell may be null. */
  static boolean meansDeleted(Object cell) {
    String text = Objects.toString(cell, "").strip();
    return !MISSING.contain(text) && !MissingValues.isNoNumber(text) && !NOT_DELETED.test(text);
  }

  private static boolean holdsOperations(Column column, String name, boolean hasImages) {
    boolean isOperation = OPERATION.test(name);
    if (!isOperation && !(hasImages && EVENT.test(name))) {
      return false;
    }
    // In a column called "type", C and D are ordinary categories.
    Predicate<String> isClear = word -> isOperation || word.length() > 1;
    int inserts = column.count(INSERT.and(isClear));
    int changes = column.count(CHANGE.and(isClear));
    return inserts + changes > CellMarks.NUMBERS * column.filled() && (hasImages || changes > 0);
  }

  /**
   * Refuses a tombstone in training data, because the file lacks the key of the row that it
   * deletes.
   */
  public static void checkTombstone(Path file, TableOptions options) {
    if (!options.mapping().isForNewRows()) {
      throw refusal(file, "null records (tombstones)", "");
    }
  }

  private static DataFormatException refusal(Path file, String sign, String otherwise) {
    return new DataFormatException(
        "%s is a log of changes, not a table, so outdated and erased rows would be used. Export the"
            + " table's current rows, or keep only the last record of each key and drop the deleted keys."
            + " Then leave out %s.%s",
        file, sign, otherwise);
  }

  /**
   * Turns a Kafka record into a row, for training and for predictions. From a Debezium change
   * event, it takes the row's new values. The key's fields become columns, too, because the value
   * may lack them.
   *
   * @param fields the fields of the record's value
   * @param key the fields of the record's key. One that conflicts with the value's is renamed
   *     {@code kafka_key.NAME}
   * @param isRead tests whether the model uses a field as a feature; such a field is not a deletion
   *     marker
   * @throws DataFormatException if the record deletes its row; the caller must prefix the message
   *     with the record's name
   */
  public static Map<String, Object> row(
      Map<String, Object> fields, Map<String, Object> key, Predicate<String> isRead) {
    if (change(fields, isRead).erases()) {
      throw new DataFormatException("deletes its row");
    }
    Map<String, Object> row = new LinkedHashMap<>(newRow(fields, isRead));
    key.forEach(
        (title, value) -> {
          Object own = row.putIfAbsent(title, value);
          if (own != null && !own.toString().equals(String.valueOf(value))) {
            row.put(KEY + "." + title, value);
          }
        });
    return row;
  }

  private static Map<String, Object> newRow(Map<String, Object> fields, Predicate<String> isRead) {
    if (!isEvent(fields)
        || fields.keySet().stream()
            .anyMatch(title -> title.startsWith(AFTER) && isRead.test(title))) {
      return fields;
    }
    Map<String, Object> row = new LinkedHashMap<>();
    fields.forEach(
        (title, value) -> {
          if (title.startsWith(AFTER)) {
            row.put(title.substring(AFTER.length()), value);
          }
        });
    return row.isEmpty() ? fields : row;
  }

  /** Whether Debezium has added this field to a flattened event. */
  public static boolean isMetadata(String title) {
    return title.startsWith("__") && ADDED.test(title);
  }

  /** Reads the markers of Debezium and similar tools, in an event or in a flattened one. */
  public static Change change(Map<String, Object> fields) {
    return change(fields, _ -> false);
  }

  private static Change change(Map<String, Object> fields, Predicate<String> isRead) {
    String operation = String.valueOf(fields.get(isEvent(fields) ? "op" : "__op"));
    if (DELETE.test(operation)
        || fields.entrySet().stream().anyMatch(field -> marksDeletion(field, isRead))) {
      return Change.DELETE;
    }
    return operation.equals("t")
        ? Change.TRUNCATE
        : CHANGE.test(operation) ? Change.UPDATE : Change.INSERT;
  }

  /** The fields that mark a record as deleted, except those that a tool has added. */
  public static List<String> ownMarkers(Map<String, Object> fields) {
    return fields.entrySet().stream()
        .filter(field -> !field.getKey().startsWith("_") && marksDeletion(field, _ -> false))
        .map(Map.Entry::getKey)
        .toList();
  }

  private static boolean marksDeletion(Map.Entry<String, Object> field, Predicate<String> isRead) {
    String title = field.getKey();
    String name = title.startsWith(AFTER) ? title.substring(AFTER.length()) : title;
    if (isDeletionMarker(name)) {
      return meansDeleted(field.getValue()) && !isRead.test(name);
    }
    return name.startsWith("__")
        && OPERATION.test(name)
        && DELETE.test(String.valueOf(field.getValue()).strip());
  }

  /** Whether these are the fields of one of Debezium's change events. */
  public static boolean isEvent(Map<String, Object> fields) {
    return fields.get("op") instanceof String operation
        && (INSERT.or(CHANGE).test(operation) || operation.equals("t"))
        && fields.keySet().stream()
            .anyMatch(
                title ->
                    title.equals("after")
                        || title.startsWith(AFTER)
                        || title.startsWith("before."));
  }
}
