package io.coppice.data.table;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.NearMiss;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Notes;
import io.coppice.data.Vocabulary;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.IntUnaryOperator;

/**
 * Applies the owner's options, mapping and schema to a table that was read, and finds its times.
 */
public final class TablePreparation {

  /** If a larger share of a column is outside its schema, the schema is probably wrong. */
  private static final double MANY_OUTSIDE = 0.1;

  private final Table table;
  private final TableOptions options;
  private final Mapping mapping;
  private final Notes notes;

  private TablePreparation(Table table) {
    this.table = table;
    this.options = table.options();
    this.mapping = table.mapping();
    this.notes = table.notes();
  }

  /**
   * Prepares a table in place. Call it once.
   *
   * @throws DataFormatException if the owner's options do not fit the table
   */
  public static void apply(Table table) {
    new TablePreparation(table).apply();
  }

  private void apply() {
    noteDeleted();
    if (!mapping.isForNewRows()) {
      ChangeLog.check(table);
    }
    checkNamed("ignore", mapping.isForNewRows() ? List.of() : options.ignore());
    checkNamed(
        options.identifier().isPresent() ? "identifier" : "together",
        options.together().stream().toList());
    checkNamed("keep", options.keep());
    if (!mapping.isForNewRows()) {
      checkNoInnerOptions();
      checkNamed("schema", described());
    }
    mapping.applyTo(table);
    options.agreed().ifPresent(agreed -> agreed.check(table));
    if (!mapping.isForNewRows()) {
      applySchema();
    }
    findTime();
  }

  /** Refuses an options file inside a partition folder, because only the one above them is read. */
  private void checkNoInnerOptions() {
    for (Table.Part part : table.origin().parts()) {
      Path inner = part.file().resolveSibling(TableOptions.FILE);
      if (!inner.equals(options.fileFor(part.file())) && Files.exists(inner)) {
        throw new DataFormatException(
            "%s is not read; move its options to %s.", inner, options.fileFor(part.file()));
      }
    }
  }

  /** The schema's columns that the files must have. Test data may lack the label. */
  private List<String> described() {
    List<String> labels = options.label().map(List::of).orElse(LabelColumn.DEFAULT_NAMES);
    boolean lacksLabel = LabelColumn.byTitle(table, Optional.empty()).isEmpty();
    List<String> unknown =
        table.titles().stream().filter(name -> options.guess(name).isEmpty()).toList();
    return options.schema().columns().keySet().stream()
        .filter(
            title ->
                !mapping.isDeclaredMissing(title) && !table.imageTitle().equals(Optional.of(title)))
        .filter(title -> !(lacksLabel && labels.contains(title)))
        .filter(title -> table.titles().contains(title) || !isDropped(title, unknown))
        .toList();
  }

  /**
   * Whether a column was removed since an earlier version of the table, and not just misspelt. That
   * is tolerated, because some runs may not need the column.
   *
   * @param unknown the titles that no earlier version had
   */
  private boolean isDropped(String title, List<String> unknown) {
    return options.guess(title).isPresent() && NearMiss.of(title, unknown).isEmpty();
  }

  private void noteUnlistedClasses(Column label) {
    List<String> values = label.declared().map(ColumnSchema::values).orElse(List.of());
    Vocabulary listed = new Vocabulary(values);
    Map<String, Integer> counts = values.isEmpty() ? Map.of() : label.original().counts();
    for (String name : new TreeSet<>(counts.keySet())) {
      if (!listed.contains(name)) {
        notes.warnItem(
            "unlisted-classes",
            "The schema lacks these classes, so a run from it skips their rows: %s.",
            name + " (" + Figures.count(counts.get(name), "row") + ")");
      }
    }
  }

