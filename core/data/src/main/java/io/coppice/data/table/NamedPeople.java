package io.coppice.data.table;

import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.MissingValues;
import io.coppice.data.Moments;
import io.coppice.data.NoPeopleClaim;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.SampleGroups;
import io.coppice.data.Timeline;
import io.coppice.data.image.Images;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntToLongFunction;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Groups samples by an identifier column, such as a patient id. "Name" here means such an
 * identifier.
 */
public final class NamedPeople extends SampleGroups {

  /** Windows of a time series resemble their neighbours, so they are split in this many blocks. */
  private static final int BLOCKS = 50;

  /** The lag-1 autocorrelation above which a column counts as changing slowly. */
  static final double SLOW = 0.8;

  private static final Pattern IN_PATH =
      Pattern.compile(
          "(?i)(?<![a-z0-9])(patient|person|subject|sub|user|case|machine|p)[-_ ]?\\d+");

  private static final long NO_NAME = 0;

  private final Optional<Table> table;
  private final int[] rows;

  /** Columns that identify people or things, likeliest first. */
  private final List<Column> names;

  private final Optional<Column> person;

  /**
   * Columns such as "patient" that were nearly empty when the data's owner consented to training,
   * and so were not recognised as identifiers.
   */
  private final List<Column> lateNames = new ArrayList<>();

  /**
   * Row counts by value, for identifier columns that were unique when the owner consented. Rows
   * that now share a value count as one person.
   */
  private final Map<Column, Map<String, Integer>> laterRepeats = new LinkedHashMap<>();

  @SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
  private record Subjects(long[] hashes, BitSet named) {}

  /** The hash of each word of an identifier column, or {@link #NO_NAME}. */
  private final Map<Column, long[]> hashesByColumn = new ConcurrentHashMap<>();

  /** Computed lazily. */
  private volatile Subjects subjects;

  /** Whether identifiers group most samples. It is set when the groups are computed. */
  private boolean areMostlyNamed;

  /**
   * Creates the grouping from the identifier columns.
   *
   * @param rows the last row of each sample in its table
   * @param content a hash of each sample's values
   * @param names the identifier columns, likeliest first
   */
  public NamedPeople(
      int[] rows, IntToLongFunction content, Optional<Table> table, List<Column> names) {
    super(rows.length, content);
    this.table = table;
    this.rows = rows;

    this.names = names;
    this.person = table.isPresent() ? table.get().person(names) : among(names);
    if (describesNoPeople()
        && person.filter(column -> column.role() == ColumnRole.PEOPLE).isPresent()) {
      throw new DataFormatException(
          "%s says 'people: none', but %s identifies people. Remove that line or, if the column"
              + " names machines or other things, add 'together: %2$s'.",
          table.orElseThrow().options().fileFor(table.get().file()), person.get().title());
    }
    for (Column column : person.isEmpty() ? names : List.<Column>of()) {
      if (column.agreed().filter(guess -> guess.unique() && !guess.added()).isPresent()
          && !ColumnRole.namesSeries(column.title())
          && column.different() < column.filled()) {
        laterRepeats.put(column, column.counts());
      }
    }
    for (Column column : table.map(Table::allColumns).orElse(List.of())) {
      if (isLateIdentifier(column, table.orElseThrow().options())) {
        if (ColumnRole.isPerson(column.title())) {
          lateNames.add(column.original());
        } else {
          laterRepeats.put(column.original(), column.original().counts());
        }
      }
    }
  }

  /**
   * Whether a column had too few values at consent to show that it identifies people. Its title
   * decides, so that no row changes how others are grouped.
   */
  static boolean isLateIdentifier(Column column, TableOptions options) {
    String title = column.title();
    return column
            .agreed()
            .filter(
                guess ->
                    !guess.mostlyFilled() && guess.unique() && guess.role() != ColumnRole.PEOPLE)
            .isPresent()
        && options.together().isEmpty()
        && !options.keep().contains(title)
        && !options.label().equals(Optional.of(title))
        && (ColumnRole.isPerson(title)
            || (ColumnRole.isKey(title)
                && column.declared().filter(ColumnSchema::isComplete).isEmpty()));
  }

  /** Groups images by identifiers in their paths, such as {@code patient7/1.png}. */
  public static SampleGroups ofImages(
      List<Images.Sample> samples, int[] rows, IntToLongFunction content) {
    // If the classes are people, grouping by person would put whole classes on one side of a split.
    boolean arePeople = inPaths(samples.stream().map(Images.Sample::className)).missing() == 0;
    Column names = inPaths(samples.stream().map(sample -> sample.file().name()));
    return new NamedPeople(rows, content, Optional.empty(), arePeople ? List.of() : List.of(names));
  }

