package io.coppice.experiments.federation;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentMetrics;
import io.coppice.agent.AgentRunner;
import io.coppice.agent.DeviceLink;
import io.coppice.agent.SharedDevice;
import io.coppice.agent.Workload;
import io.coppice.audit.VerifiedStatistics;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.Terms;
import io.coppice.data.DataKind;
import io.coppice.data.Dataset;
import io.coppice.embedded.EmbeddedBroker;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.embedded.EmbeddedClusterException;
import io.coppice.engine.WarmUp;
import io.coppice.host.HostServices;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.page.terminal.RunDisplay;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Plan;
import io.coppice.planner.SettingsText;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.SharedReader;
import io.coppice.pruning.service.PruningService.TestData;
import io.coppice.run.AgentData;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.statistics.Histograms;
import io.coppice.run.model.InitialModel;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Predicate;

/**
 * A federation in this process: aggregator, pruning service and agents on a broker of their own.
 * Each is the code that runs alone elsewhere.
 */
public final class Federation implements AutoCloseable {

  /** An agent that has failed this often will not recover by itself. */
  private static final int ATTEMPTS = 3;

  private final Path directory;

  private final HostServices services;
  private final EventLog log;
  private final SharedDevice device;

  private final List<KeeperService> keepers = new ArrayList<>();

  /** Each keeper has four readers, which all want the same records. Null without keepers. */
  private SharedReader sharedReader;

  private Federation(Path directory, HostServices services) {
    this.directory = directory;
    this.services = services;
    this.log = services.log();
    this.device = SharedDevice.forThisMachine();
  }

  /**
   * Starts everything but the agents.
   *
   * @param directory keeps the log
   * @param port where the user's tools read the log on 127.0.0.1; 0 for a free one
   * @param test held-out data
   * @param out told what is being started, as that takes some seconds
   * @throws EmbeddedClusterException if something cannot be started
   */
  public static Federation start(Path directory, int port, Dataset test, PrintWriter out) {
    var _ = WarmUp.ahead(test.kind() == DataKind.IMAGES);
    out.printf(
        "Starting a Kafka broker, the aggregator and the pruning service in %s ...%n", directory);
    EmbeddedCluster cluster = EmbeddedCluster.startDemo(directory, port);
    return new Federation(
        directory,
        HostServices.start(
            directory, cluster, TestData.always(Optional.of(test)), new SimpleMeterRegistry()));
  }

  /**
   * Fails early if the broker could not listen.
   *
   * @throws UserError if there is no such port
   * @throws EmbeddedClusterException if it is in use
   */
  public static void checkPort(int port) {
    if (port < 0 || port > 65_535) {
      throw UserError.badInput("--port is 0 (any free one) to 65535, not " + port + ".");
    }
    EmbeddedBroker.checkPort(port);
  }

  public EventLog log() {
    return log;
  }

  /** Where a browser shows the runs live. The address ends with the token. */
  public String page() {
    return services.page();
  }

  /**
   * Like {@link #define(TrainingRun, IntFunction)}, for a training run. A new run gets its warm
   * start first. A resumed one already has the result in the log.
   *
   * @param warmStart empty for a run without one
   * @param place what the message about another run begins with
   * @param option that names the directory of the log
   * @param out told how the warm start goes
   * @throws UserError if the log's run has other settings
   */
  public TrainingPlan define(
      Plan plan,
      String id,
      Optional<WarmStart> warmStart,
      LocalData data,
      String place,
      String option,
      PrintWriter out)
      throws InterruptedException {
    TrainingRun run = plan.named(id);
    Optional<TrainingPlan> existing = TrainingPlans.find(log, Optional.of(id));
    Failures.throwIf(
        existing.flatMap(stored -> difference(stored, run, warmStart.isPresent(), data)),
        difference -> differs(place, id, difference, option));
    if (existing.isEmpty()) {
      data.noteFor(directory, id);
    }
    if (warmStart.isEmpty()) {
      return define(run, plan.weights(run));
    }
    if (existing.isPresent()) {
      TrainingPlan resumed = define(run, _ -> List.of());
      out.println(
          "The run keeps the warm start in its log, whatever weights or --warm options you give now. "
              + WarmStart.describe(
                  resumed.warmStart().orElseThrow(),
                  ImportedNetwork.density(resumed.definition())));
      return resumed;
    }
    out.println("Warm start: one agent trains the model alone before round 0 ...");
    out.flush();
    WarmStart.Result result = warmStart.get().train(plan, data.ofWarmStart(run), data.link(), out);
    out.println(
        WarmStart.describe(result.effort(), result.weights().mask().density())
            + " All scores and times include it.");
    TrainingPlan warm = TrainingPlan.of(result.begin(plan.named(id)), 0);
    return define(
        warm.definition(), partitions -> InitialModel.toLog(warm, result.weights(), partitions));
  }

