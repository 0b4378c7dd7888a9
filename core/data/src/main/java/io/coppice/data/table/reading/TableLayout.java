package io.coppice.data.table.reading;

import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.table.FileFormat;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Where a file has its header and data rows, and how it writes numbers.
 *
 * @param header names of the columns; empty for those without a name
 * @param units the unit that follows each column's numbers, such as "cm"; empty for most
 * @param skipped the number of lines before the first data row
 * @param isNoRow tests whether a later line is not data. It must see each line once, in order
 * @param classLine a line with few different cells, like the labels of a transposed table
 */
record TableLayout(
    FileFormat fileFormat,
    List<String> header,
    List<String> units,
    long skipped,
    Predicate<Line> isNoRow,
    Optional<Long> classLine) {

  /** Whether another layout of the same file gives the same rows and cells. */
  boolean readsLike(TableLayout other) {
    return header.equals(other.header)
        && units.equals(other.units)
        && fileFormat.notation() == other.fileFormat.notation()
        && fileFormat.headerAt() == other.fileFormat.headerAt()
        && fileFormat.dataAt() == other.fileFormat.dataAt();
  }

  /** Tells columns of the same name apart. */
  static List<String> unique(List<String> names, Notes notes) {
    Set<String> used = new HashSet<>();
    Map<String, Integer> repeats = new HashMap<>();
    List<String> unique = new ArrayList<>();
    for (String name : names) {
      String free = name;
      while (!free.isEmpty() && !used.add(free)) {
        free = name + " (" + (1 + repeats.merge(name, 1, Integer::sum)) + ")";
      }
      if (!free.equals(name)) {
        notes.warnItem(
            "duplicate-columns",
            "Some columns have the same name as another one, and were renamed: %s.",
            free);
      }
      unique.add(free);
    }
    return unique;
  }

  static List<String> titles(Line header, int width) {
    return header.cells().stream()
        .map(name -> Notation.composed(name).replaceAll("\\s+", " ").strip())
        .limit(width)
        .toList();
  }
}
