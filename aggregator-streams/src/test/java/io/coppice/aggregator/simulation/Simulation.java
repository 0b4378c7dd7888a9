package io.coppice.aggregator.simulation;

import static io.coppice.aggregator.AggregatorDriver.DEADLINE;
import static io.coppice.aggregator.simulation.SimulatedLog.SERDES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.simulation.SimulatedStreams.Task;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/**
 * One history of the real topology, the real audit and up to three runs, without a broker. The seed
 * decides everything.
 */
/*
 * As in TigerBeetle's VOPR, faults come first, and then everything heals. Each history switches on
 * its own subset of faults (swarm testing), so that frequent ones do not hide the others.
 */
final class Simulation {

  private static final int MAX_HEALING_STEPS = 300;
  private static final List<Topic> OUTPUT =
      List.of(Topic.ROUNDS, Topic.ROSTERS, Topic.AGGREGATES, Topic.IMPORTANCE, Topic.SUMMANDS);
  private static final List<String> SENDERS =
      Stream.concat(SimulatedRun.HONEST.stream(), SimulatedRun.PARTNERS.stream()).toList();

  /** What goes wrong, and how often in a thousand steps. */
  private enum Fault {
    CRASH(20),
    REWOUND_OFFSETS(8),
    SKIPPED_OFFSETS(4),
    LOST_STORE(10),
    RESET_APPLICATION(3),
    LONG_PAUSE(3),
    DEADLINE_PASSES(8),
    COMMAND(8),
    ATTACK(100);

    private final int perMille;

    Fault(int perMille) {
      this.perMille = perMille;
    }
  }

  final SimulatedLog log;

  /** What happened, for the report of a failure. */
  final List<String> trace = new ArrayList<>();

  private final Random random;
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private final Telemetry telemetry = new Telemetry(meters);
  private final List<Task> tasks;
  private final Attacker attacker;
  private final List<SimulatedRun> runs = new ArrayList<>();
  private boolean hasLostState;

  Simulation(long seed) {
    random = new Random(new SplittableRandom(seed).nextLong()); // neighbouring seeds start alike
    log =
        new SimulatedLog(
            new Sizing(
                1 + random.nextInt(4),
                1 + random.nextInt(2),
                Optional.empty(),
                Topic.MIN_RECORD_BYTES));
    attacker = new Attacker(log, random);
    tasks = SimulatedStreams.aggregator(log, telemetry, random);
  }

  /**
   * Plays the history.
   *
   * @return the audit of each run
   * @throws AssertionError if a promise is broken
   */
  List<Verification> play() throws InterruptedException {
    List<Fault> faults = Stream.of(Fault.values()).filter(_ -> random.nextBoolean()).toList();
    int planned = 1 + random.nextInt(2);
    Map<String, String> closedBefore = new HashMap<>();
    tasks.forEach(Task::punctuate);
    log.now++;
    settle();
    define();
    for (int steps = random.nextInt(100, 700); steps > 0; steps--) {
      log.now += random.nextInt(50);
      for (Fault fault : faults) {
        if (random.nextInt(1000) < fault.perMille) {
          note(fault + " " + inject(fault));
        }
      }
      if (runs.size() < planned && random.nextInt(100) == 0) {
        define();
      }
      step();
    }
    for (SimulatedRun run : runs) {
      closedBefore.put(run.run.id(), audit(run, "").head());
    }

    define(); // a new run must work, whatever came before
    heal();
    List<Verification> audits = new ArrayList<>();
    for (SimulatedRun run : runs) {
      audits.add(audit(run, closedBefore.getOrDefault(run.run.id(), "")));
      assertThat(audits.getLast().finished()).as(run.run.id() + " is verified to its end").isTrue();
    }
    for (TrainingPlan other :
        TrainingPlans.among(log.runs()).stream().filter(r -> r.id().startsWith("odd")).toList()) {
      Verification audit = new RunVerifier(log, other, options(""), _ -> {}).verify();
      assertThat(audit.violation().map(Throwable::getMessage))
          .as("audit of " + other.id())
          .isEmpty();
    }
    assertThat(log.runs())
        .as("private runs that upload importance")
        .noneMatch(run -> run.isPrivate() && run.upload() != DecisionUpload.NOTHING);
    checkRejects();
    assertThat(telemetry.faults()).as("faults that keep the aggregator unready").isEmpty();
    checkThatNothingChanges();
    return audits;
  }

  private void note(String event) {
    trace.add(log.now + " " + event);
  }