  /**
   * The run that the log holds under the id of a wanted one; defined if there is none.
   *
   * @param weights its initial ones, for a number of partitions
   */
  private TrainingPlan define(TrainingRun run, IntFunction<List<CheckpointShard>> weights)
      throws InterruptedException {

    if (run.getPrivacy() != null && sharedReader == null) {
      sharedReader = new SharedReader(log.cluster());
    }
    Optional<TrainingPlan> existing = TrainingPlans.find(log, Optional.of(run.getRunId()));
    return existing.isPresent() ? existing.get() : TrainingPlans.define(log, run, weights);
  }

  /** How a run of the log differs from a wanted one; empty if the wanted one resumes it. */
  private Optional<String> difference(
      TrainingPlan stored, TrainingRun wanted, boolean isWarm, LocalData data) {
    if (stored.warmStart().isPresent() != isWarm) {
      return Optional.of(isWarm ? "no warm start" : "a warm start");
    }
    TrainingRun run = TrainingRun.newBuilder(wanted).build();
    if (isWarm && TrainingPlan.of(wanted, 0).layout().equals(stored.layout())) {
      run.setModel(stored.definition().getModel());
    }
    return data.difference(directory, stored.id())
        .or(() -> SettingsText.difference(stored.definition(), run));
  }

  /**
   * The id of the newest training that has these options, even if only its statistics have begun.
   */
  public Optional<String> resumable(LocalData data, WarmStart wish) throws InterruptedException {
    List<TrainingPlan> all = TrainingPlans.all(log);
    Optional<TrainingRun> counting = data.plan().statistics();
    Predicate<TrainingPlan> isWanted =
        run -> counting.isPresent() && difference(run, counting.get(), false, data).isEmpty();
    List<TrainingPlan> unused =
        new ArrayList<>(all.stream().filter(TrainingPlan::countsRawValues).toList());
    for (TrainingPlan run :
        all.reversed().stream().filter(run -> !run.countsRawValues()).toList()) {
      Optional<TrainingPlan> counted = statisticsOf(run.id(), all);
      counted.ifPresent(unused::remove);
      if (counting.isEmpty() || counted.filter(isWanted).isPresent()) {
        Plan plan =
            counting.isEmpty()
                ? data.plan()
                : data.planAfter(VerifiedStatistics.histograms(log, counted.orElseThrow()));
        if (resumes(run, plan, data, wish)) {
          return Optional.of(run.id());
        }
      }
    }
    return unused.stream()
        .filter(isWanted)
        .findFirst()
        .map(run -> run.id().replaceFirst("-statistics$", ""));
  }

  /** The statistics that bear a training's name, or else the last ones before it. */
  private static Optional<TrainingPlan> statisticsOf(String training, List<TrainingPlan> all) {
    int place = all.stream().map(TrainingPlan::id).toList().indexOf(training);
    return all.stream()
        .filter(run -> run.countsRawValues() && run.precedes(training))
        .findFirst()
        .or(
            () ->
                all.subList(0, Math.max(0, place)).reversed().stream()
                    .filter(TrainingPlan::countsRawValues)
                    .findFirst());
  }

  private boolean resumes(TrainingPlan run, Plan plan, LocalData data, WarmStart wish) {
    return difference(run, plan.named(run.id()), data.warmStarts(plan.definition(), wish), data)
        .isEmpty();
  }

  private static UserError differs(String place, String id, String difference, String option) {
    return UserError.badInput(
        "%s run %s with %s: give the same options as then, or another %s.",
        place, id, difference, option);
  }

  /**
   * Runs the statistics that the data need, as a coalition does, so that the log proves the columns
   * of the training. The results go into the data's plans. Finished ones are only read.
   *
   * @param training the id of the run that follows
   * @param option that names the directory of the log
   * @throws UserError if the log has statistics with other settings, or they cannot continue
   */
  public void collectStatistics(
      LocalData data, List<AgentData> shares, String training, String option, PrintWriter out)
      throws InterruptedException {
    Optional<TrainingRun> wanted = data.plan().statistics();
    if (wanted.isEmpty()) {
      return;
    }
    String id =
        statisticsOf(training, TrainingPlans.all(log))
            .map(TrainingPlan::id)
            .orElse(Histograms.idBefore(training));
    TrainingRun counting =
        TrainingRun.newBuilder(wanted.get()).setRunId(id).setCreatedAt(Instant.now()).build();
    Optional<TrainingPlan> existing = TrainingPlans.find(log, Optional.of(id));
    Failures.throwIf(
        existing.flatMap(stored -> difference(stored, counting, false, data)),
        difference -> differs(directory + " holds", id, difference, option));
    if (existing.isEmpty()) {
      data.noteFor(directory, id);
    }
    TrainingPlan run = define(counting, _ -> List.of());
    try (RunView view = new RunView(log, run).readHistory()) {
      if (view.finished().isEmpty()) {
        out.println("Collecting statistics from the agents ...");
        out.flush();
        train(view, shares, data.link(), new PrintWriter(Writer.nullWriter()));
      }
    }
    data.take(VerifiedStatistics.histograms(log, run));
  }

