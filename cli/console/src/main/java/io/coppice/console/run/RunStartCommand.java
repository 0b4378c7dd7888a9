package io.coppice.console.run;

import io.coppice.console.common.CoalitionDefaults;
import io.coppice.console.common.RunOptions;
import io.coppice.console.common.Subcommand;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Proposal;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.learning.statistics.StatisticsQuery;
import io.coppice.learning.statistics.TableStatistics;
import io.coppice.relay.Coalition;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.run.draft.DataDefaults;
import io.coppice.run.draft.RunDraft;
import io.coppice.run.draft.SettingsText;
import io.coppice.run.draft.TrainingDefaults;
import io.coppice.run.log.Log;
import io.coppice.run.privacy.GaussianAccountant;
import io.coppice.run.user.Figures;
import io.coppice.run.user.Shell;
import io.coppice.run.user.UserError;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.RunView;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.Failures;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.service.ClusterOptions;
import io.coppice.service.StopSignal;
import io.coppice.service.TopicOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice run start}. */
@Command(name = "start", mixinStandardHelpOptions = true, modelTransformer = RunOptions.class)
final class RunStartCommand extends Subcommand {

  private static final DateTimeFormatter NEW_ID =
      DateTimeFormatter.ofPattern("'run-'yyyyMMdd-HHmmss");

  @Option(names = "--run", paramLabel = "ID")
  private String runId;

  @Option(names = "--data", paramLabel = "PATH")
  private Path data;

  @Option(names = "--from", paramLabel = "RUN")
  private String from;

  @Option(names = "--coalition", paramLabel = "DIR", defaultValue = Coalition.USUAL_DIRECTORY)
  private Path directory;

  @Option(names = "--if-absent")
  private boolean ifAbsent;

  @Option(names = "--watch")
  private boolean watch;

  @Option(names = "--dry-run")
  private boolean dryRun;

  @ArgGroup(exclusive = false, heading = "%nCluster:%n", order = 10)
  private ClusterOptions cluster = new ClusterOptions();

  @Mixin private TopicOptions topics;

  /** What a person should know about the data. */
  private final List<String> notes = new ArrayList<>();

  /** Settings that follow from the data. */
  private List<Choice> choices = List.of();

  @Override
  protected void execute() throws Exception {
    RunDraft draft = RunOptions.draft(spec).orElse("privacy", "true");
    Optional<Coalition> coalition = Coalition.find(directory);
    if (runId != null) {
      draft.option("--run", "run", runId);
    }
    if (coalition.isPresent() && !dryRun && !coalition.get().partners().all().isEmpty()) {
      CoalitionDefaults.stranded(coalition.get(), cluster.open()).forEach(out::println);
    }
    NextRun next = from == null ? null : new NextRun(cluster.open(), from, draft.runId());
    if (next != null && data == null && coalition.isPresent()) { // a cron job names no file
      useTestDataOf(next.previous(), coalition.get());
    }
    if (next != null) {
      draft = next.draft(draft, coalition.isPresent(), Optional.ofNullable(data), out);
    }
    if (coalition.isPresent()) {
      draft =
          CoalitionDefaults.of(
              draft, coalition.get(), Optional.ofNullable(next).map(NextRun::previous), notes::add);
    }

    Set<String> lost = new HashSet<>();
    if (coalition.isPresent()) {
      coalition.get().partners().lost().values().forEach(lost::addAll);
    }
    if (ifAbsent && draft.runId().isEmpty()) {
      throw UserError.badInput(
          "--if-absent needs the run's id: add --run, or the key 'run' in the file.");
    }
    String id =
        draft
            .runId()
            .orElseGet(
                () ->
                    next == null ? LocalDateTime.now().format(NEW_ID) : next.id(lost, notes::add));
    if (next == null) {
      draft = data == null ? DataDefaults.ofModel(draft) : suit(draft, id, lost);
    }
    TrainingRun run = draft.complete().setRunId(id).setCreatedAt(Instant.now()).build();
    var weights = next == null ? draft.weights(run) : next.addWeights(run);
    if (coalition.isPresent()) {
      CoalitionDefaults.fitDeadline(draft, run);
    }
    draft.aboutNetwork().ifPresent(notes::add);
    notes.forEach(out::println);
    TrainingDefaults.explain(choices, draft, out);
    if (RunDefinition.hasDifferentialPrivacy(run)) {
      tellOfNoise(RunDefinition.of(run, 0), next);
    }
    if (dryRun) {
      out.println("The definition is valid:");
      describe(run);
      return;
    }
    checkFits(RunDefinition.of(run, 0), cluster.createTopics(topics.sizing()));
    Log log = Log.of(cluster.config());
    if (ifAbsent && coalition.isPresent() && draft.text("agents.deadline").isEmpty()) {
      // The run may be from a version whose default did not follow the network.
      log.find(Optional.of(run.getRunId()))
          .map(old -> old.definition().getParticipation().getDeadlineMillis())
          .ifPresent(run.getParticipation()::setDeadlineMillis);
    }
    if (coalition.isPresent()
        && data != null
        && ImportedNetwork.isComputable(run)
        && log.find(Optional.of(run.getRunId())).isEmpty()) {
      coalition.get().testOn(run.getRunId(), data);
      out.printf("'coppice host' tests the models on %s, unless it has --test-data.%n", data);
    }
    start(log, weights, run);
  }

  private void useTestDataOf(RunDefinition previous, Coalition coalition) {
    Optional<Path> known = coalition.testData(previous.id());
    data = known.filter(Files::exists).orElse(null);
    if (data == null && previous.isComputable()) {
      notes.add(
          known.map(path -> "The test data " + path + " are gone. ").orElse("")
              + "Without --data, this run has no accuracy, unless 'coppice host' has --test-data.");
    }
  }

