package io.coppice.data.table;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.MissingValues;
import io.coppice.data.Notes;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The file formats and column types that were inferred when a table's owner consented to training.
 * Later versions of the table ("exports") reuse them, because one new row could otherwise flip an
 * inference, and so change the inputs of all rows. The owner's {@value TableOptions#FILE} overrides
 * them. Partners store the schema as JSON.
 *
 * @param formats the detected format of each file, by file name
 * @param columns what was inferred about each column, by its name in the file ("title")
 * @param person the title of the column that identifies people
 * @param rows the number of rows in the last accepted export
 */
public record AgreedSchema(
    Map<String, FileFormat> formats,
    Map<String, Guess> columns,
    Optional<String> person,
    int rows) {

  /** The name of the file that stores this schema in a partner's directory. */
  public static final String FILE = "agreed-schema.json";

  /**
   * An export is refused if more than this share of its rows, or of a column's numbers, has become
   * unreadable.
   */
  private static final double MAX_LOST = 0.1;

  /**
   * What was inferred about one column.
   *
   * @param options the owner's options that the inference depends on
   * @param unique whether no value occurred twice
   * @param added whether the column came after the owner's consent
   * @param numbers the count of numeric cells in the last accepted export
   */
  record Guess(
      String options,
      ColumnRole role,
      ExpectedKind kind,
      boolean numeric,
      boolean codes,
      boolean words,
      boolean mostlyFilled,
      boolean unique,
      boolean added,
      long numbers) {}

  /**
   * The schema with which these data were read, extended by any new columns; empty unless they are
   * a table.
   *
   * @param marksAdded whether runs need the owner's consent to read a new column
   */
  public static Optional<AgreedSchema> of(Dataset data, boolean marksAdded) {
    return TableSamples.of(data).map(samples -> of(data, samples, marksAdded));
  }

  private static AgreedSchema of(Dataset data, TableSamples samples, boolean marksAdded) {
    Table table = samples.table();
    TableOptions options = table.options();
    int[] people = samples.firstRows(data);
    Map<String, Guess> before = options.agreed().map(AgreedSchema::columns).orElse(Map.of());
    Map<String, Guess> columns = new LinkedHashMap<>(before);
    columns.keySet().removeIf(title -> options.guess(title).isEmpty());
    for (Column column : table.allColumns()) {
      String title = column.title();
      boolean isAdded =
          before.containsKey(title) ? before.get(title).added : marksAdded && !before.isEmpty();
      columns.put(
          title,
          new Guess(
              options.about(title),
              column.role(),
              ExpectedKind.of(column, people),
              column.original().isNumber(),
              column.holdsCodes(),
              column.hasWords(),
              column.isMostlyFilled(people),
              column.agreed().map(Guess::unique).orElse(column.different() == column.filled()),
              isAdded
                  && !options.mentions(title)
                  && options.label().filter(title::equalsIgnoreCase).isEmpty(),
              column.original().range().getCount()));
    }
    return new AgreedSchema(
        table.formats(),
        columns,
        table.person(table.names(samples.classes())).map(Column::title),
        table.rows());
  }

  /** The columns that came after the owner's consent. */
  public List<String> added() {
    return columns.keySet().stream().filter(this::wasAddedLater).toList();
  }

  public boolean wasAddedLater(String title) {
    return columns.containsKey(title) && columns.get(title).added;
  }

  /** The formats that a file may have: its own, or for a new name those of the other files. */
  public List<FileFormat> formatsFor(Path file) {
    FileFormat own = formats.get(file.getFileName().toString());
    return own == null ? formats.values().stream().distinct().toList() : List.of(own);
  }

  /**
   * Refuses an export in which too many rows or numbers have become unreadable. Appending rows
   * never causes a refusal, even if they are all malformed.
   */
  void check(Table table) {
    Notes notes = table.notes();
    List<String> broken = table.brokenRows();
    if (isDamaged(table.rows(), broken.size(), rows)) {
      throw misfit(
          table.file(), "%,d rows are broken; %s".formatted(broken.size(), broken.getFirst()));
    }
    for (Column column : table.columns().stream().map(Column::original).toList()) {
      if (column.different() < column.filled()
          && NamedPeople.isLateIdentifier(column, table.options())) {
        notes.warnItem(
            "late-identifier",
            "These columns were nearly empty when you agreed, and seem to identify people: %s. Confirm that with 'together: COLUMN' in data.yaml, or write 'keep: [COLUMN]'.",
            column.title());
      }
      long numbers = column.range().getCount();
      Optional<Guess> numeric =
          column.agreed().filter(guess -> guess.role == ColumnRole.VALUES && guess.numeric);
      if (numeric.isPresent()
          && isDamaged(
              numbers,
              column.filled() - numbers - column.count(MissingValues::isNoNumber),
              numeric.get().numbers)) {
        throw misfit(table.file(), "many cells of " + column.title() + " are no longer numbers");
      }
    }
    noteLostColumns(table, notes);
    notes.warnIf(
        !broken.isEmpty(),
        "malformed-rows",
        "Skipped %,d of %,d rows, because they are broken: %s.",
        broken.size(),
        table.rows() + broken.size(),
        DataSpec.listed(broken));
  }

  private void noteLostColumns(Table table, Notes notes) {
    Map<String, Integer> filled = new HashMap<>();
    table.allColumns().forEach(column -> filled.put(column.title(), column.original().filled()));
    columns.forEach(
        (title, guess) -> {
          if (guess.mostlyFilled
              && (guess.role == ColumnRole.VALUES || person.equals(Optional.of(title)))
              && filled.getOrDefault(title, 0) < MAX_LOST * table.rows()
              && !table.isHidden(title)
              && !table.mapping().isDeclaredMissing(title)) {
            notes.warnItem(
                "lost-columns",
                "These columns had values when you agreed, but are now absent or nearly empty: %s. Check the export.",
                title);
          }
        });
  }

  /**
   * A warning if an export has lost many rows. It is still used, because the rows may have been
   * erased on purpose.
   */
  public Optional<Diagnostic> shrinkageSince(AgreedSchema earlier) {
    if (rows >= (1 - MAX_LOST) * earlier.rows) {
      return Optional.empty();
    }
    return Optional.of(
        Diagnostic.warning(
            "shrunk-export",
            "The table has shrunk from %,d to %,d rows. It is used, because rows may have been erased; otherwise check the export.",
            earlier.rows,
            rows));
  }

  private static boolean isDamaged(long good, long bad, long goodBefore) {
    return bad > MAX_LOST * (good + bad) && good < (1 - MAX_LOST) * goodBefore;
  }

  public static DataFormatException misfit(Path file, String why) {
    return new DataFormatException(
        "%s does not fit the schema that you agreed to: %s. Correct the export, or state the change in %s. For a different table, delete %s in your directory.",
        file, why, TableOptions.FILE, FILE);
  }
}
