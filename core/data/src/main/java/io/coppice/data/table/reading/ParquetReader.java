package io.coppice.data.table.reading;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.hardwood.InputFile;
import dev.hardwood.metadata.LogicalType;
import dev.hardwood.metadata.PhysicalType;
import dev.hardwood.reader.ParquetFileReader;
import dev.hardwood.reader.RowReader;
import dev.hardwood.row.PqList;
import dev.hardwood.row.PqStruct;
import dev.hardwood.schema.SchemaNode;
import dev.hardwood.schema.SchemaNode.PrimitiveNode;
import io.coppice.common.Failures;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.image.ImageFile;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableOptions;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Reads Parquet, also as the Hugging Face hub serves it: with a column of images, and with the
 * names of the classes beside the schema.
 */
final class ParquetReader {

  private static final String HUB = "huggingface";

  /** The field that holds the encoded image in Hugging Face's image structs. */
  private static final String BYTES = "bytes";

  /**
   * Silenced, or the library would log the CPU's features. The field keeps the logger and its level
   * alive.
   */
  private static final Logger LIBRARY = Logger.getLogger("dev.hardwood");

  static {
    LIBRARY.setLevel(Level.WARNING);
  }

  /**
   * A column of the file, which may become several of the table.
   *
   * @param position the column's index in the file; -1 for a list or group that is ignored
   * @param names the names of the table columns that it becomes
   * @param classes the class names, if its values are class indices; otherwise empty
   */
  private record Source(SchemaNode node, int position, List<String> names, List<String> classes) {

    /**
     * Adds the cells of a row.
     *
     * @throws DataFormatException if there are more or fewer than in other rows
     */
    void addTo(List<Object> row, RowReader rows, String place) {
      int before = row.size();
      Object value = position < 0 ? null : rows.getValue(position);
      if (value == null) {
        row.addAll(Collections.nCopies(names.size(), null));
      } else {
        ParquetReader.addTo(row, isUnsigned() ? unsigned(value) : value);
      }
      int count = row.size() - before;
      if (count != names.size()) {
        throw new DataFormatException(
            "%s: %s has %d values, but earlier rows have %d; if no run needs it, add 'ignore: [%s]' to %s.",
            place, node.name(), count, names.size(), node.name(), TableOptions.FILE);
      }
      if (value instanceof Number number
          && number.longValue() >= 0
          && number.longValue() < classes.size()) {
        row.set(before, classes.get(number.intValue()));
      }
    }

    private boolean isUnsigned() {
      return node instanceof PrimitiveNode primitive
          && primitive.logicalType() instanceof LogicalType.IntType type
          && !type.isSigned();
    }

    private static Object unsigned(Object value) {
      return switch (value) {
        case Integer number -> Integer.toUnsignedLong(number);
        case Long number when number < 0 -> Long.toUnsignedString(number);
        default -> value;
      };
    }
  }

  /**
   * Stops an endless loop in the Parquet library. If a page claims more bytes than its column has,
   * the library keeps reading 0 bytes. Its thread cannot be interrupted, so this wrapper fails the
   * read.
   */
  private record Guarded(InputFile file, AtomicInteger emptyReads) implements InputFile {
    private static final int MAX_EMPTY_READS = 100_000;

    @Override
    public ByteBuffer readRange(long offset, int length) throws IOException {
      if (length == 0 && emptyReads.incrementAndGet() > MAX_EMPTY_READS) {
        throw new EOFException();
      }
      return file.readRange(offset, length);
    }

    @Override
    public void open() throws IOException {
      file.open();
    }

    @Override
    public long length() throws IOException {
      return file.length();
    }

    @Override
    public String name() {
      return file.name();
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }

  private ParquetReader() {}

  /**
   * Adds the rows of a file to a table.
   *
   * @throws DataFormatException naming file, row and column of what is wrong
   */
  static void read(Path file, Table table) {
    try (ParquetFileReader reader =
            ParquetFileReader.open(new Guarded(InputFile.of(file), new AtomicInteger()));
        RowReader rows = reader.rowReader()) {
      long claimed = reader.getFileMetaData().numRows();
      List<SchemaNode> nodes = reader.getFileSchema().getRootNode().children();
      DataFiles.checkSize(
          file.toString(), (double) Float.BYTES * Math.max(1, nodes.size()) * claimed);
      Map<String, Object> samples =
          samples(reader, nodes.stream().filter(ParquetReader::mayHoldSeveral).toList());
      Optional<String> image =
          nodes.stream()
              .map(SchemaNode::name)
              .filter(name -> isImage(samples.get(name)))
              .findFirst();
      List<Source> sources = new ArrayList<>();
      for (int i = 0; i < nodes.size(); i++) {
        String name = nodes.get(i).name();
        boolean isIgnored =
            table.options().ignore().contains(name) && !(nodes.get(i) instanceof PrimitiveNode);
        if (!image.equals(Optional.of(name))) {
          Object sample = isIgnored ? null : samples.get(name);
          sources.add(source(nodes.get(i), isIgnored ? -1 : i, sample, reader, table));
        }
      }
      if (read(file, rows, claimed, image, sources, table) != claimed || rows.hasNext()) {
        throw new DataFormatException(
            "%s is damaged: it says that it has %,d rows, but has more or fewer.", file, claimed);
      }
    } catch (FileSystemException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    } catch (DataFormatException e) {
      throw e;
    } catch (IOException | RuntimeException e) {
      // The library reads ahead in threads of its own, so only the cause tells what went wrong.
      Throwable cause = Failures.root(e);
      throw cause instanceof OutOfMemoryError memory
          ? DataFormatException.tooLarge(file.toString(), memory)
          : new DataFormatException(
              e,
              "%s is damaged, or a kind of Parquet that Coppice cannot read; write it again, with snappy, gzip or zstd.",
              file);
    }
  }

