package io.coppice.data.table;

import static io.coppice.common.Preconditions.format;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Labels;
import io.coppice.data.Notation;
import io.coppice.data.Vocabulary;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;

/**
 * Translates an owner's column names, categories and classes into those that all partners share:
 * the keys {@code columns}, {@code words}, {@code classes} and {@code missing} of {@value
 * TableOptions#FILE}.
 */
/*
 *  The mapping is applied after a table is read. So the original column names ("titles") and cells
 *  decide which columns are ignored, and which rows belong to one person.
 */
public final class Mapping {

  private static final Map<String, String> EXAMPLES =
      Map.of(
          "columns", "{gender: sex}",
          "words", "{gender: {female: f, male: m}}",
          "classes", "{0: healthy, 1: ill}",
          "missing", "[weight]");

  private final Path file;

  /**
   * True for rows to predict, which may lack columns and categories, so that fewer checks apply.
   */
  private final boolean isForNewRows;

  private final Map<String, String> columns = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

  /** The mappings of categories, by the mapped name of their column. */
  private final Map<String, Map<String, String>> words =
      new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

  private final Map<String, String> classes = new LinkedHashMap<>();
  private final Set<String> missing = new LinkedHashSet<>();

  Mapping(Path file, boolean isForNewRows) {
    this.file = file;
    this.isForNewRows = isForNewRows;
  }

  /**
   * Parses and removes the mapping's keys from a YAML document. It reads the text of the nodes,
   * because YAML would turn {@code no} into false and {@code 010} into 8. A key such as {@code
   * columns} may occur more than once, so that an owner can paste a suggested fix at the end of the
   * file.
   */
  static Mapping takeFrom(MappingNode document, Path file) {
    Mapping found = new Mapping(file, false);
    Map<String, Map<String, String>> byTitle = new LinkedHashMap<>();
    Set<String> others = new HashSet<>();
    for (NodeTuple entry : List.copyOf(document.getValue())) {
      String key = entry.getKeyNode() instanceof ScalarNode name ? name.getValue() : "";
      Node value = entry.getValueNode();
      switch (key) {
        case "columns" -> found.readPairs(key, value, found.columns);
        case "classes" -> found.readPairs(key, value, found.classes);
        case "words" -> {
          for (NodeTuple column : found.entries(key, value)) {
            String title = found.text(key, column.getKeyNode());
            byTitle.putIfAbsent(title, new LinkedHashMap<>());
            found.readPairs(key, column.getValueNode(), byTitle.get(title));
          }
        }
        case "missing" ->
            (value instanceof SequenceNode list ? list.getValue() : List.of(value))
                .forEach(title -> found.missing.add(found.text(key, title)));
        default -> {
          // Other keys must not repeat. A second 'ignore' list would replace the first, and runs
          // could then read columns that the owner had excluded.
          if (!others.add(key)) {
            throw found.wrong(
                entry.getKeyNode(), "'%s' occurs twice; merge the two into one line.", key);
          }
          continue;
        }
      }
      document.getValue().remove(entry);
    }
    byTitle.forEach(
        (title, pairs) ->
            found
                .words
                .computeIfAbsent(found.name(title), _ -> new LinkedHashMap<>())
                .putAll(pairs));
    return found;
  }

  private void readPairs(String key, Node pairs, Map<String, String> target) {
    for (NodeTuple pair : entries(key, pairs)) {
      String local = text(key, pair.getKeyNode());
      if (target.put(local, text(key, pair.getValueNode())) != null) {
        throw wrong(pair.getValueNode(), "'%s' maps %s twice; keep one of the two.", key, local);
      }
    }
  }

  private List<NodeTuple> entries(String key, Node pairs) {
    if (!(pairs instanceof MappingNode map)) {
      throw malformed(key, pairs);
    }
    return map.getValue();
  }

  private String text(String key, Node node) {
    if (node instanceof ScalarNode scalar && !scalar.getValue().isBlank()) {
      return Notation.composed(scalar.getValue().strip());
    }
    throw malformed(key, node);
  }

  private DataFormatException malformed(String key, Node node) {
    return wrong(node, "%s has a wrong value; write it like '%1$s: %s'.", key, EXAMPLES.get(key));
  }

  private DataFormatException wrong(Node node, String problem, Object... values) {
    return new DataFormatException(
        "%s:%d: %s", file, node.getStartMark().getLine() + 1, format(problem, values));
  }

  private void refuseIf(boolean isWrong, String problem, Object... values) {
    if (isWrong) {
      throw new DataFormatException("%s: %s", file, format(problem, values));
    }
  }

  /** Combines the training data's mapping with that of rows to predict, which takes precedence. */
  Mapping forNewRows(Mapping own, Path where) {
    Mapping both = new Mapping(where, true);
    for (Mapping one : List.of(this, own)) {
      both.columns.putAll(one.columns);
      both.words.putAll(one.words);
      both.classes.putAll(one.classes);
      both.missing.addAll(one.missing);
    }
    return both;
  }

  /** The options file that holds this mapping, for advice in messages. */
  public Path file() {
    return file;
  }

  public boolean isForNewRows() {
    return isForNewRows;
  }

  boolean isEmpty() {
    return columns.isEmpty() && words.isEmpty() && classes.isEmpty() && missing.isEmpty();
  }

  boolean hasClasses() {
    return !classes.isEmpty();
  }

  public Set<String> missing() {
    return missing;
  }

  public boolean isDeclaredMissing(String name) {
    return missing.stream().anyMatch(name::equalsIgnoreCase);
  }

  /** What runs call the column with this title. */
  public String name(String title) {
    return columns.getOrDefault(title, title);
  }

