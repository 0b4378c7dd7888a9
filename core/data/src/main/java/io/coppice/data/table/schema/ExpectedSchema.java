package io.coppice.data.table.schema;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Labels;
import io.coppice.data.PeopleCounter;
import io.coppice.data.Preprocessing;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Vocabulary;
import io.coppice.data.table.AgreedSchema;
import io.coppice.data.table.Column;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.ExpectedKind;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.MappingAdvice;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;

/**
 * How an owner expects its data to be read: the label, its main classes, and the kind of each
 * column.
 */
/*
 *  The operator who defines a training run sees whether a site refuses it, and could probe this
 *  schema that way. So the schema holds no counts, scaling or rare categories, and the operator
 *  cannot change its thresholds.
 */
public final class ExpectedSchema {

  private final Dataset data;

  /**
   * One row for each person, so that a person with many rows cannot change a column's inferred
   * type.
   */
  private final int[] firstRows;

  private final Optional<TableSamples> samples;
  private final Optional<Table> table;

  /** Empty unless the owner's options or a usual title identify the label column. */
  private final Optional<Column> label;

  private final Map<Column, ExpectedKind> kinds = new LinkedHashMap<>();

  /**
   * The frequent values of each column, which a run must list as classes if that column is its
   * label.
   */
  private final Map<Column, List<String>> words = new HashMap<>();

  /** The frequent classes of images or arrays, which a run must list. Empty for a table. */
  private final List<String> classes;

  /**
   * Derives the expected schema from the owner's data.
   *
   * @param data the data set before preprocessing
   */
  public ExpectedSchema(Dataset data) {
    this.data = data;
    this.samples = TableSamples.of(data);
    this.firstRows = samples.map(rows -> rows.firstRows(data)).orElse(new int[0]);
    this.table = samples.map(TableSamples::table);
    this.label = table.flatMap(rows -> LabelColumn.byTitle(rows, Optional.empty()));
    long[] sources = data.sources();
    PeopleCounter counter = new PeopleCounter(sources.length, i -> sources[i]);
    long people = IntStream.range(0, sources.length).filter(i -> sources[i] == i).count();
    this.classes = table.isPresent() ? List.of() : frequent(counter.count(data::className), people);
    for (Column column : table.map(Table::columns).orElse(List.of())) {
      TableSamples rows = samples.orElseThrow();
      boolean isUnread =
          column.role() != ColumnRole.VALUES
              && !isLabel(column)
              && (column.declared().isPresent() || column.isMostlyFilled(firstRows));
      ExpectedKind kind =
          !rows.table().isInFile(column)
              ? ExpectedKind.MISSING
              : isUnread ? ExpectedKind.UNREAD : ExpectedKind.of(column, firstRows);
      kinds.put(column, kind);
      IntUnaryOperator row = i -> rows.lastRow(data.position(i));
      if (isLabel(column)) {
        words.put(
            column,
            frequent(
                counter.count(
                    i -> LabelColumn.name(rows.table(), column, row.applyAsInt(i), false)),
                people));
      } else if (column.hasWords()
          && (kind == ExpectedKind.WORDS || (kind == ExpectedKind.CODES && label.isEmpty()))) {
        words.put(column, frequent(counter.count(i -> column.text(row.applyAsInt(i))), people));
      }
    }
  }

  private boolean isLabel(Column column) {
    return label.equals(Optional.of(column));
  }

  /**
   * The values that at least five people have, and whose share reaches {@link
   * DataSpec#DEFAULT_LEFT_OUT}.
   */
  private static List<String> frequent(Map<String, Integer> counts, long people) {
    double least = Math.max(RareValueSuppression.MIN_PEOPLE, DataSpec.DEFAULT_LEFT_OUT * people);
    return counts.keySet().stream()
        .filter(name -> !name.isEmpty() && counts.get(name) >= least)
        .sorted(Labels.BY_NUMBER_OR_NAME)
        .toList();
  }

  /**
   * A summary to show to the owner, by heading: the label, the columns of each type, and what
   * counts as a person.
   */
  public Map<String, List<String>> shown() {
    Map<String, List<String>> lines = new LinkedHashMap<>();
    String unnamed =
        table.isPresent()
            ? "one of the columns below; 'label: COLUMN' in data.yaml says which"
            : shown("that of each sample", classes);
    lines.put("label", List.of(label.map(this::shownAsLabel).orElse(unnamed)));
    for (ExpectedKind kind : ExpectedKind.values()) {
      lines.put(
          kind.text(),
          kinds.keySet().stream()
              .filter(column -> kinds.get(column) == kind && !isLabel(column))
              .map(this::shown)
              .toList());
    }
    lines.put("a person", List.of(aboutPerson()));
    lines.values().removeIf(List::isEmpty);
    return lines;
  }

