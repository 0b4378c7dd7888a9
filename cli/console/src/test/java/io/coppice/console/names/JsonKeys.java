package io.coppice.console.names;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.testing.PinnedNames;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;

/** Collects the keys of JSON documents as paths, such as {@code verify .verdicts[].round}. */
public final class JsonKeys {

  private static final ObjectMapper JSON = new ObjectMapper();

  /** Objects whose keys are data, such as the names of agents. */
  private static final Set<String> MAPS = Set.of("missing", "slow", "statedSpeeds", "versions");

  private final Set<String> paths = new HashSet<>();

  /** Adds the documents that a command has printed. */
  public void add(String label, String output) throws IOException {
    for (JsonNode document :
        JSON.readerFor(JsonNode.class).<JsonNode>readValues(output).readAll()) {
      add(label, document);
    }
  }

  void add(String label, JsonNode document) {
    walk(label + " ", document);
  }

  private void walk(String path, JsonNode node) {
    if (node.isArray()) {
      node.forEach(item -> walk(path + "[]", item));
    }
    node.forEachEntry(
        (key, value) -> {
          paths.add(path + "." + key);
          if (!MAPS.contains(key)) {
            walk(path + "." + key, value);
          }
        });
  }

  /** Checks that the documents have every key of a list. */
  public void check(String list) throws IOException {
    PinnedNames.check(list, paths);
  }
}