  private void define() {
    runs.add(new SimulatedRun(log, SimulatedRun.definition("run-" + runs.size(), random), random));
    note("defined " + runs.getLast().run.id());
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  /** A task or somebody around a run makes a little progress. */
  private void step() {
    if (random.nextInt(5) < 3) {
      Task task = pick(tasks);
      if (random.nextBoolean()) {
        task.punctuate();
      }
      for (int records = random.nextInt(1, 8); records > 0; records--) {
        task.process(random);
      }
      if (random.nextInt(5) > 0) {
        task.commit();
      }
      return;
    }
    SimulatedRun run = pick(runs);
    run.follow();
    if (random.nextBoolean()) {
      run.prune();
    }
    SENDERS.stream().filter(_ -> random.nextInt(3) == 0).forEach(run::act);
    if (random.nextInt(10) == 0) {
      operate(run);
    }
  }

  /** Does what an operator would do about a run that waits for a command. */
  private void operate(SimulatedRun run) {
    RunState state = run.state;
    if (state.isOver()) {
      return;
    }
    boolean lacksAgents =
        state.phase() == Phase.STARTING
            && run.run.isLarge()
            && state.agents().size() >= SimulatedRun.HONEST.size();
    if (state.isVoid()) {
      run.command(RunAction.FINISH, StopCause.OPERATOR, "");
    } else if (state.isStopped() || lacksAgents) {
      run.command(RunAction.RESUME, StopCause.OPERATOR, "");
    }
  }

  // Faults

  private String inject(Fault fault) {
    Task task = pick(tasks);
    return switch (fault) {
      case CRASH -> {
        task.crash();
        yield task.id.toString();
      }
      case REWOUND_OFFSETS -> {
        boolean isGroupGone = random.nextBoolean();
        tasks.forEach(rewound -> rewind(rewound, isGroupGone));
        yield isGroupGone ? "all" : "some";
      }
      case SKIPPED_OFFSETS -> {
        hasLostState = true;
        task.crash();
        Topic topic = pick(task.inputs);
        int partition = task.id.partition();
        log.records.commit(topic, partition, log.records.offsets(topic, partition).end());
        yield topic + "-" + partition;
      }
      case LOST_STORE -> task.id + " " + loseStore(task);
      case RESET_APPLICATION -> {
        resetApplication();
        yield "";
      }
      case LONG_PAUSE -> pause();
      case DEADLINE_PASSES -> {
        log.now += random.nextInt(1, 8) * DEADLINE;
        yield "";
      }
      case COMMAND -> {
        SimulatedRun run = pick(runs);
        RunAction action = pick(List.of(RunAction.values()));
        boolean namesAgent = action == RunAction.EXCLUDE || action == RunAction.READMIT;
        // Any cause but the operator's makes the other actions malformed.
        StopCause cause =
            random.nextBoolean() ? StopCause.OPERATOR : pick(List.of(StopCause.values()));
        run.command(action, cause, namesAgent ? SimulatedRun.HOSTILE : "");
        yield action + " " + cause + " " + run.run.id();
      }
      case ATTACK -> {
        SimulatedRun run = pick(runs);
        run.follow();
        yield run.run.id() + ": " + attacker.attack(run);
      }
    };
  }

  private void rewind(Task task, boolean toStart) {
    task.crash();
    for (Topic topic : task.inputs) {
      long committed = log.records.offsets(topic, task.id.partition()).committed();
      if (toStart || random.nextBoolean()) {
        log.records.commit(
            topic, task.id.partition(), toStart ? 0 : random.nextLong(committed + 1));
      }
    }
  }

  private String loseStore(Task task) {
    hasLostState = true;
    if (random.nextBoolean()) {
      rewind(task, random.nextBoolean());
    }
    task.crash();
    Map<String, byte[]> now = task.changelog.getLast();
    Map<String, byte[]> earlier = pick(task.changelog);
    boolean isSameChangelog = Arrays.equals(now.get("#origin"), earlier.get("#origin"));
    int kind = random.nextInt(3);
    if (kind == 0) {
      task.changelog.add(earlier);
      return "is from a backup";
    }
    if (kind == 1 && isSameChangelog) {
      Map<String, byte[]> recent = new HashMap<>(now);
      recent.keySet().removeIf(key -> Arrays.equals(now.get(key), earlier.get(key)));
      task.changelog.add(recent);
      return "has lost its oldest records";
    }
    task.changelog.add(Map.of());
    return "is empty";
  }

  private void resetApplication() {
    hasLostState = true;
    for (Task task : tasks) {
      rewind(task, true);
      task.changelog.add(Map.of());
    }
  }

  /** A week without an aggregator, on a cluster with Kafka's defaults. */
  private String pause() {
    hasLostState = true;
    boolean isTidiedUp = random.nextInt(4) == 0;
    log.now += Duration.ofDays(8).toMillis();
    for (Task task : tasks) {
      rewind(task, true);
      for (Topic topic : task.inputs) {
        if (topic.isInternal() && isTidiedUp) {
          log.records.recreate(topic, task.id.partition());
        } else if (topic.isInternal()) {
          log.records.expire(topic, task.id.partition());
        }
      }
    }
    return isTidiedUp ? "and new internal topics" : "";
  }

  // Promises

  /** Without further faults, every run must end. */
  private void heal() {
    note("healing");
    for (int step = 0; step < 2 * MAX_HEALING_STEPS; step++) {
      log.now += step == MAX_HEALING_STEPS ? longestWaitOfQuorum() : DEADLINE / 10;
      settle();
      for (SimulatedRun run : runs) {
        run.follow();
        run.prune();
        SENDERS.forEach(run::act);
        operate(run);
      }
      if (runs.stream().allMatch(SimulatedRun::isFinished)) {
        settle();
        return;
      }
    }
    assertThat(runs)
        .filteredOn(run -> !run.isFinished())
        .extracting(run -> run.run.id() + " " + run.state.progress() + run.state.participants())
        .as("runs that never end")
        .isEmpty();
  }

  /**
   * A quorum waits once for a partner that is gone, at most as long as its last round with all
   * partners took. That round may have included a long pause.
   */
  private long longestWaitOfQuorum() {
    return runs.stream()
        .filter(run -> run.run.hasNoiselessQuorum())
        .mapToLong(run -> run.state.progress().getFullRoundMillis())
        .max()
        .orElse(0);
  }

  /** Lets all tasks work until they have read everything. */
  private void settle() {
    tasks.forEach(Task::punctuate);
    tasks.forEach(Task::commit);
    for (boolean isBusy = true; isBusy; ) {
      isBusy = false;
      for (Task task : tasks) {
        if (task.isRereading()) {
          log.now++;
          task.punctuate();
          isBusy = true;
        }
        while (task.process(random)) {
          isBusy = true;
        }
        task.commit();
      }
    }
  }

  /**
   * @param seal of a round that was closed earlier, and must still be there; may be empty
   */
  private Verification audit(SimulatedRun run, String seal) throws InterruptedException {
    run.follow();
    run.prune(); // a run may finish before its last mask is there
    Verification result = new RunVerifier(log, run.run, options(seal), _ -> {}).verify();
    assertThat(result.violation().map(Throwable::getMessage))
        .as("audit of " + run.run.id())
        .isEmpty();
    return result;
  }

  private static RunVerifier.Options options(String seal) {
    return new RunVerifier.Options(
        OptionalInt.empty(), Optional.of(seal).filter(s -> !s.isEmpty()), 1);
  }

  private void checkRejects() {
    List<RejectedRecord> rejects =
        log.all(Topic.REJECTS).stream()
            .map(r -> SERDES.rejects.deserialize("", r.value()))
            .toList();
    assertThat(rejects)
        .extracting(RejectedRecord::getDetail)
        .as("errors in Coppice")
        .noneMatch(detail -> detail.startsWith("Coppice failed"));
    if (!hasLostState) {
      assertThat(meters.get("coppice.aggregator.rebuilds").counter().count()).isZero();
      assertThat(rejects)
          .extracting(r -> r.getTopic() + "-" + r.getPartition() + "@" + r.getOffset())
          .as("rejected records")
          .doesNotHaveDuplicates();
    }
  }

  /** The second day: finished runs get no further record, whatever the aggregator has lost. */
  private void checkThatNothingChanges() {
    List<String> before = output();
    note("after the end: " + inject(pick(List.of(Fault.REWOUND_OFFSETS, Fault.RESET_APPLICATION))));
    log.now++;
    settle();
    assertThat(output()).as("the evidence after the end").isEqualTo(before);
  }

  private List<String> output() {
    return OUTPUT.stream()
        .flatMap(topic -> log.all(topic).stream())
        .filter(record -> new String(record.key(), UTF_8).startsWith("run-")) // odd runs never end
        .map(RawRecord::position)
        .toList();
  }
}
