package io.coppice.consent;

import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import java.util.Optional;

/** Gives an agent its data whenever it joins a run. Several runs may ask at the same time. */
public interface PartnerData {

  /** How the owner expects its data to be read; empty if no run can choose that. */
  default Optional<ExpectedSchema> schemaFor(TrainingPlan run) throws InterruptedException {
    return Optional.empty();
  }

  /**
   * Whether the data have 50 people whom no run without differential privacy has used; false if
   * unknown.
   */
  default boolean hasNewPeople() {
    return false;
  }

  /**
   * Identifies the set of samples that a run without differential privacy would use; 0 if unknown.
   */
  default int cohort() {
    return 0;
  }

  /** The samples. The agent asks for them only after the owner has agreed to the run. */
  AgentData samplesFor(TrainingPlan run) throws InterruptedException;
}
