package io.coppice.experiments.federation;

import io.coppice.agent.DeviceLink;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.PrivateDirectory;
import io.coppice.common.WholeFile;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notes;
import io.coppice.data.Proposal;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.partition.PartitionFile;
import io.coppice.data.partition.Partitioner;
import io.coppice.data.partition.Partitioners;
import io.coppice.data.source.Datasets;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.data.table.schema.SchemaFile;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.host.HostServices;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.planner.Simulation;
import io.coppice.planner.TrainingDefaults;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.relay.Coalition;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The data of agents in this process, and the link over which each of them trains. */
public final class LocalData {

  /**
   * Remembers the data of a directory's first run: they are no part of a run's definition. A run
   * that shares them in another way has a file of its own, with its id before this name.
   */
  private static final String FILE = "data.txt";

  /** The parts of {@link #toString} in which the runs of one directory may differ. */
  private static final Pattern SHARING =
      Pattern.compile(" shared as .*(?=, [0-9,]+ test )|, links of .*");

  /**
   * The options on data.
   *
   * @param path a file or a directory with training data, and perhaps test data
   * @param testEvery evaluates every n-th test image only
   * @param partition how the agents share the training data; empty for what suits it
   * @param link speed of each agent's link; empty if it is not limited
   */
  public record Options(
      Path path, int testEvery, Optional<String> partition, Optional<String> link) {}

  private final Options options;
  private final String partition;
  private final Partitioner partitioner;
  private final Simulation simulation;
  private final Overrides given;
  private final Dataset train;
  private final Dataset test;
  private final Datasets.Parts parts;
  private final DeviceLink link;

  private final List<Diagnostic> notes;

  private Facts facts;

  /**
   * Reads the data.
   *
   * @param given may name the column with the classes
   * @throws UserError naming the option that is wrong
   */
  public LocalData(Options options, Overrides given, Purpose purpose) {
    this(options, given, purpose, () -> parts(options, given));
    limitFacts();
  }

  private static Datasets.Parts parts(Options options, Overrides given) {
    Partitioner partitioner = Partitioners.parse(options.partition().orElse("iid"));
    return Datasets.parts(options.path(), DataDefaults.label(given), partitioner::sites);
  }

  /** Returns these data for a run without noise. No file is read again. */
  public LocalData withoutNoise(Purpose purpose) {
    LocalData plain = new LocalData(options, given.withoutNoise(), purpose, () -> parts);
    plain.limitFacts();
    return plain;
  }

  /** Limits the facts to what an operator would know. */
  private void limitFacts() {
    Plan first = plan();
    if (given.isPrivate() && first.statistics().isEmpty()) {
      // Without statistics, an operator knows only the size of its own data.
      facts =
          facts.with(
              new Facts.Data(
                  largest(split(first.definition())), facts.data().orElseThrow().proposed()));
    }
  }

  /** Plans from a schema alone, like an operator without rows. */
  public void startFrom(SchemaFile schema) {
    facts = facts.with(new Facts.Data(schema.table(), schema.spec()));
  }

  /** Takes the result of the {@link Plan#statistics}. */
  public void take(TableHistograms.Result found) {
    facts = facts.with(found);
    notes.addAll(found.proposal().notes());
  }

  /** In a private run, each share of the data belongs to a partner with one agent. */
  private void join(Function<String, KeyPair> keys) {
    if (given.isPrivate()) {
      Map<String, KeyPair> known = new HashMap<>();
      facts =
          facts.with(
              LocalPartners.of(
                  Math.max(DefinitionRules.MIN_PARTNERS, simulation.shares(given)),
                  name -> known.computeIfAbsent(name, keys)));
    }
  }

  /**
   * The training data of each agent. If a private run needs more agents, the largest share is
   * divided.
   */
  private List<Dataset> split(TrainingRun run) {
    List<Dataset> shares =
        new ArrayList<>(split(partitioner, train, simulation.shares(given), run));
    int agents = run.getParticipation().getExpectedAgents();
    if (shares.size() < agents) {
      Dataset largest = largest(shares);
      shares.remove(largest);
      shares.addAll(split(Partitioners.parse("iid"), largest, agents - shares.size(), run));
    }
    return shares;
  }

