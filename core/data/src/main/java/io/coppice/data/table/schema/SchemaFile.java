package io.coppice.data.table.schema;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Labels;
import io.coppice.data.Preprocessing;
import io.coppice.data.Samples;
import io.coppice.data.Target;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.ColumnSchema;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableOptions;
import io.coppice.data.table.TableSamples;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A {@value TableOptions#FILE} without its table: all that an operator needs to start a run.
 *
 * @param spec the preprocessing, before the partners' statistics refine it
 * @param table an empty data set with the declared columns and sample shape
 * @param options all keys of the file
 */
public record SchemaFile(DataSpec spec, Dataset table, TableOptions options) {

  private record NoRows(List<String> features) implements Samples {

    @Override
    public void copy(int sample, float[] target, int offset) {
      throw new IndexOutOfBoundsException("A schema has no rows.");
    }
  }

  /**
   * Reads a schema.
   *
   * @param label a label column that overrides the file's
   * @throws DataFormatException if the file is malformed, or describes no label or no feature
   */
  public static SchemaFile read(Path file, Optional<String> label) {
    if (!Files.isRegularFile(file)) {
      throw DataFormatException.missing(file.toString(), "file");
    }
    TableOptions options = TableOptions.read(file, label);
    try {
      return of(options);
    } catch (IllegalArgumentException e) {
      throw new DataFormatException(e, "%s: %s", file, e.getMessage());
    }
  }

  private static SchemaFile of(TableOptions options) {
    Map<String, ColumnSchema> columns = new LinkedHashMap<>(options.schema().columns());
    checkArgument(
        !columns.isEmpty(),
        "The key 'schema' is missing; 'coppice data check TABLE --write-schema' adds it.");
    String label =
        options.label().map(List::of).orElse(LabelColumn.DEFAULT_NAMES).stream()
            .flatMap(
                name ->
                    columns.keySet().stream()
                        .filter(
                            title ->
                                name.equalsIgnoreCase(title)
                                    || name.equalsIgnoreCase(options.mapping().name(title))))
            .findFirst()
            .orElseThrow(() -> illegal("'label: COLUMN' must name a column of the schema."));
    for (String name :
        Stream.concat(options.ignore().stream(), options.together().stream()).toList()) {
      checkArgument(
          columns.containsKey(name) || columns.keySet().stream().noneMatch(name::equalsIgnoreCase),
          "The schema spells %s with other capitals; use one spelling.",
          name);
    }
    columns.remove(label);
    columns.keySet().removeIf(title -> options.ignore().contains(title) || options.groupsBy(title));
    columns.values().removeIf(column -> column.kind().role != ColumnRole.VALUES);

    ColumnSchema unknown =
        new ColumnSchema(ColumnSchema.Kind.CATEGORY, List.of(), List.of(), List.of(), "");
    options.mapping().missing().forEach(name -> columns.putIfAbsent(name, unknown));

    List<Feature> features = new ArrayList<>();
    List<String> open = new ArrayList<>();

    columns.forEach(
        (title, column) -> {
          if (column.isComplete()) {
            features.add(column.feature(title, options));
          } else {
            open.add(options.mapping().name(title));
          }
        });
    checkArgument(!features.isEmpty(), "No feature has a 'range' or 'values'.");
    DataSpec spec =
        labelled(
            DataSpec.ofColumns(Optional.of(options.mapping().name(label)), features, open)
                .withLabelGaps(options.missingValues(label).listed())
                .withInterval(options.schema().interval()),
            label,
            options);

    List<String> names = columns.keySet().stream().map(options.mapping()::name).toList();
    Dataset table =
        new Dataset(
            new Dataset.Shape(names.size(), 1, options.window(), spec.outputs()),
            new NoRows(names),
            Labels.numbered("", new int[0], spec.outputs()));
    return new SchemaFile(spec, spec.target().map(table::predicting).orElse(table), options);
  }

  /** Whether ranges and categories were taken from real rows. */
  public boolean isFromRows() {
    return options.schema().isFromRows();
  }

  /**
   * Preprocesses the operator's test data, which are read by their own options.
   *
   * @throws DataFormatException if they do not fit, or have other windows or bins of the label
   */
  public Dataset preprocess(Dataset test) {
    Optional<Table> rows = TableSamples.of(test).map(TableSamples::table);
    if (rows.isPresent()) {
      checkSame("window", TableOptions::window, rows.get());
      if (options.window() > 1
          && rows.get().options().together().isEmpty()
          && options.together().flatMap(rows.get()::any).isPresent()) {
        checkSame("together", keys -> keys.together().orElse(""), rows.get());
      }
      if (!options.ranges().isEmpty()) {
        checkSame("ranges", TableOptions::ranges, rows.get());
      }
    }
    return new Preprocessing(spec).apply(test);
  }

  private void checkSame(String key, Function<TableOptions, ?> value, Table test) {
    if (!value.apply(options).equals(value.apply(test.options()))) {
      throw new DataFormatException(
          "The schema has '%s: %s', so these data need the same line in %s.",
          key, value.apply(options), test.options().fileFor(test.file()));
    }
  }

  private static DataSpec labelled(DataSpec spec, String title, TableOptions options) {
    ColumnSchema label = options.schema().column(title).orElseThrow();
    if (!label.range().isEmpty() && options.ranges().isEmpty()) {
      return spec.predicting(
          Target.ofRange(label.range().getFirst(), label.range().getLast()).in(label.unit()));
    }
    Stream<String> names =
        options.ranges().isEmpty()
            ? label.categories(title, options).map(options.mapping().classTranslation())
            : Stream.concat(Stream.of(Double.NEGATIVE_INFINITY), options.ranges().stream())
                .map(limit -> LabelColumn.range(limit.floatValue(), options.ranges()));
    List<String> classes = names.distinct().sorted(Labels.BY_NUMBER_OR_NAME).toList();
    checkArgument(
        classes.size() > 1,
        "The label %s needs a 'range', or at least two 'values'.",
        spec.label().orElseThrow());
    return spec.with(classes, List.of());
  }
}
