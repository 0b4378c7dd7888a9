package io.coppice.host;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Proposal;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.data.source.Split;
import io.coppice.learning.statistics.NoisyHistograms;
import io.coppice.learning.statistics.StatisticsQuery;
import io.coppice.learning.statistics.TableStatistics;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.NoiseDefaults;
import io.coppice.planner.Recipe;
import io.coppice.planner.RunDraft;
import io.coppice.planner.SettingsText;
import io.coppice.planner.TrainingDefaults;
import io.coppice.relay.Coalition;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EventLog;
import io.coppice.run.privacy.GaussianAccountant;
import io.coppice.run.relay.NoiseTerms;
import io.coppice.run.settings.Settings;
import io.coppice.run.user.UserError;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.RunStatus;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.service.ClusterOptions;
import io.coppice.service.StopSignal;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntFunction;

/**
 * Completes a draft from the coalition, the data and an earlier run, and defines it in the log. An
 * instance starts one run, in the calling thread.
 */
public final class RunStarter {

  private static final DateTimeFormatter NEW_ID =
      DateTimeFormatter.ofPattern("'run-'yyyyMMdd-HHmmss");

  /**
   * What the operator says besides the settings.
   *
   * @param data the operator's own samples, which give defaults and test the models
   * @param from the run to continue: its id, {@code last}, or {@code last:ID}
   * @param people in the data of all partners, roughly
   * @param ifAbsent whether an existing run with the same id and definition is accepted
   * @param dryRun whether the definition is only checked and described
   * @param typed the words of the command, so that an error can show it with a change
   */
  public record Options(
      Optional<Path> data,
      Optional<String> from,
      Optional<Integer> people,
      boolean ifAbsent,
      boolean dryRun,
      List<String> typed) {}

  private final ClusterOptions cluster;
  private final Sizing sizing;
  private final Optional<Coalition> coalition;
  private final Options options;
  private final PrintWriter out;
  private final PrintWriter details;

  /** What the operator should know. It waits until the draft has no mistakes. */
  private final List<Diagnostic> notes = new ArrayList<>();

  /** Settings that follow from the data. */
  private List<Choice> choices = List.of();

  /** Null until the partners are known. */
  private NoiseChoice noise;

  /** Whether the operator has set epsilon, and so accepts a model that the noise may drown. */
  private boolean isEpsilonGiven;

  /**
   * @param sizing of topics that do not exist yet
   * @param details is told which settings were chosen, and why
   */
  public RunStarter(
      ClusterOptions cluster,
      Sizing sizing,
      Optional<Coalition> coalition,
      Options options,
      PrintWriter out,
      PrintWriter details) {
    this.cluster = cluster;
    this.sizing = sizing;
    this.coalition = coalition;
    this.options = options;
    this.out = out;
    this.details = options.dryRun() ? out : details;
  }

  /**
   * Defines the run, which is private unless the draft says otherwise. For a new model of a table,
   * this first waits for the agents' statistics.
   *
   * @return the run in the log; empty after a dry run
   * @throws UserError if settings or data are wrong, the id is taken, or the log does not answer
   */
  public Optional<RunDefinition> start(RunDraft given) throws IOException, InterruptedException {
    RunDraft draft = given.orElse("privacy", "true");
    isEpsilonGiven = draft.hasDifferentialPrivacy();
    if (options.ifAbsent() && draft.runId().isEmpty()) {
      throw UserError.badInput(
          "--if-absent needs the run's id: add --run, or the key 'run' in the file.");
    }
    if (coalition.isPresent() && !options.dryRun() && !coalition.get().partners().all().isEmpty()) {
      CoalitionDefaults.stranded(coalition.get(), cluster.open()).forEach(out::println);
    }
    return options.from().isPresent()
        ? startNext(draft, new NextRun(cluster.open(), options.from().get(), draft.runId()))
        : startFirst(draft);
  }

  private Optional<RunDefinition> startFirst(RunDraft given)
      throws IOException, InterruptedException {
    RunDraft draft =
        withPartners(withNoise(given, Optional.empty(), options.data()), Optional.empty());
    String id = draft.runId().orElseGet(() -> LocalDateTime.now().format(NEW_ID));
    Optional<Path> data = options.data();
    draft = data.isPresent() ? suit(draft, id, data.get()) : DataDefaults.ofModel(draft);
    TrainingRun run = complete(draft, id);
    var weights = draft.weights(run);
    fitAndExplain(draft, run);
    return publish(run, weights, data, List.of());
  }

