package io.coppice.experiments.compare;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.experiments.federation.DiskSpace;
import io.coppice.experiments.federation.Federation;
import io.coppice.experiments.federation.Interruptible;
import io.coppice.experiments.federation.LocalData;
import io.coppice.experiments.federation.WarmStart;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.Probing;
import io.coppice.run.policy.PruneFl;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunView;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.WarmStartEffort;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Trains with several policies on the same data, seed and agents. The page draws the runs side by
 * side. Finished runs are found in the log, so an interrupted comparison resumes.
 */
public final class Comparison {

  /** The policy whose density others take over, and which may have a warm start. */
  private static final String SOURCE = PruneFl.NAME;

  /** FedAvg after the same training by one agent that the source run begins with. */
  private static final String WARM = "none-warm";

  private static final String SUMMARY = "comparison";

  /** Replaces the density of the source run while settings are checked. */
  private static final double UNKNOWN = 0.5;

  /**
   * What is compared.
   *
   * @param policies names
   * @param given what all runs have in common
   * @param data what the agents train on
   * @param warmStart what the user has said about that of {@code prunefl}
   * @param out directory of figures and log
   * @param accuracies to reach; empty for one that all runs have reached
   */
  public record Options(
      List<String> policies,
      Overrides given,
      LocalData.Options data,
      WarmStart warmStart,
      Path out,
      List<Double> accuracies) {}

  /** What other runs take over from the finished {@link #SOURCE} run. */
  private record Source(double density, Optional<WarmStartEffort> warmStart) {}

  private final Options options;
  private final PrintWriter out;
  private final Consumer<Path> openLogFile;

  private final ComparisonTable table;
  private LocalData data;
  private boolean hasWarmStart;
  private Optional<Source> source = Optional.empty();

  /**
   * @param openLogFile called with the file for log lines, once the directory has been checked
   */
  public Comparison(Options options, PrintWriter out, Consumer<Path> openLogFile) {
    this.options = options;
    this.out = out;
    this.openLogFile = openLogFile;
    this.table = new ComparisonTable(options.accuracies);
  }

  /** The files that it will write. */
  public List<Path> tables() {
    return Stream.concat(options.policies.stream(), Stream.of(WARM, SUMMARY))
        .map(this::file)
        .toList();
  }

  private Path file(String table) {
    return options.out.resolve(table + ".csv");
  }

  /**
   * Runs what is not finished, and writes the figures.
   *
   * @return false if it was stopped before its end
   * @throws UserError if an option, the data or the directory cannot be used, or something failed
   *     on the way
   */
  public boolean run() throws InterruptedException {
    checkOptions();
    data =
        new LocalData(
            options.data, options.given.withPolicy(policies().getFirst()), Purpose.COMPARISON);
    hasWarmStart =
        options.policies.contains(SOURCE)
            && data.warmStarts(plan(SOURCE, Optional.empty()).definition(), options.warmStart);
    // Also checks runs that will take over something from another one, which is not there yet.
    List<TrainingRun> runs =
        rivals().stream().map(rival -> plan(rival, Optional.empty()).definition()).toList();
    runs.forEach(data::share);
    options.policies.stream()
        .flatMap(policy -> plan(policy, Optional.empty()).diagnostics().stream())
        .distinct()
        .filter(note -> note.isWarning() && WarmStart.keeps(note, hasWarmStart))
        .forEach(out::println);
    data.prepare("--out", options.out, openLogFile);
    DiskSpace.warning("--out", options.out, runs).ifPresent(out::println);
    say("Comparing %s", String.join(", ", rivals()));
    if (hasWarmStart) {
      say(
          "With %s, one agent trains before round 0. FedAvg runs with that warm start (%s) and without (none).",
          SOURCE, WARM);
    }
    return Interruptible.run(
        () -> {
          try (Federation federation = Federation.start(options.out, 0, data.test(), out)) {
            trainAll(federation);
          }
        },
        () -> say("%nStopped. The same command with --out %s resumes it.", options.out));
  }

  private void trainAll(Federation federation) throws InterruptedException {
    Plan first = data.plan();
    if (first.statistics().isPresent()) {
      List<Diagnostic> told = data.notes(first);
      federation.collectStatistics(
          data, data.share(first.definition()), "comparison", "--out", out);
      data.notes(data.plan()).stream()
          .filter(
              note ->
                  note.isWarning() && !told.contains(note) && WarmStart.keeps(note, hasWarmStart))
          .forEach(out::println);
    }
    List<String> rivals = rivals();
    say(
        "Watch the runs side by side in a browser: %s#/compare?runs=%s",
        federation.page(), rivals.stream().map(Comparison::runId).collect(Collectors.joining(",")));
    for (String rival : rivals) {
      say("%n%s (%d of %d)", rival, rivals.indexOf(rival) + 1, rivals.size());
      train(rival, federation);
    }
    table.print(out);
    say("%nThe figures are in %s. To see the scores against the clock:", options.out);
    say("  %s page --dir %s", Shell.coppice(), Shell.quoted(options.out));
  }

  private void say(String line, Object... values) {
    out.printf(line + "%n", values);
  }

