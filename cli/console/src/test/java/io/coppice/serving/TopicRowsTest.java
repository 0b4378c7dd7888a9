package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.data.table.reading.AvroRows;
import io.coppice.schemas.ClientConfigFile;
import io.coppice.serving.TopicSnapshot.Rows;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Topics with a history give the right table, or say how to get it. */
class TopicRowsTest {

  private static final String DELETE = "{'op':'d','after':null}";
  private static final String TRUNCATE = "{'op':'t','after':null}";

  private TopicRows rows = open(Rows.latest, 1);
  private long offset;

  private static TopicRows open(Rows mode, int partitions) {
    return new TopicRows(
        new OwnTopic("nowhere:1", "stays", ClientConfigFile.NONE), mode, partitions);
  }

  private void send(String key, String value) {
    rows.add(new ConsumerRecord<>("stays", 0, offset++, bytes(key), bytes(value)));
  }

  private static byte[] bytes(String json) {
    return json == null ? null : json.replace('\'', '"').getBytes(UTF_8);
  }

  private static String insert(String fields) {
    return "{'op':'c','after':{" + fields + "}}";
  }

  private Stream<String> table() {
    return rows.table().stream().map(row -> new String(row, UTF_8).replace('"', '\''));
  }

  @Test
  void aChangedKeyIsRefused() {
    send("{'id':1}", insert("'x':1"));
    send("{'tenant':1,'id':1}", DELETE);

    assertThatThrownBy(this::table).hasMessageContainingAll("[id, tenant]", "[id]", "new topic");

    rows = open(Rows.latest, 1);
    send("Struct{id=1}", insert("'x':1"));
    send("Struct{tenant=1,id=1}", DELETE);
    assertThatThrownBy(this::table).hasMessageContainingAll("[id, tenant]", "[id]");
  }

  @Test
  void aDroppedColumnIsLeftOutButAnEmptyOneStays() {
    send("{'id':1}", insert("'hiv':'yes','lab':{'crp':3}"));
    send("{'id':2}", insert("'lab':null"));

    assertThat(table()).containsExactly("{'lab.crp':3,'id':1}", "{'lab':null,'id':2}");
    assertThat(rows.warnings()).singleElement().asString().contains("left out: hiv (1 value).");
  }

  @Test
  void aRenamedColumnCountsTheValuesOfLivingRows() {
    for (int id = 0; id < 5; id++) {
      send("{'id':" + id + "}", insert(id == 0 ? "'age':null" : "'age':50"));
    }
    send("{'id':1}", DELETE);
    send("{'id':2}", insert("'years':50"));

    assertThat(rows.warnings()).singleElement().asString().contains("age (2 values)", "renamed");
  }

  @Test
  void aStrayKeyCountsUntilItIsDeleted() {
    send("{'id':1}", "{'x':1}");
    send("test", "{'hello':1}");
    assertThatThrownBy(this::table).hasMessageContainingAll("offset 1", "tombstone");

    send("test", null);
    send("test", null);
    assertThat(table()).containsExactly("{'x':1,'id':1}");
    assertThat(rows.mayHaveErased(Map.of("id", 1))).isFalse();

    send("1", null);
    assertThatThrownBy(this::table).hasMessageContaining("erased rows would stay");
    assertThat(rows.mayHaveErased(Map.of("id", 1))).isTrue();
  }

  @Test
  void aRowThatIsRewrittenAndErasedUnderAnotherKeyIsNoStray() {
    Map<String, String> rewrites =
        Map.of(
            "1",
            "{'x':2}",
            "{'tenant':1,'id':1}",
            "{'x':2}",
            "{'uuid':'f3'}",
            "{'op':'u','after':{'x':2}}");
    rewrites.forEach(
        (key, value) -> {
          rows = open(Rows.latest, 1);
          send("{'id':1}", insert("'x':1"));
          send(key, value);
          send(key, null);
          assertThatThrownBy(this::table).hasMessageContaining("erased rows would stay");
        });
  }

  @Test
  void plainJsonMayOmitFields() {
    send("{'id':1}", "{'x':1,'y':2}");
    send("{'id':2}", "{'x':1}");

    assertThat(table()).contains("{'x':1,'y':2,'id':1}");
  }

  @Test
  void decimalsOfAnyScaleAreNumbers() {
    String type = "io.debezium.data.VariableScaleDecimal";
    send(
        "{'id':1}",
        "{'schema':{'fields':[{'field':'crp','name':'"
            + type
            + "'}]},"
            + "'payload':{'crp':{'scale':1,'value':'BNI='}}}");
    assertThat(table()).containsExactly("{'crp':123.4,'id':1}");

    Schema decimal =
        SchemaBuilder.record(type).fields().requiredInt("scale").requiredBytes("value").endRecord();
    var stay =
        new GenericRecordBuilder(
            SchemaBuilder.record("Stay")
                .fields()
                .name("crp")
                .type()
                .optional()
                .type(decimal)
                .endRecord());
    assertThat(AvroRows.cells(stay.build())).containsOnlyKeys("crp");
    stay.set(
        "crp",
        new GenericRecordBuilder(decimal)
            .set("scale", 1)
            .set("value", ByteBuffer.wrap(new byte[] {-15}))
            .build());
    assertThat(AvroRows.cells(stay.build())).isEqualTo(Map.of("crp", -1.5));
  }

  @ParameterizedTest
  @EnumSource
  void aTruncationNeedsOnePartition(Rows mode) {
    rows = open(mode, 1);
    send("{'id':1}", insert("'x':1"));
    send(null, TRUNCATE);
    send("{'id':2}", insert("'x':2"));
    assertThat(table()).containsExactly("{'x':2,'id':2}");

    rows = open(mode, 3);
    send(null, TRUNCATE);
    assertThatThrownBy(this::table).hasMessageContainingAll("truncates", "new topic");
  }

  @ParameterizedTest
  @EnumSource
  void aDeletionNeedsAKey(Rows mode) {
    for (String deletion : new String[] {DELETE, null}) {
      rows = open(mode, 1);
      send(null, insert("'x':1"));
      send(null, deletion);
      assertThatThrownBy(this::table).hasMessageContaining("message.key.columns");
    }
  }

  @Test
  void aStrayRecordWithoutAKeyIsLeftOut() {
    send(null, "{'x':2}");
    assertThatThrownBy(this::table).hasMessageContaining("--rows all");

    send("{'id':1}", "{'x':1}");
    assertThat(table()).containsExactly("{'x':1,'id':1}");
    assertThat(rows.warnings())
        .singleElement()
        .asString()
        .contains("offset 0 of stays-0 has no key");
  }

  @Test
  void afterAnyChangesTheTableHasExactlyTheLivingRows() {
    String[] erasures = {null, DELETE, "{'_fivetran_deleted':true}", insert("'is_deleted':1")};
    Map<Integer, String> living = new HashMap<>();
    Random random = new Random(1);
    for (int step = 0; step < 500; step++) {
      int id = random.nextInt(20);
      if (random.nextInt(100) == 0) {
        send(null, TRUNCATE);
        living.clear();
      } else if (random.nextBoolean()) {
        send("{'id':" + id + "}", erasures[random.nextInt(erasures.length)]);
        living.remove(id);
        assertThat(rows.mayHaveErased(Map.of("id", id))).isTrue();
      } else {
        send("{'id':" + id + "}", insert("'x':" + step));
        living.put(id, "{'x':%d,'id':%d}".formatted(step, id));
      }
      assertThat(table()).containsExactlyInAnyOrderElementsOf(living.values());
    }
  }
}
