package io.coppice.schemas;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.RandomRecords;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;

/** A content digest covers its whole record: it changes with every field, at any depth. */
class ContentDigestTest {

  @Example
  void floatsCountAsTheirLittleEndianBytes() {
    for (int length : new int[] {0, 3, 16_384, 40_001}) {
      float[] values = new float[length];
      ByteBuffer bytes = ByteBuffer.allocate(4 * length).order(ByteOrder.LITTLE_ENDIAN);
      for (int i = 0; i < length; i++) {
        values[i] = 0.1f * i - 7;
        bytes.putFloat(4 * i, values[i]);
      }
      assertThat(ContentDigest.ofValues("Model", 1, values))
          .isEqualTo(ContentDigest.ofValues("Model", 1, bytes));
    }
  }

  @Property(tries = 50)
  void coversASubmissionExceptItsSignature(@ForAll long seed) {
    UpdateSubmitted record = RandomRecords.of(UpdateSubmitted.class, seed);
    assertCovers(record, Set.of("signature"), ContentDigest::of);
  }

  @Property(tries = 50)
  void coversAnAggregateExceptItsDigest(@ForAll long seed) {
    assertCovers(RandomRecords.of(AggregateShard.class, seed), Set.of("digest"), ContentDigest::of);
  }

  @Property(tries = 50)
  void coversAMaskExceptItsDigest(@ForAll long seed) {
    assertCovers(RandomRecords.of(MaskPublished.class, seed), Set.of("digest"), ContentDigest::of);
  }

  @Property(tries = 50)
  void coversACheckpointExceptItsDigest(@ForAll long seed) {
    assertCovers(
        RandomRecords.of(CheckpointShard.class, seed), Set.of("digest"), ContentDigest::of);
  }

  @Property(tries = 50)
  void coversAClosedRoundExceptItsDigest(@ForAll long seed) {
    assertCovers(
        RandomRecords.of(RoundClosed.class, seed),
        Set.of("digest"),
        closed -> ContentDigest.of("run", closed));
  }

  @Property(tries = 50)
  void coversTheEndOfARunExceptItsDigest(@ForAll long seed) {
    assertCovers(
        RandomRecords.of(RunFinished.class, seed), Set.of("digest"), ContentDigestTest::inLedger);
  }

  @Property(tries = 50)
  void coversAllOtherLedgerEvents(@ForAll long seed) {
    for (Class<? extends SpecificRecord> type :
        List.of(
            RunAccepted.class,
            AgentAccepted.class,
            RoundOpened.class,
            UpdateRejected.class,
            RunStopped.class,
            RunResumed.class,
            AgentExcluded.class)) {
      assertCovers(RandomRecords.of(type, seed), Set.of(), ContentDigestTest::inLedger);
    }
  }

  private static ByteBuffer inLedger(SpecificRecord event) {
    return ContentDigest.of(new LedgerEntry("run", event));
  }

  @Property(tries = 50)
  void coversADefinition(@ForAll long seed) {
    assertCovers(RandomRecords.of(TrainingRun.class, seed), Set.of(), ContentDigest::of);
  }

  /** The example of docs/log-format.md. The Python program there computed the digest. */
  @Example
  void hasTheLayoutThatIsWrittenDown() {
    CheckpointShard shard =
        new CheckpointShard(
            "demo",
            12,
            1,
            2,
            0,
            1,
            2,
            ByteBuffer.wrap(HexFormat.of().parseHex("0000803f000000bf")),
            List.of(),
            List.of(7L, 9L),
            ByteBuffer.allocate(0));
    assertThat(HexFormat.of().formatHex(ContentDigest.of(shard).array()))
        .isEqualTo("6ed82986895fa4d191aad35185802ee8bd5c3f1c200dd7186360fede18f06f9b");
  }

