package io.coppice.data.table;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.format;

import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.MissingValues;
import io.coppice.data.Notation;
import io.coppice.data.PlainYaml;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;

/**
 * The options for reading a table, which its owner writes in {@value #FILE} beside it. Most are
 * needed only where automatic detection fails.
 *
 * @param label name of the column with the classes
 * @param predict "classes" for classification, or "number" for regression; empty to infer it from
 *     the label
 * @param ignore columns to leave out
 * @param together a column that identifies people or things, whose rows stay together
 * @param identifier a column that identifies each person in the same way in all exports, so that
 *     the privacy budget can count per person. It also keeps rows together
 * @param people "none" if the rows describe no people. Without differential privacy, each sample
 *     then counts towards the required minimum of people
 * @param keep columns that are features, although they look like identifiers, dates or row numbers
 * @param window the number of time-series rows in one sample; 1 for an ordinary table
 * @param stride the number of rows from one window's start to the next
 * @param gaps the codes that mean a missing value
 * @param ranges thresholds that bin a numeric label into classes; in ascending order
 * @param encoding the character set of text files
 * @param separator the delimiter between cells
 * @param decimal the decimal mark
 * @param header whether the first line names the columns
 * @param mapping the translation of column names, categories and classes into those that all sites
 *     share
 * @param schema what the owner states about single columns
 * @param agreed the formats and types that were inferred when the owner consented to training; not
 *     a key of the file
 * @param reading the rules that the owner's directory depends on; not a key of the file
 */
