package io.coppice.data.table.reading;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.DecimalNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.time.LocalDate;
import java.time.temporal.ChronoUnit;
import java.util.Base64;
import java.util.Optional;

/**
 * Unwraps the {@code {"schema": ..., "payload": ...}} that Kafka Connect puts around JSON records.
 */
public final class ConnectEnvelope {

  /** Debezium's type for a decimal column without a fixed scale. */
  static final String VARIABLE_DECIMAL = "io.debezium.data.VariableScaleDecimal";

  private ConnectEnvelope() {}

  /** The record in an envelope, with readable dates and decimals. Other JSON stays as it is. */
  public static JsonNode unwrap(JsonNode json) {
    return json.size() == 2 && json.has("schema") && json.has("payload")
        ? decoded(json.get("schema"), json.get("payload"))
        : json;
  }

  private static JsonNode decoded(JsonNode schema, JsonNode value) {
    if (value instanceof ObjectNode struct) {
      for (JsonNode field : schema.path("fields")) {
        String name = field.path("field").asText();
        struct.set(name, decoded(field, struct.get(name)));
      }
    }
    if (value == null || value.isNull()) {
      return value;
    }
    String type = schema.path("name").asText();
    if (type.equals("org.apache.kafka.connect.data.Decimal") && !value.isNumber()) {
      return decimal(value, schema.path("parameters").path("scale"));
    }
    if (type.equals(VARIABLE_DECIMAL) && value.isObject()) {
      return decimal(value.path("value"), value.path("scale"));
    }
    return time(type, value.asLong()).<JsonNode>map(TextNode::new).orElse(value);
  }

  private static JsonNode decimal(JsonNode base64, JsonNode scale) {
    return new DecimalNode(
        new BigDecimal(new BigInteger(Base64.getDecoder().decode(base64.asText())), scale.asInt()));
  }

  /** Formats a number in ISO 8601, if its Kafka Connect type is a date or a timestamp. */
  static Optional<String> time(String type, long number) {
    return Optional.ofNullable(
            switch (type) {
              case "org.apache.kafka.connect.data.Date", "io.debezium.time.Date" ->
                  LocalDate.ofEpochDay(number);
              case "org.apache.kafka.connect.data.Timestamp", "io.debezium.time.Timestamp" ->
                  Instant.ofEpochMilli(number);
              case "io.debezium.time.MicroTimestamp" ->
                  Instant.EPOCH.plus(number, ChronoUnit.MICROS);
              case "io.debezium.time.NanoTimestamp" -> Instant.EPOCH.plusNanos(number);
              default -> null;
            })
        .map(Object::toString);
  }
}
