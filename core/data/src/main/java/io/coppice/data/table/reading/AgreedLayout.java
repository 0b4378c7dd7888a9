package io.coppice.data.table.reading;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.table.FileFormat;
import io.coppice.data.table.FileFormat.Quirk;
import io.coppice.data.table.Table;
import io.coppice.data.table.reading.Lines.Line;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Parses a later version of a table ("export") with the format that was detected when its owner
 * consented to training.
 */
record AgreedLayout(FileFormat format) {

  /** The records of a text file. */
  Lines lines(Path file) {
    return new TextFile.Separated(file, format.encoding(), format.separator(), true);
  }

  /**
   * The layout of an export; empty if its header has none of the stored column names. Broken rows
   * are reported to the table.
   */
  Optional<TableLayout> layout(Lines source, Table table) throws IOException {
    try (Stream<Line> all = source.read()) {
      Iterator<Line> lines =
          all.skip(format.hasHeader() ? format.headerAt() : format.dataAt()).iterator();
      Line head =
          format.hasHeader() && lines.hasNext() ? lines.next() : new Line(0, format.titles());
      TableLimits.checkWidth(source.file(), head.width());
      if (head.cells().equals(TextFile.OVERLONG)) {
        throw new DataFormatException(
            "%s:%d has %s.", source.file(), head.number(), TableLimits.TOO_LONG);
      }
      Map<String, String> units = new HashMap<>();
      for (int c = 0; c < format.titles().size(); c++) {
        units.putIfAbsent(format.titles().get(c), format.units().get(c));
      }
      List<String> header =
          TableLayout.unique(TableLayout.titles(head, head.width()), table.notes());
      if (header.stream().noneMatch(units::containsKey)) {
        return Optional.empty();
      }
      int skipped = format.hasHeader() ? format.headerAt() + 1 : format.dataAt();
      Set<Long> noRows = new HashSet<>();
      long at = skipped;
      for (; lines.hasNext(); at++) {
        Line line = lines.next();
        boolean isNoData = at < format.dataAt() || line.cells().equals(head.cells());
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
      List<String> own = header.stream().map(title -> units.getOrDefault(title, "")).toList();
      return Optional.of(
          new TableLayout(source, format, header, own, skipped, at, noRows, Optional.empty()));
    }
  }

  private Optional<String> fault(Line line, int width) {
    if (line.cells().equals(TextFile.UNCLOSED)) {
      return Optional.of("a quotation mark that is not closed");
    }
    if (line.cells().equals(TextFile.OVERLONG)) {
      return Optional.of(TableLimits.TOO_LONG);
    }
    return line.width() > width
        ? Optional.of("too many cells")
        : newQuirks(line, width)
            .filter(quirk -> quirk != Quirk.LINE_BREAK)
            .map(Quirk::text)
            .findFirst();
  }

  private Stream<Quirk> newQuirks(Line line, int width) {
    return Quirk.of(line.cells(), width).stream()
        .filter(quirk -> format.hasText() && !format.quirks().contains(quirk));
  }
}
