package io.coppice.host;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.consent.Recipe;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Proposal;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.data.table.schema.SchemaFile;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.Facts;
import io.coppice.planner.NoiseChoice;
import io.coppice.planner.NoiseDefaults;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.planner.SettingsText;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.log.EventLog;
import io.coppice.relay.Coalition;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.KnownFeatures;
import io.coppice.run.plans.TrainingPlans;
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
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Gathers the facts for the planner from the coalition, the data and an earlier run, and defines
 * the planned run in the log. An instance starts one run, in the calling thread.
 */
public final class RunStarter {

  private static final DateTimeFormatter NEW_ID =
      DateTimeFormatter.ofPattern("'run-'yyyyMMdd-HHmmss");

  /**
   * What the operator says besides the settings.
   *
   * @param data the operator's own samples, which give defaults and test the models
   * @param schema describes the partners' tables, so that the data only test
   * @param from the run to continue: its id, {@code last}, or {@code last:ID}
   * @param people in the data of all partners, roughly
   * @param acceptsMismatch whether to train even if the noisy statistics contradict the schema
   * @param ifAbsent whether an existing run with the same id and definition is accepted
   * @param dryRun whether the definition is only checked and described
   * @param typed the words of the command, so that an error can show it with a change
   */
  public record Options(
      Optional<Path> data,
      Optional<Path> schema,
      Optional<String> from,
      Optional<Integer> people,
      boolean acceptsMismatch,
      boolean ifAbsent,
      boolean dryRun,
      List<String> typed) {

    public static final Options NONE =
        new Options(
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            false,
            false,
            false,
            List.of());
  }

  private final ClusterOptions cluster;
  private final Sizing sizing;
  private final Optional<Coalition> coalition;
  private final Options options;
  private final PrintWriter out;
  private final PrintWriter details;

  /** A plan with statistics repeats the diagnostics of the plan before them. */
  private final Set<Diagnostic> told = new HashSet<>();

  /** Null until the run is started. */
  private Facts facts;

  private Predicate<String> accepts = _ -> false;

  /** False after a withdrawal, whose run has already been ended and must get its successor. */
  private boolean checksCosts;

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
   * Defines the run, which is private unless the operator says otherwise. For a new model of a
   * table, this first waits for the agents' statistics.
   *
   * @param accepts tells the operator whom the noise does not protect, and returns whether to
   *     continue
   * @return the run in the log; empty after a dry run
   * @throws UserError if settings or data are wrong, the id is taken, or the log does not answer
   */
  public Optional<TrainingPlan> start(Overrides given, Predicate<String> accepts)
      throws IOException, InterruptedException {
    this.accepts = accepts;
    this.checksCosts = true;
    given.check();
    if (options.from().isPresent() && options.schema().isPresent()) {
      throw UserError.badInput("A series keeps its first schema: leave out --schema or --from.");
    }
    if (options.ifAbsent() && given.runId().isEmpty()) {
      throw UserError.badInput(
          "--if-absent needs the run's id: add --run, or the key 'run' in the file.");
    }
    if (coalition.isPresent() && !options.dryRun() && !coalition.get().partners().all().isEmpty()) {
      Members.stranded(coalition.get(), cluster.open()).forEach(out::println);
    }
    return options.from().isPresent()
        ? startNext(given, new NextRun(cluster.open(), options.from().get(), given.runId()))
        : startFirst(given);
  }

  private Optional<TrainingPlan> startFirst(Overrides given)
      throws IOException, InterruptedException {
    String id = given.runId().orElseGet(() -> LocalDateTime.now().format(NEW_ID));
    facts = gather(given, options.typed());
    List<Diagnostic> aboutData = new ArrayList<>();
    Optional<SchemaFile> schema =
        UserError.reading(
            "--schema",
            () -> options.schema().map(file -> SchemaFile.read(file, DataDefaults.label(given))));
    if (schema.isPresent()) {
      facts = facts.with(read(schema.get(), aboutData));
    } else {
      options.data().ifPresent(path -> facts = facts.with(read(path, given, aboutData)));
    }
    Plan plan = RunPlanner.plan(given, facts); // finds mistakes before anybody is asked
    if (schema.isEmpty()) {
      facts.data().ifPresent(data -> DataDefaults.checkCanPublish("--data", data.own()));
    }
    tellAboutData(aboutData);
    tell(plan, given);
    confirmUnprotected(
        plan,
        given,
        options.data(),
        schema.filter(SchemaFile::isFromRows).flatMap(_ -> options.schema()));
    if (plan.statistics().isPresent() && options.dryRun()) {
      out.println("A real start derives the preprocessing from histograms of all agents.");
    } else if (plan.statistics().isPresent()) {
      if (!options.ifAbsent() || !exists(given)) {
        checkCosts(plan.named(id)); // before the statistics spend any privacy budget
      }
      TableHistograms.Result found = ask(plan.statistics().get(), plan.named(id));
      if (schema.isPresent() && RunDefinition.hasDifferentialPrivacy(plan.definition())) {
        checkSchema(found.contradictions(), id);
      }
      facts = facts.with(found);
      plan = RunPlanner.plan(given, facts);
      tell(plan, given);
    }
    plan.explain(details);
    TrainingRun run = plan.named(id);
    return publish(plan, run, plan.weights(run), options.data(), options.schema(), List.of());
  }

