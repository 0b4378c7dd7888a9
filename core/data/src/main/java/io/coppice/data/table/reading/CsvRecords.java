package io.coppice.data.table.reading;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Gatherer;
import java.util.stream.Gatherer.Downstream;
import java.util.stream.Stream;

/**
 * Joins the lines of a CSV file into records. Lines belong together only if they are one record by
 * RFC 4180. So a quoted cell never yields further rows, and a stray quotation mark spoils only its
 * own line.
 */
final class CsvRecords {

  /**
   * The text of one record.
   *
   * @param line the number of its first line, from 1
   */
  record Text(long line, String content) {}

  private final Pattern wellFormed;

  /** The lines since the last one with an odd number of quotation marks. */
  private final List<String> pending = new ArrayList<>();

  private long pendingChars;
  private long next = 1;

  private CsvRecords(char separator) {
    String mark = "\\x{%x}".formatted((int) separator);
    String cell = "(?:\"(?:[^\"]++|\"\")*+\" *?|[^\"\\n" + mark + "]*+)(?=" + mark + "|\\z)";
    wellFormed = Pattern.compile(cell + "(?:" + mark + cell + ")*+");
  }

  /** Joins lines into records in linear time, and skips empty lines. */
  static Stream<Text> of(Stream<String> lines, char separator) {
    return lines
        .gather(
            Gatherer.<String, CsvRecords, Text>ofSequential(
                () -> new CsvRecords(separator), CsvRecords::add, CsvRecords::flush))
        .filter(text -> !text.content.isEmpty());
  }

  private boolean add(String line, Downstream<? super Text> out) {
    boolean isOdd = hasOddQuotes(line);
    if (pendingChars > TableLimits.MAX_ROW_CHARS && !pending.isEmpty()) {
      flush(out); // the quotation mark was a stray one
    }
    if (isOdd && !pending.isEmpty()) {
      String joined = String.join("\n", pending) + "\n" + line;
      if (wellFormed.matcher(joined).matches()) {
        Text record = new Text(next, joined);
        next += pending.size() + 1;
        pending.clear();
        return out.push(record);
      }
      flush(out);
    }
    if (pending.isEmpty() && !isOdd) {
      return out.push(new Text(next++, line));
    }
    pendingChars = (pending.isEmpty() ? 0 : pendingChars) + line.length();
    pending.add(line);
    return true;
  }

  private void flush(Downstream<? super Text> out) {
    pending.forEach(line -> out.push(new Text(next++, line)));
    pending.clear();
  }

  static boolean hasOddQuotes(String text) {
    boolean isOdd = false;
    for (int at = text.indexOf('"'); at >= 0; at = text.indexOf('"', at + 1)) {
      isOdd = !isOdd;
    }
    return isOdd;
  }
}