public record TableOptions(
    Optional<String> label,
    Optional<String> predict,
    List<String> ignore,
    Optional<String> together,
    Optional<String> identifier,
    Optional<String> people,
    List<String> keep,
    Integer window,
    Integer stride,
    List<String> gaps,
    List<Double> ranges,
    Optional<String> encoding,
    Optional<String> separator,
    Optional<String> decimal,
    Optional<Boolean> header,
    Mapping mapping,
    TableSchema schema,
    Optional<AgreedSchema> agreed,
    Reading reading) {

  public static final String FILE = "data.yaml";

  private static final ObjectMapper MAPPER =
      new ObjectMapper().registerModule(new Jdk8Module()).addHandler(new Flags());

  public static final TableOptions DEFAULTS = MAPPER.convertValue(Map.of(), TableOptions.class);

  /** Jackson passes null for keys that the file lacks. */
  public TableOptions {
    mapping = Objects.requireNonNullElse(mapping, new Mapping(Path.of(FILE), false));
    schema = Objects.requireNonNullElse(schema, TableSchema.NONE);
    reading = Objects.requireNonNullElse(reading, Reading.SECOND);
    ignore = all(ignore);
    checkArgument(
        identifier.isEmpty() || together.isEmpty() || together.equals(identifier),
        "identifier names people already; leave together out.");
    together = identifier.isPresent() ? identifier : together;
    checkArgument(people.orElse("none").equals("none"), "people must be none, or left out.");
    checkArgument(
        people.isEmpty() || identifier.isEmpty(),
        "identifier names people, so it contradicts 'people: none'; use together instead.");
    keep = all(keep);
    gaps = all(gaps);
    ranges = all(ranges);
    window = Objects.requireNonNullElse(window, 1);
    stride = Objects.requireNonNullElse(stride, window);
    separator = separator.map(mark -> mark.equals("tab") ? "\t" : mark);
    checkArgument(window >= 1 && stride >= 1, "window and stride must be at least 1.");
    checkArgument(
        ranges.equals(ranges.stream().sorted().distinct().toList()),
        "ranges must be in ascending order.");
    checkArgument(
        separator.orElse(",").length() == 1,
        "separator must be a single character or the word tab.");
    checkArgument(decimal.orElse(".").matches("[.,]"), "decimal must be \".\" or \",\".");
    checkArgument(
        predict.orElse("number").matches("classes|number"), "predict must be classes or number.");
    String charset = encoding.orElse("UTF-8");
    checkArgument(
        Charset.forName(charset, null) != null,
        "There is no encoding %s; write UTF-8, Windows-1252 or UTF-16.",
        charset);
  }

  private static <T> List<T> all(List<T> items) {
    return items == null ? List.of() : items.stream().filter(Objects::nonNull).toList();
  }

  /** A file's path from the directory of these options. */
  public Path relative(Path table) {
    Path own = mapping.file().toAbsolutePath().getParent().relativize(table.toAbsolutePath());
    return own.startsWith("..") ? table.getFileName() : own;
  }

  /** Where the options of a table's file belong: beside it, or above its partition folders. */
  public Path fileFor(Path table) {
    return relative(table).getNameCount() > 1 ? mapping.file() : table.resolveSibling(FILE);
  }

  /** Whether the owner has chosen this column as a feature or as the label. */
  boolean isChosen(String title) {
    return keep.contains(title) || label.filter(title::equalsIgnoreCase).isPresent();
  }

  public MissingValues missingValues(String title) {
    List<String> own = schema.column(title).map(ColumnSchema::gaps).orElse(List.of());
    return MissingValues.with(Stream.concat(gaps.stream(), own.stream()).toList())
        .except(schema.column(title).map(ColumnSchema::values).orElse(List.of()));
  }

  /**
   * What was inferred about a column at consent, unless the owner has changed its options since.
   */
  Optional<AgreedSchema.Guess> guess(String title) {
    return agreed
        .map(earlier -> earlier.columns().get(title))
        .filter(guess -> guess.options().equals(about(title)));
  }

  /**
   * A fingerprint of the options that affect a column's inference. Partners store it, so its format
   * must not change.
   */
  String about(String title) {
    return List.of(
            keep.contains(title),
            groupsBy(title),
            schema.column(title).map(column -> column.kind().toString()).orElse(""),
            decimal.orElse(""),
            gaps,
            mapping.words(title))
        .toString();
  }

  /** Whether {@link #together} names this column. */
  public boolean groupsBy(String title) {
    return together.equals(Optional.of(title));
  }

  /** Whether the owner has written anything about a column. */
  boolean mentions(String title) {
    return keep.contains(title)
        || ignore.contains(title)
        || groupsBy(title)
        || schema.column(title).isPresent()
        || !mapping.name(title).equals(title);
  }

  public Optional<Notation> notation() {
    return decimal.map(mark -> mark.equals(".") ? Notation.POINT : Notation.COMMA);
  }

  /**
   * Reads the options in a directory; the defaults if there are none.
   *
   * @param label a label column that overrides the file's
   * @throws DataFormatException if the file is malformed
   */
  public static TableOptions in(Path directory, Optional<String> label) {
    return read(fileIn(directory), label);
  }

  /**
   * Reads the options of a run's test data. The run supplies the keys that turn rows into samples,
   * unless the directory's own file has them. File formats and names are never taken over.
   *
   * @param label a label column that overrides both files
   * @param window the number of rows in one sample of the run
   * @param schema the options of the schema that the run was started with; may be the defaults
   * @throws DataFormatException if the file is malformed
   */
  public static TableOptions ofTestData(
      Path directory, Optional<String> label, int window, TableOptions schema) {
    ObjectNode inherited = MAPPER.createObjectNode();
    schema.label.ifPresent(column -> inherited.put("label", schema.mapping.name(column)));
    schema.predict.ifPresent(kind -> inherited.put("predict", kind));
    inherited.set("ranges", MAPPER.valueToTree(schema.ranges));
    inherited.set("gaps", MAPPER.valueToTree(schema.gaps));
    if (window > 1) {
      inherited.put("window", window).put("stride", schema.window > 1 ? schema.stride : window);
      inherited.set(
          "keep", MAPPER.valueToTree(schema.keep.stream().map(schema.mapping::name).toList()));
      schema.together.ifPresent(column -> inherited.put("together", column));
    }
    return read(fileIn(directory), label, inherited);
  }

  private static Path fileIn(Path directory) {
    List<Path> misnamed = OptionFiles.misnamed(directory);
    if (!misnamed.isEmpty()) {
      throw new DataFormatException(
          "%s has options for a table, but only %s is read. Put them there, or move the file to another directory.",
          misnamed.getFirst(), directory.resolve(FILE));
    }
    return directory.resolve(FILE);
  }

  /** As {@link #in}, for a file of any name. */
  public static TableOptions read(Path file, Optional<String> label) {
    return read(file, label, MAPPER.createObjectNode());
  }

  private static TableOptions read(Path file, Optional<String> label, ObjectNode inherited) {
    try {
      Node document =
          Files.exists(file, LinkOption.NOFOLLOW_LINKS)
              ? PlainYaml.parse(PlainYaml.bytes(file), file.toString())
              : null;
      TableSchema schema = TableSchema.NONE;
      Mapping mapping = new Mapping(file, false);
      if (document instanceof MappingNode keys) {
        schema = TableSchema.takeFrom(keys, file);
        mapping = Mapping.takeFrom(keys, file);
      }
      Object content = document == null ? null : asText(document);
      ObjectNode entries =
          MAPPER.convertValue(content == null ? Map.of() : content, ObjectNode.class);
      if (entries.has("names") && (entries.has("train") || entries.has("nc"))) { // YOLO's data.yaml
        entries.retain("together", "identifier", "keep", "ignore");
      }
      if (entries.has("identifier")) {
        inherited.remove("together"); // the two keys exclude each other
      }
      inherited.properties().forEach(key -> entries.putIfAbsent(key.getKey(), key.getValue()));
      label.ifPresent(name -> entries.put("label", name));
      return MAPPER
          .readValue(Notation.composed(entries.toString()), TableOptions.class)
          .with(mapping, schema, Optional.empty(), Reading.SECOND);
    } catch (DataFormatException e) {
      throw e;
    } catch (JsonMappingException e) {
      throw new DataFormatException(e, "%s: %s", file, problem(e));
    } catch (YAMLException e) {
      String line =
          e instanceof MarkedYAMLException at ? ":" + (at.getProblemMark().getLine() + 1) : "";
      throw new DataFormatException(
          e, "%s%s cannot be read as YAML: %s.", file, line, PlainYaml.problem(e));
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    } catch (IllegalArgumentException e) {
      throw new DataFormatException(e, "%s must hold options, such as 'label: species'.", file);
    }
  }

  /**
   * Converts a node to lists, maps and strings only, because YAML would turn the name {@code NO}
   * into false and {@code 010} into 8. The option's type decides what a text means. Null for a key
   * without a value.
   */
  private static Object asText(Node node) {
    if (node.getTag().isSecondary()) { // a YAML tag such as !name, which would be dropped silently
      throw new YAMLException("tag");
    }
    return switch (node) {
      case SequenceNode list -> list.getValue().stream().map(TableOptions::asText).toList();
      case MappingNode map -> {
        Map<String, Object> entries = new LinkedHashMap<>();
        for (NodeTuple entry : map.getValue()) {
          entries.put(String.valueOf(asText(entry.getKeyNode())), asText(entry.getValueNode()));
        }
        yield entries;
      }
      case ScalarNode word when !word.isPlain() || !word.getValue().isEmpty() -> word.getValue();
      default -> null;
    };
  }

  /** Reads YAML's further words for true and false, where an option needs one of the two. */
  private static final class Flags extends DeserializationProblemHandler {
    @Override
    public Object handleWeirdStringValue(
        DeserializationContext context, Class<?> type, String text, String problem) {
      return type == Boolean.class && text.matches("(?i)yes|on|no|off")
          ? text.matches("(?i)yes|on")
          : NOT_HANDLED;
    }
  }

  /** Returns a copy that reads a table by the schema stored when its owner consented. */
  public TableOptions readingBy(Optional<AgreedSchema> earlier, Reading rules) {
    return with(mapping, schema, earlier, rules);
  }

  private TableOptions with(
      Mapping names, TableSchema columns, Optional<AgreedSchema> earlier, Reading rules) {
    return new TableOptions(
        label,
        predict,
        ignore,
        together,
        identifier,
        people,
        keep,
        window,
        stride,
        gaps,
        ranges,
        encoding,
        separator,
        decimal,
        header,
        names,
        columns,
        earlier,
        rules);
  }

  /**
   * Whether a directory's data.yaml has a {@link Mapping}. False if it cannot be parsed, because
   * other tools use the same file name.
   */
  public static boolean hasMapping(Path directory) {
    try {
      return !in(directory, Optional.empty()).mapping.isEmpty();
    } catch (DataFormatException _) {
      return false;
    }
  }

  /**
   * The options for the rows to predict in a directory. The model chooses the columns, and each row
   * ends a window.
   *
   * @param trainedOn the path of the training data. Their options for interpreting cells apply
   *     unless the new rows have their own. The mappings of both are combined
   * @throws DataFormatException if a file is malformed
   */
  public static TableOptions toPredict(Path directory, int window, Optional<Path> trainedOn) {
    TableOptions own = in(directory, Optional.empty());
    TableOptions trained =
        trainedOn
            .map(path -> Files.isDirectory(path) ? path : path.toAbsolutePath().getParent())
            .map(folder -> in(folder, Optional.empty()))
            .orElse(own);
    boolean hasFile = Files.exists(directory.resolve(FILE));
    boolean onlyMaps =
        !own.mapping.isEmpty()
            && own.equals(
                DEFAULTS.with(own.mapping, TableSchema.NONE, Optional.empty(), own.reading));
    TableOptions cells = hasFile && !onlyMaps ? own : trained;
    Mapping mapping =
        trained.mapping.forNewRows(own.mapping, (hasFile ? own : trained).mapping.file());
    return new TableOptions(
        cells.label,
        cells.predict,
        Stream.concat(trained.ignore.stream(), own.ignore.stream())
            .filter(mapping::replaces)
            .toList(),
        window > 1 ? cells.together : own.together,
        Optional.empty(),
        Optional.empty(),
        window > 1 ? cells.keep : List.of(),
        window,
        1,
        cells.gaps,
        cells.ranges,
        own.encoding,
        own.separator,
        own.decimal,
        own.header,
        mapping,
        cells.schema,
        Optional.empty(),
        Reading.SECOND);
  }

  private static String problem(JsonMappingException wrong) {
    if (wrong.getPath().isEmpty()) { // the constructor's validation failed
      return wrong.getCause().getMessage();
    }
    String key = wrong.getPath().getFirst().getFieldName();
    return wrong instanceof UnrecognizedPropertyException || key.matches("mapping|agreed|reading")
        ? format(
            "There is no option %s; choose from label, ignore, together, identifier, keep, window,"
                + " stride, gaps, predict, ranges, encoding, separator, decimal, header, columns,"
                + " words, classes, missing, schema, origin, interval, people.",
            key)
        : format("%s has a wrong value; write it like 'window: 50' or 'ignore: [id, date]'.", key);
  }
}
