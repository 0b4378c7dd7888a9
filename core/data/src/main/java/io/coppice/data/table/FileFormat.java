package io.coppice.data.table;

import io.coppice.data.Notation;
import java.nio.charset.Charset;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * The detected format of a table's file. Later versions of the file ("exports") reuse it, so that
 * no new row can change how other rows are parsed.
 *
 * @param encoding the character set; empty unless the file is text
 * @param headerAt the number of lines above the header; -1 without a header
 * @param dataAt the number of lines above the first data row
 * @param units the unit that follows each column's numbers, such as "cm"
 * @param quirks irregularities that the file had. Any other one in a later export is reported
 */
public record FileFormat(
    String encoding,
    String separator,
    Notation notation,
    int headerAt,
    int dataAt,
    List<String> titles,
    List<String> units,
    Set<Quirk> quirks) {

  /** Something that is normal in some text files, and a sign of damage in others. */
  public enum Quirk {
    LINE_BREAK("a cell of several lines"),
    UNDECODABLE("another encoding"),
    SHORT("too few cells");

    private final String text;

    Quirk(String text) {
      this.text = text;
    }

    /** Completes the sentence "The row has ...". */
    public String text() {
      return text;
    }

    /** Whether {@link #of} could find anything in cells with these characters. */
    public static boolean mayBeIn(char[] text) {
      for (char next : text) {
        if ((next < ' ' || next > '~')
            && (next == '\n' || next == '\r' || next == '\u00c3' || next == '\uFFFD')) {
          return true;
        }
      }
      return false;
    }

    public static Set<Quirk> of(List<String> cells, int width) {
      Set<Quirk> found = cells.size() < width ? EnumSet.of(SHORT) : EnumSet.noneOf(Quirk.class);
      for (String cell : cells) {
        if (cell.indexOf('\n') >= 0 || cell.indexOf('\r') >= 0) {
          found.add(LINE_BREAK);
        }
        // Look for replacement characters, and for UTF-8 that was decoded as Windows-1252.
        int lead = cell.indexOf('\u00c3');
        if (cell.indexOf('\uFFFD') >= 0
            || (lead >= 0 && lead + 1 < cell.length() && cell.charAt(lead + 1) > 127)) {
          found.add(UNDECODABLE);
        }
      }
      return found;
    }
  }

  public boolean hasText() {
    return !separator.isEmpty();
  }

  public boolean hasHeader() {
    return headerAt >= 0;
  }

  /**
   * Whether the owner's options agree with the detected decimal mark, header, separator and
   * encoding.
   */
  public boolean agreesWith(TableOptions options) {
    return options.notation().orElse(notation) == notation
        && options.header().orElse(hasHeader()) == hasHeader()
        && (!hasText()
            || (options.separator().orElse(separator).equals(separator)
                && Charset.forName(options.encoding().orElse(encoding)).name().equals(encoding)));
  }
}
