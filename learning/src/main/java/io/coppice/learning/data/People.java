package io.coppice.learning.data;

import io.coppice.learning.random.SplitMix64;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.IntToLongFunction;

/** Knows which samples belong together: equal ones, and those with the same name in a table. */
final class People {

  /** A group may have a tenth of the samples. Larger ones cannot be divided evenly. */
  private static final int LEAST_GROUPS = 10;

  private final Optional<Table> table;
  private final int[] rows;
  private final IntToLongFunction content;

  /** Columns that name people or things, best first. */
  private final List<Column> names;

  private final Optional<Column> person;

  /**
   * @param rows the last row of each sample in its table
   * @param content a hash of each sample's values
   * @param label keeps nothing together, even if its classes are people
   */
  People(int[] rows, IntToLongFunction content, Optional<Table> table, Optional<Column> label) {
    this.table = table;
    this.rows = rows;
    this.content = content;
    this.names = table.stream().flatMap(Table::names).filter(c -> c != label.orElse(null)).toList();
    this.person = names.stream().filter(this::namesPeople).findFirst();
  }

  /** For samples of {@code size} values without a table. */
  static People of(Pixels pixels, int samples, int size) {
    IntToLongFunction content = sample -> hash(pixels, sample, size);
    return new People(new int[samples], content, Optional.empty(), Optional.empty());
  }

  private static long hash(Pixels pixels, int sample, int size) {
    float[] values = new float[size];
    pixels.copy(sample, values, 0);
    long hash = 0;
    for (float value : values) {
      hash = Long.rotateLeft(hash + Float.floatToIntBits(value), 29) * 0x9E3779B97F4A7C15L + 1;
    }
    return SplitMix64.seed(hash);
  }

  /** Three patients are three people, but three sites are not. Copies often get new ids. */
  private boolean namesPeople(Column column) {
    int most = column.counts().values().stream().reduce(0, Math::max);
    return column.role() != Role.THINGS || (most > 1 && most <= column.size() / LEAST_GROUPS);
  }

  /** The column that tells people apart. */
  Optional<Column> column() {
    return person;
  }

  long person(int sample) {
    return person.isPresent() ? name(person.get(), sample) : content.applyAsLong(sample);
  }

  /** Capital letters and zeros in front make no other person. A gap names nobody. */
  private long name(Column column, int sample) {
    String name = column.text(rows[sample]).toLowerCase(Locale.ROOT);
    return name.isEmpty() || Gaps.isNoNumber(name)
        ? content.applyAsLong(sample)
        : SplitMix64.seed(name.replaceFirst("^0+", ""));
  }

  /** See {@link Dataset#cell}. */
  int cell(int sample, String name) {
    if (table.isEmpty()) {
      throw new DataFormatException("There is no column %s: these data are no table.", name);
    }
    return table.get().cell(rows[sample], name);
  }
}
