package io.coppice.data.table.prediction;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.node.ObjectNode;
import de.siegmar.fastcsv.reader.CsvParseException;
import de.siegmar.fastcsv.reader.CsvReader;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.table.reading.ConnectEnvelope;
import io.coppice.data.table.reading.CsvLines;
import io.coppice.data.table.reading.JsonRows;
import io.coppice.data.table.reading.Line;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Parses the lines of a stream one by one: JSON objects, or CSV below a header. A failure's message
 * is a phrase about the line, such as {@code is not a JSON object}.
 */
public final class TextRecords {

  private static final ObjectReader JSON =
      JsonRows.MAPPER.reader(
          DeserializationFeature.FAIL_ON_TRAILING_TOKENS,
          DeserializationFeature.FAIL_ON_READING_DUP_TREE_KEY);

  /** Bytes of a schema registry's header: a zero, and the schema's id. */
  public static final int HEADER = 1 + Integer.BYTES;

  private final RowReader reader;
  private final Charset charset;
  private boolean isJson;
  private List<String> header = List.of();
  private char separator;

  public TextRecords(RowReader reader) {
    this.reader = reader;
    charset = reader.options().encoding().map(Charset::forName).orElse(StandardCharsets.UTF_8);
  }

  /**
   * The fields of a JSON object in UTF-8. Nested ones are called {@code user.age}.
   *
   * @throws DataFormatException if the bytes are anything else
   */
  public static Map<String, Object> json(byte[] bytes) {
    JsonNode tree;
    try {
      tree = ConnectEnvelope.unwrap(JSON.readTree(bytes));
    } catch (IOException | RuntimeException e) {
      throw new DataFormatException(e, "is not valid JSON");
    }
    if (!(tree instanceof ObjectNode object)) {
      throw new DataFormatException("is not a JSON object");
    }
    Map<String, Object> fields = new LinkedHashMap<>();
    JsonRows.flat(object).forEach((title, value) -> fields.put(title, plain(value)));
    return fields;
  }

  /**
   * The fields of a JSON object after a schema registry's header; empty for other bytes, such as
   * Avro.
   */
  public static Optional<Map<String, Object>> framedJson(byte[] bytes) {
    if (bytes.length <= HEADER || bytes[0] != 0 || bytes[HEADER] != '{') {
      return Optional.empty();
    }
    try {
      return Optional.of(json(Arrays.copyOfRange(bytes, HEADER, bytes.length)));
    } catch (DataFormatException _) {
      return Optional.empty(); // Avro may start with the same byte
    }
  }

  private static Object plain(JsonNode value) {
    return switch (value.getNodeType()) {
      case NULL -> null;
      case NUMBER -> value.numberValue();
      case BOOLEAN -> value.booleanValue();
      case STRING -> value.textValue();
      default -> value.toString();
    };
  }

  public boolean hasHeader() {
    return !header.isEmpty();
  }

  /** The characters that may separate the cells of the next line; none in a stream of JSON. */
  public String separators() {
    return isJson
        ? ""
        : hasHeader() ? String.valueOf(separator) : reader.options().separator().orElse("\t;|,");
  }

  /** Whether a line without quotation marks has a cell for each title of the header. */
  public boolean hasAllCells(String line) {
    return line.chars().filter(c -> c == separator).count() == header.size() - 1;
  }

  /**
   * The column names of a CSV stream, each with an empty cell; empty for JSON, or before the
   * header.
   */
  public Map<String, Object> header() {
    return fields(header, Collections.nCopies(header.size(), ""));
  }

  /**
   * Parses the next line. The header is the first line with a column of the model.
   *
   * @return its fields; empty for a header or a blank line
   * @throws DataFormatException if the line is broken
   */
  public Optional<Map<String, Object>> parse(byte[] line) {
    Optional<Map<String, Object>> framed = framedJson(line);
    if (framed.isPresent()) {
      return framed;
    }
    String text = text(line).replace("\uFEFF", "");
    if (text.isBlank()) {
      return Optional.empty();
    }
    isJson |= header.isEmpty() && text.stripLeading().startsWith("{");
    if (isJson) {
      return Optional.of(json(text.getBytes(StandardCharsets.UTF_8)));
    }
    if (header.isEmpty()) {
      findHeader(text);
      return Optional.empty();
    }
    List<String> cells = cells(text, separator);
    if (2 * cells.stream().filter(this::isColumn).distinct().count() > reader.columns()) {
      header = cells; // concatenated files may order their columns differently
      return Optional.empty();
    }
    if (Line.of(0, cells).width() > header.size()) {
      throw new DataFormatException(
          "has %d cells, but there are %d columns", cells.size(), header.size());
    }
    return Optional.of(fields(header, cells));
  }

  private boolean isColumn(String title) {
    return reader.column(title, Map.of()).isPresent();
  }

  private String text(byte[] line) {
    try {
      return charset.newDecoder().decode(ByteBuffer.wrap(line)).toString();
    } catch (CharacterCodingException e) {
      throw new DataFormatException(e, "is not text in %s", charset);
    }
  }

  private void findHeader(String line) {
    for (char mark : separators().toCharArray()) {
      List<String> titles = cells(line, mark);
      if (titles.stream().anyMatch(this::isColumn) && (titles.size() > 1 || mark == ',')) {
        header = titles;
        separator = mark;
        reader.separatedBy(mark);
        return;
      }
    }
    throw new DataFormatException("is neither JSON nor a CSV header with the model's columns");
  }

  @SuppressWarnings("removal") // FastCSV has no other way to accept text after a closing quote
  private static List<String> cells(String line, char separator) {
    try (Stream<Line> records =
        CsvReader.builder()
            .fieldSeparator(separator)
            .allowExtraCharsAfterClosingQuote(true)
            .build(new CsvLines(""), line)
            .stream()) {
      return records.findFirst().map(Line::plainCells).orElse(List.of());
    } catch (CsvParseException e) {
      throw new DataFormatException(e, "is not valid CSV");
    }
  }

  private Map<String, Object> fields(List<String> titles, List<String> cells) {
    Map<String, Object> fields = new LinkedHashMap<>();
    for (int c = 0; c < Math.min(titles.size(), cells.size()); c++) {
      if (fields.putIfAbsent(titles.get(c), cells.get(c)) != null && isColumn(titles.get(c))) {
        throw new DataFormatException("has two fields for %s", titles.get(c));
      }
    }
    fields.remove("");
    return fields;
  }
}
