package io.coppice.experiments.federation;

import io.coppice.agent.DeviceLink;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.WholeFile;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.host.HostServices;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.Notes;
import io.coppice.learning.data.Proposal;
import io.coppice.learning.data.RareValueSuppression;
import io.coppice.learning.data.partition.PartitionFile;
import io.coppice.learning.data.partition.Partitioner;
import io.coppice.learning.data.partition.Partitioners;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.statistics.NoisyHistograms;
import io.coppice.learning.statistics.StatisticsQuery;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.NoiseDefaults;
import io.coppice.planner.RunDraft;
import io.coppice.planner.TrainingDefaults;
import io.coppice.run.AgentData;
import io.coppice.run.Choice;
import io.coppice.run.RunDefinition;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.run.user.UserError;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The data of agents in this process, and the link over which each of them trains. */
public final class LocalData {

  /** Remembers the data of a directory's runs: they are no part of a run's definition. */
  private static final String FILE = "data.txt";

  private static final int OPERATOR_ROWS = 300;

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
  private final Sites sites;
  private final Dataset train;
  private final Dataset test;
  private final boolean isHeldOut;
  private final DeviceLink link;
  private Proposal proposal;

  /** What the agents are asked before training; empty if the proposal is from all rows. */
  private Optional<StatisticsQuery> query = Optional.empty();

  /** The same with noise. The proposal is from the operator's rows until the answer is there. */
  private Optional<DataSpec> question = Optional.empty();

  private final List<Diagnostic> notes;

  /** Settings that follow from the data, unless somebody gives them. */
  private List<Choice> choices;

  /**
   * Reads the data.
   *
   * @param draft may name the column with the classes
   * @throws UserError naming the option that is wrong
   */
  public LocalData(Options options, RunDraft draft) {
    this(
        options,
        draft,
        () ->
            Datasets.parts(
                options.path(),
                DataDefaults.label(draft),
                data -> Partitioners.parse(options.partition().orElse("iid")).sites(data)));
    DataDefaults.statistics(draft, train, proposal.spec(), notes::add)
        .ifPresent(asked -> ask(asked, suit(draft)));
    if (NoiseDefaults.question(draft, train, proposal.spec(), notes::add).isPresent()) {
      Dataset own = operatorRows(draft);
      DataSpec all = proposal.spec();
      DataSpec known = UserError.reading("--data", own::spec).with(all.classes(), all.shares());
      proposal = new Proposal(known, List.of());
      question = NoiseDefaults.question(draft, own, proposal.spec(), _ -> {});
      notes.add(
          Diagnostic.info(
              "As in a coalition, only %,d rows%s stand for the operator's table.",
              own.size(), trainBySite().isEmpty() ? "" : " of the largest site"));
    }
  }

  private Dataset operatorRows(RunDraft draft) {
    Dataset site =
        trainBySite().values().stream()
            .filter(one -> one.size() >= DisclosureLimits.MIN_SAMPLES)
            .max(Comparator.comparing(Dataset::size))
            .orElse(train);
    List<Integer> rows = IntStream.range(0, site.size()).boxed().collect(Collectors.toList());
    Collections.shuffle(rows, new Random(draft.text("seed").orElse("").hashCode()));
    return site.subset(rows.stream().limit(OPERATOR_ROWS).mapToInt(row -> row).sorted().toArray());
  }

  /** Whether knots and network are known only after {@link #take}. */
  public boolean needsHistograms() {
    return question.isPresent();
  }

  /**
   * Takes the result of noisy {@link #statistics}, which nobody can compute ahead.
   *
   * @param given the draft that these data were read for
   */
  public void take(NoisyHistograms.Result found, RunDraft given) {
    proposal = found.proposal();
    choices = NoiseDefaults.counted(choices, given, found);
  }

  /** Computes the result of the statistics ahead, so that mistakes show before a broker starts. */
  private void ask(StatisticsQuery asked, RunDraft draft) {
    TrainingRun.Builder run = draft.statistics(asked).open().complete();
    int agents = run.getParticipation().getExpectedAgents();
    int[][] shares =
        UserError.reading("--partition", () -> partitioner.split(train, agents, run.getSeed()));
    try {
      proposal =
          asked.ask(Stream.of(shares).map(train::subset).toList(), draft.isPrivate()).proposal();
      notes.addAll(proposal.notes());
      query = Optional.of(asked);
    } catch (DataFormatException e) {
      notes.add(Diagnostic.info(e.getMessage() + " " + DataDefaults.WITHOUT_STATISTICS));
    }
  }

