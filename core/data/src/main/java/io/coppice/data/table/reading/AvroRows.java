package io.coppice.data.table.reading;

import io.coppice.common.Buffers;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.HeapGuard;
import io.coppice.data.DataFiles;
import io.coppice.data.table.TableBuilder;
import java.io.EOFException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Conversion;
import org.apache.avro.Conversions;
import org.apache.avro.Schema;
import org.apache.avro.SystemLimitException;
import org.apache.avro.data.TimeConversions;
import org.apache.avro.file.DataFileReader;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericFixed;
import org.apache.avro.generic.GenericRecord;

/** Avro records as rows of a table. */
public final class AvroRows {

  /** Converts Avro's logical types, such as decimals and dates. */
  private static final GenericData TYPES = new GenericData();

  static {
    Stream.of(
            new Conversions.DecimalConversion(),
            new Conversions.BigDecimalConversion(),
            new Conversions.UUIDConversion(),
            new TimeConversions.DateConversion(),
            new TimeConversions.TimeMillisConversion(),
            new TimeConversions.TimeMicrosConversion(),
            new TimeConversions.TimestampMillisConversion(),
            new TimeConversions.TimestampMicrosConversion(),
            new TimeConversions.TimestampNanosConversion(),
            new TimeConversions.LocalTimestampMillisConversion(),
            new TimeConversions.LocalTimestampMicrosConversion(),
            new TimeConversions.LocalTimestampNanosConversion())
        .forEach(TYPES::addLogicalTypeConversion);
  }

  /** A cell is copied from its block into bytes, and from there into a text. */
  private static final double BLOCK_COPIES = 3;

  private static final double BYTES_PER_ROW = 150;

  private AvroRows() {}

  /** The columns of a container file, in the order of their first occurrence. */
  static Set<String> columns(Path file, Runnable onTombstone) {
    Set<String> columns = new LinkedHashSet<>();
    open(file, records -> checkBlocks(file, records));
    forEach(
        file,
        onTombstone,
        row -> {
          columns.addAll(row.keySet());
          TableLimits.checkWidth(file, columns.size());
          if (row.values().stream().mapToLong(c -> c instanceof String s ? s.length() : 0).sum()
              > TableLimits.MAX_ROW_CHARS) {
            throw new DataFormatException("%s has a row of %s.", file, TableLimits.TOO_LONG);
          }
        });
    return columns;
  }

  /** Refuses blocks that are too large, before their records are built. */
  private static void checkBlocks(Path file, DataFileReader<Object> records) throws IOException {
    double rows = 0;
    long total = 0;
    while (records.hasNext()) {
      double count = Math.abs((double) records.getBlockCount());
      int bytes = records.nextBlock().remaining();
      rows += count;
      total += bytes;
      DataFiles.checkUnpacked(file, total);
      if (bytes / count > TableLimits.MAX_ROW_CHARS) {
        throw new DataFormatException("%s has a row of %s.", file, TableLimits.TOO_LONG);
      }
      DataFiles.checkRoom(file.toString(), BLOCK_COPIES * bytes + BYTES_PER_ROW * rows);
    }
  }

  /** Adds the records of a container file to a table. */
  static void read(Path file, List<String> columns, TableBuilder table) {
    table.begin(file, file + ": row ", columns);
    long[] number = {0};
    forEach(
        file,
        () -> {},
        row -> {
          number[0]++;
          IntFunction<Object> cells = c -> row.get(columns.get(c));
          if (!table.skipsDeleted(cells)) {
            table.addRow(number[0], cells);
          }
        });
    table.end();
  }

  private static void forEach(
      Path file, Runnable onTombstone, Consumer<Map<String, Object>> action) {
    open(
        file,
        records -> {
          for (Object found : records) {
            HeapGuard.check(file.toString(), 0);
            if (found instanceof GenericRecord row) {
              action.accept(cells(row));
            } else if (found == null) {
              onTombstone.run();
            } else {
              throw new DataFormatException("%s is not a table: it must hold Avro records.", file);
            }
          }
          if (records.previousSync() < Files.size(file)) { // Avro ignores a truncated block
            throw new EOFException();
          }
        });
  }

  private interface Reading {
    void from(DataFileReader<Object> records) throws IOException;
  }

