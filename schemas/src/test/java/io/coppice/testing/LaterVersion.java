package io.coppice.testing;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.message.RawMessageEncoder;
import org.apache.avro.specific.SpecificRecordBase;

/**
 * Imitates a later version of Coppice. It has added the setting {@code training.mixup}, the loss
 * {@code FOCAL}, and the ledger event {@code RunPaused}.
 */
public final class LaterVersion {

  private static final ObjectMapper JSON = new ObjectMapper();

  private LaterVersion() {}

  /** A schema with the additions, wherever it contains the types that have grown. */
  public static Schema grown(Schema schema) {
    try {
      JsonNode tree = JSON.readTree(schema.toString());
      grow(tree);
      return new Schema.Parser().parse(tree.toString());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void grow(JsonNode node) throws IOException {
    for (JsonNode child : node) {
      grow(child);
    }
    switch (node.path("name").asText()) {
      case "LocalTraining" ->
          add(node.get("fields"), "{'name': 'mixup', 'type': 'double', 'default': 0.0}");
      case "Loss" -> add(node.get("symbols"), "'FOCAL'");
      case "event" ->
          add(node.get("type"), "{'type': 'record', 'name': 'RunPaused', 'fields': []}");
      default -> {}
    }
  }

  private static void add(JsonNode list, String json) throws IOException {
    ((ArrayNode) list).add(JSON.readTree(json.replace('\'', '"')));
  }

  /** A record as that version holds it. It uses none of the additions yet. */
  public static GenericRecord of(SpecificRecordBase record) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    new RawMessageEncoder<>(record.getSpecificData(), record.getSchema()).encode(record, bytes);
    return new GenericDatumReader<GenericRecord>(record.getSchema(), grown(record.getSchema()))
        .read(null, DecoderFactory.get().binaryDecoder(bytes.toByteArray(), null));
  }

  public static void useSetting(GenericRecord run) {
    ((GenericRecord) run.get("training")).put("mixup", 0.2);
  }

  public static void useLoss(GenericRecord run) {
    run.put("loss", new GenericData.EnumSymbol(run.getSchema().getField("loss").schema(), "FOCAL"));
  }

  public static void useEvent(GenericRecord entry) {
    List<Schema> events = entry.getSchema().getField("event").schema().getTypes();
    entry.put("event", new GenericData.Record(events.getLast()));
  }

  /** Encodes a record without a header. */
  public static byte[] encode(GenericRecord record) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    new GenericDatumWriter<>(record.getSchema())
        .write(record, EncoderFactory.get().directBinaryEncoder(bytes, null));
    return bytes.toByteArray();
  }
}