  /** The second example of docs/log-format.md, computed by the same program. */
  @Example
  void aClosedRoundCommitsToWhatIsWrittenDown() {
    ByteBuffer events =
        Stream.of(
                new RoundOpened(
                    1,
                    0,
                    false,
                    List.of("a", "b"),
                    Instant.ofEpochMilli(1000),
                    Instant.ofEpochMilli(11000),
                    List.of(),
                    null),
                new UpdateRejected(1, "b", filled(1), RejectReason.NON_FINITE, "NaN"))
            .map(event -> new LedgerEntry("demo", event))
            .reduce(ByteBuffer.allocate(0), ContentDigest::chained, (former, latter) -> latter);
    RoundClosed closed =
        new RoundClosed(
            1,
            0,
            false,
            CloseReason.DEADLINE,
            List.of(new Contributor("a", 20L, filled(5))),
            2,
            0,
            TensorEncoding.FLOAT32,
            Instant.ofEpochMilli(11500),
            filled(4),
            ByteBuffer.allocate(0),
            events,
            filled(6),
            ContentDigest.ofAll(List.of(filled(2), filled(3))),
            List.of(),
            0.0,
            0,
            ByteBuffer.allocate(0),
            null,
            null,
            0);
    assertThat(HexFormat.of().formatHex(ContentDigest.of("demo", closed).array()))
        .isEqualTo("0a2b81d6751d2addb468537ad3cf4d7d920cf443c6b82bbb74a7f5ced7b73ab9");
  }

  private static ByteBuffer filled(int value) {
    byte[] bytes = new byte[ContentDigest.BYTES];
    Arrays.fill(bytes, (byte) value);
    return ByteBuffer.wrap(bytes);
  }

  /** A separate program computed the digest by the rules in docs/log-format.md. */
  @Example
  void aMaskWithItsCostHasTheLayoutThatIsWrittenDown() {
    MeasuredCost cost =
        new MeasuredCost(
            new CostProfile(0.5, List.of(2e-6), 8e3), List.of(new StatedSpeed("a", 8e3)));
    assertThat(HexFormat.of().formatHex(ContentDigest.of(mask(cost)).array()))
        .isEqualTo("347bd75be6f763dbc2a98bea711adb344b143b3306ba9eab855330816b619241");
  }

  private static MaskPublished mask(MeasuredCost cost) {
    return MaskPublished.newBuilder()
        .setRunId("demo")
        .setVersion(2)
        .setEffectiveRound(26)
        .setOrigin(MaskOrigin.RECONFIGURATION)
        .setLayers(
            List.of(
                new LayerMask("fc1", List.of(2, 4), 3, ByteBuffer.wrap(new byte[] {(byte) 0x83}))))
        .setActiveParameters(5)
        .setDensity(0.375)
        .setDecision(new MaskDecisionFigures(0.3, 1.25, 1.5, List.of(1), List.of(2), "threshold"))
        .setCost(cost)
        .setDigest(ByteBuffer.allocate(0))
        .build();
  }

  @Example
  void coversTheRunOfAClosedRound() {
    RoundClosed closed = RandomRecords.of(RoundClosed.class, 1);
    assertThat(ContentDigest.of("run-1", closed)).isNotEqualTo(ContentDigest.of("run-2", closed));
  }

  @Example
  void readsBuffersWithoutMovingThem() {
    ByteBuffer buffer = ByteBuffer.wrap(new byte[] {9, 1, 2, 3, 9}, 1, 3);
    assertThat(ContentDigest.ofBytes(buffer))
        .isEqualTo(ContentDigest.ofBytes(ByteBuffer.wrap(new byte[] {1, 2, 3})));
    assertThat(buffer.remaining()).isEqualTo(3);
  }

  private static <T extends SpecificRecord> void assertCovers(
      T record, Set<String> uncovered, Function<T, ByteBuffer> digest) {
    ByteBuffer original = digest.apply(record);
    assertThat(digest.apply(record)).isEqualTo(original);
    for (T changed : withOneChange(record)) {
      String field = firstDifference(record, changed);
      if (uncovered.contains(field)) {
        assertThat(digest.apply(changed)).as(field).isEqualTo(original);
      } else {
        assertThat(digest.apply(changed)).as(field).isNotEqualTo(original);
      }
    }
  }

