package io.coppice.consent;

import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.Partner;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** What a partner is about to do in a run, and what it has found out for that step. */
public sealed interface RunFacts {

  /** The owner looks for open questions, without the data at hand. */
  record Review() implements RunFacts {}

  /**
   * A keeper joins, or an agent is about to look at its data.
   *
   * @param earlier the run that this one continues; empty if there is none, or the log lacks it
   * @param linkFault why the initial weights are not known to follow from that run
   * @param operatorSeries ids of the earlier runs, if the operator chose the first one's weights
   * @param ancestry of a run with differential privacy, for which the other facts are not gathered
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

  /** Where a run's initial weights lead when they are traced back through verified earlier runs. */
  enum Ancestry {
    /** At weights that the operator may have crafted. */
    UNVERIFIED,
    /** At a seed, or a known pretrained network. */
    PUBLIC,
    /** At a run that the owner has agreed to. */
    AGREED
  }

  /**
   * An agent joins.
   *
   * @param schema of its data; empty if the owner's own code turns them into inputs
   * @param statistics the verified run from which this run's preprocessing follows
   * @param endedRuns ids of runs that no longer need the budget that they have reserved
   * @param hasNewPeople whether enough people have come whom no run without differential privacy
   *     has used
   * @param cohort see {@link PartnerData#cohort}
   * @param today by the partner's own clock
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

  /** A keeper finds an unfinished run in the log, although it may have seen its end. */
  record Resume(boolean hasSeenEnd) implements RunFacts {}

  /** A keeper helps to reveal the securely aggregated sum of these partners' updates. */
  record Sum(Set<Partner> partners) implements RunFacts {}
}
