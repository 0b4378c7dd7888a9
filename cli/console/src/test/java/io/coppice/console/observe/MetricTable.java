package io.coppice.console.observe;

import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Reads metrics from the tables in docs/metrics.md and from Prometheus' text format. */
public final class MetricTable {

  /** A metric: the name in its TYPE line, and its labels except those of every histogram. */
  public record Metric(String name, Set<String> labels) implements Comparable<Metric> {
    @Override
    public int compareTo(Metric other) {
      return toString().compareTo(other.toString());
    }
  }

  /** | `name` | type | `label`, `label` | meaning | */
  private static final Pattern LINE =
      Pattern.compile(
          "^\\| `([a-z_]+)` \\| ([a-z, ]+) \\| ([a-z`, _]*) ?\\| .+ \\|$", Pattern.MULTILINE);

  private static final Pattern CODE = Pattern.compile("`([a-z_]+)`");
  private static final Pattern SAMPLE = Pattern.compile("^([a-z_]+)(?:\\{(.*)\\})? \\S+$");
  private static final Pattern LABEL = Pattern.compile("([a-z_]+)=\"(?:[^\"\\\\]|\\\\.)*\"");

  /** Suffixes of the series of a timer. */
  private static final List<String> SUFFIXES = List.of("_bucket", "_count", "_sum", "_max");

  private MetricTable() {}

  /** docs/metrics.md. */
  public static String docs() throws IOException {
    return Files.readString(Repository.file("docs/metrics.md"));
  }

  /** The metrics of all tables. */
  public static Set<Metric> documented() throws IOException {
    Set<Metric> metrics = new TreeSet<>();
    Matcher line = LINE.matcher(docs());
    while (line.find()) {
      metrics.add(
          new Metric(
              line.group(1),
              CODE.matcher(line.group(3))
                  .results()
                  .map(label -> label.group(1))
                  .collect(Collectors.toCollection(TreeSet::new))));
    }
    return metrics;
  }

  /** The names in all tables, and those of the timers' series. */
  public static Set<String> documentedNames() throws IOException {
    Set<String> names = new TreeSet<>();
    for (Metric metric : documented()) {
      names.add(metric.name());
      if (metric.name().endsWith("_seconds")) {
        SUFFIXES.forEach(suffix -> names.add(metric.name() + suffix));
      }
    }
    return names;
  }

  /** The metrics in Prometheus' text format. */
  public static Set<Metric> exported(String exposition) {
    Set<String> timers =
        exposition
            .lines()
            .filter(line -> line.matches("# TYPE \\S+ (histogram|summary)"))
            .map(line -> line.split(" ")[2])
            .collect(Collectors.toSet());
    Set<Metric> metrics = new TreeSet<>();
    exposition
        .lines()
        .forEach(
            line -> {
              Matcher sample = SAMPLE.matcher(line);
              if (!line.startsWith("#") && sample.matches()) {
                metrics.add(new Metric(base(sample.group(1), timers), labels(sample.group(2))));
              }
            });
    return metrics;
  }

  /** The table of our metrics for docs/metrics.md. */
  public static String of(String exposition) {
    Map<String, String> types = comments(exposition, "TYPE");
    Map<String, String> meanings = comments(exposition, "HELP");
    StringBuilder table =
        new StringBuilder("| metric | type | labels | meaning |\n|---|---|---|---|\n");
    for (Metric metric : exported(exposition)) {
      if (metric.name().startsWith("coppice_")) {
        String labels =
            metric.labels().stream().map(l -> "`" + l + "`").collect(Collectors.joining(", "));
        table.append(
            "| `%s` | %s | %s | %s |\n"
                .formatted(
                    metric.name(),
                    types.get(metric.name()).replace("summary", "timer"),
                    labels,
                    meanings.get(metric.name())));
      }
    }
    return table.toString().replace("|  |", "| |");
  }

  private static Map<String, String> comments(String exposition, String kind) {
    return exposition
        .lines()
        .filter(line -> line.startsWith("# " + kind + " "))
        .map(line -> line.split(" ", 4))
        .collect(Collectors.toMap(words -> words[2], words -> words[3], (first, same) -> first));
  }

  private static String base(String name, Set<String> timers) {
    return SUFFIXES.stream()
        .filter(name::endsWith)
        .map(suffix -> name.substring(0, name.length() - suffix.length()))
        .filter(timers::contains)
        .findFirst()
        .orElse(name);
  }

  private static Set<String> labels(String text) {
    return text == null
        ? Set.of()
        : LABEL
            .matcher(text)
            .results()
            .map((MatchResult label) -> label.group(1))
            .filter(label -> !label.equals("le"))
            .collect(Collectors.toCollection(TreeSet::new));
  }
}