  /**
   * Whether a column has lists, structs or binary files, whose layout only a sample value shows.
   */
  private static boolean mayHoldSeveral(SchemaNode node) {
    return !(node instanceof PrimitiveNode primitive)
        || primitive.type() == PhysicalType.BYTE_ARRAY && primitive.logicalType() == null;
  }

  /** The first value of each column that is not empty. */
  private static Map<String, Object> samples(ParquetFileReader reader, List<SchemaNode> nodes) {
    Map<String, Object> samples = new HashMap<>();
    try (RowReader rows = reader.rowReader()) {
      long left = reader.getFileMetaData().numRows();
      while (left-- > 0 && samples.size() < nodes.size() && rows.hasNext()) {
        rows.next();
        for (SchemaNode node : nodes) {
          Object value = rows.getValue(node.name());
          if (value != null && !(value instanceof PqList list && list.isEmpty())) {
            samples.putIfAbsent(node.name(), value);
          }
        }
      }
    }
    return samples;
  }

  private static boolean isImage(Object value) {
    return value instanceof PqStruct group
            && IntStream.range(0, group.getFieldCount())
                .anyMatch(field -> group.getFieldName(field).equals(BYTES))
        || value instanceof byte[] bytes
            && new ImageFile("", () -> new ByteArrayInputStream(bytes)).isImage();
  }

  /** Describes a column, with any class names from the Hugging Face metadata. */
  private static Source source(
      SchemaNode node, int position, Object sample, ParquetFileReader reader, Table table)
      throws IOException {
    String description = reader.getFileMetaData().keyValueMetadata().getOrDefault(HUB, "{}");
    JsonNode feature =
        new ObjectMapper().readTree(description).path("info").path("features").path(node.name());
    if (feature.path("_type").asText().equals("ClassLabel")) {
      table.mark(node.name());
    }
    return new Source(
        node,
        position,
        names(node.name(), sample).toList(),
        feature.path("names").valueStream().map(JsonNode::asText).toList());
  }

  /**
   * The names of the flattened columns: one for each element of a list, or each field of a struct.
   */
  private static Stream<String> names(String name, Object sample) {
    return switch (sample) {
      case PqStruct group ->
          IntStream.range(0, group.getFieldCount())
              .boxed()
              .flatMap(i -> names(name + "." + group.getFieldName(i), group.getValue(i)));
      case PqList list ->
          IntStream.range(0, list.size())
              .boxed()
              .flatMap(i -> names(name + " " + (i + 1), list.get(i)));
      case null, default -> Stream.of(name);
    };
  }

  private static void addTo(List<Object> row, Object value) {
    switch (value) {
      case PqStruct group -> {
        for (int i = 0; i < group.getFieldCount(); i++) {
          addTo(row, group.getValue(i));
        }
      }
      case PqList list -> list.values().forEach(item -> addTo(row, item));
      case byte[] text -> row.add(new String(text, StandardCharsets.UTF_8)); // Spark's strings
      case null, default -> row.add(value);
    }
  }

  /**
   * Adds rows to the table, and returns how many it read. It stops at {@code most}, because a
   * damaged file may yield rows forever.
   */
  private static int read(
      Path file,
      RowReader rows,
      long most,
      Optional<String> image,
      List<Source> sources,
      Table table) {
    List<String> names = sources.stream().flatMap(source -> source.names.stream()).toList();
    table.begin(file, file + ": row ", names);
    List<Object> cells = new ArrayList<>();
    int row = 1;
    for (; row <= most && rows.hasNext(); row++) {
      rows.next();
      cells.clear();
      String place = file + ": row " + row;
      for (Source source : sources) {
        source.addTo(cells, rows, place);
      }
      if (table.skipsDeleted(cells::get)) {
        continue;
      }
      if (image.isPresent()) {
        byte[] bytes = bytes(rows.getValue(image.get()));

        table.images().add(new ImageFile(place, () -> new ByteArrayInputStream(bytes)));
      }
      table.addRow(row, cells::get);
    }
    return row - 1;
  }

  /** The file in a cell; empty if there is none. */
  private static byte[] bytes(Object cell) {
    Object content = cell instanceof PqStruct group ? group.getBinary(BYTES) : cell;
    return content instanceof byte[] bytes ? bytes : new byte[0];
  }
}
