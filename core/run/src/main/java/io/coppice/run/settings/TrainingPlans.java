package io.coppice.run.settings;

import io.coppice.common.Buffers;
import io.coppice.common.Failures;
import io.coppice.common.PlainText;
import io.coppice.common.user.UserError;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.Problem;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.IntFunction;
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
    return of(run).orElseThrow(() -> UserError.failed("%s", refusal(run).orElseThrow()));
  }

  /** A definition's {@link #fault} as a message for the user, with the run's id. */
  public static Optional<String> refusal(RunDefinition run) {
    return fault(run)
        .map(
            fault ->
                "Agents and keepers of this version refuse run %s: %s".formatted(run.id(), fault));
  }

  /** All plans of a log, oldest first. */
  public static List<TrainingPlan> all(EventLog log) {
    return among(log.runs());
  }

  /** The plans of the valid definitions among these, in their order. */
  public static List<TrainingPlan> among(List<RunDefinition> runs) {
    return runs.stream().flatMap(run -> of(run).stream()).toList();
  }

  /** The plan of a run; the newest if the id is empty. */
  public static Optional<TrainingPlan> find(EventLog log, Optional<String> runId) {
    return runId.isPresent()
        ? log.find(runId).flatMap(TrainingPlans::of)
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