  Optional<TrainingPlan> startNext(Overrides given, NextRun next)
      throws IOException, InterruptedException {
    Optional<Path> data =
        options.data().or(() -> coalition.flatMap(hosted -> testDataOf(next.previous(), hosted)));
    Optional<Path> schema = coalition.flatMap(hosted -> hosted.schema(next.previous().id()));
    boolean hadNoise = next.previous().hasDifferentialPrivacy();
    List<String> withoutNoise =
        hadNoise ? fromFreshWeights(data, next.previous()) : options.typed();
    facts = gather(given, withoutNoise).with(next.facts(data, schema, out));
    Plan plan = RunPlanner.plan(given, facts);
    // A series with noise has had this question about its test data.
    confirmUnprotected(plan, given, hadNoise ? options.data() : data, Optional.empty());
    Set<String> lost = lostIds();
    TrainingRun run = plan.named(given.runId().orElseGet(() -> next.id(lost, out::println)));
    var weights = next.addWeights(run);
    tell(plan, given);
    KnownFeatures.ofFirstVersion()
        .warningOfSeries(TrainingPlan.of(run, 0), next.runs())
        .ifPresent(out::println);
    plan.explain(details);
    return publish(plan, run, weights, data, schema, next.runs());
  }

  /**
   * Asks before real rows shape a run with noise. A coalition remembers the answer for each file.
   */
  private void confirmUnprotected(
      Plan plan, Overrides given, Optional<Path> data, Optional<Path> schemaFromRows)
      throws IOException, InterruptedException {
    List<Path> files =
        Stream.of(schemaFromRows, given.fileFromRows(), data)
            .flatMap(Optional::stream)
            .filter(file -> coalition.filter(joined -> joined.acceptsUnprotected(file)).isEmpty())
            .toList();
    if (files.isEmpty() || !RunDefinition.hasDifferentialPrivacy(plan.definition())) {
      return;
    }
    String risk =
        "The people behind %s get no privacy guarantee, even if they also train: %s are published without noise."
            .formatted(
                String.join(" and ", files.stream().map(Path::toString).toList()),
                data.isPresent()
                    ? "classes, categories, ranges and test scores"
                    : given.fileFromRows().isPresent()
                        ? "classes, categories, means and quantiles"
                        : "classes, categories and rounded ranges");
    if (options.dryRun() || (options.ifAbsent() && exists(given))) {
      out.println(Diagnostic.warning("unprotected-rows", risk));
    } else if (!accepts.test(risk)) {
      throw UserError.failed(
          "Nothing was published. To continue, add --accept-unprotected. A table needs no real rows: give only a --schema from a codebook, with 'origin: public'.");
    } else if (coalition.isPresent()) {
      coalition.get().acceptUnprotected(files);
    }
  }

  private boolean exists(Overrides given) throws InterruptedException {
    cluster.createTopics(sizing);
    return TrainingPlans.find(EventLog.of(cluster.config()), given.runId()).isPresent();
  }

  private Facts gather(Overrides given, List<String> withoutNoise)
      throws IOException, InterruptedException {
    Facts known = Facts.of(Purpose.OPERATOR, options.people(), options.typed(), withoutNoise);
    if (coalition.isEmpty()) {
      return known;
    }
    Facts.Members members = Members.members(coalition.get());
    if (options.ifAbsent()
        && !members.terms().isEmpty()
        && TrainingPlans.find(cluster.open(), given.runId()).isPresent()) {
      // The run is paid already.
      members.terms().replaceAll((_, terms) -> terms.withSpent(0));
    }
    return known.with(members);
  }

