package io.coppice.console.names;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.testing.PinnedNames;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;

/** Helm's values, and the names in Compose's files, stay. A renamed volume would orphan a log. */
class DeploymentNamesTest {

  private static final Pattern VARIABLE = Pattern.compile("(?<!\\$)\\$\\{(COPPICE_\\w+)");

  private final Set<String> names = new HashSet<>();

  /** Helm refuses every value that this schema lacks. */
  @Test
  void helmValues() throws IOException {
    Path schema = Repository.file("deploy/charts/coppice/values.schema.json");
    addValues("", new ObjectMapper().readTree(schema.toFile()));
    PinnedNames.check("helm", names);
  }

  private void addValues(String prefix, JsonNode schema) {
    schema
        .path("properties")
        .forEachEntry(
            (key, value) -> {
              names.add(prefix + key);
              value.path("enum").forEach(word -> names.add(prefix + key + "=" + word.asText()));
              addValues(prefix + key + ".", value);
            });
  }

  @Test
  void composeProjectVolumesAndVariables() throws IOException {
    List<Path> files = new ArrayList<>(List.of(Repository.file("docker-compose.yml")));
    try (Stream<Path> others = Files.list(Repository.file("deploy/docker"))) {
      others.filter(file -> file.toString().endsWith(".yml")).forEach(files::add);
    }
    String guide = Files.readString(Repository.file("docs/docker.md"));
    Set<String> variables = new HashSet<>();
    for (Path file : files) {
      String text = Files.readString(file);
      VARIABLE.matcher(text).results().forEach(found -> variables.add(found.group(1)));
      try (var reader = Files.newBufferedReader(file)) {
        entries(new Yaml().compose(reader)).forEach(entry -> add(file.getFileName(), entry));
      }
    }
    variables.stream().filter(guide::contains).forEach(names::add);
    PinnedNames.check("compose", names, name -> names.contains(name) || variables.contains(name));
  }

  private void add(Path file, NodeTuple entry) {
    switch (text(entry.getKeyNode())) {
      case "name" -> names.add(file + " project " + text(entry.getValueNode()));
      case "volumes" ->
          entries(entry.getValueNode())
              .forEach(volume -> names.add(file + " volume " + text(volume.getKeyNode())));
      default -> {}
    }
  }

  private static List<NodeTuple> entries(Node node) {
    return ((MappingNode) node).getValue();
  }

  private static String text(Node node) {
    return ((ScalarNode) node).getValue();
  }
}
