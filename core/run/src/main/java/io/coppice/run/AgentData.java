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
 * @param holdOut samples to evaluate on if the run asks the agents to. After {@link #preprocess}
 *     for a run that {@linkplain TrainingPlan#holdsOut holds out}, its validation rows; empty if
 *     they are too few
 * @param initialPruning samples for initial pruning; if empty, they are drawn from {@code train}
 * @param privately chooses those of the fitted training samples that a private run may use
 * @param split empty in a trial, whose split needs neither a secret nor a memory
 */
public record AgentData(
    Dataset train,
    Optional<Dataset> holdOut,
    Optional<Dataset> initialPruning,
    UnaryOperator<Dataset> privately,
    Optional<Split> split) {

  /**
   * The rows of {@code train} that validate instead.
   *
   * @param heldOut by {@link Dataset#position}
   * @param privately chooses those of them, fitted, that a private run without noise may use
   */
  public record Split(BitSet heldOut, UnaryOperator<Dataset> privately) {

    /** The held-out rows of some data. */
    public Dataset validation(Dataset data) {
      return data.where(i -> heldOut.get(data.position(i)));
    }

    /** The other rows. */
    public Dataset training(Dataset data) {
      return data.where(i -> !heldOut.get(data.position(i)));
    }
  }

  /** The rule of 50 also holds for validation. */
  public static final int MIN_VALIDATED = 50;

  /** Data that do not change. */
  public AgentData(Dataset train, Optional<Dataset> holdOut, Optional<Dataset> initialPruning) {
    this(train, holdOut, initialPruning, UnaryOperator.identity(), Optional.empty());
  }

  /** Training data only. */
  public static AgentData of(Dataset train) {
    return new AgentData(train, Optional.empty(), Optional.empty());
  }

  /** Returns a copy with a further choice of what a private run may use. */
  public AgentData choosing(UnaryOperator<Dataset> further) {
    return new AgentData(
        train, holdOut, initialPruning, fitted -> further.apply(privately.apply(fitted)), split);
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
   * @param checkPeople gets their number, in a private run without differential privacy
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
            // One class alone would reward a model that always answers it.
            .filter(
                heldOut -> heldOut.classNames().size() > 1 || training.classNames().size() == 1));
  }

  /** Whether fitted held-out rows have enough people for a public sum without noise. */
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
    return new AgentData(
        training,
        run.holdsOut() ? validation : holdOut.map(run::preprocess),
        initialPruning.map(run::preprocess));
  }
}
