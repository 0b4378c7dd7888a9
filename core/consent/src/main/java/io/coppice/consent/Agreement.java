package io.coppice.consent;

import com.fasterxml.jackson.annotation.JsonAlias;
import io.coppice.data.DataSpec;
import io.coppice.data.table.schema.SchemaDifference;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.run.TrainingPlan;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * An owner's answer to one preprocessing, as it is stored in JSON.
 *
 * @param preprocessing empty if only the answer was recovered, until a run has it again
 * @param differences from the owner's schema, when the question came up
 * @param derivedFrom identifies the statistics run whose consent covered this preprocessing. Each
 *     covers only one
 * @param recovered whether the answer is from a damaged or edited file. What it has covered is
 *     unknown, so no other preprocessing is agreed to without a question
 */
record Agreement(
    Answer answer,
    Optional<Preprocessing> preprocessing,
    List<SchemaDifference> differences,
    Optional<String> derivedFrom,
    boolean recovered) {

  enum Answer {
    OPEN,
    /** The owner has declined when asked. That does not revoke any earlier consent. */
    DECLINED,
    /** The owner has revoked an earlier consent by editing the file, where it writes "no". */
    NO,
    YES,
    /**
     * Agreed without a question: it is the first one that matches the schema that {@code coppice
     * join} showed, or is derived from agreed statistics.
     */
    FIRST,
    /**
     * It matches the schema, but is not the first, or lacks a frequent class or most columns. Only
     * runs without differential privacy need the owner's consent for that.
     */
    ONLY_WITH_NOISE,
    /**
     * It was agreed to, but now reads a column that the table has gained or the owner has excluded.
     */
    OUTDATED,
    /**
     * The owner has declined an {@link #OUTDATED} one. Unlike with {@link #DECLINED}, runs may have
     * used it.
     */
    DISCONTINUED;

    boolean isRefusal() {
      return this == DECLINED || this == NO || this == DISCONTINUED;
    }

    boolean wasAgreed() {
      return isAgreement() || this == DISCONTINUED;
    }

    boolean isAgreement() {
      return this != OPEN && !isRefusal();
    }

    boolean allows(TrainingPlan run) {
      return this == ONLY_WITH_NOISE
          ? run.hasDifferentialPrivacy()
          : isAgreement() && this != OUTDATED;
    }
  }

  enum Purpose {
    TRAINING,
    /** The aliases let files of older versions be read. */
    @JsonAlias({"exact_statistics", "noisy_statistics"})
    STATISTICS
  }

  /**
   * How a run turns samples into inputs.
   *
   * @param input channels, height and width of a sample
   * @param networkScaling the first layers of a network from a file, if they scale its input
   */
  record Preprocessing(
      Purpose purpose, DataSpec data, List<Integer> input, List<LayerSpec.Scaling> networkScaling) {

    static Preprocessing of(TrainingPlan run) {

      return new Preprocessing(
          run.countsRawValues() ? Purpose.STATISTICS : Purpose.TRAINING,
          run.dataSpec(),
          List.copyOf(run.definition().getArchitecture().getInputShape()),
          scaling(run));
    }

    private static List<LayerSpec.Scaling> scaling(TrainingPlan run) {
      try {
        return run.architecture().stack().layers().stream()
            .takeWhile(LayerSpec.Scaling.class::isInstance)
            .map(LayerSpec.Scaling.class::cast)
            .toList();
      } catch (IllegalArgumentException e) {
        return List.of(); // the agent refuses a network that it cannot compute
      }
    }
  }

  Agreement {
    Objects.requireNonNull(answer);
    differences = List.copyOf(differences);
  }

  boolean isWithdrawal() {
    return answer == Answer.NO && !recovered;
  }

  /** Keeps this refusal, but no longer counts it as a withdrawal from all runs. */
  Agreement afterRenewal() {
    return new Agreement(answer, preprocessing, differences, derivedFrom, true);
  }

  static Agreement recover(Answer answer) {
    return new Agreement(answer, Optional.empty(), List.of(), Optional.empty(), true);
  }
}
