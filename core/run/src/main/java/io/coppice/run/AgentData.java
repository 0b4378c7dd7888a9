package io.coppice.run;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.partition.ValidationSplit;
import java.util.BitSet;
import java.util.Optional;
import java.util.function.IntConsumer;
import java.util.function.UnaryOperator;

/**
 * The data on one device. They never leave it.
 *
 * @param train samples to train on, at least 1
 * @param holdOut samples to evaluate on, if the run asks the agents to evaluate. If the run
 *     {@linkplain TrainingPlan#holdsOut holds out rows}, {@link #preprocess} puts the validation
 *     rows here, or nothing if they are too few
 * @param privately filters the preprocessed training samples down to those that a private run may
 *     use
 * @param split the partner's own validation split. It is empty in a simulation, where the rows are
 *     split with a fixed seed
 */
public record AgentData(
    Dataset train,
    Optional<Dataset> holdOut,
    UnaryOperator<Dataset> privately,
    Optional<Split> split) {

  /**
   * Divides the rows of {@code train} into training rows and validation rows.
   *
   * @param heldOut the validation rows, indexed by {@link Dataset#position}
   * @param privately selects the preprocessed validation rows for a run with secure aggregation but
   *     without noise. Such a run takes new rows only in groups, so that comparing its sums cannot
   *     single out one person
   */
  public record Split(BitSet heldOut, UnaryOperator<Dataset> privately) {

    /** The held-out rows of some data. */
    public Dataset validation(Dataset data) {
      return data.where(i -> heldOut.get(data.position(i)));
    }

    /** The rows of some data that are not held out. */
    public Dataset training(Dataset data) {
      return data.where(i -> !heldOut.get(data.position(i)));
    }
  }

  /**
   * The fewest held-out people that an agent may validate on, so that its error does not describe a
   * few individuals. Training has the same minimum.
   */
  public static final int MIN_VALIDATED = 50;

  /** Data without a filter for private runs, and without a stored validation split. */
  public AgentData(Dataset train, Optional<Dataset> holdOut) {
    this(train, holdOut, UnaryOperator.identity(), Optional.empty());
  }

  /** Training data only. */
  public static AgentData of(Dataset train) {
    return new AgentData(train, Optional.empty());
  }

  /** Returns a copy that applies a further filter after {@link #privately}. */
  public AgentData choosing(UnaryOperator<Dataset> further) {
    return new AgentData(train, holdOut, fitted -> further.apply(privately.apply(fitted)), split);
  }

  /**
   * Converts the data to a run's classes, features and scaling.
   *
   * @throws DataFormatException if they do not fit the run
   */
  public AgentData preprocess(TrainingPlan run) {
    return preprocess(run, _ -> {});
  }

  /**
   * Preprocesses the data, and sets the validation rows aside.
   *
   * @param checkPeople is called with the number of people in the training data, and may throw to
   *     refuse the run. Only private runs without differential privacy call it
   */
  AgentData preprocess(TrainingPlan run, IntConsumer checkPeople) {
    Dataset fitted = run.preprocessToTrain(train);
    Split rows = split(run);
    if (!run.isPrivate()) {
      return with(
          run,
          RareValueSuppression.clipOutliers(rows.training(fitted)),
          Optional.of(rows.validation(fitted))
              .filter(heldOut -> heldOut.people() >= MIN_VALIDATED));
    }
    if (run.hasDifferentialPrivacy()) {
      Dataset chosen = privately.apply(fitted);
      return with(run, rows.training(chosen), Optional.of(rows.validation(chosen)));
    }
    Dataset chosen = privately.apply(rows.training(fitted));
    checkPeople.accept(RareValueSuppression.people(chosen));
    Dataset training = RareValueSuppression.protect(chosen);
    return with(
        run,
        training,
        Optional.of(rows.privately().apply(rows.validation(fitted)))
            .filter(AgentData::mayValidate)
            .map(heldOut -> RareValueSuppression.protectHeldOut(heldOut, training))
            // A validation set of one class would reward a model that always predicts that class.
            .filter(
                heldOut -> heldOut.classNames().size() > 1 || training.classNames().size() == 1));
  }

  /**
   * Whether preprocessed held-out rows cover enough people to publish a sum of their errors without
   * differential privacy.
   */
  public static boolean mayValidate(Dataset heldOut) {
    return heldOut.size() >= MIN_VALIDATED && RareValueSuppression.people(heldOut) >= MIN_VALIDATED;
  }

  private Split split(TrainingPlan run) {
    if (!run.holdsOut()) {
      return new Split(new BitSet(), UnaryOperator.identity());
    }
    return split.orElseGet(
        () -> {
          ValidationSplit rule = ValidationSplit.of(0, train);
          ValidationSplit fitted = run.hasDifferentialPrivacy() ? rule : rule.fittedTo(train, true);
          return new Split(fitted.heldOut(train), UnaryOperator.identity());
        });
  }

  private AgentData with(TrainingPlan run, Dataset training, Optional<Dataset> validation) {
    return new AgentData(training, run.holdsOut() ? validation : holdOut.map(run::preprocess));
  }
}