  /** The typed command without {@code --from}. */
  private List<String> fromFreshWeights(Optional<Path> data, TrainingPlan previous) {
    List<String> words = new ArrayList<>(options.typed());
    int from = words.indexOf("--from");
    if (from >= 0) {
      words.subList(from, from + 2).clear();
    }
    words.removeIf(word -> word.startsWith("--from="));
    if (options.data().isEmpty()) {
      words.addAll(
          data.isEmpty() && previous.dataKind().hasColumnNames()
              ? List.of("--schema", "SCHEMA")
              : List.of("--data", data.map(Path::toString).orElse("TEST-DATA")));
    }
    return words;
  }

  /** Ids that partners refuse, because they saw these runs before the log was rolled back. */
  private Set<String> lostIds() throws IOException {
    Set<String> lost = new HashSet<>();
    if (coalition.isPresent()) {
      coalition.get().partners().lost().values().forEach(lost::addAll);
    }
    return lost;
  }

  private void tell(Plan plan, Overrides given) {
    plan.diagnostics().stream().filter(told::add).forEach(out::println);
    KnownFeatures.ofFirstVersion()
        .warnings(plan.definition(), other -> RunPlanner.canPlan(given.replacing(other), facts))
        .stream()
        .filter(told::add)
        .forEach(out::println);
  }

  private Optional<TrainingPlan> publish(
      Plan plan,
      TrainingRun run,
      IntFunction<List<CheckpointShard>> weights,
      Optional<Path> data,
      Optional<Path> schema,
      List<TrainingPlan> earlier)
      throws IOException, InterruptedException {
    if (options.dryRun()) {
      checkCosts(run);
      out.println("The definition is valid.");
      describe(plan, run, earlier);
      return Optional.empty();
    }
    checkFits(TrainingPlan.of(run, 0), cluster.createTopics(sizing));
    EventLog log = EventLog.of(cluster.config());
    Optional<TrainingPlan> existing =
        log.find(Optional.of(run.getRunId())).map(TrainingPlans::require);
    if (existing.isPresent()) {
      accept(existing.get(), run);
      out.printf("Run %s already exists with this definition.%n", run.getRunId());
      return existing;
    }
    checkCosts(run);
    if (coalition.isPresent()) {
      coalition.get().keepSchema(run.getRunId(), schema);
    }
    if (coalition.isPresent() && data.isPresent() && ImportedNetwork.hasLayers(run)) {
      coalition.get().testOn(run.getRunId(), data.get());
      details.printf(
          "'coppice host' tests the models on %s, unless it has --test-data.%n", data.get());
    }
    try (StopSignal _ = new StopSignal()) { // Ctrl-C waits until the run is written
      TrainingPlan defined = TrainingPlans.define(log, run, weights, out::println);
      out.printf("Run %s is defined. It starts as soon as its agents have joined.%n", defined.id());
      describe(plan, run, earlier);
      return Optional.of(defined);
    }
  }

  /** A series keeps its test data, because a cron job names no file. */
  private Optional<Path> testDataOf(TrainingPlan previous, Coalition coalition) {
    Optional<Path> known = coalition.testData(previous.id());
    Optional<Path> data = known.filter(Files::exists);
    if (data.isEmpty() && previous.hasLayers() && (known.isPresent() || !previous.holdsOut())) {
      out.println(
          Diagnostic.warning(
              "no-test-data",
              known.map(path -> "The test data " + path + " are gone. ").orElse("")
                  + "Without --data, this run's models are not tested, unless 'coppice host' has --test-data."));
    }
    return data;
  }

  /** Reads a schema, and checks that any test data fit it. */
  private Facts.Data read(SchemaFile schema, List<Diagnostic> notes) {
    DataSpec spec = schema.spec();
    if (schema.options().window() > 1 && spec.interval().isEmpty()) {
      notes.add(
          Diagnostic.warning(
              "no-interval",
              "The schema has windows but no 'interval: SECONDS', so nobody is warned of another sampling rate."));
    }
    if (options.data().isPresent()) {
      // Only a host gets the schema. Other evaluators know just the run's window and label.
      Optional<Path> file = coalition.flatMap(_ -> options.schema());
      Supplier<Dataset> test =
          () ->
              Datasets.openToTest(
                  options.data().get(), spec.label(), schema.options().window(), file);
      notes.addAll(UserError.reading("--data", () -> schema.preprocess(test.get()).notes()));
    }
    return new Facts.Data(schema.table(), spec);
  }

