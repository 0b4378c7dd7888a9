package io.coppice.run.plans;

import io.coppice.common.Buffers;
import io.coppice.common.Failures;
import io.coppice.common.PlainText;
import io.coppice.common.user.UserError;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.protocol.log.RunCatalogue;
import io.coppice.run.Problem;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.kafka.common.errors.SerializationException;

/**
 * Finds the runs of a log that this version of Coppice can take part in. The protocol accepts more,
 * such as runs with an unknown algorithm or a false sensitivity.
 */
public final class TrainingPlans {

  private TrainingPlans() {}

  /** Why agents, keepers and audit refuse a definition, in one sentence; empty if they do not. */
  public static Optional<String> fault(RunDefinition run) {
    return fault(run.definition());
  }

  private static Optional<String> fault(TrainingRun definition) {
    try {
      return DefinitionValidator.fault(definition).map(PlainText::line);
    } catch (RuntimeException | StackOverflowError e) {
      // The checks use neither disk nor network, so the definition has caused the failure.
      return Optional.of(PlainText.line("Its check has failed with " + e + "."));
    }
  }

  /** The plan of a definition; empty if it has a {@link #fault}. */
  public static Optional<TrainingPlan> of(RunDefinition run) {
    return fault(run).isPresent()
        ? Optional.empty()
        : Optional.of(TrainingPlan.of(run.definition(), run.since()));
  }

  /**
   * The plan of a run that a user has asked for.
   *
   * @throws UserError if the definition is invalid; its message is the {@link #refusal}
   */
  public static TrainingPlan require(RunDefinition run) {
    return of(run).orElseThrow(() -> refusal(run).orElseThrow().error());
  }

  /** A definition's {@link #fault} as a message for the user. */
  public static Optional<RefusedRun> refusal(RunDefinition run) {
    String invalid = "Agents and keepers of this version refuse run %s: %s";
    return fault(run)
        .map(
            fault ->
                KnownFeatures.refusal(run)
                    .orElse(
                        new RefusedRun(run.id(), run.since(), invalid.formatted(run.id(), fault))));
  }

  /**
   * Why an agent or a keeper cannot take part in a run. In a private run, it also repeats the
   * decisions of the policy, and verifies the runs that this one continues.
   *
   * @param all is asked only for a private run that continues another one
   */
  public static Optional<RefusedRun> partnersRefusal(
      RunDefinition run, Supplier<RunCatalogue> all) {
    if (!run.isPrivate()) {
      return refusal(run);
    }
    return refusal(run)
        .or(() -> KnownFeatures.refusal(run))
        .or(() -> run.continuesFrom().flatMap(_ -> newerAncestor(run, all.get())));
  }

  private static Optional<RefusedRun> newerAncestor(RunDefinition run, RunCatalogue all) {
    Set<String> series = Set.copyOf(run.lineage(all.runs()));
    return newer(all)
        .filter(earlier -> series.contains(earlier.id()))
        .findFirst()
        .map(
            earlier ->
                new RefusedRun(
                    run.id(),
                    run.since(),
                    "Run %s continues %s. %s"
                        .formatted(run.id(), earlier.id(), earlier.sentence())));
  }

  private static Stream<RefusedRun> newer(RunCatalogue all) {
    return Stream.concat(
        all.unreadable().stream(),
        all.runs().stream().flatMap(run -> KnownFeatures.refusal(run).stream()));
  }

  /** The runs that have no plan, oldest first. A listing must name them. */
  public static List<RefusedRun> refused(RunCatalogue all) {
    return Stream.concat(
            all.unreadable().stream(), all.runs().stream().flatMap(run -> refusal(run).stream()))
        .sorted(Comparator.comparingLong(RefusedRun::since))
        .toList();
  }

  /**
   * The plans among which a command chooses a run, oldest first.
   *
   * @param runId the run that the user has named; empty if the command takes the newest one
   * @throws UserError if the named run has no plan, or the newest one needs a newer Coppice.
   *     Otherwise the command would deny that it exists, or silently take an older one
   */
  public static List<TrainingPlan> toChooseFrom(RunCatalogue all, Optional<String> runId) {
    all.find(runId)
        .filter(run -> runId.isPresent() || KnownFeatures.refusal(run).isPresent())
        .ifPresent(TrainingPlans::require);
    return among(all.runs());
  }