  /** Picks the identifier column that most likely identifies people, if any does. */
  static Optional<Column> among(List<Column> names) {
    // Sparse columns come last, because they would leave most rows without an identifier.
    Comparator<Column> sparseLast =
        Comparator.comparing(
            column ->
                column.role() != ColumnRole.TOGETHER
                    && column.missing() > MIN_GROUPS * column.different());
    // A column "subject" with five school subjects must not win over one with many students.
    boolean areMany =
        names.stream()
            .anyMatch(
                column ->
                    column.role() == ColumnRole.PEOPLE && column.different() >= ColumnRole.MANY);
    Predicate<Column> hasGroups =
        column -> column.role() == ColumnRole.TOGETHER || column.different() >= MIN_GROUPS;
    return names.stream()
        .filter(NamedPeople::namesPeople)
        .filter(column -> !areMany || hasGroups.test(column))
        .sorted(sparseLast)
        .findFirst();
  }

  /** A column with the identifiers in paths such as {@code patient7/1.png}, one for each row. */
  public static Column inPaths(Stream<String> paths) {
    Column column = new Column("person in the file's path", true);
    column.setRole(ColumnRole.THINGS);
    paths
        .map(IN_PATH::matcher)
        .forEach(name -> column.add(name.find() ? name.group() : "", Float.NaN));
    return column;
  }

  /**
   * Whether an identifier column groups rows by person. Without a telling title, it needs many
   * small groups and a repeated value. The largest group's size is ignored, so that one person with
   * many rows cannot change the answer.
   */
  private static boolean namesPeople(Column column) {
    if (column.role() != ColumnRole.THINGS) {
      return true;
    }
    List<Integer> sizes =
        column.counts().values().stream().sorted(Comparator.reverseOrder()).toList();
    if (ColumnRole.namesPlaces(column) || sizes.size() < MIN_GROUPS || sizes.getFirst() == 1) {
      return false;
    }
    int second = sizes.get(1);
    return sizes.size() >= ColumnRole.MANY
        || second <= (column.size() - sizes.getFirst() + second) / MIN_GROUPS;
  }

  @Override
  public long subject(int sample) {
    return subjects().hashes[sample];
  }

  @Override
  protected boolean isNamed(int sample) {
    return subjects().named.get(sample);
  }

  @Override
  public boolean describesNoPeople() {
    return table.isPresent() && table.get().options().people().isPresent();
  }

  @Override
  public Optional<NoPeopleClaim> noPeopleClaim() {
    return table
        .filter(_ -> describesNoPeople())
        .map(
            source ->
                new NoPeopleClaim(
                    source.options().label(),
                    person.map(Column::title),
                    source.allColumns().stream().map(Column::title).sorted().toList()));
  }

  /**
   * Hashes each sample's person, lazily. A race is harmless, as both threads get the same result.
   */
  private Subjects subjects() {
    if (subjects == null) {
      long[] hashes = new long[rows.length];
      BitSet named = new BitSet();
      for (int i = 0; i < rows.length; i++) {
        Optional<Column> column = namedBy(i);
        hashes[i] = column.isPresent() ? name(column.get(), i) : super.subject(i);
        named.set(i, column.isPresent() || super.isNamed(i));
      }
      subjects = new Subjects(hashes, named);
    }
    return subjects;
  }

  /**
   * Hashes a sample's identifier, ignoring case and leading zeros. If it is missing, hashes the
   * sample's content.
   */
  private long name(Column column, int sample) {
    long hash = hashesOfWords(column)[column.word(rows[sample])];
    return hash == NO_NAME ? content(sample) : hash;
  }

  private long[] hashesOfWords(Column column) {
    long[] known = hashesByColumn.get(column);
    return known != null
        ? known
        : hashesByColumn.computeIfAbsent(
            column, _ -> column.dictionary().stream().mapToLong(NamedPeople::hash).toArray());
  }

  private static long hash(String word) {
    String name = word.toLowerCase(Locale.ROOT);
    int start = 0;
    while (name.startsWith("0", start)) {
      start++;
    }
    return name.isEmpty() || MissingValues.isNoNumber(name)
        ? NO_NAME
        : SplitMix64.seed(name.substring(start));
  }

