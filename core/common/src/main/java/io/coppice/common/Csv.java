package io.coppice.common;

import java.util.List;
import java.util.regex.Pattern;

/** Writes CSV. Other people choose the texts, so a spreadsheet must not run one as a formula. */
public final class Csv {

  private static final Pattern NUMBER = Pattern.compile("[-+]?+\\d*+[.,]?+\\d*+([eE][-+]?+\\d++)?");

  private Csv() {}

  /** One line, with its line feed. */
  public static String line(List<String> cells) {
    StringBuilder line = new StringBuilder(16 * cells.size());
    for (int i = 0; i < cells.size(); i++) {
      line.append(i == 0 ? "" : ",").append(cell(cells.get(i)));
    }
    return line.append('\n').toString();
  }

  private static String cell(String text) {
    boolean mayBeFormula =
        !text.isEmpty() && (beginsFormula(text.charAt(0)) || text.charAt(0) <= '"');
    boolean needsQuotes = false;
    for (int i = 0; i < text.length(); i++) {
      char next = text.charAt(i);
      mayBeFormula |= next == ';' || next < ' ';
      needsQuotes |= next == '"' || next == ',' || next == '\r' || next == '\n';
    }
    String safe = !mayBeFormula || NUMBER.matcher(text).matches() ? text : defused(text);
    return needsQuotes ? '"' + safe.replace("\"", "\"\"") + '"' : safe;
  }

  private static boolean beginsFormula(char first) {
    return first == '-' || first == '+' || first == '=' || first == '@';
  }

  /**
   * Puts an apostrophe before each formula. Some spreadsheets split lines at semicolons or tabs,
   * even within quotation marks. Going backwards takes linear time, unlike a lookahead.
   */
  private static String defused(String text) {
    char[] safe = new char[2 * text.length() + 1];
    int start = safe.length;
    boolean isFormula = false;
    for (int i = text.length() - 1; i >= 0; i--) {
      char next = text.charAt(i);
      if (isFormula && ";\t\r\n".indexOf(next) >= 0) {
        safe[--start] = '\'';
      }
      safe[--start] = next;
      isFormula = beginsFormula(next) || (isFormula && " \t\n\013\f\r\"".indexOf(next) >= 0);
    }
    return (isFormula ? "'" : "") + new String(safe, start, safe.length - start);
  }
}