  /**
   * Checks that this version knows every run that may continue this one.
   *
   * @throws UserError if a later run has no plan, because it needs a newer Coppice
   */
  public static void requireLaterRuns(RunCatalogue all, RunDefinition run) {
    Failures.throwIf(
        newer(all)
            .filter(later -> later.since() > run.since() && refused(all).contains(later))
            .findFirst(),
        RefusedRun::error);
  }

  /** The plans of the runs that a partner's version can take part in, oldest first. */
  public static List<TrainingPlan> joinable(EventLog log) {
    RunCatalogue all = log.catalogue();
    boolean knowsAll = newer(all).findAny().isEmpty();
    return among(all.runs()).stream()
        .filter(run -> knowsAll || partnersRefusal(run, () -> all).isEmpty())
        .toList();
  }

  /** All plans of a log, oldest first. The other runs are {@link #refused}. */
  public static List<TrainingPlan> all(EventLog log) {
    return among(log.runs());
  }

  /** The plans of the valid definitions among these, in their order. */
  public static List<TrainingPlan> among(List<RunDefinition> runs) {
    return runs.stream().flatMap(run -> of(run).stream()).toList();
  }

  /** The plan of a run, if it has one; the newest plan if the id is empty. */
  public static Optional<TrainingPlan> find(EventLog log, Optional<String> runId) {
    return runId.isPresent()
        ? new RunCatalogue(log.runs(), List.of()).find(runId).flatMap(TrainingPlans::of)
        : all(log).reversed().stream().findFirst();
  }

  /**
   * Returns a copy of a statistics run that announces the training after it, if that is private and
   * has no noise. Owners can then accept both runs at once.
   */
  public static TrainingRun announcing(EventLog log, TrainingRun statistics, TrainingRun planned) {
    TrainingRun copy = TrainingRun.newBuilder(statistics).build();
    if (TrainingPlan.of(statistics, 0).preparesNoiselessTraining()) {
      byte[] bytes =
          log.serdes()
              .runs
              .serialize(log.cluster().name(Topic.RUNS), TrainingPlan.withUpdateRules(planned));
      copy.getPrivacy().setAnnouncement(ByteBuffer.wrap(bytes));
    }
    return copy;
  }

  /**
   * The training that a private run announces; empty if it announces none, or an invalid one. It is
   * only the operator's word.
   */
  public static Optional<TrainingPlan> announcedBy(EventLog log, TrainingPlan run) {
    try {
      return Optional.ofNullable(run.definition().getPrivacy().getAnnouncement())
          .map(bytes -> log.serdes().runs.deserialize(Topic.RUNS.suffix(), Buffers.toArray(bytes)))
          .filter(planned -> fault(planned).isEmpty())
          .map(planned -> TrainingPlan.of(planned, 0));
    } catch (SerializationException e) {
      return Optional.empty();
    }
  }

  /** Writes the definition of a run whose initial weights follow from its seed to the log. */
  public static TrainingPlan define(EventLog log, TrainingRun run) throws InterruptedException {
    return define(log, run, _ -> List.of());
  }

  /**
   * Adds the lengths and limits of updates to a definition, and writes it to the log with {@link
   * EventLog#define(TrainingRun, IntFunction, Consumer)}.
   *
   * @throws IllegalArgumentException if the definition is invalid, or its id is malformed or taken
   */
  public static TrainingPlan define(
      EventLog log, TrainingRun run, IntFunction<List<CheckpointShard>> weights)
      throws InterruptedException {
    return define(log, run, weights, _ -> {});
  }

  /** Defines a run, and tells {@code say} the progress of a slow upload. */
  public static TrainingPlan define(
      EventLog log,
      TrainingRun run,
      IntFunction<List<CheckpointShard>> weights,
      Consumer<String> say)
      throws InterruptedException {
    Failures.throwIf(
        DefinitionValidator.problems(run).stream().map(Problem::sentence).findFirst(),
        IllegalArgumentException::new);
    return TrainingPlan.of(
        run, log.define(TrainingPlan.withUpdateRules(run), weights, say).since());
  }
}