  /** The named policies. Those that need the source run come last. */
  private List<String> policies() {
    return options.policies.stream().sorted(Comparator.comparing(this::needsSource)).toList();
  }

  /** The names of all runs, in the order in which they train. */
  private List<String> rivals() {
    Set<String> rivals = new LinkedHashSet<>(policies());
    if (hasWarmStart) {
      rivals.addAll(List.of(RunDefinition.NO_PRUNING, WARM));
    }
    return List.copyOf(rivals);
  }

  private Optional<WarmStart> warmStart(String rival) {
    if (rival.equals(WARM)) {
      return source.flatMap(Source::warmStart).map(WarmStart::like);
    }
    return Optional.of(options.warmStart).filter(_ -> hasWarmStart && rival.equals(SOURCE));
  }

  private Plan plan(String rival, Optional<Source> known) {
    if (rival.equals(WARM)) {
      return RunPlanner.plan(options.given.withPolicy(RunDefinition.NO_PRUNING), data.facts());
    }
    Overrides given = options.given.withPolicy(rival);
    if (needsSource(rival)) {
      double density =
          options.policies.contains(SOURCE)
              ? known.map(Source::density).orElse(UNKNOWN)
              : Probing.DEFAULT_DENSITY;
      given = given.with(Settings.DENSITY, density);
    }
    return RunPlanner.plan(given, data.facts());
  }

  /** Whether a policy takes over the density of the finished prunefl run, if there is one. */
  private boolean needsSource(String policy) {
    return MaskPolicy.named(policy).needsDensity()
        && !options.given.has(Settings.DENSITY, Settings.MAX_TRAFFIC);
  }

  private void checkOptions() {
    List<String> policies = options.policies;
    if (policies.isEmpty() || new HashSet<>(policies).size() < policies.size()) {
      throw UserError.badInput(
          "--policies is '" + String.join(",", policies) + "'; it must name each policy once.");
    }
    for (String policy : policies) {
      UserError.reading("--policies", () -> MaskPolicy.named(policy));
    }
    if (options.warmStart.isWanted().orElse(false) && !policies.contains(SOURCE)) {
      throw UserError.badInput(
          "--policies: only %s has a warm start; add it, or leave the --warm options out.", SOURCE);
    }
    if (options.given.sizeLimit().isSet()
        && policies.stream()
            .map(options.given::withPolicy)
            .noneMatch(variant -> variant.sizeLimit().isSet())) {
      throw UserError.badInput(
          "--policies: none of them cuts to a size limit; add units, or leave the size limit out.");
    }

    checkDensity();
    for (double accuracy : options.accuracies) {
      if (!(accuracy > 0 && accuracy <= 1)) {
        throw UserError.badInput(
            "--accuracies has " + accuracy + "; they must be above 0 and at most 1.");
      }
    }
  }

  /** A density is meant for every policy that prunes. */
  private void checkDensity() {
    if (!options.given.has(Settings.DENSITY)) {
      return;
    }
    List<String> ignoring =
        options.policies.stream()
            .filter(name -> MaskPolicy.named(name).ignores(Settings.DENSITY))
            .toList();
    if (ignoring.size() == options.policies.size()) {
      throw UserError.badInput(
          "--policies: none of them uses --density; leave it out, or give units its size with --max-size or --max-macs.");
    }
    ignoring.stream()
        .filter(name -> !name.equals(RunDefinition.NO_PRUNING))
        .forEach(
            name ->
                say("The policy %s does not use --density; only the others prune to it.", name));
  }

  private void train(String policy, Federation federation) throws InterruptedException {
    EventLog log = federation.log();
    Plan plan = plan(policy, source);
    TrainingPlan defined =
        federation.define(
            plan, runId(policy), warmStart(policy), data, "The log holds", "--out", out);
    try (RunView view = new RunView(log, defined).readHistory()) {
      List<AgentData> shares = data.share(defined.definition());
      if (!view.isComplete()) {
        federation.train(view, shares, data.link(), out);
      }
      if (policy.equals(SOURCE)) {
        source = Optional.of(new Source(view.mask().orElseThrow().density(), defined.warmStart()));
      }
      table.add(policy, view);
      write(policy, rounds(view));
      write(SUMMARY, table.csv());
    }
  }

  /** The figures of all rounds, with the names of 'demo --report'. */
  private static String rounds(RunView view) {
    List<ObjectNode> rounds =
        view.roundsWithWarmStart().stream().map(round -> RunJson.of(view, round)).toList();
    List<String> columns = new ArrayList<>();
    rounds.getLast().fieldNames().forEachRemaining(columns::add); // it is evaluated
    StringBuilder csv = new StringBuilder(String.join(",", columns)).append('\n');
    for (ObjectNode round : rounds) {
      csv.append(
              columns.stream()
                  .map(column -> round.path(column).asText())
                  .collect(Collectors.joining(",")))
          .append('\n');
    }
    return csv.toString();
  }

  private static String runId(String policy) {
    return "comparison-" + policy;
  }

  private void write(String name, String text) {
    UserError.writing("The table", file(name), part -> Files.writeString(part, text));
  }
}
