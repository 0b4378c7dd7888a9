package io.coppice.data;

import static io.coppice.common.Preconditions.format;
import static java.util.Map.entry;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.reader.UnicodeReader;

/** Parses YAML within limits, and gives readable error messages. */
public final class PlainYaml {

  /** The schema of 60,000 genes fits. */
  private static final int MAX_MEGABYTES = 4;

  /** The parser's time and memory grow with the square of a word's length. */
  private static final int MAX_WORD_BYTES = 100_000;

  private static final int MAX_EXPANDED_CHARS = 10_000_000;
  private static final int MAX_DEPTH = 50;
  private static final String EXPANDS = "It expands";
  private static final String LONG_WORD = "It has a long word";

  /** The most memory that a value takes, with its copies in the readers. */
  private static final int BYTES_PER_VALUE = 500;

  private static final List<Map.Entry<String, String>> ADVICE =
      List.of(
          entry("^Number of aliases", "it repeats a list or group by its name; write it out"),
          entry("^Nesting", "it is nested too deeply; the limit is " + MAX_DEPTH + " levels"),
          entry(
              "^" + EXPANDS,
              format(
                  "with its aliases and nested keys written out, it is past the limit of %,d characters",
                  MAX_EXPANDED_CHARS)),
          entry(
              "^" + LONG_WORD,
              format("it has a word of more than the limit of %,d bytes", MAX_WORD_BYTES)),
          entry("^special characters|^java", "it is not text in UTF-8"),
          entry("\\(TAB\\)", "indent with spaces, not with tabs"),
          entry("quoted scalar", "close each quotation mark, and write a backslash twice"),
          entry("flow", "a bracket or a comma is missing"));

  private PlainYaml() {}

  /** The content of a YAML file, unless it is too large. */
  public static byte[] bytes(Path file) throws IOException {
    return DataFiles.bytes(file, MAX_MEGABYTES);
  }

  /**
   * Parses a document; null if it is empty. Aliases of collections are refused, because they could
   * be recursive.
   *
   * @param where names the document if the memory is too small for it
   * @throws YAMLException if it is malformed, or past a limit
   */
  public static Node parse(byte[] content, String where) {
    long values = 0;
    int word = 0;
    for (byte next : content) {
      values += ",:-?[".indexOf(next) >= 0 ? 1 : 0;
      word = " ,\n\r".indexOf(next) >= 0 ? 0 : word + 1;
      if (word > MAX_WORD_BYTES) {
        throw new YAMLException(LONG_WORD);
      }
    }
    DataFiles.checkRoom(where, (double) BYTES_PER_VALUE * values);
    LoaderOptions options = new LoaderOptions();
    options.setMaxAliasesForCollections(0);
    options.setNestingDepthLimit(MAX_DEPTH);
    options.setCodePointLimit(Integer.MAX_VALUE); // the size of files is limited instead
    Node root = new Yaml(options).compose(new UnicodeReader(new ByteArrayInputStream(content)));
    if (expandedChars(root, 0) > MAX_EXPANDED_CHARS) {
      throw new YAMLException(EXPANDS);
    }
    return root;
  }

  /** The length of a node once readers have copied its aliases, and joined its keys with dots. */
  private static long expandedChars(Node node, long prefix) {
    return switch (node) {
      case ScalarNode text -> text.getValue().length();
      case SequenceNode list ->
          list.getValue().stream().mapToLong(item -> expandedChars(item, prefix)).sum();
      case MappingNode group -> {
        long chars = 0;
        for (NodeTuple entry : group.getValue()) {
          long key = prefix + expandedChars(entry.getKeyNode(), 0);
          chars += key + expandedChars(entry.getValueNode(), key);
        }
        yield chars;
      }
      case null, default -> 0;
    };
  }

  /** What is wrong with a file, without its name and without a full stop. */
  public static String problem(YAMLException e) {
    // The parser's own messages are cryptic, and may quote the file's content.
    String found =
        e instanceof MarkedYAMLException at ? at.getContext() + at.getProblem() : e.getMessage();
    return ADVICE.stream()
        .filter(kind -> Pattern.compile(kind.getKey()).matcher(found).find())
        .map(Map.Entry::getValue)
        .findFirst()
        .orElse("check the indentation, and put values with special characters in quotes");
  }
}
