package io.coppice.aggregator.simulation;

import static io.coppice.aggregator.simulation.Workers.DEADLINE;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.simulation.SimulatedProcess.Point;
import io.coppice.aggregator.simulation.SimulatedStreams.Task;
import io.coppice.aggregator.simulation.Workers.Kind;
import io.coppice.audit.Lineage;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.VerifiedModels;
import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.SumReceipt;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.Unblinding;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.ToIntFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.Checksum;

/**
 * One history of a run with real agents, keepers, pruning service and aggregator. As in {@link
 * Simulation}, a random subset of faults comes first, and then the run must finish and verify.
 *
 * <p>The seed decides the order of events. It does not decide their bytes, because pads and noise
 * are really secret.
 */
final class WorkerSimulation implements AutoCloseable {

  private static final int MAX_HEALING_STEPS = 5_000;

  /** A worker catches up with any run in so many turns. */
  private static final int ENOUGH_TURNS = 500;

  /** What goes wrong, and how often in a thousand opportunities. */
  private enum Fault {
    CRASH(3),
    CRASH_AT_COMMIT(120),
    FREEZE(8),
    ZOMBIE(3),
    SLOW_PARTITION(800),
    DEADLINE_PASSES(25),
    AGGREGATOR_CRASH(10),
    AGENT_LEAVES(50),
    SECOND_LIST(100),
    RECEIPT_WITHHELD(100),
    CACHE_LOST(200),
    CACHE_WRONG(300);

    private final int perMille;

    Fault(int perMille) {
      this.perMille = perMille;
    }
  }

  final SimulatedLog log;

  /** The faults and the workers' commits, in their order. */
  final List<String> trace = new ArrayList<>();

  private final Random random;
  private final Set<Fault> faults = EnumSet.allOf(Fault.class);
  private final List<Task> tasks;
  private final Workers workers;
  private final TrainingPlan run;
  private final List<SimulatedProcess> processes = new ArrayList<>();
  private final Set<String> damagedCaches = new HashSet<>();
  private int step;

  /**
   * @param disk an empty directory
   */
  WorkerSimulation(long seed, Path disk) {
    random = new Random(new SplittableRandom(seed).nextLong()); // neighbouring seeds start alike
    faults.removeIf(_ -> random.nextInt(3) == 0);
    log = new SimulatedLog(new Sizing(random.nextInt(1, 4), 1, Optional.empty()));
    tasks = SimulatedStreams.aggregator(log, new Telemetry(new SimpleMeterRegistry()), random);
    Kind kind =
        switch (Math.floorMod(seed, 3)) {
          case 0 -> Kind.values()[Math.floorMod(seed / 3, Kind.PRIVATE.ordinal())];
          case 1 ->
              List.of(Kind.PRIVATE, Kind.PROBE, Kind.MAGNITUDE, Kind.QUORUM, Kind.QUORUM)
                  .get(Math.floorMod(seed / 3, 5));
          default -> Kind.NOISY;
        };
    workers = new Workers(kind, log, random, disk);
    run = workers.run;
    note(kind + " " + faults);
  }

  /**
   * Plays the history.
   *
   * @throws AssertionError if a promise is broken
   */
  void play() throws InterruptedException {
    log.write(Topic.RUNS, run.id(), run.definition());
    workers.names().forEach(this::start);
    advance(random.nextInt(100, 1000));
    note("healing");
    faults.clear();
    advance(MAX_HEALING_STEPS);
    assertThat(processes).extracting(p -> p.name).as("workers that never finish").isEmpty();
    checkOneListPerRound();
    checkRecords();
    checkReceipts();
    audit();
    checkStoredModels();
    checkThatRestartsWriteNothing();
  }

  /** Plays a history without faults, except that a keeper dies before its first receipt. */
  void playLosing(String keeper) throws InterruptedException {
    faults.clear();
    log.write(Topic.RUNS, run.id(), run.definition());
    workers.names().forEach(this::start);
    while (unblindings().noneMatch(answer -> answer.getAgentId().equals(keeper))) {
      advance(1);
    }
    remove(keeper);
    advance(MAX_HEALING_STEPS);
    assertThat(receipts()).noneMatch(receipt -> receipt.getKeeper().equals(keeper));
    audit();
  }

  private void advance(int steps) {
    for (int end = step + steps; step < end && !processes.isEmpty(); step++) {
      log.now += strikes(Fault.DEADLINE_PASSES) ? DEADLINE : DEADLINE / 200;
      tasks.forEach(this::advance);
      Collections.shuffle(processes, random);
      List.copyOf(processes).stream().filter(p -> p.frozenUntil <= step).forEach(this::advance);
      if (strikes(Fault.AGENT_LEAVES)) {
        makeMissingAgentNecessary();
      }
      if (run.isLarge() && step % 20 == 0) {
        startWithFewAgents();
      }
    }
  }

