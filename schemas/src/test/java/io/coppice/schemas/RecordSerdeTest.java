package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.coppice.testing.RandomRecords;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;

class RecordSerdeTest {

  private final InMemoryRegistry registry = new InMemoryRegistry();

  @Provide
  Arbitrary<Class<? extends SpecificRecord>> types() {
    return Arbitraries.of(Topic.values()).map(Topic::type);
  }

  @Property
  <T extends SpecificRecord> void readsBackEveryRecord(
      @ForAll("types") Class<T> type, @ForAll long seed) {
    RecordSerde<T> serde = new RecordSerde<>(registry, type);
    T record = RandomRecords.of(type, seed);
    byte[] bytes = serde.serialize("t", record);
    assertThat(serde.deserialize("t", bytes)).isEqualTo(record);
    assertThat(bytes[0]).isZero();
    assertThat(registry.schemaOf(ByteBuffer.wrap(bytes, 1, 4).getInt()).getFullName())
        .isEqualTo(type.getName());
  }

  @Property(tries = 300)
  @Tag("random")
  <T extends SpecificRecord> void damagedRecordsNeverCrash(
      @ForAll("types") Class<T> type,
      @ForAll long seed,
      @ForAll @IntRange(min = 1, max = 8) int mutations) {
    RecordSerde<T> serde = new RecordSerde<>(registry, type);
    byte[] bytes = serde.serialize("t", RandomRecords.of(type, seed));
    Random random = new Random(seed);
    for (int i = 0; i < mutations; i++) {
      // Leaves out the header: a damaged id concerns the registry, not the serde.
      bytes[5 + random.nextInt(bytes.length - 5)] = (byte) random.nextInt();
    }
    assertDecodesOrRefuses(serde, bytes);
  }

  @Property(tries = 1000)
  <T extends SpecificRecord> void rejectsCutRecords(
      @ForAll("types") Class<T> type, @ForAll long seed, @ForAll @IntRange(min = 1) int cut) {
    RecordSerde<T> serde = new RecordSerde<>(registry, type);
    byte[] bytes = serde.serialize("t", RandomRecords.of(type, seed));
    byte[] prefix = Arrays.copyOf(bytes, bytes.length - 1 - cut % (bytes.length - 1));
    assertThatThrownBy(() -> serde.deserialize("t", prefix))
        .isInstanceOf(SerializationException.class);
  }

  @Property(tries = 1000)
  <T extends SpecificRecord> void randomBytesNeverCrash(
      @ForAll("types") Class<T> type, @ForAll byte[] body) {
    RecordSerde<T> serde = new RecordSerde<>(registry, type);
    byte[] header = Arrays.copyOf(serde.serialize("t", RandomRecords.of(type, 1)), 5);
    byte[] bytes = ByteBuffer.allocate(5 + body.length).put(header).put(body).array();
    assertDecodesOrRefuses(serde, bytes);
  }

  /** A few bytes may claim gigabytes. Readers must not allocate them. */
  @Example
  void promisedLengthsAreNotBelieved() {
    RecordSerde<UpdateShard> shards = new RecordSerde<>(registry, UpdateShard.class);
    byte[] shard = shards.serialize("t", shard(ByteBuffer.allocate(0)));
    // The last field is bytes; its length 0 becomes 2^31 - 16 as a zigzag varint.
    byte[] hugeBytes = Arrays.copyOf(shard, shard.length + 4);
    putVarint(hugeBytes, shard.length - 1, Integer.MAX_VALUE - 15);
    assertIsRefusedCheaply(shards, hugeBytes);

    RecordSerde<UpdateSubmitted> submissions = new RecordSerde<>(registry, UpdateSubmitted.class);
    byte[] head =
        submissions.serialize(
            "t",
            new UpdateSubmitted(
                "",
                0,
                "",
                0,
                0L,
                0.0,
                0.0,
                0L,
                List.of(),
                null,
                ByteBuffer.allocate(0),
                null,
                null,
                ByteBuffer.allocate(0)));
    // The last seven bytes are the empty list of shards, and six empty or missing fields.
    byte[] hugeList = Arrays.copyOf(head, head.length + 2);
    putVarint(hugeList, head.length - 7, Integer.MAX_VALUE - 15);
    assertIsRefusedCheaply(submissions, hugeList);
  }

  @Example
  void anotherRecordsBytesAreRefused() {
    byte[] tick = new RecordSerde<>(registry, Tick.class).serialize("t", new Tick("r", 1));
    assertThatThrownBy(() -> new RecordSerde<>(registry, UpdateShard.class).deserialize("t", tick))
        .isInstanceOf(SerializationException.class)
        .hasMessage("a io.coppice.schemas.Tick where a io.coppice.schemas.UpdateShard is expected");
  }

