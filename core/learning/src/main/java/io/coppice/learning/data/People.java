package io.coppice.learning.data;

import io.coppice.learning.random.SplitMix64;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntToLongFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Knows which samples belong together: equal ones, and those with the same name in a table. */
final class People {

  /** A group may have a tenth of the samples. Larger ones cannot be divided evenly. */
  private static final int LEAST_GROUPS = 10;

  /** Windows of a time series overlap their neighbours, so they are divided in blocks. */
  private static final int BLOCKS = 50;

  private static final Pattern IN_PATH =
      Pattern.compile(
          "(?i)(?<![a-z0-9])(patient|person|subject|sub|user|case|machine|p)[-_ ]?\\d+");

  private final Optional<Table> table;
  private final int[] rows;
  private final IntToLongFunction content;

  /** Columns that name people or things, best first. */
  private final List<Column> names;

  private final Optional<Column> person;
  private final Notes notes = new Notes();

  /** Of each sample, the first one of its group. Null until somebody divides the samples. */
  private int[] groups;

  /**
   * @param rows the last row of each sample in its table
   * @param content a hash of each sample's values
   * @param names best first
   */
  People(int[] rows, IntToLongFunction content, Optional<Table> table, List<Column> names) {
    this.table = table;
    this.rows = rows;
    this.content = content;
    this.names = names;
    this.person = among(names);
  }

  /** The best of some columns with names, if any names people. */
  static Optional<Column> among(List<Column> names) {
    // The only person with an email address must not make all others nameless.
    Comparator<Column> sparseLast =
        Comparator.comparing(
            column ->
                column.role() != Role.TOGETHER
                    && column.missing() > LEAST_GROUPS * column.different());
    // Nor must five school subjects take the place of many students.
    boolean areMany =
        names.stream()
            .anyMatch(column -> column.role() == Role.PEOPLE && column.different() >= Role.MANY);
    return names.stream()
        .filter(People::namesPeople)
        .filter(
            column ->
                !areMany || column.role() == Role.TOGETHER || column.different() >= LEAST_GROUPS)
        .sorted(sparseLast)
        .findFirst();
  }

  /** For samples of {@code size} values without a table. */
  static People of(Samples source, int samples, int size) {
    IntToLongFunction content = sample -> hash(source, sample, size);
    return new People(new int[samples], content, Optional.empty(), List.of());
  }

  /** A column with the names in paths such as {@code patient7/1.png}, one for each row. */
  static Column inPaths(Stream<String> paths) {
    Column column = new Column("person in the file's path", true);
    column.setRole(Role.THINGS);
    paths
        .map(IN_PATH::matcher)
        .forEach(name -> column.add(name.find() ? name.group() : "", Float.NaN));
    return column;
  }

  private static long hash(Samples source, int sample, int size) {
    float[] values = new float[size];
    source.copy(sample, values, 0);
    long hash = 0;
    for (float value : values) {
      hash = Long.rotateLeft(hash + Float.floatToIntBits(value), 29) * 0x9E3779B97F4A7C15L + 1;
    }
    return SplitMix64.seed(hash);
  }

  /**
   * Three patients are three people, but three sites are not. Copies often get new ids. The largest
   * group does not count, or one person with many rows would turn all rows into people.
   */
  private static boolean namesPeople(Column column) {
    if (column.role() != Role.THINGS) {
      return true;
    }
    List<Integer> sizes =
        column.counts().values().stream().sorted(Comparator.reverseOrder()).toList();
    if (sizes.size() < LEAST_GROUPS || sizes.getFirst() == 1) {
      return false;
    }
    int second = sizes.get(1);
    return sizes.size() >= Role.MANY
        || second <= (column.size() - sizes.getFirst() + second) / LEAST_GROUPS;
  }

  /** How many people have each word of a column. If no column names people, it counts rows. */
  Map<String, Integer> counts(Column column) {
    if (person.isEmpty() || !column.hasWords()) {
      return column.counts();
    }
    return IntStream.range(0, rows.length)
        .filter(i -> column.word(rows[i]) != Column.EMPTY)
        .mapToObj(i -> Map.entry(column.text(rows[i]), person(i)))
        .distinct()
        .collect(Collectors.toMap(Map.Entry::getKey, _ -> 1, Integer::sum));
  }

  long content(int sample) {
    return content.applyAsLong(sample);
  }

  long person(int sample) {
    return person.isPresent() ? name(person.get(), sample) : content.applyAsLong(sample);
  }

  /** Capital letters and zeros in front make no other person. A missing value names nobody. */
  private long name(Column column, int sample) {
    String name = column.text(rows[sample]).toLowerCase(Locale.ROOT);
    return isMissing(name)
        ? content.applyAsLong(sample)
        : SplitMix64.seed(name.replaceFirst("^0+", ""));
  }