  /**
   * The run of statistics that gives the columns when a draft is {@linkplain #suit suited}, if any.
   */
  public Optional<RunDraft> statistics(RunDraft given) {
    RunDraft suited = withDefaults(given);
    return query
        .map(suited::statistics)
        .or(() -> question.map(asked -> NoiseDefaults.histograms(suited, asked)))
        .map(
            draft ->
                draft.set(
                    "agents.quorum="
                        + draft.open().complete().getParticipation().getExpectedAgents()));
  }

  /**
   * Prepares a demo on data that was read before, but does not train.
   *
   * @return what the demo would say about the data
   * @throws UserError if the demo would stop
   */
  public static List<Diagnostic> rehearse(Path path, Datasets.Parts parts, RunDraft draft) {
    LocalData data =
        new LocalData(new Options(path, 1, Optional.empty(), Optional.empty()), draft, () -> parts);
    TrainingRun run = data.suit(draft).complete().build();
    data.share(run);
    return data.notes(run);
  }

  private LocalData(Options options, RunDraft draft, Supplier<Datasets.Parts> reader) {
    if (!draft.trainsNetwork()) {
      throw UserError.badInput(
          "algorithm is %s, which trains no network; leave it out, and read a table's statistics afterwards with 'coppice statistics --dir'.",
          draft.algorithm().orElseThrow());
    }
    this.options = options;
    UserError.checkAtLeast("--test-every", options.testEvery(), 1);
    options
        .partition()
        .ifPresent(how -> UserError.reading("--partition", () -> Partitioners.parse(how)));
    this.link =
        options
            .link()
            .map(speed -> UserError.reading("--link", () -> DeviceLink.limited(speed)))
            .orElse(DeviceLink.LOCAL);
    Datasets.Parts parts = UserError.reading("--data", reader::get);
    Dataset found = DataDefaults.shaped(parts.train(), draft);
    Dataset all = parts.test();
    this.isHeldOut = parts.isHeldOut();
    this.test =
        all.subset(
            IntStream.iterate(0, i -> i < all.size(), i -> i + options.testEvery()).toArray());
    boolean hasDefaults = TrainingDefaults.exist(found, samples(parts));
    // Few groups cannot be shared unevenly, and numbers have no classes to share.
    int groups = found.groups().length;
    boolean isEven =
        TrainingDefaults.areSharedEvenly(found, samples(parts))
            || found.target().isPresent()
            || 2 * groups <= found.size();
    this.partition = options.partition().orElse(isEven ? "iid" : "dirichlet:0.5");
    Partitioner named = UserError.reading("--partition", () -> Partitioners.parse(partition));
    boolean needsMinimum = draft.isPrivate() && !draft.hasDifferentialPrivacy();
    int least = DisclosureLimits.MIN_SAMPLES;
    Partitioner enough = needsMinimum ? named.withAtLeast(least) : named;
    this.partitioner =
        needsMinimum && found.grouping().hasCrops()
            ? UserError.reading("--partition", () -> enough.joiningSites(found, least))
            : enough;
    this.train = UserError.reading("--partition", () -> partitioner.prepare(found));
    this.sites = new Sites(UserError.reading("--partition", () -> partitioner.sites(train)));
    this.proposal = UserError.reading("--data", train::proposal);
    this.choices =
        Stream.concat(
                hasDefaults ? choices(parts, draft).stream() : sites.agents().stream(),
                sites.weights(draft).stream())
            .filter(choice -> TrainingDefaults.isOpen(choice, draft))
            .toList();

    this.notes =
        Stream.concat(parts.notes().stream(), proposal.notes().stream())
            .collect(Collectors.toCollection(ArrayList::new));
    if (needsMinimum && found.grouping().hasCrops()) {
      sites.samples().keySet().stream()
          .filter(name -> name.contains(Partitioners.JOINED))
          .map(
              name ->
                  "The sites %s count as one, because a private run needs %d photos of each."
                      .formatted(name, least))
          .map(Diagnostic::info)
          .forEach(notes::add);
    }
    suit(draft).aboutNetwork().map(Diagnostic::info).ifPresent(notes::add);
  }

  private static int samples(Datasets.Parts parts) {
    return parts.train().size() + (parts.isHeldOut() ? parts.test().size() : 0);
  }

  private List<Choice> choices(Datasets.Parts parts, RunDraft draft) {
    int rows = samples(parts);
    Choice agents =
        sites.agents().orElseGet(() -> TrainingDefaults.agents(rows, train.groups().length));
    String expected = draft.text(agents.key()).orElse(agents.value());
    int count = expected.matches("[1-9]\\d{0,8}") ? Integer.parseInt(expected) : 1;
    return Stream.concat(
            Stream.of(agents),
            TrainingDefaults.of(
                DataDefaults.of(draft, train, proposal.spec()), train, rows, train.size() / count)
                .stream())
        .toList();
  }

