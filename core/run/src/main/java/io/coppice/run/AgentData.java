package io.coppice.run;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.RareValueSuppression;
import java.util.Optional;
import java.util.function.IntConsumer;
import java.util.function.UnaryOperator;

/**
 * The data on one device. They never leave it.
 *
 * @param train samples to train on, at least 1
 * @param holdOut samples to evaluate on if the run asks the agents to
 * @param initialPruning samples for initial pruning; if empty, they are drawn from {@code train}
 * @param privately chooses those of the fitted training samples that a private run may use
 */
public record AgentData(
    Dataset train,
    Optional<Dataset> holdOut,
    Optional<Dataset> initialPruning,
    UnaryOperator<Dataset> privately) {

  /** Data that do not change. */
  public AgentData(Dataset train, Optional<Dataset> holdOut, Optional<Dataset> initialPruning) {
    this(train, holdOut, initialPruning, UnaryOperator.identity());
  }

  /** Training data only. */
  public static AgentData of(Dataset train) {
    return new AgentData(train, Optional.empty(), Optional.empty());
  }

  /** The same data, with a further choice of what a private run may use. */
  public AgentData choosing(UnaryOperator<Dataset> further) {
    return new AgentData(
        train, holdOut, initialPruning, fitted -> further.apply(privately.apply(fitted)));
  }

  /**
   * The same data with a run's classes, features and scaling.
   *
   * @throws DataFormatException if they do not fit the run
   */
  public AgentData preprocess(RunDefinition run) {
    return preprocess(run, _ -> {});
  }

  /**
   * @param checkPeople gets their number, in a private run without differential privacy
   */
  AgentData preprocess(RunDefinition run, IntConsumer checkPeople) {
    return new AgentData(
        toTrain(run, checkPeople),
        holdOut.map(run::preprocess),
        initialPruning.map(run::preprocess));
  }

  private Dataset toTrain(RunDefinition run, IntConsumer checkPeople) {
    Dataset fitted = run.preprocessToTrain(train);
    if (!run.isPrivate()) {
      return RareValueSuppression.withoutWildValues(fitted);
    }
    Dataset chosen = privately.apply(fitted);
    if (run.hasDifferentialPrivacy()) {
      return chosen;
    }
    checkPeople.accept(RareValueSuppression.people(chosen));
    return RareValueSuppression.protect(chosen);
  }
}