  /** Copies of a record, each with one change. */
  @SuppressWarnings("unchecked")
  private static <T extends SpecificRecord> List<T> withOneChange(T record) {
    return (List<T>) (List<?>) variants(record.getSchema(), record);
  }

  /** Values that differ from the given one in one place. */
  private static List<Object> variants(Schema schema, Object value) {
    List<Object> variants = new ArrayList<>();
    switch (schema.getType()) {
      case RECORD -> {
        SpecificRecord record = (SpecificRecord) value;
        for (Schema.Field field : schema.getFields()) {
          for (Object changed : variants(field.schema(), record.get(field.pos()))) {
            SpecificRecord copy = SpecificData.get().deepCopy(schema, record);
            copy.put(field.pos(), changed);
            variants.add(copy);
          }
        }
      }
      case ARRAY -> {
        List<?> list = (List<?>) value;
        for (int i = 0; i < list.size(); i++) {
          List<Object> without = new ArrayList<>(list);
          without.remove(i);
          variants.add(without);
          for (Object changed : variants(schema.getElementType(), list.get(i))) {
            List<Object> copy = new ArrayList<>(list);
            copy.set(i, changed);
            variants.add(copy);
          }
        }
      }
      case UNION -> {
        if (value == null) {
          Schema other = schema.getTypes().get(1);
          variants.add(
              switch (other.getType()) {
                case ARRAY -> List.of();
                case BYTES -> ByteBuffer.allocate(1);
                case DOUBLE -> 0.5;
                case INT -> 1;
                case LONG -> 1L;
                case STRING -> "";
                default -> RandomRecords.of(type(other), 1);
              });
        } else {
          variants.add(null);
          int branch = SpecificData.get().resolveUnion(schema, value);
          variants.addAll(variants(schema.getTypes().get(branch), value));
        }
      }
      case ENUM -> {
        for (Object constant : value.getClass().getEnumConstants()) {
          if (constant != value) {
            variants.add(constant);
          }
        }
      }
      case STRING -> {
        variants.add(value + "x");
        variants.add("x" + value);
      }
      case BYTES -> {
        byte[] bytes = bytes((ByteBuffer) value);
        variants.add(ByteBuffer.allocate(bytes.length + 1).put(bytes).rewind());
        if (bytes.length > 0) {
          bytes[bytes.length - 1] ^= 1;
          variants.add(ByteBuffer.wrap(bytes));
        }
      }
      case INT -> variants.add((Integer) value ^ 1);
      case LONG ->
          variants.add(value instanceof Instant time ? time.plusMillis(1) : (Long) value ^ 1);
      case DOUBLE ->
          variants.add(Double.longBitsToDouble(Double.doubleToLongBits((Double) value) ^ 1));
      case BOOLEAN -> variants.add(!(Boolean) value);
      default -> throw new AssertionError("There is no variant of " + schema);
    }
    return variants;
  }

  private static String firstDifference(SpecificRecord one, SpecificRecord other) {
    for (Schema.Field field : one.getSchema().getFields()) {
      Object a = one.get(field.pos());
      Object b = other.get(field.pos());
      if (a == null ? b != null : !a.equals(b)) {
        return field.name();
      }
    }
    throw new AssertionError("Nothing was changed.");
  }

  @SuppressWarnings("unchecked")
  private static Class<? extends SpecificRecord> type(Schema schema) {
    return (Class<? extends SpecificRecord>) SpecificData.get().getClass(schema);
  }

  private static byte[] bytes(ByteBuffer buffer) {
    byte[] bytes = new byte[buffer.remaining()];
    buffer.duplicate().get(bytes);
    return bytes;
  }
}
