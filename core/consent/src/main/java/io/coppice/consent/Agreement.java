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
 * @param derivedFrom the id of the statistics whose consent this one has used up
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
    /** The owner's no to a question. It takes back no yes. */
    DECLINED,
    /** The owner has revoked an earlier consent by editing the file, where it writes "no". */
    NO,
    YES,
    /** Covered by what {@code join} has shown. */
    FIRST,
    /**
     * It matches the schema, but is not the first, or lacks a frequent class or most columns. Only
     * runs without differential privacy need a yes for that.
     */
    ONLY_WITH_NOISE,
    /**
     * It was agreed to, but now reads a column that the table has gained or the owner has closed.
     */
    OUTDATED,
    /** The owner's no to an outdated one. Unlike after DECLINED, runs may have used it. */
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
    /** The aliases keep the answers in older directories. */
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

  /** The same refusal, after the owner has agreed to take part again. */
  Agreement afterRenewal() {
    return new Agreement(answer, preprocessing, differences, derivedFrom, true);
  }

  static Agreement recover(Answer answer) {
    return new Agreement(answer, Optional.empty(), List.of(), Optional.empty(), true);
  }
}
