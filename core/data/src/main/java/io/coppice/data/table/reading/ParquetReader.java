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
import dev.hardwood.schema.SchemaNode.GroupNode;
import dev.hardwood.schema.SchemaNode.PrimitiveNode;
import io.coppice.common.Failures;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.WorkStep;
import io.coppice.data.image.ImageFile;
import io.coppice.data.table.Corrections;
import io.coppice.data.table.TableBuilder;
import io.coppice.data.table.TableOptions;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
   * Silenced, or the library would log the CPU's features and a damaged file's fields. The field
   * keeps the logger and its level alive.
   */
  private static final Logger LIBRARY = Logger.getLogger("dev.hardwood");

  /** The library's limit on the memory for a file's pages. By default, it allows the whole heap. */
  static final String MEMORY_LIMIT = "hardwood.internal.maxWorkingSetBytes";

  static {
    LIBRARY.setLevel(Level.SEVERE);
    System.setProperty(MEMORY_LIMIT, String.valueOf(Runtime.getRuntime().maxMemory() / 2));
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
    void addTo(List<Object> row, RowReader rows, int number, Cells cells) {
      int before = row.size();
      Object value = position < 0 ? null : rows.getValue(position);
      if (value == null) {
        row.addAll(Collections.nCopies(names.size(), null));
      } else {
        cells.addTo(row, value, node, false);
      }
      int count = row.size() - before;
      if (count != names.size()) {
        throw new DataFormatException(
            "%s: row %s: %s has %d values, but earlier rows have %d; if no run needs it, add 'ignore: [%s]' to %s.",
            cells.file, number, node.name(), count, names.size(), node.name(), TableOptions.FILE);
      }
      if (value instanceof Number index
          && index.longValue() >= 0
          && index.longValue() < classes.size()) {
        row.set(before, classes.get(index.intValue()));
      }
    }
  }

  /** Turns the library's values into cells. It returns raw bytes, and all integers with a sign. */
  private record Cells(Path file, Corrections corrections) {

    /**
     * @param node the value's type, or that of the list around it
     * @param isNested whether the value is part of a list or struct
     */
    void addTo(List<Object> row, Object value, SchemaNode node, boolean isNested) {
      switch (value) {
        case PqStruct group -> {
          for (int i = 0; i < group.getFieldCount(); i++) {
            addTo(row, group.getValue(i), ((GroupNode) node).children().get(i), true);
          }
        }
        case PqList list -> {
          PackedLimits.checkColumns(file, (long) row.size() + list.size());
          SchemaNode element =
              node instanceof GroupNode group && group.isList() ? group.getListElement() : node;
          list.values().forEach(item -> addTo(row, item, element, true));
        }
        case byte[] bytes -> {
          PackedLimits.checkCell(file, bytes.length);
          String text = AvroRows.text(bytes); // Spark's strings are bytes, too
          String first = new String(bytes, StandardCharsets.UTF_8);
          row.add(text.equals(first) || allows("binary cells") ? text : first);
        }
        case String text -> {
          PackedLimits.checkCell(file, text.length());
          row.add(text);
        }
        case Number number when number.longValue() < 0 && isUnsigned(node) ->
            row.add(!isNested || allows("unsigned numbers") ? unsigned(number) : number);
        case null, default -> row.add(value);
      }
    }

    private boolean allows(String what) {
      return corrections.allow(what + " in " + file.getFileName());
    }

    private static boolean isUnsigned(SchemaNode node) {
      return node instanceof PrimitiveNode primitive
          && primitive.logicalType() instanceof LogicalType.IntType type
          && !type.isSigned();
    }

    private static Object unsigned(Number negative) {
      return negative instanceof Integer number
          ? Integer.toUnsignedLong(number)
          : Long.toUnsignedString(negative.longValue());
    }
  }

  private ParquetReader() {}

  /**
   * Adds the rows of a file to a table.
   *
   * @throws DataFormatException naming file, row and column of what is wrong
   */
  static void read(Path file, TableBuilder table) {
    try (ParquetFileReader reader = ParquetFileReader.open(InputFile.of(file))) {
      PackedLimits.checkParquet(file, reader, table.options().ignore());
      long claimed = reader.getFileMetaData().numRows();
      List<SchemaNode> nodes = reader.getFileSchema().getRootNode().children();
      Map<String, Object> samples =
          samples(reader, nodes.stream().filter(ParquetReader::mayHoldSeveral).toList());
      Optional<String> image =
          nodes.stream()
              .map(SchemaNode::name)
              .filter(name -> isImage(samples.get(name)))
              .findFirst();
      String description = reader.getFileMetaData().keyValueMetadata().getOrDefault(HUB, "{}");
      JsonNode features = new ObjectMapper().readTree(description).path("info").path("features");
      List<Source> sources = new ArrayList<>();
      for (int i = 0; i < nodes.size(); i++) {
        String name = nodes.get(i).name();
        boolean isIgnored =
            table.options().ignore().contains(name) && !(nodes.get(i) instanceof PrimitiveNode);
        if (!image.equals(Optional.of(name))) {
          Object sample = isIgnored ? null : samples.get(name);
          sources.add(source(nodes.get(i), isIgnored ? -1 : i, sample, features, table));
        }
      }
      try (RowReader rows = reader.rowReader()) {
        if (read(file, rows, claimed, image, sources, table) != claimed || rows.hasNext()) {
          throw new DataFormatException(
              "%s is damaged: it says that it has %,d rows, but has more or fewer.", file, claimed);
        }
      }
    } catch (FileSystemException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    } catch (DataFormatException e) {
      throw e;
    } catch (IOException | RuntimeException e) {
      // The library reads ahead in threads of its own, so only the cause tells what went wrong.
      Throwable cause = Failures.root(e);
      if (String.valueOf(cause.getMessage()).contains(MEMORY_LIMIT)) {
        throw DataFormatException.tooLarge(file.toString(), null);
      }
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
  private static Map<String, Object> samples(ParquetFileReader reader, List<SchemaNode> nodes)
      throws IOException {
    Map<String, Object> samples = new HashMap<>();
    if (nodes.isEmpty()) {
      return samples;
    }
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
      SchemaNode node, int position, Object sample, JsonNode features, TableBuilder table) {
    JsonNode feature = features.path(node.name());
    if (feature.path("_type").asText().equals("ClassLabel")) {
      table.markAsLabel(node.name());
    }
    return new Source(
        node,
        position,
        names(node.name(), sample).limit(PackedLimits.MAX_PARQUET_COLUMNS + 1L).toList(),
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
      TableBuilder table)
      throws IOException {
    List<String> names = sources.stream().flatMap(source -> source.names.stream()).toList();
    PackedLimits.checkColumns(file, names.size());
    Cells converter = new Cells(file, table.corrections());
    table.begin(file, file + ": row ", names);
    List<Object> cells = new ArrayList<>();
    int row = 1;
    table.expect(most);
    try (WorkStep step = new WorkStep("reading " + file.getFileName(), most)) {
      for (; row <= most && rows.hasNext(); row++) {
        step.advance();
        rows.next();
        cells.clear();

        for (Source source : sources) {
          source.addTo(cells, rows, row, converter);
        }
        if (table.skipsDeleted(cells::get)) {
          continue;
        }
        if (image.isPresent()) {
          byte[] bytes = bytes(rows.getValue(image.get()));

          table.addImage(
              new ImageFile(file + ": row " + row, () -> new ByteArrayInputStream(bytes)));
        }
        table.addRow(row, cells::get);
      }
    }
    table.end();
    return row - 1;
  }

  /** The file in a cell; empty if there is none. */
  private static byte[] bytes(Object cell) {
    Object content = cell instanceof PqStruct group ? group.getBinary(BYTES) : cell;
    return content instanceof byte[] bytes ? bytes : new byte[0];
  }
}
