package io.coppice.data;

import static java.util.Map.entry;

import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;

/** Safe parser settings and readable error messages for YAML files. */
public final class PlainYaml {

  private static final List<Map.Entry<String, String>> ADVICE =
      List.of(
          entry("^Number of aliases", "it repeats a list or group by its name; write it out"),
          entry("^Nesting|exceeds the limit", "it is too long, or too deeply nested"),
          entry("^special characters|^java", "it is not text in UTF-8"),
          entry("\\(TAB\\)", "indent with spaces, not with tabs"),
          entry("quoted scalar", "close each quotation mark, and write a backslash twice"),
          entry("flow", "a bracket or a comma is missing"));

  private PlainYaml() {}

  /** Refuses YAML aliases of collections, which could be recursive or expand to any size. */
  public static LoaderOptions options() {
    LoaderOptions options = new LoaderOptions();
    options.setMaxAliasesForCollections(0);
    return options;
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