  private Optional<Column> namedBy(int sample) {
    int row = rows[sample];
    Predicate<Column> hasName = column -> hashesOfWords(column)[column.word(row)] != NO_NAME;
    Optional<Column> own = person.filter(hasName);
    if (own.isPresent() || (lateNames.isEmpty() && laterRepeats.isEmpty())) {
      return own;
    }
    Stream<Column> late =
        lateNames.stream().filter(hasName).filter(column -> !ColumnRole.isAnswer(column.text(row)));
    Stream<Column> repeated =
        laterRepeats.keySet().stream()
            .filter(hasName)
            .filter(column -> laterRepeats.get(column).get(column.text(row)) > 1);
    return late.findFirst().or(repeated::findFirst);
  }

  @Override
  public Optional<String> column() {
    return person.map(Column::name);
  }

  @Override
  public Optional<String> identifier() {
    return column()
        .filter(
            name ->
                table.flatMap(source -> source.options().identifier()).equals(Optional.of(name)));
  }

  @Override
  protected void checkWindows() {
    if (table.isPresent() && rows.length == table.get().rows()) {
      return; // each row is a sample
    }
    int window = table.map(source -> source.options().window()).orElse(1);
    if (table.isPresent() && table.get().options().stride() != window) {
      throw new DataFormatException(
          "With privacy.epsilon, windows must not overlap or skip rows; remove 'stride' from data.yaml.");
    }
    if (window > 1 && person.isEmpty()) {
      throw new DataFormatException(
          "With privacy.epsilon, windows need 'together: COLUMN' in data.yaml, because one more row would shift all later windows.");
    }
    if (person.isPresent()
        && IntStream.of(rows).anyMatch(last -> person.get().varies(last, window))) {
      throw new DataFormatException(
          "With privacy.epsilon, a window must have one %s; write a file for each.",
          person.get().name());
    }
  }

  @Override
  protected void joinRelated() {
    boolean areNamed = false;
    for (Column column : names) {
      boolean repeats = column.different() > 1 && column.different() < column.filled();
      if (repeats && ColumnRole.namesPlaces(column)) {
        notes.addItem(
            "Training and test data share the places in %s. If such a column identifies people, add"
                + " 'together: COLUMN' to data.yaml.",
            column.name());
      } else if (repeats) {
        areNamed |= join("Samples with the same " + column.name(), sample -> name(column, sample));
        notes.addIf(column.missing() > 0, "%,d rows have no %s.", column.missing(), column.name());
      }
    }
    int[] groups = groups();
    areMostlyNamed =
        2L * IntStream.range(0, rows.length).filter(i -> groups[i] == i).count() <= rows.length;
    notes.addIf(
        areNamed && table.isPresent(),
        "To group the samples by another column, add 'together: COLUMN' to data.yaml.");
    // If the group changes with most windows, similar neighbours would still be split apart.
    long changes = IntStream.range(1, rows.length).filter(i -> groups[i] != groups[i - 1]).count();
    if (2 * changes > rows.length && table.isPresent() && table.get().options().window() > 1) {
      join("Neighbouring windows", sample -> sample / Math.ceilDiv(rows.length, BLOCKS));
    }
  }

  @Override
  protected String cell(int sample, String name) {
    return table.isEmpty() ? super.cell(sample, name) : table.get().cell(rows[sample], name);
  }

  @Override
  protected Optional<Names> names(String title) {
    return table
        .flatMap(source -> source.any(title))
        .or(() -> names.stream().findFirst())
        .map(column -> new Names(column.name(), sample -> name(column, sample)));
  }

  @Override
  public Optional<Timeline> timeline() {
    groups();
    return areMostlyNamed
        ? Optional.empty()
        : table.flatMap(Table::time).map(time -> time.of(rows));
  }

  @Override
  public boolean areNeighboursAlike() {
    groups();
    List<Column> measured =
        table.stream()
            .filter(source -> !areMostlyNamed && source.options().window() == 1)
            .flatMap(source -> source.columns().stream())
            .filter(
                column ->
                    column.role() == ColumnRole.VALUES
                        && column.isNumber()
                        && column.different() > RareValueSuppression.MIN_COUNTED)
            .toList();
    long slow =
        measured.stream().filter(column -> isCorrelated(column.numbers(rows), SLOW)).count();
    return slow > 1 && 2 * slow > measured.size(); // a single one may be the sort key
  }

  /**
   * Tests for autocorrelation, by von Neumann's ratio of successive differences to the variance.
   */
  static boolean isCorrelated(double[] numbers, double least) {
    double steps = 0;
    for (int i = 1; i < numbers.length; i++) {
      steps += Math.pow(numbers[i] - numbers[i - 1], 2) / (numbers.length - 1);
    }
    return steps < 2 * (1 - least) * Math.pow(Moments.of(numbers).deviation(), 2);
  }
}