  private void start(Log log, IntFunction<List<CheckpointShard>> weights, TrainingRun run)
      throws InterruptedException {
    try (StopSignal stop = new StopSignal()) {
      RunDefinition defined = define(log, weights, run);
      if (RunView.of(log, defined).finished().isPresent()) {
        out.printf(
            "The run is finished. To get its model:%n  %s model export %s --out model.onnx%s%n",
            Shell.coppice(), defined.id(), cluster.given());
      } else if (watch) {
        out.println();
        RunWatchCommand.watch(log, defined, stop, cluster.given(), out);
      } else {
        out.printf(
            "%nTo watch it:%n  %s run watch %s%s%n",
            Shell.coppice(), defined.id(), cluster.given());
      }
    }
  }

  /** Adds settings that follow from the operator's own data, and from statistics of all agents. */
  private RunDraft suit(RunDraft draft, String id, Set<String> lost) throws InterruptedException {
    Dataset found =
        UserError.reading(
            "--data", () -> Datasets.open(data, Split.TRAIN, DataDefaults.label(draft)).labelled());
    Dataset own = DataDefaults.shaped(found, draft);
    Proposal proposal = UserError.reading("--data", own::proposal);
    RunDraft alone = suit(draft, own, proposal.spec(), own.size(), own.size());
    DataDefaults.checkCanPublish("--data", own);
    notes.addAll(own.notes());
    notes.addAll(proposal.notes());
    Optional<StatisticsQuery> query =
        DataDefaults.statistics(draft, own, proposal.spec(), notes::add);
    if (query.isEmpty() || dryRun) {
      query.ifPresent(
          _ -> notes.add("A real start takes columns, words and knots from all agents."));
      return alone;
    }
    // This also finds mistakes before anybody is asked.
    int agents = alone.complete().getParticipation().getExpectedAgents();
    TrainingRun.Builder wanted = draft.statistics(query.get()).complete();
    cluster.createTopics(topics.sizing());
    notes.forEach(out::println);
    notes.clear();
    try {
      TableStatistics all =
          new StatisticsRun(Log.of(cluster.config()), out).before(id, wanted, lost);
      Proposal common = all.proposal();
      notes.addAll(common.notes());
      List<String> added = new ArrayList<>(proposal.spec().ignored());
      added.removeAll(common.spec().ignored());
      if (!added.isEmpty()) {
        notes.add(
            "Used after all, because other agents have values: " + Figures.list(added, 10) + ".");
      }
      notes.add(
          "To see the statistics: %s statistics %s%s"
              .formatted(Shell.coppice(), id, cluster.given()));
      // The statistics count rows, and a window has several.
      int samples = Math.clamp(all.label().filled() / own.width(), agents, Integer.MAX_VALUE);
      return suit(draft, own, common.spec(), samples, samples / agents);
    } catch (UserError | DataFormatException e) {
      notes.add(e.getMessage() + " " + DataDefaults.WITHOUT_STATISTICS);
      return alone;
    }
  }

  private RunDraft suit(RunDraft draft, Dataset own, DataSpec proposed, int samples, int ofAgent) {
    RunDraft suited = DataDefaults.of(draft, own, proposed);
    if (TrainingDefaults.exist(own, samples)) {
      choices =
          TrainingDefaults.of(suited, own, samples, ofAgent).stream()
              .filter(choice -> TrainingDefaults.isOpen(choice, draft))
              .toList();
      for (Choice choice : choices) {
        suited = suited.orElse(choice.key(), choice.value());
      }
    }
    return suited;
  }

  private void tellOfNoise(RunDefinition run, NextRun next) {
    PrivacyGuarantee.of(run, next == null ? List::of : next::runs).promise().forEach(out::println);
    double cost = GaussianAccountant.muSquared(run.definition().getPrivacy().getEpsilon());
    out.printf(
        "Partners limit epsilon over all runs. The usual limit of 8 allows %s like this one.%n%n",
        Figures.count((long) (GaussianAccountant.muSquared(8) / cost), "run"));
  }

  /** Some clusters allow only small records. */
  private static void checkFits(RunDefinition run, Sizing topics) {
    if (run.largestRecord() > topics.recordBytes()) {
      throw UserError.badInput(
          "The run needs records of %s: a bit for each of %s weights, but the topics of"
              + " this cluster take at most %s (max.message.bytes); raise that.",
          Figures.bytes(run.largestRecord()),
          Figures.count(run.layout().size()),
          Figures.bytes(topics.recordBytes()));
    }
  }

  private RunDefinition define(Log log, IntFunction<List<CheckpointShard>> weights, TrainingRun run)
      throws InterruptedException {
    Optional<RunDefinition> existing = log.find(Optional.of(run.getRunId()));
    if (existing.isPresent()) {
      accept(existing.get(), run);
      out.printf("Run %s already exists with this definition.%n", run.getRunId());
      return existing.get();
    }
    RunDefinition defined = log.define(run, weights);
    out.printf("Run %s is defined.%n", defined.id());
    describe(run);
    out.printf(
        "%nIt starts when %d agents have joined.%n", run.getParticipation().getExpectedAgents());
    return defined;
  }

  /** Checks that an existing run has the same definition. */
  private void accept(RunDefinition existing, TrainingRun run) {
    if (!ifAbsent) {
      throw UserError.badInput(
          "Run %s already exists: choose another id with --run, or add --if-absent to keep it.",
          existing.id());
    }
    Failures.throwIf(
        SettingsText.difference(existing.definition(), run),
        difference ->
            UserError.badInput("Run %s already exists, with %s.", existing.id(), difference));
  }

  private void describe(TrainingRun run) {
    SettingsText.description(run).forEach((label, text) -> out.printf("  %-12s%s%n", label, text));
  }
}
