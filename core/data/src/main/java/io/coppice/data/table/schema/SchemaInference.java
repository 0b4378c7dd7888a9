package io.coppice.data.table.schema;

import com.fasterxml.jackson.databind.node.TextNode;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Bounds;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Target;
import io.coppice.data.Vocabulary;
import io.coppice.data.table.Column;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.ColumnSchema.Kind;
import io.coppice.data.table.FileFormat;
import io.coppice.data.table.OwnedRows;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.TableSamples;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Writes what Coppice has guessed about a table as lines of {@value TableOptions#FILE}, for a
 * person to correct.
 */
public final class SchemaInference {

  private static final String HEAD =
      """

      # Guessed from real rows. Correct the lines that say 'check', and read all before you share this file.
      # Ranges are rounded and rare categories are left out, but that is no privacy guarantee.
      origin: rows  # write 'public' once all ranges and values come from a codebook
      """;

  /** A column with only this many different whole numbers may hold codes. */
  private static final int FEW = 20;

  /**
   * If a feature's listed categories cover less than this share of its filled cells, a note says
   * that rare values are left out.
   */
  private static final double NEARLY_ALL = 0.95;

  private final Dataset data;
  private final TableSamples samples;
  private final TableOptions options;
  private final DataSpec proposed;
  private final Set<String> ignored;
  private final TableReview review;
  private final OwnedRows owned;

  /**
   * Infers the schema of a table.
   *
   * @param data labelled rows, before preprocessing
   * @throws DataFormatException if they are not a table, or have nothing to learn from
   */
  public SchemaInference(Dataset data) {
    this.data = data;
    samples =
        TableSamples.of(data)
            .orElseThrow(
                () ->
                    new DataFormatException(
                        "Only a table has a schema, and these data are images or arrays."));
    options = samples.table().options();
    proposed = data.spec();
    ignored = new HashSet<>(proposed.ignored());
    review = new TableReview(samples, data, new Notes());
    owned = ownedRows(data);
  }

  /**
   * Reduces a proposed preprocessing to a schema. Ranges replace its means and bin edges, and class
   * shares are dropped.
   *
   * @param data labelled rows, before preprocessing; or the empty table of a {@link SchemaFile}
   */
  public static DataSpec schemaOf(Dataset data, DataSpec proposed) {
    TableSamples samples = TableSamples.of(data).orElse(null);
    if (samples == null) {
      return proposed;
    }
    List<Feature> columns = new ArrayList<>();
    OwnedRows owned = ownedRows(data);
    for (Feature feature : proposed.columns()) {
      if (feature instanceof Feature.Number number && !number.declared()) {
        List<Double> range =
            rangeOrSpread(
                owned, samples.table().column(number.name()), number.mean(), number.deviation());
        columns.add(
            Feature.Number.ofRange(number.name(), range.getFirst(), range.getLast())
                .describedAs(number));
      } else {
        columns.add(feature);
      }
    }
    DataSpec schema = proposed.withColumns(columns).with(proposed.classes(), List.of());
    if (proposed.target().isEmpty()) {
      return schema;
    }
    Target target = proposed.target().get();
    List<Double> range =
        rangeOrSpread(
            owned, samples.classes().column().orElseThrow(), target.mean(), target.deviation());
    return schema.predicting(Target.ofRange(range.getFirst(), range.getLast()).in(target.unit()));
  }

  /** The guessed range, or the mean ± 3 standard deviations if the rows are too few for one. */
  private static List<Double> rangeOrSpread(
      OwnedRows owned, Column column, double mean, double deviation) {
    List<BigDecimal> guessed = range(owned, column);
    return guessed.isEmpty()
        ? List.of(mean - 3 * deviation, mean + 3 * deviation)
        : guessed.stream().map(BigDecimal::doubleValue).toList();
  }

  /** The table's {@value TableOptions#FILE}, which need not exist. */
  public Path file() {
    return options.fileFor(samples.table().file());
  }

  /** The lines that the {@link #file} lacks; empty if it describes every column. */
  public String missingLines() {
    String columns =
        samples.table().columns().stream()
            .filter(column -> column.declared().isEmpty())
            .map(this::line)
            .collect(Collectors.joining());
    return columns.isEmpty() ? "" : HEAD + missingKeys() + "schema:\n" + columns;
  }

  private String missingKeys() {
    StringBuilder lines = new StringBuilder();
    if (TableOptions.read(file(), Optional.empty()).label().isEmpty()) {
      lines
          .append("label: " + quoted(samples.classes().column().orElseThrow().title()))
          .append(
              samples.classes().remark().isPresent()
                  ? "  # check: is this the column to predict?\n"
                  : "\n");
    }
    if (proposed.interval().isPresent() && options.schema().interval().isEmpty()) {
      String time = Notation.plain(proposed.interval().get(), 3);
      lines.append("interval: " + time + "  # between two rows\n");
    }
    return lines
        + formatLine("encoding", options.encoding(), FileFormat::encoding)
        + formatLine("separator", options.separator(), format -> quoted(format.separator()))
        + formatLine(
            "# decimal", // commented out, or it would apply to Excel and JSON too
            options.decimal(),
            format -> quoted(format.notation() == Notation.POINT ? "." : ","))
        + formatLine("header", options.header(), format -> String.valueOf(format.hasHeader()));
  }

  /**
   * The YAML line for a detected format option; empty if the owner has set it, or the files
   * disagree.
   */
  private String formatLine(String key, Optional<?> given, Function<FileFormat, String> value) {
    List<String> found =
        samples.table().formats().values().stream()
            .filter(FileFormat::hasText)
            .map(value)
            .distinct()
            .toList();
    return given.isEmpty() && found.size() == 1 ? key + ": " + found.getFirst() + "\n" : "";
  }

  private String line(Column column) {
    Kind kind = kind(column);
    List<String> items =
        kind == Kind.NUMBER
            ? range(owned, column).stream().map(Notation::plain).toList()
            : kind == Kind.CATEGORY
                ? frequent(column).stream().map(SchemaInference::quoted).toList()
                : List.of();
    return "  %s: {kind: %s%s}%s\n"
        .formatted(
            quoted(column.title()),
            kind,
            items.isEmpty() ? "" : (kind == Kind.NUMBER ? ", range: " : ", values: ") + items,
            doubt(column, kind, items).map(why -> "  # check: " + why).orElse(""));
  }

  private boolean isLabel(Column column) {
    return samples.classes().column().equals(Optional.of(column));
  }

  private Kind kind(Column column) {
    if (isLabel(column)) {
      return proposed.target().isPresent() || !options.ranges().isEmpty()
          ? Kind.NUMBER
          : Kind.CATEGORY;
    }
    if (column.role() == ColumnRole.VALUES) {
      if (!column.isNumber() && column.different() > FEW && ignored.contains(column.name())) {
        return Kind.UNUSED; // free text
      }
      return column.isNumber() ? Kind.NUMBER : Kind.CATEGORY;
    }
    if (column.role().isName()) {
      boolean namesPeople =
          data.personColumn().equals(Optional.of(column.name()))
              && !data.grouping().describesNoPeople();
      return namesPeople ? Kind.PERSON : Kind.IDENTIFIER;
    }
    return column.role() == ColumnRole.DATES ? Kind.DATE : Kind.UNUSED;
  }

  private Optional<String> doubt(Column column, Kind kind, List<String> items) {
    if (kind == Kind.UNUSED && column.role() == ColumnRole.VALUES) {
      return Optional.of("it looks like free text");
    }
    if (kind.role != ColumnRole.VALUES) {
      return column.role() == ColumnRole.THINGS
          ? Optional.of("it " + column.role().reason + ", so it is no feature")
          : Optional.empty();
    }
    if (items.isEmpty()) {
      return Optional.of("these rows show too little; give its kind, and its range or values");
    }
    if (kind == Kind.CATEGORY) {
      int listed = column.original().count(new Vocabulary(frequent(column))::contains);
      boolean hasRare = listed < (isLabel(column) ? 1 : NEARLY_ALL) * column.filled();
      return hasRare ? Optional.of("rare values are left out") : Optional.empty();
    }
    if (!isLabel(column) && data.personColumn().isEmpty() && comesInBlocks(column)) {
      return Optional.of("if these numbers identify people, write {kind: person}");
    }
    if (!column.missingValueCodes().isEmpty()) {
      return Optional.of("an extreme value may mean 'missing'; if so, add it as gaps: [CODE]");
    }
    if (column.areWhole() && column.different() > 2 && column.different() <= FEW) {
      return Optional.of("if these few whole numbers are codes, write kind: category");
    }
    if (samples.length() > 1 && !isLabel(column) && cutsRows(column, items)) {
      return Optional.of("some rows are outside this range; widen it if their peaks matter");
    }
    return Optional.empty();
  }

  private boolean cutsRows(Column column, List<String> range) {
    float low = Float.parseFloat(range.getFirst());
    float high = Float.parseFloat(range.getLast());
    return Arrays.stream(column.numbers(samples.table().allRows()))
            .filter(number -> number < low || number > high)
            .count()
        >= RareValueSuppression.MIN_PEOPLE;
  }

  /** Whether equal numbers come in consecutive rows, which suggests that they identify people. */
  private static boolean comesInBlocks(Column column) {
    long changes =
        IntStream.range(1, column.size())
            .filter(row -> column.hash(row) != column.hash(row - 1))
            .count();
    return column.areWhole()
        && column.hasManyNumbers()
        && column.different() < column.filled() / 1.5
        && changes < 1.1 * column.different();
  }

  /** The rows from which ranges are guessed. */
  private static OwnedRows ownedRows(Dataset data) {
    TableSamples samples = TableSamples.of(data).orElseThrow();
    // The five highest and five lowest of fewer than ten machines overlap, so windows count then.
    boolean countsMachines =
        samples.length() > 1 && data.records().length >= 2 * RareValueSuppression.MIN_PEOPLE;
    return OwnedRows.of(
        samples.starts(),
        samples.length(),
        data.positions(),
        countsMachines ? data.clusters() : data.sources());
  }

  /**
   * A range for a column that reveals no individual: its {@link Bounds}, widened for other sites,
   * and rounded outwards.
   */
  private static List<BigDecimal> range(OwnedRows owned, Column column) {
    Bounds found = Bounds.of(column.cells(owned.rows()), owned.persons()).orElse(new Bounds(0, 0));
    double span = (double) found.high() - found.low();
    if (span == 0) {
      return List.of();
    }
    double room = found.low() == 0 && found.high() == 1 ? 0 : span / 4;
    int decimals = (int) -Math.floor(Math.log10(span));
    double low = found.low() < 0 ? found.low() - room : Math.max(0, found.low() - room);
    return List.of(
        BigDecimal.valueOf(low).setScale(decimals, RoundingMode.FLOOR),
        BigDecimal.valueOf(found.high() + room).setScale(decimals, RoundingMode.CEILING));
  }

  private List<String> frequent(Column column) {
    if (ignored.contains(column.name())) {
      return List.of();
    }
    return review.frequent(column.original());
  }

  /** Quotes a text for YAML if needed. A JSON string is valid YAML. */
  private static String quoted(String text) {
    return text.matches(
            "(?i)(?!(null|true|false|yes|no|on|off)$)(\\p{L}[\\p{L}\\d_. -]*|0|[1-9]\\d*)")
        ? text
        : TextNode.valueOf(text).toString();
  }
}
