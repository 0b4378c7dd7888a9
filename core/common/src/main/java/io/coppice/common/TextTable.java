package io.coppice.common;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** A table with aligned columns: the first ones to the left, numbers to the right. */
public final class TextTable {

  private final int left;
  private final List<List<String>> rows = new ArrayList<>();

  /**
   * @param left number of columns to align to the left
   */
  public TextTable(int left, String... header) {
    this.left = left;
    rows.add(List.of(header));
  }

  /** Adds a row with a cell for each column. */
  public void row(Object... cells) {
    rows.add(Arrays.stream(cells).map(String::valueOf).map(PlainText::line).toList());
  }

  public void print(PrintWriter out) {
    int[] widths = new int[rows.getFirst().size()];
    for (List<String> row : rows) {
      for (int c = 0; c < widths.length; c++) {
        widths[c] = Math.max(widths[c], row.get(c).length());
      }
    }
    for (List<String> row : rows) {
      StringBuilder line = new StringBuilder();
      for (int c = 0; c < widths.length; c++) {
        String padding = " ".repeat(widths[c] - row.get(c).length());
        line.append(c == 0 ? "  " : "   ");
        line.append(c < left ? row.get(c) + padding : padding + row.get(c));
      }
      out.println(line.toString().stripTrailing());
    }
  }
}