  private static List<Dataset> split(Partitioner how, Dataset data, int count, TrainingRun run) {
    int[][] shares = UserError.reading("--partition", () -> how.split(data, count, run.getSeed()));
    return Stream.of(shares).map(data::subset).toList();
  }

  private static Dataset largest(List<Dataset> shares) {
    return Collections.max(shares, Comparator.comparing(Dataset::size));
  }

  /**
   * Prepares a demo on data that was read before, but does not train.
   *
   * @return what the demo would say about the data
   * @throws UserError if the demo would stop
   */
  public static List<Diagnostic> rehearse(Path path, Datasets.Parts parts, Overrides given) {
    LocalData data =
        new LocalData(
            new Options(path, 1, Optional.empty(), Optional.empty()),
            given,
            Purpose.CHECK,
            () -> parts);
    Plan plan = data.plan();
    data.share(plan.definition());
    return data.notes(plan);
  }

  private LocalData(
      Options options, Overrides given, Purpose purpose, Supplier<Datasets.Parts> reader) {
    given.check();
    this.given = given;
    if (!given.trainsNetwork()) {
      throw UserError.badInput(
          "algorithm is %s, which trains no network; leave it out.",
          given.get(Settings.ALGORITHM).orElseThrow());
    }
    this.options = options;
    UserError.checkAtLeast("--test-every", options.testEvery(), 1);
    UserError.reading("--partition", () -> options.partition().map(Partitioners::parse));
    this.link =
        UserError.reading("--link", () -> options.link().map(DeviceLink::limited))
            .orElse(DeviceLink.UNLIMITED);
    this.parts = UserError.reading("--data", reader::get);
    Dataset found = DataDefaults.shaped(parts.train(), given);
    Dataset all = parts.test();

    this.test =
        all.subset(
            IntStream.iterate(0, i -> i < all.size(), i -> i + options.testEvery()).toArray());

    // Few groups cannot be shared unevenly, and numbers have no classes to share.
    int groups = found.groups().length;
    boolean isEven =
        TrainingDefaults.areSharedEvenly(found, samples(parts))
            || found.target().isPresent()
            || 2 * groups <= found.size();
    this.partition = options.partition().orElse(isEven ? "iid" : "dirichlet:0.5");
    Partitioner named = UserError.reading("--partition", () -> Partitioners.parse(partition));
    boolean needsMinimum = given.isPrivate() && !given.hasDifferentialPrivacy();
    int least = DisclosureLimits.MIN_SAMPLES;
    Partitioner enough = needsMinimum ? named.withAtLeast(least) : named;
    this.partitioner =
        needsMinimum && found.grouping().hasCrops()
            ? UserError.reading("--partition", () -> enough.joiningSites(found, least))
            : enough;
    this.train = UserError.reading("--partition", () -> partitioner.prepare(found));
    this.simulation =
        new Simulation(
            samples(parts),
            train.groups().length,
            UserError.reading("--partition", () -> partitioner.sites(train)),
            options.link().isPresent());
    Proposal proposal = UserError.reading("--data", train::proposal);
    this.facts = Facts.of(purpose).with(simulation).with(new Facts.Data(train, proposal.spec()));
    join(_ -> Signatures.newKeyPair());

    this.notes = new ArrayList<>(parts.notes());
    notes.addAll(proposal.notes());
    if (needsMinimum && found.grouping().hasCrops()) {
      simulation.sites().keySet().stream()
          .filter(name -> name.contains(Partitioners.JOINED))
          .map(
              name ->
                  "The sites %s count as one, because a private run needs %d photos of each."
                      .formatted(name, least))
          .map(Diagnostic::info)
          .forEach(notes::add);
    }
  }

  private static int samples(Datasets.Parts parts) {
    return parts.train().size() + (parts.isHeldOut() ? parts.test().size() : 0);
  }

