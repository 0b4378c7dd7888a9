package io.coppice.benchmarks;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.data.partition.Partitioners;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.schema.SchemaFile;
import io.coppice.data.table.schema.SchemaInference;
import io.coppice.experiments.federation.LocalData;
import io.coppice.learning.export.TrainedModel;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.AgentData;
import io.coppice.run.ClientUpdate;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.SumAlgorithm;
import io.coppice.run.algorithm.statistics.Histograms;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Trains many tables with the planner's defaults, so that no default is chosen for a few easy ones.
 */
@Command(
    name = "tests/benchmarks/run tables",
    showDefaultValues = true,
    description =
        "Simulates private runs with one agent and one keeper per site, and prints a Markdown table.")
public final class TableBenchmark implements Callable<Integer> {

  private static final String BY_SITE = "by:site";

  @Parameters(
      paramLabel = "DIRECTORY",
      description = "Has a folder for each table, with a column 'site' (docs/results.md).")
  private Path directory;

  @Option(names = "--tables", split = ",", description = "Names of folders; by default all.")
  private List<String> tables;

  @Option(names = "--seeds", split = ",", defaultValue = "1,2", description = "One run for each.")
  private List<Integer> seeds;

  @Option(
      names = "--epsilon",
      split = ",",
      defaultValue = "none,3.5",
      description = "One row for each.")
  private List<String> epsilons;

  @Option(names = "--set", paramLabel = "KEY=VALUE", description = "Changes a setting of all runs.")
  private List<String> settings = new ArrayList<>();

  @Option(
      names = "--reports",
      paramLabel = "DIRECTORY",
      description = "Gets each row as TABLE-EPSILON.json.")
  private Path reports;

  @Option(
      names = "--schema",
      paramLabel = "FACTOR",
      description =
          "Starts from the schema of the largest site, with ranges that are so many times as wide.")
  private Double widening;

  @Option(
      names = "--site-rows",
      split = ",",
      paramLabel = "ROWS",
      description =
          "Each site also personalises the model with at most so many of its rows, and answers its own test rows.")
  private List<Integer> siteRows = List.of();

  public static void main(String[] arguments) {
    System.exit(new CommandLine(new TableBenchmark()).execute(arguments));
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (!Files.isDirectory(directory) || folders().isEmpty()) {
      System.err.println(directory + " must be a directory with a folder for each table.");
      return 2;
    }

    System.out.println(
        "| table | epsilon | metric | mean | by seed | predicted / true total | rounds | width | upload, MB | file, kB | seconds | rows: own blend, kept |");
    System.out.println("|---".repeat(12) + "|");
    int exitCode = 0;
    for (Path table : folders()) {
      try {
        Dataset rows = Datasets.open(table, Split.TRAIN);
        Collection<int[]> sites = Partitioners.parse(BY_SITE).sites(rows).values();
        boolean sharesPeople =
            sites.stream().mapToInt(site -> rows.subset(site).records().length).sum()
                > rows.records().length;
        for (String epsilon : epsilons) {
          // Noise does not cover a person at two sites, so such people are dealt out at random.
          String partition = sharesPeople && !epsilon.equals("none") ? "iid" : BY_SITE;
          printRow(divided(table, partition), partners(sites, epsilon), epsilon);
        }
      } catch (UserError | RefusedException | IllegalArgumentException e) {
        System.err.println(table + ": " + e.getMessage());
        exitCode = 1;
      }
    }
    return exitCode;
  }

  private List<Path> folders() throws IOException {
    try (Stream<Path> all = Files.list(directory)) {
      return tables == null
          ? all.filter(Files::isDirectory).sorted().toList()
          : tables.stream().map(directory::resolve).toList();
    }
  }

  /** A site that is too small for a run without noise shares an agent with another one. */
  private static int partners(Collection<int[]> sites, String epsilon) {
    long large =
        sites.stream()
            .filter(rows -> !epsilon.equals("none") || rows.length >= DisclosureLimits.MIN_SAMPLES)
            .count();
    return (int) Math.min(large, DefinitionRules.MAX_KEEPERS);
  }

