package io.coppice.data.table;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.Notation;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;

/**
 * The declared schema of a table, which overrides type inference: the keys {@code schema}, {@code
 * origin} and {@code interval} of {@value TableOptions#FILE}.
 *
 * @param columns each column's schema, by its name in the file, in the order of a model's inputs
 * @param isFromRows whether ranges and categories were taken from real rows
 * @param interval the time between two rows of a window, as in {@link io.coppice.data.DataSpec}
 */
public record TableSchema(
    Map<String, ColumnSchema> columns, boolean isFromRows, Optional<Double> interval) {

  static final TableSchema NONE = new TableSchema(Map.of(), false, Optional.empty());

  private static final String FORM =
      "write a column like 'age: {kind: number, range: [0, 120], unit: years, gaps: [999]}' or 'sex: {kind: category, values: [f, m]}'.";

  public Optional<ColumnSchema> column(String title) {
    return Optional.ofNullable(columns.get(title));
  }

  /**
   * Parses and removes the schema's keys from a YAML document. As in a {@link Mapping}, they may
   * repeat, and values stay text.
   */
  static TableSchema takeFrom(MappingNode document, Path file) {
    Map<String, ColumnSchema> columns = new LinkedHashMap<>();
    boolean isFromRows = false;
    Optional<Double> interval = Optional.empty();
    for (NodeTuple entry : List.copyOf(document.getValue())) {
      String key = entry.getKeyNode() instanceof ScalarNode name ? name.getValue() : "";
      if (key.equals("origin")) {
        isFromRows |= read(file, entry, TableSchema::namesRows);
      } else if (key.equals("interval")) {
        interval = Optional.of(read(file, entry, TableSchema::parseInterval));
      } else if (key.equals("schema")) {
        for (NodeTuple line : read(file, entry, TableSchema::entries)) {
          String title = read(file, line, _ -> newTitle(line, columns));
          columns.put(title, read(file, line, TableSchema::parseColumn));
        }
      } else {
        continue;
      }
      document.getValue().remove(entry);
    }
    return new TableSchema(columns, isFromRows, interval);
  }

  /** Parses the value of an entry, and adds file and line to any error. */
  private static <T> T read(Path file, NodeTuple entry, Function<Node, T> parser) {
    try {
      return parser.apply(entry.getValueNode());
    } catch (IllegalArgumentException e) {
      Node key = entry.getKeyNode();
      throw new DataFormatException(
          e,
          "%s:%d: %s: %s",
          file,
          key.getStartMark().getLine() + 1,
          key instanceof ScalarNode name ? name.getValue() : "schema",
          e.getMessage());
    }
  }

  private static boolean namesRows(Node origin) {
    checkArgument(
        origin instanceof ScalarNode word && word.getValue().matches("rows|public"),
        "it must be rows or public.");
    return text(origin).equals("rows");
  }

  private static double parseInterval(Node node) {
    double time = node instanceof ScalarNode word ? Notation.POINT.exact(word.getValue()) : 0;
    checkArgument(
        time > 0 && Double.isFinite(time),
        "it must be the seconds between two rows, such as 0.01.");
    return time;
  }

  private static String newTitle(NodeTuple line, Map<String, ColumnSchema> known) {
    String title = text(line.getKeyNode());
    checkArgument(!known.containsKey(title), "the column occurs twice; keep one line.");
    return title;
  }

  private static ColumnSchema parseColumn(Node node) {
    Map<String, List<String>> parts = new HashMap<>();
    if (node instanceof ScalarNode) {
      parts.put("kind", texts(node));
    } else {
      for (NodeTuple part : entries(node)) {
        String key = text(part.getKeyNode());
        checkArgument(key.matches("kind|range|values|gaps|unit") && !parts.containsKey(key), FORM);
        parts.put(key, texts(part.getValueNode()));
      }
    }
    return new ColumnSchema(
        ColumnSchema.Kind.named(String.join(" ", parts.getOrDefault("kind", List.of()))),
        parts.getOrDefault("range", List.of()).stream().map(Notation.POINT::exact).toList(),
        categories(parts.getOrDefault("values", List.of())),
        parts.getOrDefault("gaps", List.of()),
        String.join(" ", parts.getOrDefault("unit", List.of())));
  }

  private static List<String> categories(List<String> words) {
    Map<String, String> written = new LinkedHashMap<>();
    for (String word : words) {
      String other = written.put(Column.plain(word, Notation.POINT.number(word)), word);
      checkArgument(!word.equals(other), "it lists %s twice.", word);
      checkArgument(
          other == null,
          "%s and %s are one category, because they are the same whole number; list one of them, or give one a letter in the table.",
          other,
          word);
    }
    return List.copyOf(written.keySet());
  }

  private static List<NodeTuple> entries(Node node) {
    checkArgument(node instanceof MappingNode, FORM);
    return ((MappingNode) node).getValue();
  }

  private static List<String> texts(Node node) {
    return (node instanceof SequenceNode list ? list.getValue() : List.of(node))
        .stream().map(TableSchema::text).toList();
  }

  private static String text(Node node) {
    checkArgument(node instanceof ScalarNode scalar && !scalar.getValue().isBlank(), FORM);
    return Notation.composed(((ScalarNode) node).getValue().strip());
  }
}
