package io.coppice.pruning;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.coppice.common.user.DataFormatException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;

/** Reads a user's JSON file into a record. Fields are in snake case, and required by default. */
final class JsonFile {

  /** Lifts Jackson's limit on strings, because a large layer's weights are a single string. */
  private static final StreamReadConstraints LONG_STRINGS =
      StreamReadConstraints.builder().maxStringLength(Integer.MAX_VALUE).build();

  private static final JsonMapper JSON =
      JsonMapper.builder(JsonFactory.builder().streamReadConstraints(LONG_STRINGS).build())
          .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
          .defaultSetterInfo(JsonSetter.Value.construct(Nulls.FAIL, Nulls.FAIL))
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
          .disable(MapperFeature.ALLOW_COERCION_OF_SCALARS)
          .build();

  private JsonFile() {}

  /**
   * @throws DataFormatException if the file cannot be read, or the record's constructor refuses it
   */
  static <T extends Record> T read(Path file, Class<T> type) {
    try {
      JsonNode json = JSON.readTree(Files.readAllBytes(file));
      if (!json.isObject()) {
        throw new DataFormatException("%s must be a JSON object.", file);
      }
      return JSON.treeToValue(json, type);
    } catch (IOException e) {
      if (e.getCause() instanceof IllegalArgumentException refusal) {
        throw new DataFormatException(e, "%s: %s", file, refusal.getMessage());
      }
      if (e instanceof JsonMappingException wrong && !wrong.getPath().isEmpty()) {
        throw new DataFormatException(
            e, "%s: %s is missing, or has the wrong type.", file, field(wrong));
      }
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  private static String field(JsonMappingException wrong) {
    return wrong.getPath().stream()
        .map(step -> step.getIndex() < 0 ? "." + step.getFieldName() : "[" + step.getIndex() + "]")
        .collect(Collectors.joining())
        .substring(1);
  }

  static void checkNonNegative(String field, double... values) {
    for (double value : values) {
      checkArgument(
          value >= 0 && Double.isFinite(value), "%s must be at least 0, not %s.", field, value);
    }
  }
}