  private void printRow(LocalData.Options table, int partners, String epsilon)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    List<TableScore> scores = new ArrayList<>();
    for (int seed : seeds) {
      Overrides given = given(partners, epsilon, seed);
      settings.forEach(given::set);
      LocalData data = new LocalData(table, given, Purpose.EXPERIMENT);
      if (widening != null) {
        data.startFrom(schema(table.path(), widening));
      }
      SimulatedRun.Result result = train(data, given, seed);
      scores.add(
          TableScore.of(result, data.test(), model -> sites(result.run(), model, table.path())));
    }
    if (reports != null) {
      Path file =
          Files.createDirectories(reports)
              .resolve(table.path().getFileName() + "-" + epsilon + ".json");
      new ObjectMapper().writeValue(file.toFile(), scores);
    }
    System.out.printf(
        Locale.ROOT,
        "| %s | %s | %s | %.3f | %s | %s | %s | %s | %.2f | %.0f | %.0f | %s |%n",
        table.path().getFileName(),
        epsilon,
        scores.getFirst().metric(),
        mean(scores, TableScore::score),
        each(scores, TableScore::score, 3),
        each(scores, TableScore::totalRatio, 2),
        each(scores, TableScore::rounds, 0),
        each(scores, TableScore::width, 0),
        mean(scores, TableScore::uploadBytes) / 1e6,
        mean(scores, TableScore::fileBytes) / 1e3,
        ClientUpdate.secondsSince(start),
        siteRows.stream()
            .map(
                rows ->
                    String.format(
                        Locale.ROOT,
                        "%d: %.3f, %.3f",
                        rows,
                        mean(scores, score -> score.sites().get(rows).alone()),
                        mean(scores, score -> score.sites().get(rows).kept())))
            .collect(Collectors.joining("; ")));
  }

  private Map<Integer, SiteScores> sites(TrainingPlan run, TrainedModel common, Path table) {
    return siteRows.stream()
        .collect(Collectors.toMap(rows -> rows, rows -> SiteScores.of(run, common, table, rows)));
  }

  /** The settings of a demo in which each agent is a partner with a keeper. */
  static Overrides given(int partners, String epsilon, int seed) {
    return new Overrides()
        .set("privacy=true")
        .set("privacy.epsilon=" + epsilon)
        .set("seed=" + seed)
        .set("agents.expected=" + partners);
  }

  /**
   * What {@code data check --write-schema} writes at the largest site, with wider ranges. Those
   * without negative numbers get none.
   */
  static SchemaFile schema(Path table, double widening) throws IOException {
    Dataset rows = Datasets.open(table, Split.TRAIN).labelled();
    int[] largestSite =
        Collections.max(
            Partitioners.parse(BY_SITE).sites(rows).values(),
            Comparator.comparingInt(site -> site.length));
    SchemaInference guess = new SchemaInference(rows.subset(largestSite));
    String lines =
        Pattern.compile("range: \\[(.+?), (.+?)]")
            .matcher(guess.missingLines())
            .replaceAll(
                range -> {
                  double low = Double.parseDouble(range.group(1));
                  double width = Double.parseDouble(range.group(2)) - low;
                  double start =
                      Math.max(low - (widening - 1) * width / 2, low < 0 ? -Double.MAX_VALUE : 0);
                  return "range: " + List.of(start, start + widening * width);
                });
    Path file = Files.createTempFile("schema", ".yaml");
    try {
      return SchemaFile.read(
          Files.writeString(
              file, (Files.exists(guess.file()) ? Files.readString(guess.file()) : "") + lines),
          Optional.empty());
    } finally {
      Files.delete(file);
    }
  }

  static LocalData.Options divided(Path table, String partition) {
    return new LocalData.Options(table, 1, Optional.of(partition), Optional.empty());
  }

  /** Plans and trains as the demo does, with statistics first. */
  static TableScore measure(LocalData.Options table, Overrides given, int seed)
      throws InterruptedException {
    LocalData data = new LocalData(table, given, Purpose.EXPERIMENT);
    return TableScore.of(train(data, given, seed), data.test());
  }

  private static SimulatedRun.Result train(LocalData data, Overrides given, int seed)
      throws InterruptedException {
    SplittableRandom random = new SplittableRandom(seed);
    List<AgentData> shares = data.share(data.plan().definition());
    Optional<TrainingRun> histograms = data.plan().statistics();
    if (histograms.isPresent()) {
      TrainingPlan counting = TrainingPlan.of(histograms.get(), 0);
      RunModel counts = new SimulatedRun(counting, random).train(shares).model();
      data.take(Histograms.read(counting, SumAlgorithm.totals(counting, counts)));
    }
    return new SimulatedRun(TrainingPlan.of(data.plan().definition(), 0), random).train(shares);
  }

  private static double mean(List<TableScore> scores, ToDoubleFunction<TableScore> figure) {
    return scores.stream().mapToDouble(figure).average().orElseThrow();
  }

  private static String each(
      List<TableScore> scores, ToDoubleFunction<TableScore> figure, int decimals) {
    return scores.stream()
        .mapToDouble(figure)
        .filter(value -> !Double.isNaN(value))
        .mapToObj(value -> Figures.decimals(value, decimals))
        .collect(Collectors.joining(", "));
  }
}