  @Example
  void bytesInAnotherFormatAndUnknownIdsAreRefused() {
    RecordSerde<Tick> serde = new RecordSerde<>(registry, Tick.class);
    for (byte[] bytes : new byte[][] {{}, {0}, {0, 0, 0, 1}, {1, 0, 0, 0, 1, 2}}) {
      assertThatThrownBy(() -> serde.deserialize("t", bytes))
          .isInstanceOf(SerializationException.class)
          .hasMessageContaining("not in Confluent's wire format");
    }
    assertThatThrownBy(() -> serde.deserialize("t", new byte[] {0, 0, 0, 0, 99, 0, 0}))
        .isInstanceOf(SerializationException.class)
        .hasMessageContaining("schema id 99 is not in the registry");
  }

  /** Readers skip fields that they do not know. These would take hours. */
  @Example
  void recordsWithEndlessSchemasAreRefused() {
    String nested = "{'type': 'record', 'name': 'R0', 'fields': [{'name': 'a', 'type': 'int'}]}";
    for (int i = 1; i <= 40; i++) {
      nested =
          ("{'type': 'record', 'name': 'R%d', 'fields': "
                  + "[{'name': 'a', 'type': %s}, {'name': 'b', 'type': 'R%d'}]}")
              .formatted(i, nested, i - 1);
    }
    for (String field : List.of(nested, "{'type': 'array', 'items': 'null'}")) {
      String schema =
          ("{'type': 'record', 'name': 'io.coppice.schemas.Tick', 'fields': "
                  + "[{'name': 'more', 'type': %s}]}")
              .formatted(field);
      int id = registry.idOf("t-value", new Schema.Parser().parse(schema.replace('\'', '"')));
      byte[] bytes = ByteBuffer.allocate(50).put((byte) 0).putInt(id).array();
      assertThatThrownBy(() -> new RecordSerde<>(registry, Tick.class).deserialize("t", bytes))
          .isInstanceOf(SerializationException.class)
          .hasMessageStartingWith("unreadable, because its schema has ");
    }
  }

  @Example
  void bytesLeftOverAreRefused() {
    RecordSerde<Tick> serde = new RecordSerde<>(registry, Tick.class);
    byte[] bytes = serde.serialize("t", new Tick("r", 1));
    assertThatThrownBy(() -> serde.deserialize("t", Arrays.copyOf(bytes, bytes.length + 1)))
        .isInstanceOf(SerializationException.class)
        .hasMessageContaining("left over");
  }

  @Example
  void nullStaysNull() {
    RecordSerde<Tick> serde = new RecordSerde<>(registry, Tick.class);
    assertThat(serde.serialize("t", null)).isNull();
    assertThat(serde.deserialize("t", null)).isNull();
  }

  @Example
  void aRecordWithoutARequiredFieldIsRefused() {
    RecordSerde<Tick> serde = new RecordSerde<>(registry, Tick.class);
    assertThatThrownBy(() -> serde.serialize("ticks", new Tick(null, 1)))
        .isInstanceOf(SerializationException.class)
        .hasMessageContaining("A record for ticks has no value for a required field");
  }

  private static <T extends SpecificRecord> void assertDecodesOrRefuses(
      RecordSerde<T> serde, byte[] bytes) {
    try {
      assertThat(serde.deserialize("t", bytes)).isNotNull();
    } catch (SerializationException refused) {
      assertThat(refused.getMessage()).isNotBlank();
    }
  }

  private static void assertIsRefusedCheaply(RecordSerde<?> serde, byte[] bytes) {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();
    assertThatThrownBy(() -> serde.deserialize("t", bytes))
        .isInstanceOf(SerializationException.class);
    assertThat(threads.getCurrentThreadAllocatedBytes() - before)
        .isLessThan(2L * Topic.MAX_RECORD_BYTES);
  }

  private static UpdateShard shard(ByteBuffer values) {
    return new UpdateShard(
        "r",
        0,
        "a",
        digest(),
        0,
        ShardKind.DELTA,
        0,
        1,
        0,
        1L,
        TensorEncoding.FLOAT32,
        0,
        values,
        null);
  }

  private static ByteBuffer digest() {
    return ByteBuffer.allocate(ContentDigest.BYTES);
  }

  /** Writes a number in Avro's zigzag coding, which takes five bytes here. */
  private static void putVarint(byte[] bytes, int at, int value) {
    long zigzag = 2L * value;
    for (int i = at; i < bytes.length; i++) {
      boolean last = i == bytes.length - 1 || zigzag < 0x80;
      bytes[i] = (byte) (last ? zigzag : zigzag & 0x7f | 0x80);
      zigzag >>>= 7;
      if (last) {
        return;
      }
    }
  }
}
