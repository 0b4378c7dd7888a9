package io.coppice.run.algorithm.statistics;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Csv;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.TextTable;
import io.coppice.data.Notation;
import io.coppice.data.statistics.Distribution;
import io.coppice.data.statistics.TableStatistics;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The table that a study begins with, for a terminal, a spreadsheet and the page. */
public record StatisticsReport(TableStatistics statistics) {

  private static final String ROUNDING =
      "For privacy, counts are rounded to five rows, and values that fewer than five people"
          + " share are hidden. In a private run, each person's rows are capped at the fifth-largest"
          + " number of rows per person at that agent.";

  private static final List<String> HEAD =
      List.of(
          "column",
          "value",
          "rows",
          "share",
          "missing",
          "lower quartile",
          "median",
          "upper quartile");

  private static final int BARS = 30;

  /** The share at each end that the outer bars take in. A long tail would flatten all others. */
  private static final double TAIL = 0.01;

  /** A line for each column, and one for each of its words. */
  private List<List<String>> lines() {
    List<List<String>> lines = new ArrayList<>();
    for (Distribution column : statistics.all()) {
      List<String> line =
          new ArrayList<>(
              List.of(column.name(), "", "" + column.filled(), "", "" + column.missing()));
      line.addAll(quartiles(column));
      lines.add(line);
      if (column instanceof Distribution.Words words) {
        bars(words)
            .forEach(
                (word, rows) ->
                    lines.add(
                        List.of(
                            column.name(),
                            word,
                            "" + rows,
                            Figures.decimals((double) rows / words.filled(), 4),
                            "",
                            "",
                            "",
                            "")));
      }
    }
    return lines;
  }

  private static List<String> quartiles(Distribution column) {
    return Stream.of(0.25, 0.5, 0.75)
        .map(
            share ->
                column instanceof Distribution.Numbers numbers && column.filled() > 0
                    ? Notation.plain(numbers.quantile(share))
                    : "")
        .toList();
  }

  private List<String> caveats() {
    return Stream.concat(
            Stream.of(ROUNDING.split("(?<=\\.) ")),
            statistics.caveats().stream().map(Diagnostic::toString))
        .toList();
  }

  /** The report as a table for a terminal. */
  public String text() {
    TextTable table = new TextTable(2, HEAD.toArray(String[]::new));
    for (List<String> line : lines()) {
      Object[] cells = line.toArray(new Object[0]);
      cells[0] = line.get(1).isEmpty() ? cells[0] : "";
      table.row(cells);
    }
    StringWriter text = new StringWriter();
    table.print(new PrintWriter(text));
    return "%s%n%s. %s"
        .formatted(
            text,
            Figures.count(statistics.rows(), "row"),
            String.join(System.lineSeparator(), caveats()));
  }

  /** Returns the report's lines as CSV. */
  public String csv() {
    return Stream.concat(Stream.of(HEAD), lines().stream())
        .map(Csv::line)
        .collect(Collectors.joining());
  }

  /** With the bars of each distribution. The label is the first column. */
  public ObjectNode json() {
    ObjectNode json =
        JsonNodeFactory.instance
            .objectNode()
            .put("rows", statistics.rows())
            .put("rounding", String.join(" ", caveats()));
    statistics
        .caveats()
        .forEach(caveat -> json.withArrayProperty("diagnostics").add(caveat.toJson()));
    for (Distribution column : statistics.all()) {
      ObjectNode one =
          json.withArrayProperty("columns")
              .addObject()
              .put("name", column.name())
              .put("missing", column.missing());
      Map<String, Long> bars =
          switch (column) {
            case Distribution.Words words -> bars(words);
            case Distribution.Numbers numbers -> {
              quartiles(numbers).forEach(one.putArray("quartiles")::add);
              yield numbers.filled() == 0 ? Map.of() : bars(numbers);
            }
          };
      ArrayNode list = one.putArray("bars");
      bars.forEach((name, rows) -> list.addObject().put("name", name).put("rows", rows));
    }
    return json;
  }

  private static Map<String, Long> bars(Distribution.Words words) {
    Map<String, Long> bars = new LinkedHashMap<>(words.counts());
    if (words.other() > 0) {
      bars.merge("(other)", words.other(), Long::sum);
    }
    return bars;
  }

  /** Bars of one round width, named by their lower end. */
  private static Map<String, Long> bars(Distribution.Numbers numbers) {
    NavigableMap<Double, Long> counts = numbers.counts();
    boolean cutsTails = counts.size() > BARS && numbers.quantile(TAIL) < numbers.quantile(1 - TAIL);
    double low = numbers.quantile(cutsTails ? TAIL : 0);
    double high = numbers.quantile(cutsTails ? 1 - TAIL : 1);
    if (low == high) {
      return Map.of(Notation.plain(low), numbers.filled());
    }
    boolean areWhole = counts.keySet().stream().allMatch(value -> value % 1 == 0);
    BigDecimal width = roundedUp(Math.max((high - low) / BARS, areWhole ? 1 : 0));
    long first = bar(low, width);
    long[] rows = new long[(int) (bar(high, width) - first + 1)];
    counts.forEach(
        (value, count) -> rows[(int) (bar(Math.clamp(value, low, high), width) - first)] += count);
    Map<String, Long> bars = new LinkedHashMap<>();
    for (int b = 0; b < rows.length; b++) {
      BigDecimal start = width.multiply(BigDecimal.valueOf(first + b));
      String name = Notation.plain(start);
      if (b == 0 && counts.firstKey() < start.doubleValue()) {
        name = "below " + Notation.plain(start.add(width));
      } else if (b == rows.length - 1 && counts.lastKey() > high) {
        name += " or more";
      }
      bars.put(name, rows[b]);
    }
    return bars;
  }

  private static long bar(double value, BigDecimal width) {
    return BigDecimal.valueOf(value).divide(width, 0, RoundingMode.FLOOR).longValue();
  }

  /** 1, 2 or 5 times a power of ten. */
  private static BigDecimal roundedUp(double width) {
    int power = (int) Math.floor(Math.log10(width));
    return Stream.of(1, 2, 5, 10)
        .map(digit -> BigDecimal.valueOf(digit, -power))
        .filter(round -> round.doubleValue() >= width)
        .findFirst()
        .orElseThrow();
  }
}