  private static void open(Path file, Reading reading) {
    try (DataFileReader<Object> records =
        new DataFileReader<>(file.toFile(), new GenericDatumReader<>())) {
      reading.from(records);
    } catch (SystemLimitException e) {
      throw new DataFormatException(
          e,
          "%s has a block or list that unpacks to more than the limit of %,d MB.",
          file,
          SystemLimitException.MAX_DECOMPRESS_LENGTH / 1_000_000);
    } catch (EOFException | FileNotFoundException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    } catch (IOException | AvroRuntimeException | NoClassDefFoundError e) {
      throw new DataFormatException(
          e,
          "%s is damaged, or uses an Avro codec other than deflate, snappy, zstandard or bzip2.",
          file);
    }
  }

  /**
   * The cells of a record by column. Nested fields are called {@code user.age}. A cell is a Number,
   * a Boolean, a String, or null if the value is missing. Dates and times are in ISO 8601.
   */
  public static Map<String, Object> cells(GenericRecord row) {
    Map<String, Object> cells = new LinkedHashMap<>();
    for (Schema.Field field : row.getSchema().getFields()) {
      add(cells, field.name(), field.schema(), row.get(field.pos()), List.of());
    }
    return cells;
  }

  /**
   * Flattens a value into the cells of a row.
   *
   * @param missing the schemas of the enclosing null records, so that a recursive schema does not
   *     expand forever
   */
  private static void add(
      Map<String, Object> cells, String name, Schema type, Object value, List<Schema> missing) {
    if (type.isUnion()) {
      // A missing record still has its columns.
      type.getTypes().stream()
          .filter(option -> value == null ? !option.isNullable() : option == branch(type, value))
          .forEach(option -> add(cells, name, option, value, missing));
    } else if (type.getFullName().equals(ConnectEnvelope.VARIABLE_DECIMAL)) {
      cells.put(name, value == null ? null : cell(decimal((GenericRecord) value)));
    } else if (type.getType() == Schema.Type.RECORD) {
      List<Schema> around =
          value == null ? Stream.concat(missing.stream(), Stream.of(type)).toList() : missing;
      for (Schema.Field field :
          missing.contains(type) ? List.<Schema.Field>of() : type.getFields()) {
        Object inner = value == null ? null : ((GenericRecord) value).get(field.pos());
        add(cells, name + "." + field.name(), field.schema(), inner, around);
      }
    } else if (value instanceof Map<?, ?> map) {
      map.forEach((key, item) -> add(cells, name + "." + key, type.getValueType(), item, missing));
    } else if (type.getType() != Schema.Type.MAP) {
      cells.put(name, cell(converted(type, value)));
    }
  }

  private static BigDecimal decimal(GenericRecord parts) {
    return new BigDecimal(
        new BigInteger(Buffers.toArray((ByteBuffer) parts.get("value"))),
        (Integer) parts.get("scale"));
  }

  private static Schema branch(Schema union, Object value) {
    return union.getTypes().get(TYPES.resolveUnion(union, value));
  }

  /** Converts a value to its logical type, unless a deserializer has done so already. */
  private static Object converted(Schema type, Object value) {
    if (value instanceof Number number && type.getProp("connect.name") instanceof String name) {
      Optional<String> time = ConnectEnvelope.time(name, number.longValue());
      if (time.isPresent()) {
        return time.get();
      }
    }
    Conversion<?> conversion = TYPES.getConversionFor(type.getLogicalType());
    return conversion == null || value == null || conversion.getConvertedType().isInstance(value)
        ? value
        : Conversions.convertToLogicalType(value, type, type.getLogicalType(), conversion);
  }

  /** A single Avro value, as {@link #cells} has it. */
  public static Object cell(Object value) {
    return switch (value) {
      case null -> null;
      // A double would turn two long identifiers into one.
      case BigDecimal id when id.scale() == 0 && id.precision() > 15 -> id.toBigInteger();
      case BigDecimal number -> number.doubleValue();
      case Number _, Boolean _ -> value;
      case ByteBuffer buffer -> text(Buffers.toArray(buffer));
      case GenericFixed fixed -> text(fixed.bytes());
      default -> value.toString();
    };
  }

  /** Bytes as text in UTF-8, or else in hexadecimal, so that binary identifiers stay apart. */
  public static String text(byte[] bytes) {
    String text = new String(bytes, StandardCharsets.UTF_8);
    return text.chars().anyMatch(c -> c == '\uFFFD' || c < '\t')
        ? "0x" + HexFormat.of().formatHex(bytes)
        : text;
  }
}
