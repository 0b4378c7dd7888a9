package io.coppice.consent;

import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import java.util.Optional;

/**
 * Supplies an organisation's local data to its training agent. Several runs may call it
 * concurrently.
 */
public interface PartnerData {

  /**
   * Returns the data owner's schema, against which a run's preprocessing is checked. It is empty if
   * the owner's own code does the preprocessing.
   */
  default Optional<ExpectedSchema> schemaFor(TrainingPlan run) throws InterruptedException {
    return Optional.empty();
  }

  /**
   * Whether the data have at least 50 people whom no run without differential privacy has used;
   * false if unknown. Frequent retraining without so many new people needs the owner's consent.
   */
  default boolean hasNewPeople() {
    return false;
  }

  /**
   * Returns an id for the set of samples (the "cohort") that a run without differential privacy
   * would use; 0 if unknown. It serves to detect repeated histograms of the same samples.
   */
  default int cohort() {
    return 0;
  }

  /**
   * Returns the samples for a run. The agent calls this only after the owner has consented to the
   * run.
   */
  AgentData samplesFor(TrainingPlan run) throws InterruptedException;
}