  Optional<RunDefinition> startNext(RunDraft given, NextRun next)
      throws IOException, InterruptedException {
    Optional<Path> data =
        options.data().or(() -> coalition.flatMap(hosted -> testDataOf(next.previous(), hosted)));
    RunDraft chosen = withNoise(given, Optional.of(next.previous()), data);
    RunDraft draft =
        withPartners(
            next.draft(chosen, coalition.isPresent(), data, out), Optional.of(next.previous()));
    Set<String> lost = lostIds();
    TrainingRun run = complete(draft, draft.runId().orElseGet(() -> next.id(lost, notes::add)));
    var weights = next.addWeights(run);
    fitAndExplain(draft, run);
    return publish(run, weights, data, next.runs());
  }

  /** Follows what the partners require. */
  private RunDraft withNoise(RunDraft draft, Optional<RunDefinition> previous, Optional<Path> data)
      throws IOException, InterruptedException {
    Map<String, NoiseTerms> terms = new TreeMap<>();
    List<String> joined = coalition.map(CoalitionDefaults::joined).orElse(List.of());
    for (String partner : joined) {
      coalition.get().partners().terms(partner).ifPresent(own -> terms.put(partner, own));
    }
    if (options.ifAbsent() && !terms.isEmpty() && cluster.open().find(draft.runId()).isPresent()) {
      terms.replaceAll( // it is paid already
          (_, own) -> new NoiseTerms(own.need(), own.limit(), 0, own.isPerPerson()));
    }
    OptionalDouble inherited =
        previous.filter(RunDefinition::hasDifferentialPrivacy).stream()
            .mapToDouble(run -> NoiseDefaults.totalEpsilon(run.definition()))
            .findAny();
    noise =
        new NoiseChoice(
            terms,
            CoalitionDefaults.keepers(draft, joined, previous).size(),
            options.typed(),
            inherited.isPresent() ? fromFreshWeights(data) : options.typed());
    return noise.applyTo(draft, options.people(), inherited, notes::add);
  }

  /** The typed command without {@code --from}. */
  private List<String> fromFreshWeights(Optional<Path> data) {
    List<String> words = new ArrayList<>(options.typed());
    int from = words.indexOf("--from");
    if (from >= 0) {
      words.subList(from, from + 2).clear();
    }
    words.removeIf(word -> word.startsWith("--from="));
    if (options.data().isEmpty()) {
      words.addAll(List.of("--data", data.map(Path::toString).orElse("TEST-DATA")));
    }
    return words;
  }

  private RunDraft withPartners(RunDraft draft, Optional<RunDefinition> previous) {
    return coalition
        .map(hosted -> CoalitionDefaults.of(draft, hosted, previous, notes::add))
        .orElse(draft);
  }

  /** Ids that partners refuse, because they saw these runs before the log was rolled back. */
  private Set<String> lostIds() throws IOException {
    Set<String> lost = new HashSet<>();
    if (coalition.isPresent()) {
      coalition.get().partners().lost().values().forEach(lost::addAll);
    }
    return lost;
  }

  private static TrainingRun complete(RunDraft draft, String id) {
    return draft.complete().setRunId(id).setCreatedAt(Instant.now()).build();
  }

  private void fitAndExplain(RunDraft draft, TrainingRun run) {
    if (coalition.isPresent()) {
      CoalitionDefaults.fitDeadline(draft, run);
    }
    draft.aboutNetwork().map(Diagnostic::info).ifPresent(notes::add);
    notes.forEach(out::println);
    TrainingDefaults.explain(choices, draft, run, out, details);
  }

