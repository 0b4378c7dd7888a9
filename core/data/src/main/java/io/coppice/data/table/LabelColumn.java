package io.coppice.data.table;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Labels;
import io.coppice.data.Moments;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The label column of a table. Unless the user names it, it is inferred: a column that the test
 * data lack, one with a usual name, or the only one with few values.
 *
 * @param column the label column; empty if none was found
 * @param remark a note that explains the choice, or asks the user to choose if no column was found
 */
public record LabelColumn(Optional<Column> column, Optional<Diagnostic> remark) {

  /** For rows that need no label. */
  public static final LabelColumn NONE = new LabelColumn(Optional.empty(), Optional.empty());

  /** Default names, best first. */
  public static final List<String> DEFAULT_NAMES = List.of("label", "labels", "class", "target");

  /** Columns with more values are rarely classes. */
  private static final int MAX_CLASSES = 20;

  /**
   * The most class ids, as in ImageNet. More distinct numbers mean regression, whatever the title.
   */
  private static final int MAX_NUMBERED = 1000;

  private static final int MAX_SHOWN = 4;

  /** Longer lists of values are not shown in messages. */
  private static final int MAX_LIST_CHARS = 100;

  /**
   * Finds the column.
   *
   * @param name the label column that the run asks for; a name in data.yaml takes precedence
   */
  public static LabelColumn of(Table table, Optional<String> name) {
    Optional<String> wanted = title(table, name);
    if (byTitle(table, name).isEmpty()
        && !table.classLines().isEmpty()
        && table.columns().stream().noneMatch(LabelColumn::isPossible)) {
      return unknown(
          "%s: The table seems to be transposed, with the classes in this line. Save it with one"
              + " row per sample or, if it has that already, choose the label column with --label.",
          table.classLines().getFirst());
    }
    if (wanted.isPresent()) {
      Optional<Column> found = table.find(wanted.get());
      return found.isPresent()
          ? new LabelColumn(found, Optional.empty())
          : unknown(
              "%s has no label column %s; it has %s. Choose one with --label.",
              table.file(), wanted.get(), table.listed());
    }
    if (!table.images().isEmpty() && table.columns().size() < 2) {
      Optional<Column> other = table.columns().stream().findFirst();
      return new LabelColumn(
          other, Optional.of(Diagnostic.info("%s has no column with the classes.", table.file())));
    }
    if (table.columns().size() == 1) {
      return unknown(onlyOne(table));
    }
    Column last = table.columns().getLast();
    List<Column> few =
        table.columns().stream()
            .filter(LabelColumn::isPossible)
            .sorted(Comparator.comparing(column -> column != last)) // people put the label last
            .toList();
    Optional<Column> usual =
        DEFAULT_NAMES.stream().flatMap(n -> table.find(n).stream()).findFirst();
    if (usual.isPresent()) {
      List<Column> others =
          few.stream().filter(c -> c != usual.get() && !ColumnRole.isBackground(c)).toList();
      return new LabelColumn(
          usual,
          others.isEmpty()
              ? Optional.empty()
              : Optional.of(
                  Diagnostic.warningOrInfo(
                      usual.get().name().equalsIgnoreCase("class"), // "class" is often a feature
                      "ambiguous-label",
                      "The label is '%s', because of its name. Other columns with few values: %s. To predict"
                          + " another one, add --label %s",
                      usual.get().name(),
                      shown(others, Column::name),
                      quoted(others.getFirst()))));
    }
    if (few.size() == 1 && !ColumnRole.isBackground(few.getFirst())) {
      return new LabelColumn(
          Optional.of(few.getFirst()),
          Optional.of(
              Diagnostic.warning(
                  "guessed-label",
                  "The label is '%s', because only this column has few values. To predict another one, add"
                      + " --label COLUMN",
                  few.getFirst().name())));
    }
    if (few.isEmpty() && table.hasSeveralFiles()) {
      return unknown(
          "%s: Which column should the model predict? None seems to hold classes. If the files'"
              + " names give the class, add it to each file as a column 'label'. To predict a number,"
              + " choose its column with --label COLUMN",
          table.file());
    }
    Column likely =
        few.stream().filter(column -> !ColumnRole.isBackground(column)).findFirst().orElse(last);
    return unknown(
        "%s: Which column should the model predict? %s. Choose with --label %s",
        table.file(),
        few.isEmpty()
            ? "It may hold classes or numbers"
            : "It can be any numeric column, or one of these, which may hold classes: "
                + shown(few, LabelColumn::described),
        quoted(likely));
  }

