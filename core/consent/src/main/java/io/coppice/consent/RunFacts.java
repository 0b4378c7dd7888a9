package io.coppice.consent;

import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.KeeperKeys;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A step that an organisation ("partner") is about to take in a run, with the facts that {@link
 * ConsentRules} needs to decide on it. A partner's <em>agent</em> trains, and its <em>keeper</em>
 * helps to unmask the sums of secure aggregation. The untrusted <em>operator</em> defines the runs.
 */
public sealed interface RunFacts {

  /** The data owner reviews pending consent questions. The data are not read. */
  record Review() implements RunFacts {}

  /**
   * A keeper joins, or an agent is about to look at its data.
   *
   * @param earlier the run that this one continues; empty if there is none, or the log lacks it
   * @param linkFault why the initial weights could not be verified as that run's model; empty if no
   *     fault was found
   * @param operatorSeries the ids of all runs that this one descends from, if the operator supplied
   *     the first one's weights; otherwise empty
   * @param ancestry the origin of the initial weights. It is traced only with differential privacy,
   *     and the other components are then empty
   */
  record Start(
      Optional<TrainingPlan> earlier,
      Optional<String> linkFault,
      List<String> operatorSeries,
      Ancestry ancestry)
      implements RunFacts {

    /** Nothing is known about the initial weights. */
    static final Start UNCHECKED = of(Ancestry.UNVERIFIED);

    static Start of(Ancestry ancestry) {
      return new Start(Optional.empty(), Optional.empty(), List.of(), ancestry);
    }
  }

  /** The origin of a run's initial weights, traced back through verified earlier runs. */
  enum Ancestry {
    /** The origin is unknown, so the operator may have crafted the weights. */
    UNVERIFIED,
    /**
     * The weights descend from a seeded random initialisation, or from a known pretrained network.
     */
    PUBLIC,
    /** The weights descend from a run that the owner has consented to. */
    AGREED
  }

  /**
   * An agent is about to join a run with its data.
   *
   * @param schema the schema of the data; empty if the owner's own code does the preprocessing
   * @param statistics the verified run from whose histograms this run's preprocessing is derived
   * @param endedRuns the ids of finished runs, whose reserved privacy budget can be released
   * @param hasNewPeople whether the data have enough people whom no run without differential
   *     privacy has used
   * @param cohort the id of the set of samples that the run would use; see {@link
   *     PartnerData#cohort}
   * @param today the date by the partner's own clock
   */
  record Data(
      Start start,
      Optional<ExpectedSchema> schema,
      Optional<TrainingPlan> statistics,
      Set<String> endedRuns,
      boolean hasNewPeople,
      int cohort,
      LocalDate today)
      implements RunFacts {}

  /**
   * An agent checks that it has enough people for secure aggregation without differential privacy.
   */
  record Cohort(int people) implements RunFacts {}

  /** An agent sends an update, masked for secure aggregation with the keys of these keepers. */
  record Update(int round, Map<String, KeeperKeys> keepers) implements RunFacts {}

  /**
   * A keeper resumes a run that the Kafka log shows as unfinished. If it has already seen the run
   * end, the log was rolled back.
   */
  record Resume(boolean hasSeenEnd) implements RunFacts {}

  /** A keeper is about to join a run for the first time. */
  record Keep() implements RunFacts {}

  /** A keeper helps to reveal a sum. It checks itself that the sum has the run's quorum. */
  record Sum() implements RunFacts {}
}