  /** What a person should know about the data in a run, in sentences. */
  public List<Diagnostic> notes(TrainingRun run) {
    // A small held-out part differs by chance, which is no reason to doubt its units.
    Stream<Diagnostic> fitted =
        isHeldOut ? Stream.empty() : RunDefinition.of(run, 0).preprocess(test).notes().stream();
    return Notes.ordered(
        Stream.concat(
            Stream.concat(notes.stream(), sites.notes(run).stream()),
            fitted
                .filter(note -> !test.notes().contains(note))
                .map(note -> note.about("Test data"))));
  }

  /** Settings that nobody gave and that follow from the data. */
  public List<Choice> choices() {
    return choices;
  }

  /** What noise protects as one record, in a sentence. */
  public String aboutRecords() {
    return train.aboutRecords();
  }

  /** The training data of each site that is an agent, by name; none without {@code by:COLUMN}. */
  public Map<String, Dataset> trainBySite() {
    return sites.agents().isEmpty() ? Map.of() : bySite(train);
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

  /** A draft whose defaults suit the data. */
  public RunDraft suit(RunDraft draft) {
    RunDraft suited = withDefaults(draft);
    return needsHistograms() ? NoiseDefaults.afterHistograms(suited) : suited;
  }

  private RunDraft withDefaults(RunDraft draft) {
    RunDraft suited = DataDefaults.of(draft, train, proposal.spec());
    for (Choice choice : choices) {
      suited = suited.orElse(choice.key(), choice.value());
    }
    return suited;
  }

  /**
   * Distributes the training data.
   *
   * @return the data of each agent
   * @throws UserError if the run does not fit the data or the link
   */
  public List<AgentData> share(TrainingRun run) {
    RunDefinition definition = RunDefinition.of(run, 0);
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
    Optional<Dataset> initialPruning =
        partitioner instanceof PartitionFile file && file.initialPruningIndices().length > 0
            ? Optional.of(train.subset(file.initialPruningIndices()))
            : Optional.empty();
    List<AgentData> agents = new ArrayList<>();
    int expected = run.getParticipation().getExpectedAgents();
    for (int[] share :
        UserError.reading("--partition", () -> partitioner.split(train, expected, run.getSeed()))) {
      agents.add(new AgentData(train.subset(share), Optional.empty(), initialPruning));
    }
    if (definition.hasDifferentialPrivacy()) {
      checkRecords(definition, agents);
    } else if (definition.isPrivate()) {
      checkPeople(definition, agents);
    }
    return agents;
  }

  /** Each agent limits a record by itself, so a person at two agents would count twice. */
  private void checkRecords(RunDefinition run, List<AgentData> agents) {
    UserError.reading("--data", () -> run.preprocessToTrain(train));
    if (agents.stream().mapToInt(agent -> agent.train().records().length).sum()
        > train.records().length) {
      throw UserError.badInput(
          "--partition %s gives samples of one person to several agents, which privacy.epsilon"
              + " does not cover; use another one, or fewer agents.",
          partition);
    }
  }

  /** Otherwise agents would refuse, and the run would wait for them. */
  private void checkPeople(RunDefinition run, List<AgentData> agents) {
    int fewest =
        agents.stream()
            .map(agent -> UserError.reading("--data", () -> run.preprocessToTrain(agent.train())))
            .mapToInt(RareValueSuppression::people)
            .min()
            .orElseThrow();
    if (fewest < DisclosureLimits.MIN_SAMPLES) {
      throw UserError.badInput(
          "An agent would have %d different people or samples, but a private run needs %d; use"
              + " --no-privacy.%s%s",
          fewest, DisclosureLimits.MIN_SAMPLES, sites.adviceIfSmall(), train.aboutPeople());
    }
  }

  private String noun() {
    return train.height() > 1 ? "images" : "samples";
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
   * Makes a directory ready for a run on these data, and sends log lines there.
   *
   * @param option that names the directory
   * @param openLogFile called with the file that takes log lines
   * @throws UserError if the directory cannot be used, or its runs have other data
   */
  public void prepare(String option, Path directory, Consumer<Path> openLogFile) {
    if (directory.toString().isBlank()) {
      throw UserError.badInput(option + " names no directory.");
    }
    EmbeddedCluster.checkVersion(directory);
    Path file = directory.resolve(FILE);
    String before;
    try {
      Files.createDirectories(directory);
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
    if (!before.equals(toString())) {
      throw UserError.badInput(
          "%s holds a run with other data (%s): give the same options as then, or another %s.",
          directory, before, option);
    }
    openLogFile.accept(directory.resolve(HostServices.LOG_FILE));
  }
}