  private void advance(Task task) {
    task.punctuate();
    for (int records = random.nextInt(20); records > 0; records--) {
      task.process(random);
    }
    if (strikes(Fault.AGGREGATOR_CRASH)) {
      note("task " + task.id + " crashes");
      task.crash();
    } else {
      task.commit();
    }
  }

  private void advance(SimulatedProcess process) {
    for (int turns = random.nextInt(4); turns > 0 && process.isAlive(); turns--) {
      log.now++;
      process.step();
      assertThat(process.work.refusal()).as("the refusal of " + process.name).isEmpty();
      if (process.point() == Point.AFTER_COMMIT) {
        note(process.name + " commits");
      }
      mayCrash(process);
    }
    if (!process.isAlive()) {
      note(process.name + " is " + process.point());
      processes.remove(process);
      if (process.point() == Point.DEAD
          && processes.stream().noneMatch(other -> other.name.equals(process.name))) {
        start(process.name);
      }
    } else if (strikes(Fault.FREEZE)) {
      freeze(process);
    } else if (!isKeeper(process) && strikes(Fault.ZOMBIE)) { // a keeper must not run twice
      note(process.name + " gets a successor");
      freeze(process);
      start(process.name);
    }
  }

  private void start(String name) {
    processes.add(
        process(name, run.keepers().contains(name) ? this::mayWithhold : UnaryOperator.identity()));
  }

  private SimulatedProcess process(String name, UnaryOperator<Entry> view) {
    mayDamageCache(name);
    UnaryOperator<Entry> checked = expectingResumption(name, view);
    Map<Place, Boolean> isSlow = new HashMap<>();
    ToIntFunction<Place> batch =
        place ->
            isSlow.computeIfAbsent(place, _ -> random.nextInt(3) == 0)
                    && strikes(Fault.SLOW_PARTITION)
                ? random.nextInt(2)
                : Integer.MAX_VALUE;
    return new SimulatedProcess(
        name,
        process ->
            workers.create(
                name, new SimulatedTransport(log, process, random, batch, checked).events()));
  }

  /** A large run waits for 50 agents, unless its operator starts it. */
  private void startWithFewAgents() {
    if (state().phase() == Phase.STARTING) {
      log.write(
          Topic.COMMANDS,
          run.id(),
          new RunCommand(
              run.id(), RunAction.RESUME, "", "", Instant.EPOCH, "", StopCause.OPERATOR));
    }
  }

  private RunState state() {
    RunState state = new RunState(run);
    log.values(run.ledger(), LedgerEntry.class).forEach(state::apply);
    return state;
  }

  private boolean isKeeper(SimulatedProcess process) {
    return run.keepers().contains(process.name);
  }

  private void note(String event) {
    trace.add(log.now + " " + event);
  }

  // Faults

  private boolean strikes(Fault fault) {
    return faults.contains(fault) && random.nextInt(1000) < fault.perMille;
  }

