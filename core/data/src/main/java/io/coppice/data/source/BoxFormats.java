package io.coppice.data.source;

import static io.coppice.common.Preconditions.format;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.PlainYaml;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilder;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Node;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;

/** Parses the label files of YOLO, COCO and Pascal VOC. {@link BoxCrops} validates the boxes. */
final class BoxFormats {

  /**
   * One bounding-box annotation, not yet validated. A missing or non-numeric coordinate is NaN.
   *
   * @param place the annotation's location, for messages
   * @param className the object's class; empty if the file does not name it
   * @param isCrowd whether it marks many objects at once
   */
  record Mark(
      String place,
      String className,
      boolean isCrowd,
      double left,
      double top,
      double right,
      double bottom) {}

  /**
   * The labels of one photo.
   *
   * @param photos the photo's possible file names, likeliest first
   * @param width the photo's width, in the unit of the boxes; NaN if the file does not say
   * @param areShares whether the boxes are fractions of the photo's sides, rather than pixels
   */
  record Sheet(
      Path file,
      List<String> photos,
      double width,
      double height,
      boolean areShares,
      List<Mark> marks) {}

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Pattern VOC = Pattern.compile("<annotation[\\s>]");
  private static final Pattern COCO =
      Pattern.compile("\"(info|licenses|images|annotations|categories)\"\\s*:\\s*[\\[{]");
  private static final Pattern YOLO =
      Pattern.compile("(?m)^[^\\w\\v]*+\\d+(\\.0*)?([ \\t]+[-+.\\deE]+){4}");

  /** How many bytes are read to detect a file's format. */
  private static final int START = 4096;

  /** The limit for the labels of one photo, and for a list of photos. */
  private static final int MAX_MEGABYTES = 20;

  static final int MAX_XML_DEPTH = 100;

  private static final int BYTES_PER_PART = 250;

  private BoxFormats() {}

  static boolean isVoc(Path file) {
    return begins(file, ".xml", VOC);
  }

  static boolean isYolo(Path file) {
    return begins(file, ".txt", YOLO);
  }