  private static Facts.Data read(Path path, Overrides given, List<Diagnostic> notes) {
    Dataset found =
        UserError.reading(
            "--data", () -> Datasets.open(path, Split.TRAIN, DataDefaults.label(given)).labelled());
    Dataset own = DataDefaults.shaped(found, given);
    Proposal proposal = UserError.reading("--data", own::proposal);

    notes.addAll(own.notes());
    notes.addAll(proposal.notes());
    return new Facts.Data(own, proposal.spec());
  }

  /** Runs the statistics before a training run, and waits for them. */
  private TableHistograms.Result ask(TrainingRun wanted, TrainingRun planned)
      throws IOException, InterruptedException {
    cluster.createTopics(sizing);
    StatisticsRun statistics = new StatisticsRun(EventLog.of(cluster.config()), out);
    TableHistograms.Result found =
        statistics.before(planned, TrainingRun.newBuilder(wanted), lostIds());
    tellAboutData(found.proposal().notes());
    return found;
  }

  /** Only the noisy sums decide this, because a partner's refusal would reveal its data. */
  private void checkSchema(List<String> contradictions, String id) {
    if (contradictions.isEmpty()
        || options.acceptsMismatch()
        || TrainingPlans.find(EventLog.of(cluster.config()), Optional.of(id)).isPresent()) {
      return;
    }
    throw UserError.failed(
        "Run %s stops before training spends its privacy budget, because the noisy statistics contradict %s:%n  %s%nCorrect that, and start a run with another id. To train with these statistics anyway, repeat the command with '--run %1$s --accept-mismatch'.",
        id,
        options.schema().orElseThrow(),
        String.join(System.lineSeparator() + "  ", contradictions));
  }

  private void tellAboutData(List<Diagnostic> sentences) {
    sentences.forEach(note -> (note.isWarning() ? out : details).println(note));
  }

  private void tellOfNoise(TrainingPlan run, List<TrainingPlan> earlier) {
    out.println();
    PrivacyGuarantee.of(run, () -> earlier).promise().forEach(out::println);
    if (run.mayLackKeepers()) {
      out.println(RunStatus.patience(run));
    } else if (run.partners().size() == DefinitionRules.MIN_PARTNERS) {
      details.println(
          "With three partners, each round waits for all, because a sum of two would show each the other's update.");
    }
    out.println(NoiseChoice.allowance(facts, NoiseDefaults.totalEpsilon(run.definition())));
  }

  private void tellOfNoNoise(TrainingPlan run) {
    out.println(PrivacyGuarantee.withoutNoise(run));
    List<String> deviations = Recipe.texts(Recipe.deviations(run));
    if (coalition.isPresent() && !deviations.isEmpty()) {
      out.printf(
          "Owners may be asked first, because these settings are not the defaults: %s.%n",
          Figures.list(deviations, 10));
    }
  }

  private void checkCosts(TrainingRun run) {
    if (checksCosts) {
      new CostForecast(TrainingPlan.of(run, 0), cluster.hostCapacity()).check();
    }
  }

  /** Some clusters allow only small records. */
  private static void checkFits(TrainingPlan run, Sizing topics) {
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
  private void accept(TrainingPlan existing, TrainingRun run) {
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

  private void describe(Plan plan, TrainingRun run, List<TrainingPlan> earlier) {
    TrainingPlan read = TrainingPlan.of(run, 0);
    SettingsText.summary(read, plan.pruningHint()).forEach(out::println);
    if (read.allowsOwnLoops()) {
      out.printf(
          "Scripts with loss= take %s of %s per round. A partner's own loop (train=) sets its own steps and learning rate.%n",
          Figures.count(run.getTraining().getLocalSteps(), "step"),
          Figures.count(run.getTraining().getBatchSize(), "sample"));
    }
    if (read.hasDifferentialPrivacy()) {
      tellOfNoise(read, earlier);
    } else if (read.isPrivate()) {
      tellOfNoNoise(read);
    }
    new CostForecast(read, cluster.hostCapacity()).diagnostics().forEach(out::println);
    SettingsText.description(run)
        .forEach((label, text) -> details.printf("  %-12s%s%n", label, text));
  }
}
