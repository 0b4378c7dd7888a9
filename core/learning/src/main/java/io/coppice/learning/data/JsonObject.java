package io.coppice.learning.data;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A JSON object from a user. Every access checks its field; errors say in one sentence what is
 * wrong and what would be right.
 */
public record JsonObject(JsonNode node, String where) {

  private static final ObjectMapper MAPPER =
      JsonMapper.builder(
              JsonFactory.builder()
                  // A large network's weights are a single string.
                  .streamReadConstraints(
                      StreamReadConstraints.builder().maxStringLength(Integer.MAX_VALUE).build())
                  .build())
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  public JsonObject {
    if (!node.isObject()) {
      throw new DataFormatException(where + " must be a JSON object.");
    }
  }

  /**
   * Reads a file whose whole content is one object.
   *
   * @throws DataFormatException if it cannot be read, is not JSON, or is another kind of value
   */
  public static JsonObject read(Path file) {
    try (InputStream in = Files.newInputStream(file)) {
      return read(in, file.toString());
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  /**
   * Reads one object from a stream.
   *
   * @param where what the user calls the source; every message starts with it
   * @throws DataFormatException if it cannot be read, is not JSON, or is another kind of value
   */
  public static JsonObject read(InputStream in, String where) {
    try {
      return new JsonObject(MAPPER.readTree(in), where);
    } catch (IOException e) {
      throw DataFormatException.unreadable(where, e);
    }
  }

  /** Whether a field exists and is not null. */
  public boolean has(String field) {
    return node.hasNonNull(field);
  }

  /** A field of text. */
  public String text(String field) {
    return required(field, JsonNode::isTextual, "text").textValue();
  }

  /** A field that is true or false. */
  public boolean flag(String field) {
    return required(field, JsonNode::isBoolean, "true or false").booleanValue();
  }

  /** A number, finite and at least 0. */
  public double nonNegative(String field) {
    return checkNonNegative(required(field, JsonNode::isNumber, "a number"), field);
  }

  /** A list of numbers, each finite and at least 0. */
  public double[] nonNegatives(String field) {
    return items(field, "numbers", this::checkNonNegative).mapToDouble(x -> x).toArray();
  }

  private double checkNonNegative(JsonNode number, String field) {
    double value = number.doubleValue();
    if (!number.isNumber() || !(value >= 0 && value < Double.POSITIVE_INFINITY)) {
      throw new DataFormatException(
          "%s: %s must be a number of at least 0, not %s.", where, field, number);
    }
    return value;
  }

  /** A list of whole numbers, each at least {@code least}. */
  public int[] integers(String field, int least) {
    JsonNode list = required(field, JsonNode::isArray, "a list of whole numbers");
    int[] values = new int[list.size()];
    for (int i = 0; i < values.length; i++) {
      JsonNode value = list.get(i);
      if (!value.canConvertToInt() || !value.isIntegralNumber() || value.intValue() < least) {
        throw new DataFormatException(
            "%s: %s[%d] must be a whole number of at least %d, not %s.",
            where, field, i, least, value);
      }
      values[i] = value.intValue();
    }
    return values;
  }

  /** A list of objects. */
  public List<JsonObject> objects(String field) {
    return items(field, "objects", (item, name) -> new JsonObject(item, where + ": " + name))
        .toList();
  }

  /** Reads the items of a list. The reader gets each with its name. */
  private <T> Stream<T> items(String field, String kind, BiFunction<JsonNode, String, T> reader) {
    JsonNode list = required(field, JsonNode::isArray, "a list of " + kind);
    return IntStream.range(0, list.size())
        .mapToObj(i -> reader.apply(list.get(i), field + "[" + i + "]"));
  }

  private JsonNode required(String field, Predicate<JsonNode> kind, String allowed) {
    JsonNode value = node.get(field);
    if (value == null || value.isNull()) {
      throw new DataFormatException(
          "%s: the field %s is missing; it must be %s.", where, field, allowed);
    }
    if (!kind.test(value)) {
      throw new DataFormatException("%s: the field %s must be %s.", where, field, allowed);
    }
    return value;
  }
}