  private String aboutPerson() {
    if (data.grouping().describesNoPeople()) {
      return "none, as data.yaml declares";
    }
    String sentence =
        hasIdentifier()
            ? "all samples with the same %s; each has a privacy budget of its own"
            : "all samples with the same %s; if that never changes, write 'identifier: %1$s'";
    return data.personColumn().map(sentence::formatted).orElse("not named in your data");
  }

  /** Whether the owner has declared a column of identifiers that are stable across exports. */
  public boolean hasIdentifier() {
    return data.grouping().identifier().isPresent();
  }

  private String shownAsLabel(Column column) {
    List<String> frequent = words.get(column);
    return data.target().isPresent() && !frequent.isEmpty()
        ? "%s (a number, often %s)".formatted(column.name(), String.join(", ", frequent))
        : shown(column);
  }

  private String shown(Column column) {
    return shown(column.name(), words.getOrDefault(column, List.of()));
  }

  private static String shown(String name, List<String> words) {
    return words.isEmpty() ? name : name + " (" + String.join(", ", words) + ")";
  }

  /**
   * Lists how a run's preprocessing differs from this schema. A run may read fewer columns, and
   * list more classes.
   *
   * @param isStrict whether to check the classes and the number of columns, too. It must be false
   *     under differential privacy, because one record can make a class frequent
   */
  public List<SchemaDifference> differences(DataSpec spec, boolean isStrict) {

    List<SchemaDifference> found = new ArrayList<>();
    Optional<Column> named = spec.label().flatMap(this::find).or(() -> label);
    if (named.isPresent() && label.isPresent() && !named.equals(label)) {
      found.add(new SchemaDifference.OtherLabel(named.get().name(), label.get().name()));
      if (kinds.get(named.get()) == ExpectedKind.UNREAD) {
        found.add(new SchemaDifference.UnreadColumn(named.get().name(), named.get().role()));
      }
    } else if (named.isPresent() && (label.isEmpty() || spec.target().isPresent())) {
      compare(named.get(), spec.target().isPresent(), found);
    }
    named.ifPresent(column -> noteIfNew(column, found));
    if (isStrict && spec.target().isEmpty()) {
      List<String> lacking = new ArrayList<>(named.map(words::get).orElse(classes));
      lacking.removeIf(new Vocabulary(spec.classes())::contains);
      if (!lacking.isEmpty()) {
        found.add(new SchemaDifference.MissingClasses(lacking));
      }
    }
    // Without differential privacy, a run that declares one exact label value missing could expose
    // the only person who has it.
    if (isStrict
        && named.isPresent()
        && (spec.target().isPresent() || !table.orElseThrow().options().ranges().isEmpty())
        && !spec.labelGaps().stream().allMatch(named.get().missingValues()::contain)) {
      found.add(new SchemaDifference.LabelGaps(spec.labelGaps()));
    }

    for (Feature feature : spec.columns()) {
      find(feature.name()).ifPresent(column -> noteIfNew(column, found));
      find(feature.name())
          .ifPresent(column -> compare(column, feature instanceof Feature.Number, found));
    }
    long readable =
        kinds.keySet().stream()
            .filter(column -> !named.equals(Optional.of(column)))
            .map(kinds::get)
            .filter(kind -> kind == ExpectedKind.NUMBERS || kind == ExpectedKind.WORDS)
            .count();
    if (isStrict && 2 * spec.columns().size() < readable) {
      found.add(new SchemaDifference.FewColumns(spec.columns().size()));
    }
    return found;
  }

  private Optional<Column> find(String name) {
    return table.flatMap(rows -> rows.find(name));
  }

  /**
   * Reports a column that was added after consent. It asks the stored schema, because {@link
   * Column#agreed} is empty once the column's options change.
   */
  private void noteIfNew(Column column, List<SchemaDifference> found) {
    Optional<AgreedSchema> agreed = table.orElseThrow().options().agreed();
    if (kinds.get(column) != ExpectedKind.MISSING
        && agreed.filter(schema -> schema.wasAddedLater(column.title())).isPresent()) {
      found.add(new SchemaDifference.NewColumn(column.name()));
    }
  }

  private void compare(Column column, boolean asNumber, List<SchemaDifference> found) {
    ExpectedKind kind = kinds.get(column);
    if (kind == ExpectedKind.UNREAD) {
      found.add(new SchemaDifference.UnreadColumn(column.name(), column.role()));
    } else if (kind == ExpectedKind.NUMBERS && !asNumber) {
      found.add(new SchemaDifference.NumbersAsCategories(column.name()));
    } else if (kind == ExpectedKind.WORDS && asNumber) {
      found.add(new SchemaDifference.CategoriesAsNumbers(column.name()));
    }
  }

  /**
   * Checks that the table has all columns that a run reads.
   *
   * @throws DataFormatException if one is missing
   */
  public void checkTitles(DataSpec spec) {

    new Preprocessing(spec).checkColumns(data);
    if (samples.isPresent()) {
      spec.columns()
          .forEach(column -> MappingAdvice.require(samples.get(), column, spec.columns()));
      samples.get().privateLabel(spec, firstRows);
    }
  }
}
