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
 * A data owner's decision on one way of preprocessing the data, as it is stored in JSON.
 *
 * @param preprocessing the preprocessing in question; empty if the file was damaged, until a run
 *     uses it again
 * @param differences how the preprocessing differed from the owner's schema when the question arose
 * @param derivedFrom identifies the statistics run from whose histograms the preprocessing was
 *     derived, if consent to that run covered it
 * @param recovered whether the answer comes from a damaged or edited file. What the owner had
 *     agreed to is then unknown, so new preprocessing is no longer accepted automatically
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
    /**
     * The owner has revoked consent by changing the answer in the file to "no". A damaged file also
     * counts as this.
     */
    NO,
    YES,
    /**
     * The preprocessing was accepted automatically. It is the first to match the schema that {@code
     * coppice join} showed, or is derived from statistics that the owner consented to.
     */
    FIRST,
    /**
     * The preprocessing was accepted automatically, but only for runs with differential privacy. It
     * matches the schema, but is not the first to do so, or omits a frequent class or most columns.
     */
    ONLY_WITH_NOISE,
    /**
     * The owner must consent again, because the preprocessing reads a column that has since been
     * added or excluded.
     */
    OUTDATED,
    /**
     * The owner has declined an {@link #OUTDATED} preprocessing. Unlike a {@link #DECLINED} one, it
     * may have been used by earlier runs.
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
    /**
     * The run only collects column histograms. The aliases are the names in files of older
     * versions.
     */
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
        // the network's layers are unknown or invalid; the agent checks that separately
        return List.of();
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

  /**
   * Returns this entry for an owner who rejoins after a withdrawal. It still refuses this
   * preprocessing, but no longer blocks all other runs.
   */
  Agreement afterRenewal() {
    return new Agreement(answer, preprocessing, differences, derivedFrom, true);
  }

  static Agreement recover(Answer answer) {
    return new Agreement(answer, Optional.empty(), List.of(), Optional.empty(), true);
  }
}