  /** Limits the features to their declared ranges and categories. */
  private void applySchema() {
    Optional<Column> label = LabelColumn.byTitle(table, Optional.empty());
    label.ifPresent(this::noteUnlistedClasses);
    for (Column column : table.columns()) {
      if (column.declared().filter(schema -> schema.kind().role == ColumnRole.VALUES).isEmpty()
          || label.equals(Optional.of(column))) {
        continue;
      }
      int changed =
          column.role() == ColumnRole.VALUES
              ? column.restrict(mapping.translation(column.name()))
              : 0;
      if (changed > 0) {
        notes.add(
            Diagnostic.warningOrInfo(
                    changed > MANY_OUTSIDE * table.rows(),
                    "outside-schema",
                    "Values outside the schema are clipped, or treated as 'other': %s.",
                    Diagnostic.ITEMS)
                .withItems(List.of(column.name() + " (" + Figures.count(changed, "row") + ")")));
      }
    }
  }

  private void checkNamed(String option, List<String> names) {
    for (String name : names) {
      if (!table.titles().contains(name)) {
        throw new DataFormatException(
            "%s: '%s' names a column %s, which %s lacks.%s",
            Files.exists(options.fileFor(table.file()))
                ? options.fileFor(table.file())
                : "The run's schema",
            option,
            name,
            table.file(),
            mapping.replaces(name)
                ? " Use the column's name in the file, not the mapped one."
                : NearMiss.of(name, table.titles())
                    .map(meant -> " Did you mean " + meant + "?")
                    .orElse(""));
      }
    }
  }

  /**
   * Finds the time column. Ignored columns count, because users often exclude times as features.
   */
  private void findTime() {
    List<Column> others = table.columns();
    Optional<Column> label = LabelColumn.byTitle(table, Optional.empty());
    table.allColumns().stream()
        .filter(column -> column != label.orElse(null))
        .forEach(this::findSerial);
    Optional<Column> machine =
        options.together().filter(_ -> options.window() > 1).flatMap(table::any);
    IntUnaryOperator machines = row -> machine.isPresent() ? machine.get().word(row) : 0;
    List<TimeColumn> times =
        TimeColumn.among(
            table.allColumns().stream()
                .filter(column -> column != label.orElse(null))
                .filter(column -> !column.isNumber() || !options.keep().contains(column.title()))
                .filter(
                    column ->
                        options.window() > 1
                            || DateParts.isOne(column)
                            || !ColumnRole.isSurvivalTime(column, others))
                .toList(),
            machines,
            notes);
    List<TimeColumn> found = times.stream().filter(clock -> clock.canOrder(machines)).toList();
    table.setTimes(
        found.stream().findFirst(),
        times.stream().filter(clock -> !clock.canOrder(machines)).toList());
    if (options.window() > 1 && !mapping.isForNewRows()) {
      found.forEach(clock -> table.keepFromInputs(clock.column()));
    }
    table
        .time()
        .ifPresent(
            column ->
                notes.warnIf(
                    column.missing() > 0,
                    "missing-times",
                    "%,d of %,d rows have no readable %s, so they get the time of the row above.",
                    column.missing(),
                    table.rows(),
                    column.column().name()));
  }

  /** Treats a spreadsheet's serial dates like other dates, unless a schema says otherwise. */
  private void findSerial(Column column) {
    boolean isOpen =
        column.declared().isEmpty()
            && !column.wantsNumbers()
            && (column.role() == ColumnRole.VALUES || column.role() == ColumnRole.ROWS);
    if ((isOpen || column.role() == ColumnRole.DATES)
        && SerialDates.areIn(column)
        && table.corrections().allow("the serial dates in " + column.title())
        && (column.agreed().isEmpty() || column.role() == ColumnRole.DATES)) {
      column.readAsSerialDates();
    }
  }

  private void noteDeleted() {
    if (table.rows() == 0 && !table.origin().deleted().isEmpty()) {
      throw new AllRowsErasedException(table.file());
    }
    table
        .origin()
        .deleted()
        .forEach(
            (title, count) ->
                notes.warn(
                    "deleted-rows",
                    "Left out %s that %s marks as deleted. The file must not hold their earlier versions. If they are not erased, add 'keep: [%2$s]' to data.yaml.",
                    Figures.count(count, "row"),
                    title));
  }
}