  private static boolean begins(Path file, String ending, Pattern form) {
    if (!file.toString().endsWith(ending)) {
      return false;
    }
    try (InputStream in = Files.newInputStream(file)) {
      return form.matcher(new String(in.readNBytes(START), UTF_8)).find();
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  static String text(Path file) {
    return new String(bytes(file), UTF_8).replace("\uFEFF", "");
  }

  /** The content of a file, if the memory suffices for each of its lines, words or tags. */
  private static byte[] bytes(Path file) {
    try {
      byte[] bytes = DataFiles.bytes(file, MAX_MEGABYTES);
      long parts =
          IntStream.range(0, bytes.length).filter(i -> bytes[i] <= ' ' || bytes[i] == '<').count();
      DataFiles.checkRoom(file.toString(), 4.0 * bytes.length + (double) BYTES_PER_PART * parts);
      return bytes;
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  /**
   * The keys of a YAML file, each with its values by position or by key. All stay text, because
   * YAML would turn a class {@code no} into {@code false}.
   */
  static Map<String, Map<String, String>> yaml(Path file) {
    Map<String, Map<String, String>> keys = new HashMap<>();
    try {
      // Comments in another encoding must not stop the parser.
      byte[] content = new String(PlainYaml.bytes(file), UTF_8).getBytes(UTF_8);
      if (PlainYaml.parse(content, file.toString()) instanceof MappingNode all) {
        all.getValue().forEach(key -> keys.put(word(key.getKeyNode()), values(key.getValueNode())));
      }
    } catch (YAMLException e) {
      throw new DataFormatException(
          e, "%s cannot be read as YAML: %s.", file, PlainYaml.problem(e));
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
    return keys;
  }

  private static Map<String, String> values(org.yaml.snakeyaml.nodes.Node node) {
    Map<String, String> values = new LinkedHashMap<>();
    switch (node) {
      case MappingNode map ->
          map.getValue()
              .forEach(pair -> values.put(word(pair.getKeyNode()), word(pair.getValueNode())));
      case SequenceNode list ->
          list.getValue().forEach(item -> values.put(String.valueOf(values.size()), word(item)));
      default -> values.put("0", word(node));
    }
    return values;
  }

  private static String word(org.yaml.snakeyaml.nodes.Node node) {
    return node instanceof ScalarNode scalar ? scalar.getValue().strip() : "";
  }

  /**
   * Reads YOLO's lines of class, centre and size. A polygon is replaced by its bounding box.
   *
   * @param name the file's path, relative to the data's folder
   * @param classes the class names, by class index
   * @param hasKeypoints whether further numbers follow a box
   */
  static Sheet yolo(Path file, String name, Map<String, String> classes, boolean hasKeypoints) {
    List<String> lines = text(file).lines().toList();
    List<Mark> marks = new ArrayList<>();
    for (int i = 0; i < lines.size(); i++) {
      if (!lines.get(i).isBlank()) {
        String[] words = lines.get(i).strip().split("\\s+");
        String className = classes.getOrDefault(words[0].replaceFirst("\\.0*$", ""), "");
        double[] numbers = Stream.of(words).skip(1).mapToDouble(BoxFormats::number).toArray();
        marks.add(around(name + ":" + (i + 1), className, corners(numbers, hasKeypoints)));
      }
    }
    String photo = name.replaceFirst("(?i)^(.*/)?labels/", "$1images/");
    return new Sheet(file, List.of(name, photo), 1, 1, true, marks);
  }

  private static double[] corners(double[] v, boolean hasKeypoints) {
    // A detector's output has its confidence as a fifth number.
    boolean isBox = v.length == 4 || v.length == 5 || (v.length > 5 && hasKeypoints);
    if (isBox && v[2] > 0 && v[3] > 0) {
      return new double[] {v[0] - v[2] / 2, v[1] - v[3] / 2, v[0] + v[2] / 2, v[1] + v[3] / 2};
    }
    return !isBox && v.length > 5 && v.length % 2 == 0 ? v : new double[0];
  }

  private static Mark around(String place, String className, double[] points) {
    DoubleSummaryStatistics x = everyOther(points, 0).summaryStatistics();
    DoubleSummaryStatistics y = everyOther(points, 1).summaryStatistics();
    return new Mark(place, className, false, x.getMin(), y.getMin(), x.getMax(), y.getMax());
  }

  private static DoubleStream everyOther(double[] values, int first) {
    return IntStream.range(0, values.length / 2).mapToDouble(i -> values[2 * i + first]);
  }

  private static double number(String text) {
    try {
      return Double.parseDouble(text);
    } catch (NumberFormatException e) {
      return Double.NaN;
    }
  }

  /** Reads the labels of each photo from a COCO file; empty if the file has another format. */
  static List<Sheet> coco(Path file, String name) {
    if (!begins(file, ".json", COCO)) {
      return List.of();
    }
    Map<String, List<JsonNode>> lists = lists(file);
    if (!lists.keySet().containsAll(List.of("images", "annotations", "categories"))) {
      return List.of();
    }
    DataFiles.checkRoom(
        file.toString(), BYTES_PER_PART * lists.values().stream().mapToDouble(List::size).sum());
    Map<String, String> classes = new HashMap<>();
    lists
        .get("categories")
        .forEach(c -> classes.put(c.path("id").asText(), c.path("name").asText()));
    Map<String, Sheet> sheets = new LinkedHashMap<>();
    for (JsonNode image : lists.get("images")) {
      String id = image.path("id").asText();
      List<String> photo = List.of(image.path("file_name").asText());
      double width = number(image.path("width").asText());
      double height = number(image.path("height").asText());
      if (sheets.put(id, new Sheet(file, photo, width, height, false, new ArrayList<>())) != null) {
        throw new DataFormatException(
            "%s has two images with the id %s; each needs its own.", file, id);
      }
    }
    for (JsonNode one : lists.get("annotations")) {
      double[] v =
          IntStream.range(0, 4)
              .mapToDouble(i -> number(one.path("bbox").path(i).asText()))
              .toArray();
      String place = format("%s, annotation %s", name, one.path("id").asText());
      String className = classes.getOrDefault(one.path("category_id").asText(), "");
      boolean isCrowd = one.path("iscrowd").asBoolean();
      sheets
          .computeIfAbsent(
              one.path("image_id").asText(),
              id -> new Sheet(file, List.of("image_id " + id), 0, 0, false, new ArrayList<>()))
          .marks()
          .add(new Mark(place, className, isCrowd, v[0], v[1], v[0] + v[2], v[1] + v[3]));
    }
    return List.copyOf(sheets.values());
  }

  /**
   * The arrays of a JSON object, without segmentations and keypoints, which fill most of a large
   * file.
   */
  private static Map<String, List<JsonNode>> lists(Path file) {
    Map<String, List<JsonNode>> lists = new HashMap<>();
    try (JsonParser json = JSON.createParser(DataFiles.open(file))) {
      json.nextToken();
      for (String key = json.nextFieldName(); key != null; key = json.nextFieldName()) {
        if (json.nextToken() != JsonToken.START_ARRAY) {
          json.skipChildren();
          continue;
        }
        List<JsonNode> list = lists.computeIfAbsent(key, _ -> new ArrayList<>());
        while (json.nextToken() != JsonToken.END_ARRAY) {
          if (JSON.readTree(json) instanceof ObjectNode entry) {
            list.add(entry.remove(List.of("segmentation", "keypoints")));
          }
        }
      }
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
    return lists;
  }

  /** A parser that refuses document types, so that no file can declare or load an entity. */
  static DocumentBuilder xml() {
    try {
      DocumentBuilderFactory factory = DocumentBuilderFactory.newDefaultInstance();
      factory.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
      factory.setAttribute("jdk.xml.maxElementDepth", MAX_XML_DEPTH);
      DocumentBuilder parser = factory.newDocumentBuilder();
      parser.setErrorHandler(new DefaultHandler()); // the default one prints to stderr
      return parser;
    } catch (ParserConfigurationException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Reads an XML file; empty if it is malformed, too deep, or has a document type. */
  static Optional<Sheet> voc(Path file, String name, DocumentBuilder parser) {
    Node root;
    try {
      root = parser.parse(new ByteArrayInputStream(bytes(file))).getDocumentElement();
    } catch (SAXException | IOException e) {
      return Optional.empty();
    }
    List<Mark> marks = new ArrayList<>();
    for (Node object : children(root, "object").toList()) {
      double[] v =
          Stream.of("xmin", "ymin", "xmax", "ymax")
              .mapToDouble(side -> number(content(object, "bndbox", side)))
              .toArray();
      String place = format("%s, object %d", name, marks.size() + 1);
      marks.add(new Mark(place, content(object, "name"), false, v[0], v[1], v[2], v[3]));
    }
    // Tools find the photo by the name of the XML file, so <filename> is often out of date.
    return Optional.of(
        new Sheet(
            file,
            List.of(name, content(root, "filename")),
            number(content(root, "size", "width")),
            number(content(root, "size", "height")),
            false,
            marks));
  }

  private static Stream<Node> children(Node parent, String name) {
    return Stream.iterate(parent.getFirstChild(), node -> node != null, Node::getNextSibling)
        .filter(node -> node.getNodeName().equals(name));
  }

  private static String content(Node parent, String... path) {
    Stream<Node> nodes = Stream.of(parent);
    for (String name : path) {
      nodes = nodes.flatMap(node -> children(node, name));
    }
    return nodes.findFirst().map(Node::getTextContent).orElse("").strip();
  }
}
