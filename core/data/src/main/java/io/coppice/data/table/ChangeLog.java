package io.coppice.data.table;

import io.coppice.common.user.DataFormatException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Pattern;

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
  private static final Predicate<String> SOFT_DELETE = oneOf("(_\\w*|is_?)?deleted(_?at)?");

  private static final Predicate<String> NOT_DELETED = oneOf("false|f|no|n|0");
  private static final Predicate<String> OPERATION = oneOf("_*(cdc_?)?op(eration)?(_?type)?");
  private static final Predicate<String> EVENT = oneOf("(change_?)?type|action|kind|eventname");
  private static final Predicate<String> INSERT =
      oneOf("[cr]|\\+?i|(bootstrap-)?insert|create|read");
  private static final Predicate<String> CHANGE =
      oneOf("[-+]?[ud]|update|delete|modify|remove|replace");

  private static final Predicate<String> DELETE = oneOf("-?d|delete|remove");

  /** What Debezium adds when it flattens an event, such as {@code __source_ts_ms}. */
  private static final Predicate<String> ADDED = oneOf("__[a-z].*");

  /** The fields in which an envelope holds the row. */
  private static final Predicate<String> IMAGE =
      oneOf("(.*\\.)?(before|after|data|columnvalues|newimage)(\\..*)?");

  private static final String AFTER = "after.";

  private ChangeLog() {}

  private static Predicate<String> oneOf(String words) {
    return Pattern.compile(words, Pattern.CASE_INSENSITIVE).asMatchPredicate();
  }

  /**
   * Checks training or test data. Ignored columns count, because ignoring them only hides the
   * fault.
   *
   * @throws DataFormatException if the table has changes, or rows that a tool marked as deleted
   */
  static void check(Table table) {
    boolean hasImages = table.allColumns().stream().map(Column::title).anyMatch(IMAGE);
    for (Column column : table.allColumns()) {
      String title = column.title();
      String name = title.substring(title.lastIndexOf('.') + 1);
      if (MARKER.test(name)) {
        throw refusal(table.file(), "the column " + title, "");
      }
      if (table.options().keep().contains(title)
          || table.options().label().filter(title::equalsIgnoreCase).isPresent()) {
        continue;
      }
      if (holdsOperations(column, name, hasImages)) {
        throw refusal(
            table.file(),
            "the column " + title,
            hasImages ? "" : " If it is a feature, add 'keep: [" + title + "]' to data.yaml.");
      }
      int deleted = SOFT_DELETE.test(name) ? column.filled() - column.count(NOT_DELETED) : 0;
      if (deleted > 0 && name.startsWith("_")) {
        throw new DataFormatException(
            "%s has rows that %s marks as deleted. Export only the table's current rows.",
            table.file(), title);
      }
      table
          .notes()
          .warnIf(
              deleted > 0,
              "deleted-rows",
              "Rows that %s marks as deleted are used like all others. If they were erased, export the table without them.",
              title);
    }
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

  /** A record without a value deletes an earlier one, but a file lacks the key that tells which. */
  static void checkTombstone(Path file, TableOptions options) {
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
   * The new row in one of Debezium's change events. Any other record is returned as it is.
   *
   * @param isRead whether the model reads a field under this title
   * @throws DataFormatException with a phrase about the record, if it deletes its row
   */
  static Map<String, Object> newRow(Map<String, Object> fields, Predicate<String> isRead) {
    if (change(fields).erases()) {
      throw new DataFormatException("deletes its row");
    }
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

  /** The row of a record that erases nothing, without Debezium's envelope and markers. */
  public static Map<String, Object> row(Map<String, Object> fields) {
    Map<String, Object> row = new LinkedHashMap<>(newRow(fields, _ -> false));
    row.keySet().removeIf(title -> title.startsWith("__") && ADDED.test(title));
    return row;
  }

  /** Reads Debezium's markers, in an event or in a flattened one. */
  public static Change change(Map<String, Object> fields) {
    String operation = String.valueOf(fields.get(isEvent(fields) ? "op" : "__op"));
    if (DELETE.test(operation) || fields.entrySet().stream().anyMatch(ChangeLog::marksDeletion)) {
      return Change.DELETE;
    }
    return operation.equals("t")
        ? Change.TRUNCATE
        : CHANGE.test(operation) ? Change.UPDATE : Change.INSERT;
  }

  /** {@link #row} drops these fields, so no later check would see them. */
  private static boolean marksDeletion(Map.Entry<String, Object> field) {
    String title = field.getKey();
    String name = title.startsWith(AFTER) ? title.substring(AFTER.length()) : title;
    if (!name.startsWith("__") || field.getValue() == null) {
      return false;
    }
    String value = field.getValue().toString().strip();
    return SOFT_DELETE.test(name)
        ? !value.isEmpty() && !NOT_DELETED.test(value)
        : OPERATION.test(name) && DELETE.test(value);
  }

  private static boolean isEvent(Map<String, Object> fields) {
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
