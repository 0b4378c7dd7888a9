package io.coppice.console.data;

import static io.coppice.common.Figures.count;
import static io.coppice.common.Figures.decimals;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.common.Shell;
import io.coppice.common.TextTable;
import io.coppice.data.DataKind;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.ImageFormat;
import io.coppice.data.Notation;
import io.coppice.data.Notes;
import io.coppice.data.Proposal;
import io.coppice.data.Target;
import io.coppice.data.image.Images;
import io.coppice.data.source.Datasets;
import io.coppice.data.table.Column;
import io.coppice.data.table.ColumnRole;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.TimeColumn;
import io.coppice.data.table.checks.LabelLeaks;
import io.coppice.data.table.checks.SamplingRate;
import io.coppice.data.table.checks.SchemaSkew;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.data.table.schema.SchemaFile;
import io.coppice.engine.nn.Architecture;
import io.coppice.experiments.federation.LocalData;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.Overrides;
import io.coppice.planner.TrainingDefaults;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.run.settings.Settings;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.yaml.snakeyaml.DumperOptions;
import org.yaml.snakeyaml.Yaml;

/**
 * Shows users how Coppice reads their data.
 *
 * @param path what the user called the data
 * @param label the column with the classes, if the user has chosen one
 * @param isVerbose whether to print all notes, classes and columns, too
 */
public record DataReport(Path path, Optional<String> label, boolean isVerbose, PrintWriter out) {

  /** Characters of a list in the summary. */
  private static final int WIDTH = 70;

  /** Prints a summary, the command that trains on the data, and the warnings. */
  public void print(Datasets.Parts parts) {
    Dataset data = parts.train();
    DataSpec spec = data.spec();
    Overrides given = new Overrides();
    boolean arePhotos = DataDefaults.takesMobileNet(data, given);
    boolean needsMlp =
        !arePhotos && data.kind() == DataKind.IMAGES && !TrainingDefaults.fitsLenet(data);
    if (needsMlp) {
      given.option("--model", Settings.NETWORK, "mlp");
    }
    label.ifPresent(column -> given.option("--label", DataSettings.LABEL, column));
    Stream<Diagnostic> notes = LocalData.rehearse(path, parts, given).stream();
    out.printf(
        "%s: %s samples for training and %s for tests%s%n",
        path,
        count(data.size()),
        count(parts.test().size()),
        spec.target().isPresent() ? "" : ", in " + spec.classes().size() + " classes");
    printSummary(data, TableSamples.of(data), spec, Optional.of(testData(parts)));
    if (isVerbose) {
      printDetails(data, spec);
    }
    // Only whether they are few matters.
    Stream<Dataset> own = parts.isHeldOut() ? Stream.of(data, parts.test()) : Stream.of(data);
    long people =
        own.flatMapToLong(part -> IntStream.range(0, part.size()).mapToLong(part::person))
            .distinct()
            .limit(DisclosureLimits.MIN_SAMPLES)
            .count();
    finish(
        Stream.concat(notes, ifFew(people, data)),
        "To train on it:%n  %s demo --data %s%s%s"
            .formatted(
                Shell.coppice(),
                Shell.quoted(path),
                label.map(column -> " --label " + Shell.quoted(column)).orElse(""),
                needsMlp ? " --model mlp" : ""));
  }

  /**
   * Prints that data fit a run, and how to take part.
   *
   * @param file the run's definition
   */
  public void printFit(Dataset data, TrainingPlan run, Path file) {
    Dataset fitted = run.preprocess(data);
    out.printf("%s fits %s.%n", path, file);
    finish(
        describeFit(data, fitted, run.dataSpec()),
        "Start your agent with:%n  export COPPICE_AGENT_DATA=%s".formatted(Shell.quoted(path)));
  }

  /** Prints how a table fits a schema from somebody else, and how to take part. */
  public void printFit(Dataset data, SchemaFile schema, Path file) {
    DataSpec spec = schema.spec();
    Dataset fitted = schema.preprocess(data).noting(SchemaSkew.ofTarget(data, spec));
    out.printf("%s has the columns and the label of %s.%n", path, file);
    Stream<Diagnostic> questions =
        new ExpectedSchema(data)
            .differences(spec, false).stream()
                .map(
                    difference ->
                        Diagnostic.warning(
                            "needs-consent",
                            "A run from this schema needs your consent. " + difference.sentence()));
    finish(
        Stream.concat(describeFit(data, fitted, spec), questions),
        "To take part:%n  %s join INVITATION --data %s"
            .formatted(Shell.coppice(), Shell.quoted(path)));
  }

  /** Prints the summary, and returns the notes. */
  private Stream<Diagnostic> describeFit(Dataset data, Dataset fitted, DataSpec spec) {
    printSummary(fitted, TableSamples.of(data), spec, Optional.empty());
    if (isVerbose) {
      printLabels(fitted, spec);
    }
    return Stream.of(
            fitted.notes().stream().filter(note -> !SchemaSkew.isSummary(note)),
            SchemaSkew.unknownWords(data, spec).stream(),
            LabelLeaks.in(data, spec).stream(),
            ifFew(fitted.people(), fitted))
        .flatMap(notes -> notes);
  }