  private Optional<RunDefinition> publish(
      TrainingRun run,
      IntFunction<List<CheckpointShard>> weights,
      Optional<Path> data,
      List<RunDefinition> earlier)
      throws IOException, InterruptedException {
    if (options.dryRun()) {
      out.println("The definition is valid.");
      describe(run, earlier);
      return Optional.empty();
    }
    checkFits(RunDefinition.of(run, 0), cluster.createTopics(sizing));
    EventLog log = EventLog.of(cluster.config());
    Optional<RunDefinition> existing = log.find(Optional.of(run.getRunId()));
    if (existing.isPresent()) {
      accept(existing.get(), run);
      out.printf("Run %s already exists with this definition.%n", run.getRunId());
      return existing;
    }
    if (coalition.isPresent() && data.isPresent() && ImportedNetwork.isComputable(run)) {
      coalition.get().testOn(run.getRunId(), data.get());
      details.printf(
          "'coppice host' tests the models on %s, unless it has --test-data.%n", data.get());
    }
    try (StopSignal _ = new StopSignal()) { // Ctrl-C waits until the run is written
      RunDefinition defined = log.define(run, weights);
      out.printf("Run %s is defined. It starts as soon as its agents have joined.%n", defined.id());
      describe(run, earlier);
      return Optional.of(defined);
    }
  }

  /** A series keeps its test data, because a cron job names no file. */
  private Optional<Path> testDataOf(RunDefinition previous, Coalition coalition) {
    Optional<Path> known = coalition.testData(previous.id());
    Optional<Path> data = known.filter(Files::exists);
    if (data.isEmpty() && previous.isComputable()) {
      notes.add(
          Diagnostic.warning(
              "no-test-data",
              known.map(path -> "The test data " + path + " are gone. ").orElse("")
                  + "Without --data, this run's models are not tested, unless 'coppice host' has --test-data."));
    }
    return data;
  }

  /** Adds settings that follow from the operator's own data, and from statistics of all agents. */
  private RunDraft suit(RunDraft draft, String id, Path data)
      throws IOException, InterruptedException {
    Dataset found =
        UserError.reading(
            "--data", () -> Datasets.open(data, Split.TRAIN, DataDefaults.label(draft)).labelled());
    Dataset own = DataDefaults.shaped(found, draft);
    Proposal proposal = UserError.reading("--data", own::proposal);
    RunDraft alone = suit(draft, own, proposal.spec(), own.size(), own.size());
    DataDefaults.checkCanPublish("--data", own);
    tellAboutData(own.notes());
    tellAboutData(proposal.notes());
    Optional<DataSpec> question = NoiseDefaults.question(draft, own, proposal.spec(), notes::add);
    if (question.isPresent()) {
      return suitWithNoise(draft, alone, id, own, question.get());
    }
    Optional<StatisticsQuery> query =
        DataDefaults.statistics(draft, own, proposal.spec(), notes::add);
    if (query.isEmpty() || options.dryRun()) {
      query.ifPresent(
          _ ->
              notes.add(
                  Diagnostic.info(
                      "A real start derives the preprocessing from statistics of all agents.")));
      return alone;
    }
    // This also finds mistakes before anybody is asked.
    int agents = alone.complete().getParticipation().getExpectedAgents();
    TrainingRun.Builder wanted = draft.statistics(query.get()).complete();
    StatisticsRun statistics = statisticsRun();
    try {
      TableStatistics all = statistics.before(id, wanted, lostIds());
      Proposal common = all.proposal();
      tellAboutData(common.notes());
      List<String> added = new ArrayList<>(proposal.spec().ignored());
      added.removeAll(common.spec().ignored());
      if (!added.isEmpty()) {
        notes.add(
            Diagnostic.info(
                "These columns are used after all, because other agents have values in them: "
                    + Figures.list(added, 10)
                    + "."));
      }
      details.printf(
          "To see the statistics: %s statistics %s%s%n", Shell.coppice(), id, cluster.given());
      // The statistics count rows, and a window has several.
      int samples = Math.clamp(all.label().filled() / own.width(), agents, Integer.MAX_VALUE);
      return suit(draft, own, common.spec(), samples, samples / agents);
    } catch (UserError | DataFormatException e) {
      notes.add(
          Diagnostic.warning(
              "no-statistics", e.getMessage() + " " + DataDefaults.WITHOUT_STATISTICS));
      return alone;
    }
  }

  /** Prints the notes so far, because statistics may take long. */
  private StatisticsRun statisticsRun() throws InterruptedException {
    cluster.createTopics(sizing);
    notes.forEach(out::println);
    notes.clear();
    return new StatisticsRun(EventLog.of(cluster.config()), out);
  }

