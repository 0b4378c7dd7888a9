package io.coppice.learning.data;

import static io.coppice.learning.Preconditions.format;

import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.constructor.SafeConstructor;
import org.yaml.snakeyaml.error.YAMLException;

/**
 * Options for tables, from {@value #FILE} beside them. So agents, demo and checks all use the same
 * ones. Most are for files whose layout Coppice does not find out by itself.
 *
 * @param label name of the column with the classes
 * @param ignore columns to leave out
 * @param together a column that names people or things
 * @param keep columns that are features, although they look like names, dates or row numbers
 * @param window rows of a time series that make one sample; 1 if every row is one
 * @param stride rows from one window to the next
 * @param gaps cells that mean a missing value
 * @param ranges limits that make classes of a label with numbers; in ascending order
 * @param encoding of text files
 * @param separator between cells
 * @param decimal the decimal mark
 * @param header whether the first line names the columns
 * @param mayNamePictures whether there are pictures beside the tables
 */
record TableOptions(
    Optional<String> label,
    List<String> ignore,
    Optional<String> together,
    List<String> keep,
    int window,
    int stride,
    Gaps gaps,
    List<Double> ranges,
    Optional<Charset> encoding,
    Optional<Character> separator,
    Optional<Notation> decimal,
    Optional<Boolean> header,
    boolean mayNamePictures) {

  static final String FILE = "data.yaml";

  private static final ObjectMapper MAPPER = new ObjectMapper();

  /** What the file may hold. All keys are optional. */
  private record Entries(
      String label,
      List<String> ignore,
      String together,
      List<String> keep,
      Integer window,
      Integer stride,
      List<String> gaps,
      List<Double> ranges,
      String encoding,
      String separator,
      String decimal,
      Boolean header) {}

  /**
   * Reads the options in a directory; the defaults if there are none.
   *
   * @param label a column with the classes that somebody has chosen; it counts more
   * @throws DataFormatException if the file is malformed
   */
  static TableOptions in(Path directory, Optional<String> label, boolean mayNamePictures) {
    Path file = directory.resolve(FILE);
    Entries entries =
        Files.exists(file) ? read(file) : MAPPER.convertValue(Map.of(), Entries.class);
    int window = Objects.requireNonNullElse(entries.window, 1);
    int stride = Objects.requireNonNullElse(entries.stride, window);
    check(window >= 1 && stride >= 1, file, "window and stride must be at least 1");
    List<Double> ranges = all(entries.ranges);
    check(
        ranges.equals(ranges.stream().sorted().distinct().toList()),
        file,
        "ranges must be in ascending order");
    return new TableOptions(
        label.or(() -> Optional.ofNullable(entries.label)),
        all(entries.ignore),
        Optional.ofNullable(entries.together),
        all(entries.keep),
        window,
        stride,
        Gaps.with(all(entries.gaps)),
        ranges,
        Optional.ofNullable(entries.encoding).map(name -> charset(name, file)),
        Optional.ofNullable(entries.separator).map(mark -> separator(mark, file)),
        Optional.ofNullable(entries.decimal).map(mark -> notation(mark, file)),
        Optional.ofNullable(entries.header),
        mayNamePictures);
  }

  private static <T> List<T> all(List<T> items) {
    return items == null ? List.of() : items;
  }

  private static void check(boolean isRight, Path file, String rule) {
    if (!isRight) {
      throw new DataFormatException("%s: %s.", file, rule);
    }
  }

  private static Charset charset(String name, Path file) {
    try {
      return Charset.forName(name);
    } catch (IllegalArgumentException e) {
      throw new DataFormatException(
          e, "%s: There is no encoding %s. Write UTF-8, Windows-1252 or UTF-16.", file, name);
    }
  }

  private static char separator(String mark, Path file) {
    String character = mark.equals("tab") ? "\t" : mark;
    check(character.length() == 1, file, "separator must be a single character or the word tab");
    return character.charAt(0);
  }

  private static Notation notation(String mark, Path file) {
    check(mark.matches("[.,]"), file, "decimal must be \".\" or \",\"");
    return mark.equals(".") ? Notation.POINT : Notation.COMMA;
  }

  private static Entries read(Path file) {
    try (InputStream in = Files.newInputStream(file)) {
      Object content = new Yaml(new SafeConstructor(PlainYaml.options())).load(in);
      return MAPPER.convertValue(content == null ? Map.of() : content, Entries.class);
    } catch (YAMLException e) {
      throw new DataFormatException(
          e, "%s cannot be read as YAML: %s.", file, PlainYaml.problem(e));
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    } catch (IllegalArgumentException e) {
      throw e.getCause() instanceof JsonMappingException wrong && !wrong.getPath().isEmpty()
          ? new DataFormatException(e, "%s: %s", file, problem(wrong))
          : new DataFormatException(e, "%s must hold options, such as 'label: species'.", file);
    }
  }

  private static String problem(JsonMappingException wrong) {
    String key = wrong.getPath().getFirst().getFieldName();
    return wrong instanceof UnrecognizedPropertyException
        ? format(
            "There is no option %s. Choose from label, ignore, together, keep, window, stride,"
                + " gaps, ranges, encoding, separator, decimal, header.",
            key)
        : format("%s has a wrong value; write it like 'window: 50' or 'ignore: [id, date]'.", key);
  }
}
