package io.coppice.data.table.reading;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.LocalDate;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.util.Utf8;
import org.junit.jupiter.api.Test;

class AvroRowsTest {

  private static final Schema STAY =
      new Schema.Parser()
          .parse(
              """
              {"type": "record", "name": "Stay", "fields": [
                {"name": "day", "type": ["null", {"type": "int", "logicalType": "date"}]},
                {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
                {"name": "cost", "type":
                  ["null", {"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}]},
                {"name": "tags", "type": {"type": "map", "values": "string"}},
                {"name": "lab", "type": ["null", {"type": "record", "name": "Lab", "fields": [
                  {"name": "crp", "type": "double"}, {"name": "before", "type": ["null", "Lab"]}]}]}]}
              """);

  private static GenericRecord stay(Object day, Object cost) {
    GenericRecord stay = new GenericData.Record(STAY);
    stay.put("day", day);
    stay.put("at", 1_767_225_600_000_000L);
    stay.put("cost", cost);
    stay.put("tags", Map.of(new Utf8("ward"), new Utf8("east")));
    return stay;
  }

  @Test
  void flattensRecordsAndReadsLogicalTypes() {
    GenericRecord stay = stay(20_454, ByteBuffer.wrap(new byte[] {4, (byte) 210}));
    GenericRecord lab = new GenericData.Record(STAY.getField("lab").schema().getTypes().get(1));
    lab.put("crp", 2.5);
    stay.put("lab", lab);
    assertThat(AvroRows.cells(stay))
        .containsEntry("day", "2026-01-01")
        .containsEntry("at", "2026-01-01T00:00:00Z")
        .containsEntry("cost", 12.34)
        .containsEntry("tags.ward", "east")
        .containsEntry("lab.crp", 2.5);
  }

  @Test
  void takesValuesThatADeserializerHasConverted() {
    assertThat(AvroRows.cells(stay(LocalDate.of(2026, 1, 1), new BigDecimal("12.34"))))
        .containsEntry("day", "2026-01-01")
        .containsEntry("cost", 12.34);
  }

  @Test
  void keepsTheColumnsOfAMissingRecord() {
    assertThat(AvroRows.cells(stay(null, null)))
        .containsOnlyKeys("day", "at", "cost", "tags.ward", "lab.crp")
        .containsEntry("day", null)
        .containsEntry("lab.crp", null);
  }
}