  /**
   * Finds the label like {@link #of}, but by column names alone, so that no cell can change the
   * result.
   */
  public static Optional<Column> byTitle(Table table, Optional<String> name) {
    return title(table, name).map(List::of).orElse(DEFAULT_NAMES).stream()
        .flatMap(title -> table.find(title).stream())
        .findFirst();
  }

  private static Optional<String> title(Table table, Optional<String> name) {
    return table
        .options()
        .label()
        .map(table.mapping()::name)
        .or(() -> name)
        .or(() -> table.marked().map(table.mapping()::name));
  }

  private static LabelColumn unknown(String question, Object... values) {
    return new LabelColumn(Optional.empty(), Optional.of(Diagnostic.info(question, values)));
  }

  /**
   * Infers the label as the only possible column that the test data lack, as in competitions. Empty
   * if there is no single one, or the user has chosen a label.
   */
  static Optional<LabelColumn> missingIn(Table test, Table table) {
    List<Column> missing =
        table.columns().stream()
            .filter(column -> test.find(column.name()).isEmpty())
            .filter(LabelColumn::mayBeLabel)
            .toList();
    if (missing.size() != 1 || table.options().label().isPresent()) {
      return Optional.empty();
    }
    Column label = missing.getFirst();
    Diagnostic remark =
        Diagnostic.info(
            "The label is '%s', because %s lacks it.", label.name(), test.file().getFileName());
    return Optional.of(new LabelColumn(Optional.of(label), Optional.of(remark)));
  }

  /**
   * Whether a column could be the label. That includes repeated text that was taken for an
   * identifier, as happens with many classes.
   */
  private static boolean mayBeLabel(Column column) {
    boolean repeatsWords = !column.isNumber() && column.different() < column.filled();
    return column.role() == ColumnRole.VALUES
        || (column.role() == ColumnRole.THINGS && repeatsWords);
  }

  /** The error message for a table with a single column. */
  static String onlyOne(Table table) {
    return format(
        "%s has only the column %s; training needs a label column and at least one feature.",
        table.file(), table.columns().getFirst().name());
  }

  private static String shown(List<Column> columns, Function<Column, String> description) {
    int count = columns.size() <= MAX_SHOWN + 1 ? columns.size() : MAX_SHOWN;
    return columns.stream().limit(count).map(description).collect(Collectors.joining(", "))
        + (count < columns.size() ? " and " + (columns.size() - count) + " more" : "");
  }

  /** The column's name, quoted for a shell. */
  private static String quoted(Column column) {
    return column.name().matches("[\\w.-]+") ? column.name() : "\"" + column.name() + "\"";
  }

  private static boolean isPossible(Column column) {
    int values = column.different();
    boolean isOther = column.role() == ColumnRole.PARTS || column.role() == ColumnRole.PEOPLE;
    return !isOther && values >= 2 && values <= MAX_CLASSES && values * 2 <= column.size();
  }

  /** The column's name and its values, unless they are many or long. */
  private static String described(Column column) {
    List<String> values =
        column.dictionary().stream().skip(1).sorted(Labels.BY_NUMBER_OR_NAME).toList();
    String list = String.join(", ", values);
    return values.size() <= MAX_SHOWN && !column.role().isName() && list.length() <= MAX_LIST_CHARS
        ? column.name() + " (" + list + ")"
        : column.name() + " (" + values.size() + " values)";
  }