  /** Starts the keepers with the first private run. They also serve those that follow. */
  private void startKeepers(TrainingPlan run) {
    if (!keepers.isEmpty()) {
      return;
    }
    for (String name : run.keepers()) {
      KeeperService keeper =
          new KeeperService(
              log,
              new KeeperIdentity(name, key(directory, name).pair(), ConsentPolicy.of(Terms.TRIAL)),
              created(directory.resolve("keepers").resolve(name)),
              new SimpleMeterRegistry());
      keepers.add(keeper);
      keeper.start();
    }
  }

  /**
   * Has agents train a run to its end, and shows how it goes.
   *
   * @param data of each agent
   * @param link of each agent
   * @throws UserError if the run cannot continue
   */
  public void train(RunView view, List<AgentData> data, DeviceLink link, PrintWriter out)
      throws InterruptedException {
    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    startKeepers(view.run());
    TrainingPlan run = view.run();
    List<AgentRunner> agents = new ArrayList<>();
    for (int a = 0; a < data.size(); a++) {
      String id = LocalPartners.agentId(a, data.size());
      AgentIdentity identity =
          new AgentIdentity(id, key(directory, id), ConsentPolicy.of(Terms.TRIAL));
      AgentMetrics metrics = new AgentMetrics(meters, id, run.id());
      AgentData own = data.get(a);
      agents.add(new AgentRunner(log, run, identity, Workload.of(_ -> own), device, link, metrics));
    }
    try {
      agents.forEach(AgentRunner::start);
      RunDisplay.watch(
          view,
          run.hasLayers() && run.definition().getEvaluation().getMode() == EvaluationMode.CENTRAL,
          () -> {
            checkHealth(view, agents);
            return Thread.currentThread().isInterrupted();
          },
          out);
      for (AgentRunner agent : agents) {
        agent.join();
      }
      while (keepers.stream().anyMatch(keeper -> keeper.activeRunIds().contains(run.id()))) {
        checkHealth(view, agents);
        Thread.sleep(20); // they still sign their last receipts
      }
      if (view.presence().shortenedUpdates() > 0) {
        out.println(
            Diagnostic.warning(
                "shortened-updates",
                "%s had fewer training steps, to meet the deadline. A longer agents.deadline avoids that.",
                Figures.count(view.presence().shortenedUpdates(), "update")));
      }
    } finally {
      Thread.interrupted(); // otherwise nobody would wait for the agents
      agents.forEach(AgentRunner::stop);
      agents.forEach(AgentRunner::close);
    }
  }

  /** The key of an agent or partner lies beside the log, so a resumed run knows them again. */
  static AgentKey key(Path directory, String name) {
    Path file = created(directory.resolve("keys")).resolve(name + ".pem");
    return UserError.reading(() -> AgentKey.in(file));
  }

  private static Path created(Path keys) {
    try {
      return Files.createDirectories(keys);
    } catch (IOException e) {
      throw UserError.failed(e, keys + " cannot be created: " + e.getMessage() + ".");
    }
  }

  /** Fails if waiting longer would not help. */
  private void checkHealth(RunView view, List<AgentRunner> agents) {
    Failures.throwIf(services.diskFault().or(services::failure), UserError::failed);
    Optional<String> fault =
        agents.stream()
            .filter(agent -> agent.isRefused() || agent.failures() >= ATTEMPTS)
            .map(agent -> agent.fault().orElse("An agent fails again and again."))
            .findFirst()
            .or(services::pruningFault)
            .or(() -> keepers.stream().flatMap(k -> k.faults().stream()).findFirst())
            .or(() -> view.stuckBecause().map(Federation::sentence))
            .or(
                () ->
                    view.standing() == RunView.Standing.VOID
                        ? Optional.of(RunStatus.of(view) + ". " + RunStatus.of(view).next())
                        : Optional.empty());
    Failures.throwIf(fault, UserError::failed);
  }

  private static String sentence(UpdateRejected first) {
    return String.format(
        "Round %d cannot close: every update was rejected. %s%s",
        first.getRound(),
        first.getDetail(),
        first.getReason() == RejectReason.NON_FINITE ? " A lower --learning-rate may help." : "");
  }

  /** Stops everything, at points where nothing is half-written. */
  @Override
  public void close() {
    // In parallel, because each waits for its last poll.
    keepers.parallelStream().forEach(keeper -> Failures.closeQuietly(keeper, "a keeper"));
    Failures.closeQuietly(sharedReader, "the shared reader");
    services.close();
  }
}
