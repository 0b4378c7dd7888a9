package io.coppice.console.data;

import static io.coppice.run.user.Figures.count;
import static io.coppice.run.user.Figures.decimals;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.experiments.federation.LocalData;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.ImageFormat;
import io.coppice.learning.data.Proposal;
import io.coppice.learning.data.image.Images;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.run.draft.DataDefaults;
import io.coppice.run.draft.RunDraft;
import io.coppice.run.draft.TrainingDefaults;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.run.user.Shell;
import io.coppice.run.user.TextTable;
import java.io.PrintWriter;
import java.nio.file.Path;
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
 */
public record DataReport(Path path, Optional<String> label, PrintWriter out) {

  private static final int MOST_LINES = 30;

  /** Prints classes, columns or an image, and the command that trains on the data. */
  public void print(Datasets.Parts parts) {
    Dataset data = parts.train();
    DataSpec spec = data.spec();
    RunDraft draft = new RunDraft().onlyChecked();
    boolean arePhotos = DataDefaults.takesMobileNet(data, draft);
    boolean needsMlp = !arePhotos && data.height() > 1 && !TrainingDefaults.fitsLenet(data);
    if (needsMlp) {
      draft.set("model.network=mlp");
    }
    label.ifPresent(column -> draft.option("--label", "data.label", column));
    List<String> notes = LocalData.rehearse(path, parts, draft);
    out.printf(
        "%s: %s samples for training and %s for tests%s%n",
        path,
        count(data.size()),
        count(parts.test().size()),
        spec.target().isPresent() ? "" : ", in " + spec.classes().size() + " classes");
    notes.forEach(out::println);

    Stream<Dataset> own = parts.isHeldOut() ? Stream.of(data, parts.test()) : Stream.of(data);
    printIfFew(
        own.flatMapToLong(part -> IntStream.range(0, part.size()).mapToLong(part::person))
            .distinct()
            .count(),
        data,
        out);
    out.println();
    printLabels(data, spec, out);
    if (Images.part(data, 0).isPresent()) {
      printBoxes(data);
    }
    if (data.height() > 1) {
      out.printf(
          "%nThe first of the samples of %d x %d x %d, %s:%n%n",
          data.channels(), data.height(), data.width(), data.className(0));
      TextImage.print(data, 0, out);
    } else if (spec.columns().isEmpty()) {
      printChannels(data, spec);
    } else {
      printColumns(spec.columns());
    }

    out.printf(
        "%nTo train on it:%n  %s demo --data %s%s%s%n",
        Shell.coppice(),
        Shell.quoted(path),
        label.map(column -> " --label " + Shell.quoted(column)).orElse(""),
        needsMlp ? " --model mlp" : "");
  }

  private static void printIfFew(long people, Dataset data, PrintWriter out) {
    if (people < DisclosureLimits.LEAST_SAMPLES) {
      out.printf(
          "There are %d different people or samples. A private run needs %d of each partner.%s%n",
          people, DisclosureLimits.LEAST_SAMPLES, data.aboutPeople());
    }
  }

  /** Prints that the data fits a run, and how to take part. */
  public static void printFit(Path path, Dataset fitted, Path file, PrintWriter out) {
    out.printf("%s fits %s.%n", path, file);
    fitted.notes().forEach(out::println);
    printIfFew(fitted.people(), fitted, out);
    out.println();
    printLabels(fitted, fitted.spec(), out);
    out.printf("%nStart your agent with:%n  export COPPICE_AGENT_DATA=%s%n", Shell.quoted(path));
  }

  private static void printLabels(Dataset data, DataSpec spec, PrintWriter out) {
    if (spec.target().isEmpty()) {
      printClasses(data, spec.classes(), out);
    } else {
      out.printf(
          "A model will predict the number: mean %s, deviation %s.%n",
          number(spec.target().get().mean()), number(spec.target().get().deviation()));
    }
  }

  private static void printClasses(Dataset data, List<String> classes, PrintWriter out) {
    Map<String, Integer> counts = new LinkedHashMap<>();
    classes.forEach(name -> counts.put(name, 0));
    for (int i = 0; i < data.size(); i++) {
      counts.merge(data.className(i), 1, Integer::sum);
    }
    TextTable table = new TextTable(1, "class", "samples", "share");
    counts.entrySet().stream()
        .limit(MOST_LINES)
        .forEach(
            entry ->
                table.row(
                    entry.getKey(),
                    count(entry.getValue()),
                    decimals(100.0 * entry.getValue() / data.size(), 1) + " %"));
    table.print(out);
    printRest(classes.size(), out);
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

  private static void printRest(int lines, PrintWriter out) {
    if (lines > MOST_LINES) {
      out.printf("  and %s more%n", count(lines - MOST_LINES));
    }
  }

  private void printColumns(List<Feature> columns) {
    out.println();
    TextTable table = new TextTable(1, "column", "mean", "deviation", "values");
    for (Feature column : columns.subList(0, Math.min(columns.size(), MOST_LINES))) {
      switch (column) {
        case Feature.Number number ->
            table.row(number.name(), number(number.mean()), number(number.deviation()), "numbers");
        case Feature.Category category ->
            table.row(category.name(), "", "", String.join(", ", category.values()));
      }
    }
    table.print(out);
    printRest(columns.size(), out);
  }

  private void printChannels(Dataset data, DataSpec spec) {
    float[] first = new float[data.imageSize()];
    data.copySample(0, first, 0);
    out.println();
    TextTable table = new TextTable(1, "feature", "mean", "deviation", "first sample");
    for (int f = 0; f < Math.min(data.channels(), MOST_LINES); f++) {
      table.row(
          f,
          spec.means().isEmpty() ? "" : number(spec.means().get(f)),
          spec.means().isEmpty() ? "" : number(spec.deviations().get(f)),
          number(first[f * data.width()]));
    }
    table.print(out);
    printRest(data.channels(), out);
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
    data.notes().forEach(err::println);
    proposal.notes().forEach(err::println);
    if (!spec.columns().isEmpty()) {
      err.println(
          "These columns follow from this table alone; 'coppice run start --data' takes them from all partners.");
    }
    err.flush();
    Map<String, Object> definition = new LinkedHashMap<>();
    if (DataDefaults.takesMobileNet(data, new RunDraft())) {
      definition.put("model", Map.of("network", MobileNet.NAME));
      spec = spec.unscaled();
    } else if (data.areResizable()) {
      ImageFormat.Colours colours =
          data.channels() == 1 ? ImageFormat.Colours.GREY : ImageFormat.Colours.RGB;
      spec = spec.with(new ImageFormat(List.of(data.height(), data.width()), colours, null));
    } else if (spec.columns().isEmpty() || data.width() > 1) {
      int channels = spec.columns().isEmpty() ? data.channels() : spec.inputs();
      definition.put("model", Map.of("input", List.of(channels, data.height(), data.width())));
    }
    definition.put("data", new ObjectMapper().convertValue(spec.toJson(), Map.class));
    DumperOptions options = new DumperOptions();
    options.setSplitLines(false);
    out.print(new Yaml(options).dump(definition));
  }
}