  /** What a person should know about the data in a run, in sentences. */
  public List<Diagnostic> notes(Plan plan) {
    TrainingRun run = plan.definition();
    // A small held-out part differs by chance, which is no reason to doubt its units.
    Stream<Diagnostic> fitted =
        parts.isHeldOut()
            ? Stream.empty()
            : TrainingPlan.of(run, 0).preprocess(test).notes().stream();
    return Notes.ordered(
        Stream.concat(
            Stream.concat(notes.stream(), plan.diagnostics().stream()),
            fitted
                .filter(note -> !test.notes().contains(note))
                .map(note -> note.about("Test data"))));
  }

  /** What noise protects as one record, in a sentence. */
  public String aboutRecords() {
    return train.aboutRecords();
  }

  /** The training data of each site that is an agent, by name; none without {@code by:COLUMN}. */
  public Map<String, Dataset> trainBySite() {
    return simulation.hasSites() ? bySite(train) : Map.of();
  }

  /** The test data likewise; none if they lack the column. */
  public Map<String, Dataset> testBySite() {
    try {
      return bySite(test);
    } catch (DataFormatException e) {
      return Map.of();
    }
  }

  private Map<String, Dataset> bySite(Dataset data) {
    Map<String, Dataset> own = new LinkedHashMap<>();
    partitioner.sites(data).forEach((site, samples) -> own.put(site, data.subset(samples)));
    return own;
  }

  public Dataset test() {
    return test;
  }

  public DeviceLink link() {
    return link;
  }

  /** What the planner needs to know about these data and agents. */
  public Facts facts() {
    return facts;
  }

  /** The plan that would follow from the result of the {@link Plan#statistics}. */
  Plan planAfter(TableHistograms.Result found) {
    return RunPlanner.plan(given, facts.with(found));
  }

  /** The plan for the settings that the data were read for. */
  public Plan plan() {
    return RunPlanner.plan(given, facts());
  }

  /**
   * Distributes the training data.
   *
   * @return the data of each agent
   * @throws UserError if the run does not fit the data or the link
   */
  public List<AgentData> share(TrainingRun run) {
    TrainingPlan definition = TrainingPlan.of(run, 0);
    UserError.reading("--model", definition::architecture);
    UserError.reading("--data", () -> definition.preprocess(train));
    UserError.reading("--data", () -> definition.preprocess(test));
    if (definition.dataSpec().target().isPresent() && partition.startsWith("dirichlet")) {
      throw UserError.badInput(
          "--partition %s shares classes unevenly, but this run predicts a number; use iid.",
          partition);
    }
    if (run.getTraining().getBatchSize() > train.size()) {
      throw UserError.badInput(
          "training.batch is %d; it must be at most the number of training %s, %d.",
          run.getTraining().getBatchSize(), noun(), train.size());
    }
    Failures.throwIf(link.tooSlowFor(definition), why -> UserError.badInput("--link: " + why));
    List<AgentData> agents = split(run).stream().map(AgentData::of).toList();
    if (definition.hasDifferentialPrivacy()) {
      checkRecords(definition, agents);
    } else if (definition.isPrivate()) {
      checkPeople(definition, agents);
    }
    return agents;
  }

  /**
   * Whether a run gets a warm start. By default, {@code prunefl} has one, but not on tables or few
   * images, because a single agent would overfit its share of them.
   *
   * @throws UserError if the user asks for a warm start that the run cannot have
   */
  public boolean warmStarts(TrainingRun definition, WarmStart wish) {
    TrainingPlan run = TrainingPlan.of(definition, 0);
    if (wish.isWanted().orElse(false)) {
      wish.check(run, ofWarmStart(definition));
    }
    return wish.isWanted()
        .orElseGet(
            () ->
                !run.prunesNothing()
                    && !TrainingDefaults.areFew(train, simulation.samples())
                    && wish.obstacle(run, ofWarmStart(definition)).isEmpty());
  }

  /** The samples that a partition file names for the warm start, or else the largest share. */
  Dataset ofWarmStart(TrainingRun run) {
    return partitioner instanceof PartitionFile file && file.initialPruningIndices().length > 0
        ? train.subset(file.initialPruningIndices())
        : largest(split(run));
  }

