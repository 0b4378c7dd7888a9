package io.coppice.planner;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.NullNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.PlainYaml;
import io.coppice.planner.Overrides.Source;
import io.coppice.run.settings.Settings;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.yaml.snakeyaml.error.Mark;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;

/**
 * Reads settings from a YAML or JSON file. Nested keys are joined with dots: {@code training:
 * {batch: 20}} sets {@code training.batch}.
 */
final class RunFile {

  private final Path file;
  private final Map<String, Source> values = new LinkedHashMap<>();
  private final List<String> problems;

  private RunFile(Path file, List<String> problems) {
    this.file = file;
    this.problems = problems;
  }

  /**
   * Parses a file's text into values by dotted key, and adds any errors to {@code problems}.
   *
   * @param file the file's path, used in messages and to resolve relative paths
   */
  static Map<String, Source> parse(String text, Path file, List<String> problems) {
    RunFile reader = new RunFile(file, problems);
    reader.compose(text);
    return reader.values;
  }

  static String read(Path file) {
    try {
      if (!Files.exists(file)) {
        throw UserError.badInput("--file: There is no file " + file + ".");
      }
      return UTF_8.newDecoder().decode(ByteBuffer.wrap(PlainYaml.bytes(file))).toString();
    } catch (DataFormatException e) {
      throw UserError.badInput(e, "--file: " + e.getMessage());
    } catch (CharacterCodingException e) {
      throw UserError.badInput(e, "--file: " + file + " is not text in UTF-8.");
    } catch (IOException e) {
      throw UserError.badInput(e, "--file: " + file + " cannot be read: " + e.getMessage() + ".");
    }
  }

  private void compose(String text) {
    // JSON may be indented with tabs, YAML may not.
    String yaml = text.stripLeading().startsWith("{") ? text.replace('\t', ' ') : text;
    try {
      Node root = PlainYaml.parse(yaml.getBytes(UTF_8), file.toString());
      if (root != null) {
        group("", root);
      }
    } catch (MarkedYAMLException e) {
      problems.add(place(e.getProblemMark()) + wrong(e));
    } catch (YAMLException e) {
      problems.add(file + ": " + wrong(e));
    } catch (DataFormatException e) {
      problems.add(e.getMessage());
    }
  }

  private static String wrong(YAMLException e) {
    return "This cannot be read as YAML: " + PlainYaml.problem(e) + ".";
  }

  private String place(Mark mark) {
    return file + ":" + (mark.getLine() + 1) + ":" + (mark.getColumn() + 1) + ": ";
  }

  private void group(String path, Node node) {
    if (!(node instanceof MappingNode mapping)) {
      problems.add(
          place(node.getStartMark())
              + (path.isEmpty() ? "A run definition" : path.substring(0, path.length() - 1))
              + " must be a group of settings, such as 'rounds: 100'.");
      return;
    }
    for (NodeTuple entry : mapping.getValue()) {
      if (entry.getKeyNode() instanceof ScalarNode key) {
        value(path + key.getValue(), key, entry.getValueNode());
      } else {
        problems.add(place(entry.getKeyNode().getStartMark()) + "A key must be a word.");
      }
    }
  }

  private void value(String key, ScalarNode at, Node node) {
    if (node instanceof MappingNode) {
      group(key + ".", node);
      return;
    }
    JsonNode value = json(node);
    if (value.isNull()) {
      problems.add(place(at.getStartMark()) + key + " has no value: give it one, or leave it out.");
      return;
    }
    String place = place(node.getStartMark());
    if (values.putIfAbsent(key, new Source(located(key, value), place, key)) != null) {
      problems.add(place + key + " is given twice.");
    }
  }

  private JsonNode located(String key, JsonNode value) {
    Path directory = file.toAbsolutePath().getParent();
    return value.isTextual()
        ? Settings.find(key)
            .map(setting -> setting.type().located(value.textValue(), directory))
            .<JsonNode>map(TextNode::valueOf)
            .orElse(value)
        : value;
  }

  /** Converts YAML to JSON. Scalars stay strings, so that each setting can parse its own. */
  private static JsonNode json(Node node) {
    return switch (node) {
      case SequenceNode list -> {
        ArrayNode items = JsonNodeFactory.instance.arrayNode();
        list.getValue().forEach(item -> items.add(json(item)));
        yield items;
      }
      case MappingNode group -> {
        ObjectNode values = JsonNodeFactory.instance.objectNode();
        for (NodeTuple entry : group.getValue()) {
          values.set(text(json(entry.getKeyNode())), json(entry.getValueNode()));
        }
        yield values;
      }
      case ScalarNode scalar when !node.getTag().equals(Tag.NULL) && !scalar.getValue().isBlank() ->
          TextNode.valueOf(scalar.getValue().strip());
      default -> NullNode.getInstance();
    };
  }

  /**
   * Parses a command-line value. It is read as YAML if it starts with a bracket or brace, and as a
   * string otherwise.
   */
  static JsonNode value(String text) {
    if (text.startsWith("[") || text.startsWith("{")) {
      try {
        return json(PlainYaml.parse(text.getBytes(UTF_8), "The value"));
      } catch (YAMLException e) {
        return TextNode.valueOf(text); // the setting's parser reports the error
      }
    }
    return TextNode.valueOf(text);
  }

  /**
   * Formats a value for a setting's parser. A list becomes {@code [1, 2]}, or one item per line if
   * any item contains a space or comma.
   */
  static String text(JsonNode value) {
    if (!value.isArray()) {
      return value.isTextual() ? value.textValue() : value.toString();
    }
    List<String> items = value.valueStream().map(RunFile::text).toList();
    return items.stream().anyMatch(item -> item.matches("(?>.*?[ ,]).*"))
        ? String.join("\n", items)
        : "[" + String.join(", ", items) + "]";
  }
}