  /** Whether the mapping renames another column to this title, or declares this title missing. */
  boolean replaces(String title) {
    return Stream.concat(columns.values().stream(), missing.stream())
        .anyMatch(title::equalsIgnoreCase);
  }

  /**
   * Applies the mapping in place to a table that is completely read.
   *
   * @throws DataFormatException if this mapping does not fit it, or would expose a column that runs
   *     must not read
   */
  public void applyTo(Table table) {
    List<Column> renamed = rename(table);
    for (String name : missing) {
      Optional<Column> present = table.find(name);
      refuseIf(
          present.isPresent() && !isForNewRows,
          "'missing' names %s, which %s has. Remove it there, or hide the column with 'ignore: [%s]'.",
          name,
          table.file(),
          present.map(Column::title).orElse(name));
      if (present.isEmpty()) {
        table.addAbsent(name);
        table.notes().add("%s is declared missing, so it is treated as empty in every row.", name);
      }
    }
    // A rename's source column may be absent, because the rename may be meant for another file.
    // Training data must then still have a column with the target name.
    columns.forEach(
        (title, name) -> {
          if (!isForNewRows && renamed.stream().noneMatch(c -> c.title().equalsIgnoreCase(title))) {
            refuseIf(table.find(name).isEmpty(), "%s", lacks(table, "columns", title));
          }
        });
    words.forEach(
        (name, pairs) -> {
          Optional<Column> column = table.find(name);
          checkNotHidden(table, "words", name, column.isEmpty());
          refuseIf(column.isEmpty() && !isForNewRows, "%s", lacks(table, "words", name));
          column.ifPresent(found -> translate(table, "words", found, pairs));
        });
    if (hasClasses()) {
      Optional<Column> label = LabelColumn.byTitle(table, Optional.empty());
      refuseIf(
          label.isEmpty() && !isForNewRows,
          "'classes' needs to know the label column; add 'label: COLUMN' with one of %s.",
          table.listed());
      refuseIf(!table.options().ranges().isEmpty(), "Write either 'classes' or 'ranges'.");
      label.ifPresent(column -> translate(table, "classes", column, classes));
    }
  }

  private List<Column> rename(Table table) {
    List<Column> renamed = new ArrayList<>();
    Map<String, Column> taken = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    columns.keySet().forEach(title -> checkNotHidden(table, "columns", title, true));
    for (Column column : table.columns()) {
      if (columns.containsKey(column.title())) {
        checkNamesNobody(table, "columns", column);
        column.rename(name(column.title()));
        renamed.add(column);
      }
      Column other = taken.put(column.name(), column);
      if (other != null && (renamed.contains(column) || renamed.contains(other))) {
        throw new DataFormatException(
            "%s: 'columns' gives %s and %s of %s the same name, %s. Map only one to it, and hide"
                + " the other with 'ignore'.",
            file, other.title(), column.title(), table.file(), column.name());
      }
    }
    table.indexColumns();
    return renamed;
  }

  private static String lacks(Table table, String key, String title) {
    return format(
        "'%s' names a column %s, which %s lacks; it has %s. Your own title comes first, as in '%1$s: %s'.",
        key, title, table.file(), table.listed(), EXAMPLES.get(key));
  }

  private void checkNotHidden(Table table, String key, String title, boolean isMeant) {
    refuseIf(
        isMeant && !isForNewRows && table.isHidden(title),
        "'%s' names %s, which 'ignore' hides. Remove it from one of the two.",
        key,
        title);
  }

  private void checkNamesNobody(Table table, String key, Column column) {
    boolean isLabel = table.options().label().filter(column.title()::equalsIgnoreCase).isPresent();
    refuseIf(
        column.role().isName() && !isLabel && !isForNewRows,
        "'%s' cannot map %s, because it %s. If it is a feature, write 'keep: [%2$s]'.",
        key,
        column.title(),
        column.role().reason);
  }

  private void translate(Table table, String key, Column column, Map<String, String> pairs) {
    String title = column.title();
    refuseIf(column.original() != column, "'words' and 'classes' both map %s; keep one.", title);
    refuseIf(!column.hasWords(), "'%s' cannot map %s: it has too many values.", key, title);
    if (key.equals("words")) {
      checkNamesNobody(table, key, column);
    }
    List<String> found =
        column.dictionary().stream().skip(1).sorted(Labels.BY_NUMBER_OR_NAME).toList();
    Vocabulary present = new Vocabulary(found);
    List<String> unused = pairs.keySet().stream().filter(word -> !present.contains(word)).toList();
    // Only warn, because a later version of the table may lack a rare category.
    table
        .notes()
        .warnIf(
            !unused.isEmpty() && !isForNewRows,
            "unused-mapping",
            "'%s' in %s maps %s, which never occurs in %s of %s. That column has %s.",
            key,
            file,
            DataSpec.listed(unused),
            title,
            table.file().getFileName(),
            found.isEmpty() ? "no values" : DataSpec.listed(column.frequentWords()));
    table.replace(column, column.translated(translation(pairs)));
  }

  Map<String, String> words(String title) {
    return words.getOrDefault(name(title), Map.of());
  }

  public UnaryOperator<String> classTranslation() {
    return translation(classes);
  }

  /** Translates the categories of the column that runs call by this name. */
  public UnaryOperator<String> translation(String name) {
    return words.containsKey(name) ? translation(words.get(name)) : UnaryOperator.identity();
  }

  private static UnaryOperator<String> translation(Map<String, String> pairs) {
    Vocabulary own = new Vocabulary(List.copyOf(pairs.keySet()));
    List<String> common = List.copyOf(pairs.values());
    return word -> own.contains(word) ? common.get(own.indexOf(word)) : word;
  }
}
