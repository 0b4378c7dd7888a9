import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;

// Cuts Maven's bill of materials down to the jars of one download, adds what Maven cannot see, and
// writes the notices. The script 'write' runs this file, and explains its arguments.

final YAMLMapper yaml = new YAMLMapper();
final ArrayNode components = yaml.createArrayNode();

/** Each text of a licence or notice, with the components that it applies to. */
final Map<String, Set<String>> texts = new LinkedHashMap<>();

void main(String[] args) throws IOException {
  Path target = Path.of(args[0]);
  ObjectNode bom = (ObjectNode) yaml.readTree(target.resolve("notices/bom.json").toFile());
  JsonNode known = yaml.readTree(target.resolve("notices/libraries.yaml").toFile());
  Map<String, JsonNode> byFile = new HashMap<>();
  bom.get("components").forEach(component -> byFile.put(fileName(component), component));
  for (Path jar : Stream.of(args).skip(2).map(Path::of).toList()) {
    String name = jar.getFileName().toString();
    if (!name.equals(fileName(bom.at("/metadata/component")))) {
      require(
          byFile.containsKey(name), name + " is not in Maven's bill of materials; build again.");
      addJar((ObjectNode) byFile.get(name), jar, target.resolve("lib/" + name), known);
    }
  }
  for (JsonNode program : yaml.readTree(System.in)) {
    components.add(program);
    for (JsonNode file : ((ObjectNode) program).remove("files")) {
      addText(program, Files.readAllBytes(Path.of(file.asText())));
    }
  }
  // Maven's graph and serial number describe all jars, not this selection.
  bom.remove(List.of("dependencies", "serialNumber")).set("components", components);
  Path out = Files.createDirectories(Path.of(args[1]));
  Files.writeString(out.resolve("bom.cdx.json"), bom.toPrettyString());
  Files.writeString(out.resolve("THIRD-PARTY.txt"), notices(known.get("preface").asText()));
}

String fileName(JsonNode component) {
  Matcher classifier =
      Pattern.compile("classifier=([^&]+)").matcher(component.get("purl").asText());
  return title(component).replace(' ', '-')
      + (classifier.find() ? "-" + classifier.group(1) : "")
      + ".jar";
}

void addJar(ObjectNode component, Path shipped, Path original, JsonNode known) throws IOException {
  components.add(component);
  if (Files.mismatch(shipped, original) >= 0) {
    component.remove("hashes");
    component.putObject("pedigree").put("notes", "Coppice has removed unused files from this jar.");
  }
  boolean hasLicence = false;
  try (ZipFile jar = new ZipFile(original.toFile())) {
    for (ZipEntry entry : Collections.list(jar.entries())) {
      if (entry.getName().matches("(?i).*(licen[cs]e|notice)[^/]*(?<!\\.class)")) {
        addText(component, jar.getInputStream(entry).readAllBytes());
        hasLicence |= entry.getName().matches("(?i)(META-INF/)?licen[cs]e[^/]*");
      }
    }
  }
  String group = component.get("group").asText();
  if (known.get("groups").get(group) instanceof ObjectNode terms) {
    addLicences(component.setAll(terms));
  } else if (!hasLicence) {
    // Unlike BSD and MIT, this licence has no line for the holder of the copyright.
    require(
        component.path("licenses").findValuesAsText("id").contains("Apache-2.0"),
        "%s has no licence text: add its group %s to deploy/notices/libraries.yaml."
            .formatted(original.getFileName(), group));
    addStandardText(component, "Apache-2.0");
  }
  for (JsonNode listed : known.get("inside").path(component.get("name").asText())) {
    ObjectNode inner = listed.deepCopy();
    inner
        .put("type", "library")
        .putObject("pedigree")
        .put("notes", "Part of " + title(component) + ".");
    if (inner.has("purl")) {
      inner.put("version", inner.get("purl").asText().split("@")[1]);
    }
    addLicences(inner);
    if (components.valueStream().noneMatch(inner::equals)) { // jars with classifiers share a name
      components.add(inner);
    }
  }
}

/** Turns a list of SPDX ids into CycloneDX's form, and adds their texts. */
void addLicences(ObjectNode component) throws IOException {
  for (JsonNode id : component.remove("licenses")) {
    component.withArrayProperty("licenses").addObject().putObject("license").set("id", id);
    addStandardText(component, id.asText());
  }
}

void addStandardText(JsonNode component, String id) throws IOException {
  try (InputStream text = ClassLoader.getSystemResourceAsStream("licenses/" + id + ".txt")) {
    byte[] terms = text == null ? new byte[0] : text.readAllBytes();
    // For deprecated ids, the jar has only a line with an HTTP error.
    require(terms.length > 100, "libraries.yaml: " + id + " is not a current SPDX licence id.");
    addText(component, terms);
  }
}

void addText(JsonNode component, byte[] text) {
  texts
      .computeIfAbsent(new String(text, UTF_8).strip(), _ -> new TreeSet<>())
      .add(title(component));
}

String notices(String preface) {
  StringBuilder text = new StringBuilder(preface);
  for (JsonNode component : components) {
    text.append("\n").append(title(component)).append("\n");
    Stream.of("/purl", "/copyright", "/pedigree/notes")
        .map(component::at)
        .filter(JsonNode::isTextual)
        .forEach(line -> text.append(line.asText().indent(2)));
  }
  texts.forEach(
      (terms, titles) ->
          text.append(
              "\n%s\nFor %s:\n\n%s\n"
                  .formatted("=".repeat(80), String.join(",\n    ", titles), terms)));
  return text.toString();
}

String title(JsonNode component) {
  return (component.get("name").asText() + " " + component.path("version").asText()).strip();
}

void require(boolean condition, String sentence) {
  if (!condition) {
    System.err.println(sentence);
    System.exit(1);
  }
}
