package io.coppice.data.table.reading;

import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MappingIterator;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.NullNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.GuardedInput;
import io.coppice.data.table.TableBuilder;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.LineNumberReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * A table as JSON: a list of objects, or one object after the other.
 *
 * @param keys the keys of all objects, in the order of their first occurrence
 * @param skipsBroken whether malformed lines of a JSON Lines file are skipped instead of failing
 *     the read
 */
public record JsonRows(Path file, List<String> keys, boolean skipsBroken) implements Lines {

  /** Accepts NaN and Infinity, which Python writes although JSON does not allow them. */
  public static final ObjectMapper MAPPER =
      JsonMapper.builder().enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS).build();

  /** The full name of an Avro record or enum, such as {@code clinic.stays.Value}. */
  private static final Pattern AVRO_NAME = Pattern.compile("[\\w.]+\\.[A-Z]\\w*");

  private static final String LONG_OBJECT =
      "has an object of " + TableLimits.TOO_LONG + "; it must hold one object for each row.";

  /** The most memory that the parser needs, as for a list of empty objects. */
  private static final int BYTES_PER_CHAR = 25;

  /** The parser has read up to so many bytes of the next object. */
  private static final int READ_AHEAD = 1 << 14;

  /**
   * The keys of all objects, in the order of their first occurrence.
   *
   * @param isAlone whether this is the table's only file. If so, a single nested object is refused
   */
  static Set<String> keysIn(Path file, boolean isAlone, Runnable onTombstone, TableBuilder table)
      throws IOException {
    Set<String> keys = new LinkedHashSet<>();
    boolean skipsBroken = table.options().agreed().isPresent();
    int count = 0;
    boolean hasGroups = false;
    try (Stream<ObjectNode> rows =
        rows(values(file, skipsBroken, table::noteBrokenRow), file, onTombstone)) {
      for (ObjectNode row : (Iterable<ObjectNode>) rows::iterator) {
        count++;
        hasGroups |= row.valueStream().map(JsonRows::plain).anyMatch(JsonNode::isContainerNode);
        try {
          keys.addAll(flat(row).keySet());
        } catch (DataFormatException e) {
          throw new DataFormatException(
              e, "%s %s: %s.", file, e.getMessage(), TableLimits.TOO_LONG);
        }
        TableLimits.checkWidth(file, keys.size());
      }
    }
    // Each row gets a cell for each key, so few bytes can make a huge table.
    DataFiles.checkRoom(file.toString(), (double) Float.BYTES * count * keys.size());
    if (count == 1 && hasGroups && isAlone) {
      throw new DataFormatException(
          "%s holds a single object; it must hold a list with an object for each row.", file);
    }
    return keys;
  }

  /**
   * Flattens a row's values. Nested fields get dotted names, such as {@code user.age}.
   *
   * @throws DataFormatException with a phrase about the row, if these names are too long. Each
   *     repeats those of its parents, so a small row could fill the memory
   */
  public static Map<String, JsonNode> flat(ObjectNode row) {
    Map<String, JsonNode> values = new LinkedHashMap<>();
    flatten("", row, values, 0);
    return values;
  }

  /** Returns the total length of all names so far. */
  private static long flatten(
      String start, ObjectNode group, Map<String, JsonNode> values, long before) {
    long chars = before;
    for (Map.Entry<String, JsonNode> field : group.properties()) {
      String key = start + field.getKey();
      chars += key.length();
      if (chars > TableLimits.MAX_ROW_CHARS) {
        throw new DataFormatException("has too many nested fields with long names");
      }
      JsonNode value = plain(field.getValue());
      if (value instanceof ObjectNode inner) {
        chars = flatten(key + ".", inner, values, chars);
      } else {
        values.put(key, value);
      }
    }
    return chars;
  }

  /** Avro's JSON wraps an optional value in its type, as in {@code {"double": 80.5}}. */
  private static JsonNode plain(JsonNode value) {
    if (value.isDouble() && !Double.isFinite(value.doubleValue())) {
      return Double.isNaN(value.doubleValue()) ? NullNode.instance : new TextNode(value.asText());
    }
    if (!value.isObject() || value.size() != 1) {
      return value;
    }
    String type = value.fieldNames().next();
    JsonNode inner = value.get(type);
    boolean isUnion =
        switch (type) {
          case "int", "long" -> inner.isIntegralNumber();
          case "float", "double" -> inner.isNumber() || inner.isTextual(); // Avro quotes NaN
          case "string" -> inner.isTextual();
          case "boolean" -> inner.isBoolean();
          default -> (inner.isObject() || inner.isTextual()) && AVRO_NAME.matcher(type).matches();
        };
    return isUnion ? plain(inner) : value;
  }

  private static Stream<JsonNode> values(Path file, boolean skipsBroken, Consumer<String> onBroken)
      throws IOException {
    if (skipsBroken && hasLines(file)) {
      LineNumberReader text = text(file);
      return text.lines()
          .filter(line -> !line.isBlank())
          .<JsonNode>mapMulti(
              (line, next) ->
                  parse(file, line)
                      .ifPresentOrElse(
                          next, () -> onBroken.accept(broken(file, text.getLineNumber(), line))))
          .onClose(() -> Lines.close(text));
    }
    GuardedInput in = DataFiles.open(file);
    Runnable allowRow = () -> in.limit(TableLimits.MAX_ROW_CHARS + READ_AHEAD, LONG_OBJECT);
    allowRow.run();
    MappingIterator<JsonNode> values = MAPPER.readerFor(JsonNode.class).readValues(in);
    return StreamSupport.stream(
            Spliterators.spliteratorUnknownSize(values, Spliterator.ORDERED), false)
        .peek(_ -> allowRow.run())
        .onClose(() -> Lines.close(values));
  }

  private static String broken(Path file, int number, String line) {
    return "%s:%s %s"
        .formatted(
            file.getFileName(),
            number,
            line.length() > TableLimits.MAX_ROW_CHARS
                ? "has " + TableLimits.TOO_LONG
                : "is not a JSON object in UTF-8");
  }

  /**
   * Whether a file really is JSON Lines. Some {@code .jsonl} files spread each object over several
   * lines.
   */
  private static boolean hasLines(Path file) throws IOException {
    try (LineNumberReader text = text(file)) {
      return file.toString().matches("(?i).*\\.(jsonl|ndjson)(\\.gz)?")
          && text.lines().anyMatch(line -> line.startsWith("{") && parse(file, line).isPresent());
    }
  }

  /** Opens a file with one character per byte, so that the parser sees the original bytes. */
  private static LineNumberReader text(Path file) throws IOException {
    return new LineNumberReader(
        new CutLines(new InputStreamReader(DataFiles.open(file), StandardCharsets.ISO_8859_1)));
  }

  private static Optional<JsonNode> parse(Path file, String line) {
    if (line.length() > TableLimits.MAX_ROW_CHARS) {
      return Optional.empty();
    }
    DataFiles.checkRoom(file.toString(), (double) BYTES_PER_CHAR * line.length());
    try {
      return Optional.of(
              MAPPER
                  .reader(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
                  .readTree(line.getBytes(StandardCharsets.ISO_8859_1)))
          .filter(row -> row.isObject() || row.isNull());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static Stream<ObjectNode> rows(Stream<JsonNode> values, Path file, Runnable onTombstone) {
    return values
        .map(ConnectEnvelope::unwrap)
        .mapMulti(
            (row, next) -> {
              if (row instanceof ObjectNode object) {
                next.accept(object);
              } else if (row.isNull()) {
                onTombstone.run();
              } else {
                throw new DataFormatException(
                    file + " is not a table: it must hold a list of objects with the same keys.");
              }
            });
  }

  /** Yields the keys as a header line, and then one line for each object. */
  @Override
  public Stream<Line> read() throws IOException {
    int[] number = {0};
    Stream<ObjectNode> rows = rows(values(file, skipsBroken, _ -> {}), file, () -> {});
    return Stream.concat(
            Stream.of(Line.of(0, keys)), rows.map(row -> Line.of(++number[0], cells(row))))
        .onClose(rows::close);
  }

  private List<String> cells(ObjectNode row) {
    Map<String, JsonNode> values = flat(row);
    return keys.stream()
        .map(key -> values.getOrDefault(key, NullNode.instance))
        .map(value -> value.isNull() ? "" : value.isArray() ? value.toString() : value.asText())
        .toList();
  }
}