  private void printSummary(
      Dataset data, Optional<TableSamples> rows, DataSpec spec, Optional<String> testData) {
    Map<String, String> facts = new LinkedHashMap<>();
    spec.label().ifPresent(column -> facts.put("label", column));
    if (spec.target().isPresent()) {
      Target target = spec.target().get();
      facts.put(
          "predicts",
          "a number with mean %s and standard deviation %s"
              .formatted(number(target.mean()), number(target.deviation())));
    } else {
      List<String> sizes = new ArrayList<>();
      classes(data, spec).forEach((name, size) -> sizes.add(name + " (" + count(size) + ")"));
      facts.put("classes", Figures.brief(sizes, WIDTH));
    }
    List<String> columns = spec.columns().stream().map(Feature::name).toList();
    facts.put(
        "features",
        columns.isEmpty()
            ? "samples of %d x %d x %d values"
                .formatted(data.channels(), data.height(), data.width())
            : count(columns.size(), "column") + ": " + Figures.brief(columns, WIDTH));
    if (!SchemaSkew.units(spec).isEmpty()) {
      facts.put("units", String.join(", ", SchemaSkew.units(spec)));
    }
    if (rows.isPresent() && rows.get().length() > 1) {
      facts.put("windows", windows(rows.get()));
      facts.put("order", order(rows.get().table(), columns));
    }
    data.personColumn().ifPresent(column -> facts.put("people", "identified by " + column));
    if (data.grouping().describesNoPeople()) {
      facts.put("people", "none, as data.yaml declares");
    }
    testData.ifPresent(how -> facts.put("test data", how));
    facts.forEach((name, value) -> out.printf("  %-11s%s%n", name, PlainText.line(value)));
  }

  private static String windows(TableSamples samples) {
    Table table = samples.table();
    String unit = table.time().filter(TimeColumn::isInSeconds).isPresent() ? " s" : "";
    List<String> machine = table.seriesColumns().stream().map(Column::name).toList();
    return count(samples.length(), "row")
        + SamplingRate.usual(samples)
            .map(time -> ", " + Notation.plain(time, 3) + unit + " apart")
            .orElse(table.time().isPresent() ? ", without a usual interval" : "")
        + ", of one "
        + (machine.isEmpty() ? "file" : String.join(" and one ", machine));
  }

  /** Says which column orders a series, and which times the model sees. */
  private static String order(Table table, List<String> inputs) {
    Optional<String> clock = table.time().map(time -> time.column().name());
    List<String> others =
        table.columns().stream()
            .filter(column -> column.role() == ColumnRole.DATES)
            .map(Column::name)
            .filter(name -> !inputs.contains(name) && !clock.equals(Optional.of(name)))
            .toList();
    return clock
            .map(
                name ->
                    "by "
                        + name
                        + ", which is "
                        + (inputs.contains(name) ? "also an input" : "not an input"))
            .orElse("as in the files")
        + (others.isEmpty() ? "" : "; also left out: " + Figures.brief(others, WIDTH));
  }

  private static String testData(Datasets.Parts parts) {
    Dataset test = parts.test();
    if (parts.isHeldOut() && test.width() > 1 && test.personColumn().isPresent()) {
      long all =
          Stream.of(parts.train(), test)
              .flatMapToLong(part -> IntStream.range(0, part.size()).mapToLong(part::subject))
              .distinct()
              .count();
      if (all == parts.train().subjects() + test.subjects()) {
        return "all windows of %,d of the %,d values of %s"
            .formatted(test.subjects(), all, test.personColumn().get());
      }
    }
    return parts.isHeldOut()
        ? parts
            .train()
            .grouping()
            .timeline()
            .map(time -> "the latest fifth, by " + time.column())
            .orElse("a random fifth")
        : "your own";
  }

  private void finish(Stream<Diagnostic> all, String nextStep) {
    List<Diagnostic> notes = Notes.ordered(all);
    printParagraph(notes.stream().filter(note -> isVerbose && !note.isWarning()).toList());
    out.printf("%n%s%n", nextStep);
    if (!isVerbose) {
      out.println("Add --verbose to this check to see the details of the preprocessing.");
    }
    printParagraph(notes.stream().filter(Diagnostic::isWarning).toList());
  }

  private void printParagraph(List<Diagnostic> lines) {
    if (!lines.isEmpty()) {
      out.println();
      lines.forEach(out::println);
    }
  }

  private static Stream<Diagnostic> ifFew(long people, Dataset data) {
    Notes notes = new Notes();
    notes.warnIf(
        people < DisclosureLimits.MIN_SAMPLES,
        "too-few-people",
        "There are %d different people or samples, but a private run needs %d from each partner.%s",
        people,
        DisclosureLimits.MIN_SAMPLES,
        data.aboutPeople());
    return notes.list().stream();
  }