  private static boolean isMissing(String name) {
    return name.isEmpty() || MissingValues.isNoNumber(name.toLowerCase(Locale.ROOT));
  }

  boolean isNamed(int sample) {
    return person.isPresent() && !isMissing(person.get().text(rows[sample]));
  }

  /** The column that names people. */
  Optional<String> column() {
    return person.map(Column::name);
  }

  /** Refuses a time series in which one row, or one person, changes the windows of others. */
  void checkWindows() {
    int window = table.map(own -> own.options().window()).orElse(1);
    if (table.isPresent() && table.get().options().stride() != window) {
      throw new DataFormatException(
          "With privacy.epsilon, windows must not overlap or skip rows; leave stride out of"
              + " data.yaml.");
    }
    person.ifPresent(
        column -> {
          for (int last : rows) {
            if (IntStream.range(last + 1 - window, last)
                .anyMatch(row -> column.word(row) != column.word(last))) {
              throw new DataFormatException(
                  "With privacy.epsilon, a window must have one %s; write a file for each.",
                  column.name());
            }
          }
        });
  }

  /** For each sample, a number that it shares with all that must stay with it. */
  synchronized int[] groups() {
    if (groups == null) {
      groups = IntStream.range(0, rows.length).toArray();
      boolean areNamed = false;
      for (Column column : names) {
        if (column.different() > 1 && column.different() < column.filled()) {
          areNamed |=
              join("Samples with the same " + column.name(), sample -> name(column, sample));
          notes.addIf(
              column.missing() > 0, "%,d rows have no %s.", column.missing(), column.name());
        }
      }
      notes.addIf(
          areNamed && table.isPresent(),
          "For another column, write 'together: COLUMN' in data.yaml.");
      // Names that change in every other window do not keep the neighbours together.
      long changes =
          IntStream.range(1, rows.length).filter(i -> groups[i] != groups[i - 1]).count();
      if (2 * changes > rows.length && table.isPresent() && table.get().options().window() > 1) {
        join("Neighbouring windows", sample -> sample / Math.ceilDiv(rows.length, BLOCKS));
      }
      join("Equal samples", content);
    }
    return groups;
  }

  /** Joins the groups of samples with the same key, unless one becomes too large. */
  private boolean join(String what, IntToLongFunction key) {
    int[] joined = groups.clone();
    Map<Long, Integer> first = new HashMap<>();
    for (int i = 0; i < joined.length; i++) {
      int other = root(joined, first.merge(key.applyAsLong(i), i, Math::min));
      int own = root(joined, i);
      joined[Math.max(own, other)] = Math.min(own, other);
    }
    Arrays.setAll(joined, i -> root(joined, i));
    int[] sizes = new int[joined.length];
    Arrays.stream(joined).forEach(group -> sizes[group]++);
    if (Arrays.stream(sizes).anyMatch(size -> size > Math.max(2, sizes.length / LEAST_GROUPS))) {
      notes.add(
          "%s do not stay together: one group would have more than a tenth of the samples."
              + " Results may look too good; separate test data avoids that.",
          what);
      return false;
    }
    groups = joined;
    notes.addIf(first.size() < rows.length, "%s stay together, in %,d groups.", what, first.size());
    return true;
  }

  private static int root(int[] parents, int sample) {
    int root = sample;
    while (parents[root] != root) {
      parents[root] = parents[parents[root]];
      root = parents[root];
    }
    return root;
  }

  /** How the samples are divided, and what separate test data has in common with them. */
  List<String> notes(People test) {
    groups();
    Notes all = new Notes();
    notes.list().forEach(all::add);
    if (test != this) {
      Optional<Column> theirs =
          person
              .flatMap(own -> test.table.flatMap(t -> t.any(own.name())))
              .or(() -> person.flatMap(_ -> test.names.stream().findFirst()));
      Set<Long> seen =
          IntStream.range(0, rows.length)
              .boxed()
              .flatMap(i -> keys(person, i))
              .collect(Collectors.toSet());
      long count =
          IntStream.range(0, test.rows.length)
              .filter(i -> test.keys(theirs, i).anyMatch(seen::contains))
              .count();
      if (count > 0) {
        all.add(
            "%,d of %,d test samples%s are in the training data, too. Results may look too good.",
            count,
            test.rows.length,
            theirs.map(column -> ", or their " + column.name() + ",").orElse(""));
      }
    }
    return all.list();
  }

  private Stream<Long> keys(Optional<Column> column, int sample) {
    return Stream.concat(
        Stream.of(content.applyAsLong(sample)), column.map(c -> name(c, sample)).stream());
  }

  /** See {@link Dataset#cell}. */
  int cell(int sample, String name) {
    if (table.isEmpty()) {
      throw new DataFormatException("There is no column %s: these data are no table.", name);
    }
    return table.get().cell(rows[sample], name);
  }
}