  /** Each agent limits a record by itself, so a person at two agents would count twice. */
  private void checkRecords(TrainingPlan run, List<AgentData> agents) {
    UserError.reading("--data", () -> run.preprocessToTrain(train));
    if (agents.stream().mapToInt(agent -> agent.train().records().length).sum()
        > train.records().length) {
      throw UserError.badInput(
          "--partition %s gives samples of one person to several agents, which privacy.epsilon"
              + " does not cover; use another one, or fewer agents.",
          partition);
    }
  }

  /** Checks that agents have enough people. Otherwise they would refuse, and the run would wait. */
  private void checkPeople(TrainingPlan run, List<AgentData> agents) {
    int fewest =
        agents.stream()
            .map(agent -> UserError.reading("--data", () -> run.preprocessToTrain(agent.train())))
            .mapToInt(RareValueSuppression::people)
            .min()
            .orElseThrow();
    if (fewest < DisclosureLimits.MIN_SAMPLES) {
      List<String> small = simulation.sitesBelow(DisclosureLimits.MIN_SAMPLES);
      throw UserError.badInput(
          "An agent would have %d different people or samples, but a private run needs %d; use"
              + " --no-privacy.%s%s",
          fewest,
          DisclosureLimits.MIN_SAMPLES,
          small.isEmpty() ? "" : " Or join small sites to others: " + DataSpec.listed(small) + ".",
          train.aboutPeople());
    }
  }

  private String noun() {
    return train.kind().noun();
  }

  /** Describes the data. */
  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%s: %,d training %s shared as %s, %,d test %s%s",
        options.path().getFileName(),
        train.size(),
        noun(),
        partition,
        test.size(),
        noun(),
        options.link().map(speed -> ", links of " + speed).orElse(""));
  }

  /**
   * Makes a directory private and ready for a run on these data, keeps the keys of partners there,
   * and sends log lines there.
   *
   * @param option that names the directory
   * @param openLogFile called with the file that takes log lines
   * @throws UserError if the directory cannot be used, or its runs have other data
   */
  public void prepare(String option, Path directory, Consumer<Path> openLogFile) {
    if (directory.toString().isBlank()) {
      throw UserError.badInput(option + " names no directory.");
    }
    if (Coalition.find(directory).isPresent()) {
      throw UserError.badInput(
          "%s %s is the directory of a host: choose another one.", option, directory);
    }
    EmbeddedCluster.checkVersion(directory);
    Path file = directory.resolve(FILE);
    String before;
    try {
      if (!PrivateDirectory.close(PrivateDirectory.create(directory))) {
        throw UserError.badInput(
            "%s %s cannot be closed to other accounts: choose a directory that only you use.",
            option, directory);
      }
      if (!Files.exists(file)) {
        WholeFile.write(file, part -> Files.writeString(part, toString()));
      }
      before = Files.readString(file);
    } catch (IOException e) {
      throw UserError.badInput(
          e,
          "%s %s cannot be used: no permission to create it or write into it, or it is a file.",
          option,
          directory);
    }
    if (!SHARING
        .matcher(before)
        .replaceAll("")
        .equals(SHARING.matcher(toString()).replaceAll(""))) {
      throw UserError.badInput(
          "%s holds a run with other data (%s): give the same options as then, or another %s.",
          directory, before, option);
    }
    join(name -> Federation.key(directory, name).pair());
    openLogFile.accept(directory.resolve(HostServices.LOG_FILE));
  }

  /** Remembers how a new run shares the data, if the directory's first run did it differently. */
  void noteFor(Path directory, String run) {
    if (difference(directory, run).isPresent()) {
      UserError.writing(
          "The note on the data",
          directory.resolve(run + "." + FILE),
          part -> Files.writeString(part, toString()));
    }
  }

  /** Names the data of a directory's run, if they are not these, or are shared differently. */
  Optional<String> difference(Path directory, String run) {
    Path own = directory.resolve(run + "." + FILE);
    try {
      String before = Files.readString(Files.exists(own) ? own : directory.resolve(FILE));
      return before.equals(toString())
          ? Optional.empty()
          : Optional.of("other data (" + before + ")");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
