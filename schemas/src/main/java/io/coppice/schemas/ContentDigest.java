package io.coppice.schemas;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificRecord;

/**
 * SHA-256 of a record's content. It does not depend on Avro's encoding, so it survives schema
 * changes.
 */
/*
 *  The digest covers the fields in the order of the schema: integers big-endian, doubles by their
 *  bits, strings and bytes after their length, lists after their count. docs/log-format.md has the
 *  rules and examples.
 *
 *  A new field needs a default. A field with its default value is left out, so older records keep
 *  their digests. Any other value comes after the number -1, which is never a length, and the
 *  field's name.
 */
public final class ContentDigest {

  /** The length of every digest. */
  public static final int BYTES = 32;

  /** Fields that are computed from the digest. */
  private static final Set<String> NEVER =
      Set.of(
          "AggregateShard.digest",
          "CheckpointShard.digest",
          "MaskPublished.digest",
          "RoundClosed.digest",
          "RunFinished.digest",
          "UpdateSubmitted.signature");

  private record CoveredField(int position, BiConsumer<ContentDigest, Object> writer) {}

  /** Looking up the rules above for every value would take longer than hashing it. */
  private static final Map<Class<?>, List<CoveredField>> COVERED = new ConcurrentHashMap<>();

  private final MessageDigest sha256 = newSha256();
  private final ByteBuffer number = ByteBuffer.allocate(Long.BYTES);

  private ContentDigest(String name) {
    value("coppice." + name);
  }

  private ContentDigest(SpecificRecord record) {
    this(record.getSchema().getName());
  }

  /**
   * Returns the digest of a record that contains its run id. It omits the field that is computed
   * from it: the record's own digest or signature.
   */
  public static ByteBuffer of(SpecificRecord record) {
    return new ContentDigest(record).fields(record).finish();
  }

  /**
   * Returns the digest of a ledger event. It covers the run id, so that the event is valid in no
   * other run.
   */
  public static ByteBuffer of(String runId, SpecificRecord event) {
    return new ContentDigest(event).value(runId).fields(event).finish();
  }

  /** Returns the digest of the entry's event, as {@link #of(String, SpecificRecord)} does. */
  public static ByteBuffer of(LedgerEntry entry) {
    return of(entry.getRunId(), (SpecificRecord) entry.getEvent());
  }

  /**
   * Adds an entry to a chained digest: SHA-256 of the chain so far and the entry's digest.
   *
   * @param chain empty before the first entry
   */
  public static ByteBuffer chained(ByteBuffer chain, LedgerEntry entry) {
    return ofAll(List.of(chain, of(entry)));
  }

  /**
   * Returns the digest of values that are not a record, written like the fields of one.
   *
   * @param name separates this kind of digest from all others
   * @param values null, Boolean, Integer, Long, Double, Instant, String, ByteBuffer, enums, Avro
   *     records, or collections of these. A float array counts as its little-endian bytes
   * @throws IllegalArgumentException for any other type
   */
  public static ByteBuffer ofValues(String name, Object... values) {
    ContentDigest digest = new ContentDigest(name);
    for (Object value : values) {
      digest.value(value);
    }
    return digest.finish();
  }

  /** Returns the plain SHA-256 of a buffer's remaining bytes, without moving its position. */
  public static ByteBuffer ofBytes(ByteBuffer bytes) {
    return ofAll(List.of(bytes));
  }

  /** SHA-256 of several concatenated byte strings, such as the digests of a round's aggregates. */
  public static ByteBuffer ofAll(Iterable<ByteBuffer> strings) {
    MessageDigest digest = newSha256();
    strings.forEach(bytes -> digest.update(bytes.duplicate()));
    return ByteBuffer.wrap(digest.digest());
  }

  private ContentDigest fields(SpecificRecord record) {
    for (CoveredField field :
        COVERED.computeIfAbsent(record.getClass(), _ -> coveredFields(record.getSchema()))) {
      field.writer().accept(this, record.get(field.position()));
    }
    return this;
  }

  private static List<CoveredField> coveredFields(Schema schema) {
    return schema.getFields().stream()
        .filter(field -> !NEVER.contains(schema.getName() + "." + field.name()))
        .map(field -> new CoveredField(field.pos(), writer(field)))
        .toList();
  }

  private static BiConsumer<ContentDigest, Object> writer(Schema.Field field) {
    if (!field.hasDefaultValue()) {
      return ContentDigest::value;
    }
    Object unset = SpecificData.get().getDefaultValue(field);
    return (digest, value) -> {
      if (!Objects.equals(value, unset)) {
        digest.integer(-1).value(field.name()).value(value);
      }
    };
  }

  private ContentDigest value(Object value) {
    switch (value) {
      case null -> integer(-1);
      case Boolean flag -> integer(flag ? 1 : 0);
      case Integer small -> integer(small);
      case Long large -> integer(large);
      case Instant time -> integer(time.toEpochMilli());
      case Double real -> integer(Double.doubleToLongBits(real));
      case Enum<?> constant -> value(constant.name());
      case String text -> value(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
      case ByteBuffer bytes -> {
        integer(bytes.remaining());
        sha256.update(bytes.duplicate());
      }
      case float[] floats -> floats(floats);
      case Collection<?> list -> {
        integer(list.size());
        list.forEach(this::value);
      }
      case SpecificRecord record -> fields(record);
      default -> throw new IllegalArgumentException("no digest of a " + value.getClass());
    }
    return this;
  }

  /** Hashes in blocks, because a copy of a whole model would take too much memory. */
  private void floats(float[] values) {
    integer((long) values.length * Float.BYTES);
    byte[] bytes = new byte[1 << 16];
    FloatBuffer block = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).asFloatBuffer();
    for (int from = 0; from < values.length; from += block.capacity()) {
      int count = Math.min(block.capacity(), values.length - from);
      block.put(0, values, from, count);
      sha256.update(bytes, 0, count * Float.BYTES);
    }
  }

  private ContentDigest integer(long value) {
    sha256.update(number.putLong(0, value).array());
    return this;
  }

  private ByteBuffer finish() {
    return ByteBuffer.wrap(sha256.digest());
  }

  /** Returns a new SHA-256 hasher, for input that comes in pieces. It is not thread-safe. */
  public static MessageDigest newSha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform has SHA-256", e);
    }
  }
}
