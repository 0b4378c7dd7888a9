package io.coppice.data.table;

import io.coppice.data.Notation;
import io.coppice.data.table.Lines.Line;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * What {@link TableLayout} has guessed about a file. Later exports are read by it, so that no row
 * decides how another one is read.
 *
 * @param encoding empty unless the file is text, like the separator
 * @param headerAt lines above the header; -1 without one
 * @param dataAt lines above the first row
 * @param units one for each title
 * @param quirks that the file had. Any other one is reported
 */
record FileFormat(
    String encoding,
    String separator,
    Notation notation,
    int headerAt,
    int dataAt,
    List<String> titles,
    List<String> units,
    Set<Quirk> quirks) {

  /** Something that is normal in some text files, and a sign of damage in others. */
  enum Quirk {
    LINE_BREAK("a cell of several lines"),
    UNDECODABLE("another encoding"),
    SHORT("too few cells");

    private final String text;

    Quirk(String text) {
      this.text = text;
    }

    static Set<Quirk> of(Line line, int width) {
      Set<Quirk> found =
          line.cells().size() < width ? EnumSet.of(SHORT) : EnumSet.noneOf(Quirk.class);
      for (String cell : line.cells()) {
        if (cell.indexOf('\n') >= 0 || cell.indexOf('\r') >= 0) {
          found.add(LINE_BREAK);
        }
        // The second sign is a letter of UTF-8 that was read as Windows-1252.
        int lead = cell.indexOf('\u00c3');
        if (cell.indexOf('\uFFFD') >= 0
            || (lead >= 0 && lead + 1 < cell.length() && cell.charAt(lead + 1) > 127)) {
          found.add(UNDECODABLE);
        }
      }
      return found;
    }
  }

  boolean hasText() {
    return !separator.isEmpty();
  }

  boolean hasHeader() {
    return headerAt >= 0;
  }

  /** False if the owner has corrected one of these guesses since. */
  boolean agreesWith(TableOptions options) {
    return options.notation().orElse(notation) == notation
        && options.header().orElse(hasHeader()) == hasHeader()
        && (!hasText()
            || (options.separator().orElse(separator).equals(separator)
                && Charset.forName(options.encoding().orElse(encoding)).name().equals(encoding)));
  }

  /** The records of a text file. */
  Lines lines(Path file) {
    return new TextFile(file, Charset.forName(encoding), false).lines(separator.charAt(0), true);
  }

  /**
   * The layout of an export; empty if its header has none of the titles. Broken rows are reported
   * to the table.
   */
  Optional<TableLayout> layout(Lines source, Table table) throws IOException {
    try (Stream<Line> all = source.read()) {
      Iterator<Line> lines = all.skip(hasHeader() ? headerAt : dataAt).iterator();
      Line head = hasHeader() && lines.hasNext() ? lines.next() : new Line(0, titles);
      List<String> header =
          TableLayout.unique(TableLayout.titles(head, head.width()), table.notes());
      if (Collections.disjoint(header, titles)) {
        return Optional.empty();
      }
      int skipped = hasHeader() ? headerAt + 1 : dataAt;
      Set<Long> noRows = new HashSet<>();
      long at = skipped;
      for (; lines.hasNext(); at++) {
        Line line = lines.next();
        boolean isNoData = at < dataAt || line.cells().equals(head.cells());
        Optional<String> fault =
            isNoData || line.width() == 0 ? Optional.empty() : fault(line, header.size());
        String place = source.file().getFileName() + ":" + line.number();
        if (fault.isPresent()) {
          table.brokenRows().add(place + " has " + fault.get());
        } else if (newQuirks(line, 0).anyMatch(Quirk.LINE_BREAK::equals)) {
          table
              .notes()
              .warnItem(
                  "multi-line-cells",
                  "Quotation marks join several lines into one row, so check that they are meant: %s.",
                  place);
        }
        if (isNoData || fault.isPresent()) {
          noRows.add(line.number());
        }
      }
      List<String> own =
          header.stream()
              .map(title -> titles.contains(title) ? units.get(titles.indexOf(title)) : "")
              .toList();
      return Optional.of(
          new TableLayout(source, this, header, own, skipped, at, noRows, Optional.empty()));
    }
  }

  private Optional<String> fault(Line line, int width) {
    if (line.cells().equals(TextFile.UNCLOSED)) {
      return Optional.of("a quotation mark that is not closed");
    }
    return line.width() > width
        ? Optional.of("too many cells")
        : newQuirks(line, width)
            .filter(quirk -> quirk != Quirk.LINE_BREAK)
            .map(quirk -> quirk.text)
            .findFirst();
  }

  private Stream<Quirk> newQuirks(Line line, int width) {
    return Quirk.of(line, width).stream().filter(quirk -> hasText() && !quirks.contains(quirk));
  }
}
