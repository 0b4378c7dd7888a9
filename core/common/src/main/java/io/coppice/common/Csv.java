package io.coppice.common;

import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Writes CSV. Other people choose the texts, so a spreadsheet must not run one as a formula. */
public final class Csv {

  private static final Pattern NUMBER = Pattern.compile("[-+]?+\\d*+[.,]?+\\d*+([eE][-+]?+\\d++)?");

  private static final Pattern NEEDS_QUOTES = Pattern.compile("[\",\r\n]");

  private Csv() {}

  /** One line, with its line feed. */
  public static String line(List<String> cells) {
    return cells.stream().map(Csv::cell).collect(Collectors.joining(",", "", "\n"));
  }

  private static String cell(String text) {
    String safe = NUMBER.matcher(text).matches() ? text : defused(text);
    return NEEDS_QUOTES.matcher(safe).find() ? '"' + safe.replace("\"", "\"\"") + '"' : safe;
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
      isFormula = "-+=@".indexOf(next) >= 0 || (isFormula && " \t\n\013\f\r\"".indexOf(next) >= 0);
    }
    return (isFormula ? "'" : "") + new String(safe, start, safe.length - start);
  }
}
