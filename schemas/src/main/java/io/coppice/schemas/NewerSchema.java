package io.coppice.schemas;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.IndexedRecord;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;

/**
 * Finds what a record uses of the additions that its schema has over an older one. Avro would drop
 * such a field silently, and the record would then look changed. Thread-safe.
 */
public final class NewerSchema {

  /**
   * Something that the older schema lacks.
   *
   * @param field its path, such as {@code training.batchSize}
   * @param value an added enum symbol, or the name of an added kind of record; empty if the field
   *     itself was added
   */
  public record Addition(String field, Optional<String> value) {

    @Override
    public String toString() {
      return field + value.map(name -> " " + name).orElse("");
    }
  }

  /** Lists the additions that a value uses. */
  private interface Search extends Function<Object, Stream<Addition>> {}

  private static final Set<String> TOPIC_RECORDS =
      Stream.of(Topic.values()).map(topic -> topic.type().getName()).collect(Collectors.toSet());

  private final GenericData data = new GenericData().setFastReaderEnabled(false);
  private final Schema written;
  private final Optional<Search> search;

  /**
   * Compares two schemas.
   *
   * @param written must have passed {@link WrittenSchema#check}
   * @param known the schema of the reader
   */
  public NewerSchema(Schema written, Schema known) {
    this.written = written;
    this.search = LogFormat.isOlder(written) ? Optional.empty() : search(written, known, "");
  }

  /**
   * The additions that a record uses. An added field with its default value counts as unused,
   * because that means the earlier behaviour.
   *
   * @param record starts with Avro's binary encoding of a record
   * @throws IOException if it does not; Avro may also throw a RuntimeException
   */
  public List<Addition> usedBy(ByteBuffer record) throws IOException {
    if (search.isEmpty()) {
      return List.of();
    }
    BinaryDecoder decoder =
        DecoderFactory.get()
            .binaryDecoder(
                record.array(), record.arrayOffset() + record.position(), record.remaining(), null);
    Object value = new GenericDatumReader<>(written, written, data).read(null, decoder);
    return search.get().apply(value).distinct().toList();
  }

  /**
   * Like {@link #usedBy}, for a reader.
   *
   * @throws NewerRecordException if the record uses an addition
   */
  public void checkUnused(ByteBuffer record) throws IOException {
    List<Addition> used = usedBy(record);
    if (!used.isEmpty()) {
      throw new NewerRecordException(used);
    }
  }

  /**
   * Empty if no value can use an addition. Schemas only grow, so one that lacks a known part is not
   * newer, but older or damaged.
   */
  private Optional<Search> search(Schema newer, Schema known, String path) {
    if (newer.getType() != known.getType()) {
      return Optional.empty();
    }
    return switch (newer.getType()) {
      case RECORD -> fields(newer, known, path);
      case UNION -> branches(newer, known, path);
      case ARRAY ->
          search(newer.getElementType(), known.getElementType(), path)
              .map(each -> list -> ((Collection<?>) list).stream().flatMap(each));
      case ENUM ->
          extendsList(newer.getEnumSymbols(), known.getEnumSymbols())
              ? Optional.of(
                  symbol ->
                      known.hasEnumSymbol(symbol.toString())
                          ? Stream.empty()
                          : Stream.of(new Addition(path, Optional.of(symbol.toString()))))
              : Optional.empty();
      default -> Optional.empty();
    };
  }

  private Optional<Search> fields(Schema newer, Schema known, String path) {
    if (known.getFields().stream().anyMatch(field -> newer.getField(field.name()) == null)) {
      return Optional.empty();
    }
    List<Search> all = new ArrayList<>();
    for (Schema.Field field : newer.getFields()) {
      // Paths start at the record of the log, also if a bundle's entry contains it.
      boolean startsPath = path.isEmpty() || TOPIC_RECORDS.contains(newer.getFullName());
      String inner = startsPath ? field.name() : path + "." + field.name();
      Schema.Field same = known.getField(field.name());
      Optional<Search> found =
          same == null
              ? Optional.of(added(field, inner))
              : search(field.schema(), same.schema(), inner);
      found.ifPresent(one -> all.add(value -> one.apply(((IndexedRecord) value).get(field.pos()))));
    }
    return any(all);
  }

  private Search added(Schema.Field field, String path) {
    return value ->
        field.hasDefaultValue() && Objects.equals(value, data.getDefaultValue(field))
            ? Stream.empty()
            : Stream.of(new Addition(path, Optional.empty()));
  }

  private Optional<Search> branches(Schema newer, Schema known, String path) {
    if (known.getTypes().stream().anyMatch(one -> newer.getIndexNamed(one.getFullName()) == null)) {
      return Optional.empty();
    }
    List<Search> all = new ArrayList<>();
    for (Schema branch : newer.getTypes()) {
      Integer same = known.getIndexNamed(branch.getFullName());
      int index = newer.getIndexNamed(branch.getFullName());
      Optional<Search> found =
          same == null
              ? Optional.of(_ -> Stream.of(new Addition(path, Optional.of(branch.getName()))))
              : search(branch, known.getTypes().get(same), path);
      found.ifPresent(
          one ->
              all.add(
                  value ->
                      data.resolveUnion(newer, value) == index
                          ? one.apply(value)
                          : Stream.empty()));
    }
    return any(all);
  }

  private static boolean extendsList(List<String> newer, List<String> known) {
    return newer.size() > known.size() && newer.containsAll(known);
  }

  private static Optional<Search> any(List<Search> all) {
    return all.isEmpty()
        ? Optional.empty()
        : Optional.of(value -> all.stream().flatMap(one -> one.apply(value)));
  }
}