  /**
   * @param alone the draft as the operator's table suits it
   */
  private RunDraft suitWithNoise(
      RunDraft draft, RunDraft alone, String id, Dataset own, DataSpec question)
      throws IOException, InterruptedException {
    alone.complete(); // finds mistakes before any budget is spent
    if (options.dryRun()) {
      notes.add(
          Diagnostic.info(
              "A real start derives the preprocessing from noisy histograms of all agents."));
      return NoiseDefaults.afterHistograms(alone);
    }
    TrainingRun.Builder wanted = NoiseDefaults.histograms(draft, question).complete();
    StatisticsRun statistics = statisticsRun();
    NoisyHistograms.Result found;
    try {
      found = statistics.histogramsBefore(id, wanted, lostIds());
    } catch (UserError e) { // some agents may have paid for the histograms all the same
      notes.add(
          Diagnostic.warning(
              "no-statistics", e.getMessage() + " " + DataDefaults.WITHOUT_STATISTICS));
      return NoiseDefaults.afterHistograms(alone);
    }
    tellAboutData(found.proposal().notes());
    choices = NoiseDefaults.counted(choices, draft, found);
    RunDraft training =
        NoiseDefaults.afterHistograms(
            withChoices(DataDefaults.of(draft, own, found.proposal().spec())));
    double epsilon = NoiseDefaults.totalEpsilon(complete(training, id));
    int keepers = wanted.getPrivacy().getKeepers().size(); // a run's file may name its own partners
    noise = new NoiseChoice(noise.partners(), keepers, noise.command(), noise.withoutNoise());
    if (isEpsilonGiven || options.people().isPresent()) {
      noise.warnOfPeople(found.people(), epsilon, notes::add);
    } else {
      noise
          .after(GaussianAccountant.muSquared(wanted.getPrivacy().getEpsilon()))
          .checkPeople(found.people(), epsilon);
    }
    return training;
  }

  private RunDraft suit(RunDraft draft, Dataset own, DataSpec proposed, int samples, int ofAgent) {
    RunDraft suited = DataDefaults.of(draft, own, proposed);
    if (TrainingDefaults.exist(own, samples)) {
      choices =
          TrainingDefaults.of(suited, own, samples, ofAgent).stream()
              .filter(choice -> TrainingDefaults.isOpen(choice, draft))
              .toList();
    }
    return withChoices(suited);
  }

  private void tellAboutData(List<Diagnostic> sentences) {
    sentences.forEach(note -> (note.isWarning() ? out : details).println(note));
  }

  private RunDraft withChoices(RunDraft draft) {
    RunDraft suited = draft;
    for (Choice choice : choices) {
      suited = suited.orElse(choice.key(), choice.value());
    }
    return suited;
  }

  private void tellOfNoise(RunDefinition run, List<RunDefinition> earlier) {
    out.println();
    PrivacyGuarantee.of(run, () -> earlier).promise().forEach(out::println);
    if (run.mayLackKeepers()) {
      out.println(RunStatus.patience(run));
    } else if (run.partners().size() == Settings.MIN_PARTNERS) {
      details.println(
          "With three partners, each round waits for all, because a sum of two would show each the other's update.");
    }
    out.println(noise.allowance(NoiseDefaults.totalEpsilon(run.definition())));
  }

  private void tellOfNoNoise(RunDefinition run) {
    out.println(PrivacyGuarantee.WITHOUT_NOISE);
    List<String> deviations = Recipe.deviations(run);
    if (coalition.isPresent() && !deviations.isEmpty()) {
      out.printf(
          "Owners may be asked first, because these settings are not the defaults: %s.%n",
          Figures.list(deviations, 10));
    }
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

  /** Checks that an existing run has the same definition. */
  private void accept(RunDefinition existing, TrainingRun run) {
    if (!options.ifAbsent()) {
      throw UserError.badInput(
          "Run %s already exists: choose another id with --run, or add --if-absent to keep it.",
          existing.id());
    }
    Failures.throwIf(
        SettingsText.difference(existing.definition(), run),
        difference ->
            UserError.badInput("Run %s already exists, with %s.", existing.id(), difference));
  }

  private void describe(TrainingRun run, List<RunDefinition> earlier) {
    RunDefinition read = RunDefinition.of(run, 0);
    SettingsText.summary(read).forEach(out::println);
    if (read.hasDifferentialPrivacy()) {
      tellOfNoise(read, earlier);
    } else if (read.isPrivate()) {
      tellOfNoNoise(read);
    }
    SettingsText.description(run)
        .forEach((label, text) -> details.printf("  %-12s%s%n", label, text));
  }
}
