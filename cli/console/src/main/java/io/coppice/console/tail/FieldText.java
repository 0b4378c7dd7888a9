package io.coppice.console.tail;

import static io.coppice.common.Figures.bytes;
import static io.coppice.common.Figures.count;

import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.planner.SettingsText;
import io.coppice.protocol.ledger.ShardValues;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import org.apache.avro.Schema;
import org.apache.avro.generic.IndexedRecord;

/** The fields of any record as one short line. */
final class FieldText {

  /**
   * Byte strings up to this length, such as digests and signatures, are shown by their first
   * digits.
   */
  private static final int SHORT_BYTES = 64;

  /** Number of hexadecimal digits of a digest to show. */
  private static final int SHOWN_DIGITS = 8;

  /** Number of list elements to show. */
  private static final int SHOWN_ELEMENTS = 16;

  private FieldText() {}

  /** The name of a record; for a ledger or metric entry, the name of its event. */
  static String name(IndexedRecord record) {
    return event(record).getSchema().getName();
  }

  /** All fields with content, by their names. */
  static String of(IndexedRecord record) {
    if (record instanceof TrainingRun run) {
      return String.join("; ", SettingsText.description(run).values());
    }
    String fields = named(event(record));
    return fields.isEmpty() ? "without content" : fields;
  }

  /** The event of an entry. The entry itself only adds the run, which the key also has. */
  private static IndexedRecord event(IndexedRecord record) {
    return field(record, "event") instanceof IndexedRecord event ? event : record;
  }

  /** The value of a field; null if the record has no such field. */
  static Object field(IndexedRecord record, String name) {
    Schema.Field field = record.getSchema().getField(name);
    return field == null ? null : record.get(field.pos());
  }

  private static String named(IndexedRecord record) {
    return record.getSchema().getFields().stream()
        .filter(field -> !field.name().equals("runId"))
        .filter(field -> saysSomething(record.get(field.pos())))
        .map(field -> words(field.name()) + value(record, field))
        .collect(Collectors.joining(", "));
  }

  /** A name such as {@code maskVersion} as words. */
  private static String words(String name) {
    return name.replaceAll("([A-Z])", " $1").toLowerCase(Locale.ROOT);
  }

  private static boolean saysSomething(Object value) {
    return switch (value) {
      case null -> false;
      case Collection<?> list -> !list.isEmpty();
      case ByteBuffer bytes -> bytes.hasRemaining();
      case CharSequence text -> !text.isEmpty();
      case Boolean flag -> flag;
      default -> true;
    };
  }

  /** A field's name and value; a flag has only a name. */
  private static String value(IndexedRecord record, Schema.Field field) {
    Object value = record.get(field.pos());
    if (value instanceof ByteBuffer bytes) {
      return switch (field.name()) {
        case "values" -> " " + tensor(record, bytes);
        case "publicKey" -> " " + key(bytes);
        default -> " " + digest(bytes);
      };
    }
    return value instanceof Boolean ? "" : " " + value(value);
  }

  private static String value(Object value) {
    return switch (value) {
      case IndexedRecord record -> "{" + named(record) + "}";
      case Collection<?> list ->
          "[" + Figures.list(list.stream().map(FieldText::value).toList(), SHOWN_ELEMENTS) + "]";
      case ByteBuffer bytes -> digest(bytes);
      case Integer number -> count(number);
      case Long number -> count(number);
      case Double number -> number(number);
      case null -> "null";
      default -> PlainText.line(value.toString());
    };
  }

  /** A summary of a tensor. */
  static String tensor(IndexedRecord record, ByteBuffer values) {
    if (record instanceof UpdateShard shard
        && ShardValues.isBlinded(shard.getEncoding())
        && !ShardValues.isExact(shard)) {
      return "blinded";
    }
    Optional<TensorFigures> figures = TensorFigures.of(record, values);
    if (figures.isEmpty()) {
      return bytes(values.remaining()) + " that do not fit its values";
    }
    TensorFigures f = figures.get();
    return f.count() == 0
        ? "no values"
        : String.format(
            Locale.ROOT,
            "min %s, max %s, norm %s, %s non-zero",
            number(f.min()),
            number(f.max()),
            number(f.norm()),
            count(f.nonZero()));
  }

  /** The first digits of a digest or a signature. For longer bytes, only their length. */
  static String digest(ByteBuffer bytes) {
    if (!bytes.hasRemaining()) {
      return "none";
    }
    if (bytes.remaining() > SHORT_BYTES) {
      return bytes(bytes.remaining());
    }
    String hex = Digests.hex(bytes);
    return hex.substring(0, Math.min(hex.length(), SHOWN_DIGITS));
  }

  /** A public key by its SHA-256, since all keys of one kind begin with the same bytes. */
  private static String key(ByteBuffer key) {
    return digest(ContentDigest.ofBytes(key));
  }

  /** A number with four significant digits, without trailing zeros. */
  static String number(double number) {
    if (!Double.isFinite(number)) {
      return String.valueOf(number);
    }
    if (number == Math.rint(number) && Math.abs(number) < 1e9) {
      return count((long) number);
    }
    double magnitude = Math.abs(number);
    if (magnitude < 1e-4 || magnitude >= 1e9) {
      return String.format(Locale.ROOT, "%.3e", number);
    }
    int decimals = Math.max(0, 3 - (int) Math.floor(Math.log10(magnitude)));
    String text = String.format(Locale.ROOT, "%,." + decimals + "f", number);
    return decimals == 0 ? text : text.replaceFirst("\\.?0+$", "");
  }
}