  /**
   * The classes or regression targets of some rows.
   *
   * @param areNumbers whether the run is a regression; empty to infer that from the values
   */
  public Labels labels(Table table, int[] rows, Optional<Boolean> areNumbers) {
    if (column.isEmpty()) {
      return Labels.unknown(rows.length, remark.map(Diagnostic::text).orElse(""));
    }
    Column found = column.get();
    List<Double> limits = table.options().ranges();

    if (limits.isEmpty()
        && (!found.hasWords() || areNumbers.orElseGet(() -> isQuantity(table, found)))) {
      return numbers(table, found, rows);
    }
    return read(table, found, rows, false);
  }

  private static Labels read(Table table, Column column, int[] rows, boolean areNumbers) {
    Labels.Builder labels = new Labels.Builder();
    for (int row : rows) {
      labels.add(name(table, column, row, areNumbers), () -> table.place(row));
    }
    return labels.build();
  }

  /**
   * Whether the label is a regression target. Unless the owner says otherwise, many distinct
   * numbers are one, except under a title that suggests class ids.
   */
  private static boolean isQuantity(Table table, Column label) {
    if (table.options().predict().isPresent()) {
      return table.options().predict().get().equals("number");
    }
    if (label.declared().isPresent()) {
      return label.isDeclared(ColumnSchema.Kind.NUMBER);
    }
    boolean areCodes =
        label.areWhole()
            && label.different() <= MAX_NUMBERED
            && (ColumnRole.namesClasses(label)
                || table.marked().equals(Optional.of(label.title())));
    return Labels.areTooMany(label.different(), label.filled())
        || (label.isNumber() && label.different() > MAX_CLASSES && !areCodes);
  }

  /** Tells the user whether a numeric label means regression or classes, and how to change that. */
  public void noteGuess(TableOptions options, Labels labels, Notes notes) {
    if (options.predict().isEmpty()
        && column.orElseThrow().declared().isEmpty()
        && labels.classes().size() > MAX_CLASSES
        && options.ranges().isEmpty()
        && column.orElseThrow().isNumber()) {
      notes.add(
          Diagnostic.warningOrInfo(
              labels.target().isEmpty(),
              "numbers-as-classes",
              labels.target().isPresent()
                  ? "%s has %,d different numbers, so the model predicts a number (regression). For classes,"
                      + " add 'predict: classes' or 'ranges: [LIMIT, ...]' to %s."
                  : "%s has %,d different numbers, and each is treated as a class. If they are"
                      + " measurements, add 'predict: number' to %s.",
              column.get().name(),
              labels.classes().size(),
              TableOptions.FILE));
    }
  }

  /** A row's class, or its number as text; empty if it has none. */
  public static String name(Table table, Column column, int row, boolean isNumber) {
    float number = column.number(row);
    if (!table.options().ranges().isEmpty()) {
      return range(number, table.options().ranges());
    }
    if (isNumber || !column.hasWords()) {
      return Float.isNaN(number) ? "" : String.valueOf(number);
    }
    // In a later version of the table, one overlong class name must not make all rows unusable.
    return column.agreed().isPresent() && column.text(row).length() > DataSpec.MAX_NAME_CHARS
        ? ""
        : column.text(row);
  }

  /** Reads the labels as regression targets. Rows without a number are unlabelled. */
  private static Labels numbers(Table table, Column column, int[] rows) {
    double[] numbers = column.numbers(rows);
    if (numbers.length == 0
        || numbers.length < CellMarks.NUMBERS * (rows.length - column.missing())) {
      return Labels.unknown(
          rows.length,
          format(
              Labels.areTooMany(column.different(), column.filled())
                  ? "%s: %s has too many different values to be a label with classes."
                  : "%s: %s contains text, so it cannot be predicted as a number.",
              table.file(),
              column.name()));
    }
    return read(table, column, rows, true).scaledBy(Moments.target(numbers));
  }

  public static String range(float value, List<Double> limits) {
    if (Float.isNaN(value)) {
      return "";
    }
    // Cells are float32, in which 5.7 is below the double 5.7.
    int above = (int) limits.stream().filter(limit -> value >= limit.floatValue()).count();
    List<String> names = limits.stream().map(Notation::plain).toList();
    return above == 0
        ? "below " + names.getFirst()
        : above == names.size()
            ? "from " + names.getLast()
            : names.get(above - 1) + " to " + names.get(above);
  }
}