  /** A keeper must neither refuse a round nor answer one twice because of its cache. */
  private void mayDamageCache(String name) {
    boolean isLost = strikes(Fault.CACHE_LOST);
    if ((isLost || strikes(Fault.CACHE_WRONG)) && Files.exists(workers.cache(name))) {
      damagedCaches.add(name);
      note(name + (isLost ? " loses its cache" : " has wrong models"));
      try (Stream<Path> files = Files.list(workers.cache(name))) {
        for (Path file : files.toList()) {
          if (isLost) {
            Files.delete(file);
          } else {
            changeModel(file);
          }
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  /** Changes a weight and repairs the checksum, so that only the agents' signatures reveal it. */
  private void changeModel(Path file) throws IOException {
    byte[] bytes = Files.readAllBytes(file);
    int end = bytes.length - Long.BYTES;
    bytes[firstValue(ByteBuffer.wrap(bytes)) + 1]++;
    Checksum checksum = new CRC32C();
    checksum.update(file.getFileName().toString().getBytes(StandardCharsets.UTF_8));
    checksum.update(bytes, 0, end);
    Files.write(file, ByteBuffer.wrap(bytes).putLong(end, checksum.getValue()).array());
  }

  /** Skips a stored model's state, its scores and the number of its values. */
  private static int firstValue(ByteBuffer file) {
    file.get(new byte[file.getInt()]);
    for (int scores = file.getInt(); scores > 0; scores--) {
      file.get(new byte[file.getInt()]);
    }
    return file.position() + Integer.BYTES;
  }

  private Entry mayWithhold(Entry e) {
    return e.topic() == Topic.METRICS && strikes(Fault.RECEIPT_WITHHELD)
        ? new Entry(e.topic(), e.partition(), e.offset(), e.timestamp(), "another-run", null)
        : e;
  }

  private void remove(String name) {
    processes.stream().filter(p -> p.name.equals(name)).forEach(SimulatedProcess::kill);
    processes.removeIf(p -> p.name.equals(name));
  }

  private void freeze(SimulatedProcess process) {
    note(process.name + " freezes");
    process.frozenUntil = step + random.nextInt(150);
  }

  /** If an agent has missed a deadline, the spare one leaves for good. So the first must return. */
  private void makeMissingAgentNecessary() {
    String spare = Workers.AGENTS.getLast();
    Map<String, Agent> others = state().agents().headMap(spare);
    if (others.values().stream().anyMatch(Agent::getMissing)) {
      note(spare + " leaves");
      remove(spare);
      // A restart would hide an agent that does not rejoin by itself.
      faults.removeAll(Set.of(Fault.AGENT_LEAVES, Fault.CRASH, Fault.ZOMBIE));
    }
  }

  private void mayCrash(SimulatedProcess process) {
    Point at = process.point();
    boolean isCommitting = at == Point.BEFORE_COMMIT || at == Point.AFTER_COMMIT;
    if (strikes(isCommitting ? Fault.CRASH_AT_COMMIT : Fault.CRASH)) {
      note(process.name + " crashes at " + at);
      process.kill();
    } else if (at == Point.AFTER_COMMIT && isKeeper(process) && strikes(Fault.SECOND_LIST)) {
      state().named().ifPresent(named -> showSecondList(process, named));
    }
  }

  /**
   * Restarts a keeper that has answered, and shows it the same round without one contributor. The
   * difference of the two sums would be that agent's update.
   */
  private void showSecondList(SimulatedProcess keeper, ContributorsNamed named) {
    boolean hasAnswered =
        unblindings()
            .anyMatch(s -> s.getAgentId().equals(keeper.name) && s.getRound() == named.getRound());
    if (!hasAnswered
        || run.leastPartners(named.getRound()) == Workers.AGENTS.size()
        || !named.getContributors().stream()
            .map(Contributor::getAgentId)
            .toList()
            .equals(Workers.AGENTS)) {
      return;
    }
    var shorter =
        new ContributorsNamed(
            named.getRound(),
            CloseReason.DEADLINE,
            named.getContributors().subList(1, Workers.AGENTS.size()),
            named.getNamedAt().plusMillis(DEADLINE));
    byte[] genuine = SimulatedLog.encode(Topic.ROUNDS, new LedgerEntry(run.id(), named));
    byte[] forged = SimulatedLog.encode(Topic.ROUNDS, new LedgerEntry(run.id(), shorter));
    keeper.kill();
    SimulatedProcess deceived =
        process(
            keeper.name,
            e ->
                Arrays.equals(e.value(), genuine)
                    ? new Entry(
                        e.topic(), e.partition(), e.offset(), e.timestamp(), e.key(), forged)
                    : e);
    for (int turn = 0; turn < ENOUGH_TURNS && deceived.work.refusal().isEmpty(); turn++) {
      deceived.step();
    }
    note(keeper.name + " is shown a second list: " + deceived.work.refusal().orElse("no refusal"));
    deceived.kill();
    checkOneListPerRound();
  }

  // Promises

  private Stream<UpdateSubmitted> unblindings() {
    return log.values(Topic.SUBMISSIONS, UpdateSubmitted.class)
        .filter(submission -> run.keepers().contains(submission.getAgentId()));
  }

  /** A keeper that has stored two rounds must not read the run's first updates again. */
  private UnaryOperator<Entry> expectingResumption(String name, UnaryOperator<Entry> view) {
    String[] stored = workers.cache(name).toFile().list();
    boolean resumes = stored != null && stored.length > 1 && !damagedCaches.contains(name);
    return entry -> {
      if (resumes && entry.topic() == Topic.UPDATES) {
        assertThat(entry.offset())
            .as("an update that %s reads after its restart", name)
            .isPositive();
      }
      return view.apply(entry);
    };
  }

  private Stream<SumReceipt> receipts() {
    return log.values(Topic.METRICS, MetricEntry.class)
        .map(MetricEntry::getEvent)
        .filter(SumReceipt.class::isInstance)
        .map(SumReceipt.class::cast);
  }

  /** Each keeper of the last round has signed for all its rounds, and always the same. */
  private void checkReceipts() {
    for (Unblinding last : events(RoundClosed.class).toList().getLast().getUnblindings()) {
      String keeper = last.getKeeper();
      assertThat(
              receipts()
                  .filter(receipt -> receipt.getKeeper().equals(keeper))
                  .distinct()
                  .map(SumReceipt::getClosed))
          .as("the receipts of " + keeper)
          .containsExactlyElementsOf(
              events(RoundClosed.class)
                  .filter(
                      round ->
                          round.getUnblindings().stream()
                              .anyMatch(part -> part.getKeeper().equals(keeper)))
                  .map(RoundClosed::getDigest)
                  .toList());
    }
  }

  private void checkOneListPerRound() {
    var answers = unblindings().map(s -> List.of(s.getAgentId(), s.getRound(), s.getUnblinds()));
    assertThat(answers.distinct().map(answer -> answer.subList(0, 2)))
        .as("keeper and round of each unblinded list")
        .doesNotHaveDuplicates();
  }

  /** The events of one type in the ledger. */
  <T> Stream<T> events(Class<T> type) {
    return log.values(run.ledger(), LedgerEntry.class)
        .map(LedgerEntry::getEvent)
        .filter(type::isInstance)
        .map(type::cast);
  }

  /** Checks what the audit tolerates, but honest workers never cause. */
  private void checkRecords() {
    assertThat(events(UpdateRejected.class))
        .extracting(UpdateRejected::getReason)
        .as("reasons of rejections")
        .isSubsetOf(
            RejectReason.LATE,
            RejectReason.INCOMPLETE,
            RejectReason.DUPLICATE,
            RejectReason.NOT_A_PARTICIPANT);
    assertThat(events(RoundClosed.class)).as("void sums").allMatch(round -> round.getVoided() == 0);
    if (run.hasNoiselessQuorum()) {
      assertThat(events(RoundClosed.class))
          .as("contributors")
          .allMatch(round -> round.getContributors().size() >= (round.getRound() == 0 ? 4 : 3));
    }
    assertThat(workers.meters.find("coppice.records.ignored").counters())
        .extracting(Counter::getId)
        .as("invalid records")
        .isEmpty();
    assertThat(
            log.values(Topic.CHECKPOINTS, CheckpointShard.class)
                .filter(shard -> shard.getShard() == 0)
                .map(CheckpointShard::getRound))
        .as("rounds with a checkpoint")
        .doesNotHaveDuplicates()
        .contains(run.lastRound() + 1);
    if (!run.hasShortLedger()) {
      assertThat(
              log.values(Topic.SUBMISSIONS, UpdateSubmitted.class)
                  .filter(s -> Workers.AGENTS.contains(s.getAgentId()) && s.getRound() >= 0)
                  .map(s -> List.of(s.getAgentId(), s.getRound())))
          .as("agent and round of each update")
          .doesNotHaveDuplicates();
    }
  }

  private void audit() throws InterruptedException {
    var options = new RunVerifier.Options(OptionalInt.empty(), Optional.empty(), 1);
    Verification audit = new RunVerifier(log, run, options, _ -> {}).verify();
    assertThat(audit.violation().map(Throwable::getMessage)).as("the audit").isEmpty();
    assertThat(audit.finished()).as("the run is verified to its end").isTrue();
  }

  /** Each partner's final model is the same with and without its stored models. */
  private void checkStoredModels() throws InterruptedException {
    float[] expected = model(run.lastRound(), VerifiedModels.NONE);
    VerifiedModels stepwise = new VerifiedModels(workers.cache("reader"));
    model(random.nextInt(run.lastRound()), stepwise);
    assertThat(model(run.lastRound(), stepwise)).isEqualTo(expected);
    if (events(RoundClosed.class).toList().getLast().getDropped() != null) {
      return; // no signature would reveal a model that was changed together with its checksum
    }
    for (String keeper : run.keepers()) {
      assertThat(model(run.lastRound(), new VerifiedModels(workers.cache(keeper))))
          .as(keeper)
          .isEqualTo(expected);
    }
  }

  private float[] model(int round, VerifiedModels store) throws InterruptedException {
    return Lineage.replay(log, run, round, Optional.empty(), Lineage.Updates.ALL, 1, store)
        .model()
        .weights()
        .dense();
  }

  private void checkThatRestartsWriteNothing() {
    for (String name : workers.names()) {
      SimulatedProcess late = process(name, UnaryOperator.identity());
      for (int turn = 0; turn < ENOUGH_TURNS && late.point() != Point.BEFORE_COMMIT; turn++) {
        late.step();
      }
      assertThat(late.point()).as(name + ", restarted after the end").isEqualTo(Point.FINISHED);
    }
  }

  @Override
  public void close() {
    processes.forEach(SimulatedProcess::kill);
  }
}