  private void printDetails(Dataset data, DataSpec spec) {
    printLabels(data, spec);
    if (Images.part(data, 0).isPresent()) {
      printBoxes(data);
    }
    if (data.kind() == DataKind.IMAGES) {
      out.printf("%nThe first sample, of class %s:%n%n", data.className(0));
      TextImage.print(data, 0, out);
    } else if (!data.kind().hasColumnNames()) {
      printChannels(data, spec);
    } else {
      printColumns(spec);
    }
  }

  private static Map<String, Integer> classes(Dataset data, DataSpec spec) {
    Map<String, Integer> counts = new LinkedHashMap<>();
    spec.classes().forEach(name -> counts.put(name, 0));
    for (int i = 0; i < data.size(); i++) {
      counts.merge(data.className(i), 1, Integer::sum);
    }
    return counts;
  }

  private void printLabels(Dataset data, DataSpec spec) {
    if (spec.target().isEmpty()) {
      out.println();
      TextTable table = new TextTable(1, "class", "samples", "share");
      classes(data, spec)
          .forEach(
              (name, size) ->
                  table.row(name, count(size), decimals(100.0 * size / data.size(), 1) + " %"));
      table.print(out);
    }
  }

  /** Counts the boxes by their longer side, because small objects are the hardest to name. */
  private void printBoxes(Dataset data) {
    Map<String, int[]> counts = new TreeMap<>();
    for (int i = 0; i < data.size(); i++) {
      int side = Images.part(data, i).orElseThrow().box().longerSide();
      int size = side < 16 ? 0 : side < 32 ? 1 : side < 96 ? 2 : 3;
      counts.computeIfAbsent(data.className(i), _ -> new int[4])[size]++;
    }
    counts.remove(Images.BACKGROUND);
    out.printf("%nThe boxes for training, by their longer side in pixels:%n%n");
    TextTable table = new TextTable(1, "class", "below 16", "16 to 31", "32 to 95", "96 or more");
    counts.forEach(
        (name, n) -> table.row(name, count(n[0]), count(n[1]), count(n[2]), count(n[3])));
    table.print(out);
  }

  private void printColumns(DataSpec spec) {
    out.println();
    TextTable table = new TextTable(1, "column", "mean", "deviation", "values");
    for (Feature column : spec.columns()) {
      switch (column) {
        case Feature.Number number ->
            table.row(number.name(), number(number.mean()), number(number.deviation()), "numbers");
        case Feature.Category category ->
            table.row(category.name(), "", "", String.join(", ", category.values()));
      }
    }
    spec.ignored().forEach(name -> table.row(name, "", "", "not used"));
    table.print(out);
  }

  private void printChannels(Dataset data, DataSpec spec) {
    float[] first = new float[data.sampleSize()];
    data.copySample(0, first, 0);
    out.println();
    TextTable table = new TextTable(1, "feature", "mean", "deviation", "first sample");
    for (int f = 0; f < data.channels(); f++) {
      table.row(
          f,
          spec.means().isEmpty() ? "" : number(spec.means().get(f)),
          spec.means().isEmpty() ? "" : number(spec.deviations().get(f)),
          number(first[f * data.width()]));
    }
    table.print(out);
  }

  private static String number(double value) {
    return Math.abs(value) < 100_000
        ? String.format(Locale.ROOT, "%.5g", value)
        : String.format(Locale.ROOT, "%,.0f", value);
  }

  /**
   * Prints the data settings for a run's file as YAML. People send it on, so the notes go to {@code
   * err}: they may name files and cells.
   */
  public static void printDefinition(Path path, Dataset data, PrintWriter out, PrintWriter err) {
    Proposal proposal = data.proposal();
    DataSpec spec = proposal.spec();
    DataDefaults.checkCanPublish(path.toString(), data);

    if (data.kind().hasColumnNames()) {
      err.println(
          "These columns follow from this table alone; 'coppice run start --data' takes them from all partners.");
    }
    Notes.ordered(Stream.concat(data.notes().stream(), proposal.notes().stream()))
        .forEach(err::println);
    err.flush();
    Map<String, Object> definition = new LinkedHashMap<>();
    if (DataDefaults.takesMobileNet(data, new Overrides())) {
      definition.put("model", Map.of("network", MobileNet.NAME));
      spec = spec.unscaled();
    } else if (data.areResizable()) {
      ImageFormat.Colours colours =
          data.channels() == 1 ? ImageFormat.Colours.GREY : ImageFormat.Colours.RGB;
      spec = spec.with(new ImageFormat(List.of(data.height(), data.width()), colours, null));
    } else if (data.kind() != DataKind.TABLE) {
      int channels = spec.columns().isEmpty() ? data.channels() : spec.inputs();
      Map<String, Object> model = new LinkedHashMap<>();
      if (data.height() == 1 && data.width() > 1) {
        model.put("network", Architecture.CONV1D);
      }
      model.put("input", List.of(channels, data.height(), data.width()));
      definition.put("model", model);
    }
    definition.put(
        "data", new ObjectMapper().convertValue(spec.toJson().put("origin", "rows"), Map.class));
    DumperOptions options = new DumperOptions();
    options.setSplitLines(false);
    out.print(new Yaml(options).dump(definition));
  }
}
