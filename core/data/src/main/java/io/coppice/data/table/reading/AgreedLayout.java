package io.coppice.data.table.reading;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.table.FileFormat;
import io.coppice.data.table.FileFormat.Quirk;
import io.coppice.data.table.TableBuilder;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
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
   * are reported to the table while it is read.
   */
  Optional<TableLayout> layout(Lines source, TableBuilder table) throws IOException {
    try (Stream<Line> all = source.read()) {
      Iterator<Line> lines =
          all.skip(format.hasHeader() ? format.headerAt() : format.dataAt()).iterator();
      Line head =
          format.hasHeader() && lines.hasNext() ? lines.next() : Line.of(0, format.titles());
      TableLimits.checkWidth(source.file(), head.width());
      if (head.hasCellsOf(TextFile.OVERLONG)) {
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
      long[] at = {skipped};
      Predicate<Line> isNoRow =
          line ->
              isNoRow(
                  line,
                  at[0]++ < format.dataAt() || line.hasCellsOf(head),
                  header.size(),
                  source.file(),
                  table);
      List<String> own = header.stream().map(title -> units.getOrDefault(title, "")).toList();
      return Optional.of(new TableLayout(format, header, own, skipped, isNoRow, Optional.empty()));
    }
  }

  private boolean isNoRow(Line line, boolean isHeader, int width, Path file, TableBuilder table) {
    Optional<String> fault = isHeader || line.width() == 0 ? Optional.empty() : fault(line, width);
    if (fault.isPresent()) {
      table.noteBrokenRow(file.getFileName() + ":" + line.number() + " has " + fault.get());
    } else if (line.quirks(0).contains(Quirk.LINE_BREAK) && isNew(Quirk.LINE_BREAK)) {
      table
          .notes()
          .warnItem(
              "multi-line-cells",
              "Quotation marks join several lines into one row, so check that they are meant: %s.",
              file.getFileName() + ":" + line.number());
    }
    return isHeader || fault.isPresent();
  }

  private Optional<String> fault(Line line, int width) {
    if (line.hasCellsOf(TextFile.UNCLOSED)) {
      return Optional.of("a quotation mark that is not closed");
    }
    if (line.hasCellsOf(TextFile.OVERLONG)) {
      return Optional.of(TableLimits.TOO_LONG);
    }
    if (line.width() > width) {
      return Optional.of("too many cells");
    }
    for (Quirk quirk : line.quirks(width)) {
      if (quirk != Quirk.LINE_BREAK && isNew(quirk)) {
        return Optional.of(quirk.text());
      }
    }
    return Optional.empty();
  }

  private boolean isNew(Quirk quirk) {
    return format.hasText() && !format.quirks().contains(quirk);
  }
}
