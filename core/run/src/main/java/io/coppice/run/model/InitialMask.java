package io.coppice.run.model;

import io.coppice.engine.model.Mask;
import io.coppice.run.LogTensors;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EventLog;
import io.coppice.run.log.EvidenceSource;
import io.coppice.run.log.KafkaEvidence;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.StartMask;
import java.util.Optional;
import java.util.function.Function;

/**
 * The mask that a run starts from: another run's if the definition names one, else its policy's.
 */
public final class InitialMask {

  private InitialMask() {}

  /**
   * @param parameters the initial model: all parameters in layout order
   * @throws IllegalStateException if the log lacks the mask that the definition names
   */
  public static Mask of(EventLog log, RunDefinition run, float[] parameters) {
    return of(
        run,
        parameters,
        start -> {
          try (EvidenceSource evidence = new KafkaEvidence(log)) {
            return evidence.startMask(start);
          }
        },
        IllegalStateException::new);
  }

  /**
   * @param parameters the initial model: all parameters in layout order
   * @param masks finds the mask that a definition names
   * @param missing makes the exception for a mask that is not found
   */
  public static Mask of(
      RunDefinition run,
      float[] parameters,
      Function<StartMask, Optional<MaskPublished>> masks,
      Function<String, RuntimeException> missing) {
    StartMask start = run.definition().getStart();
    if (start == null) {
      return MaskPolicy.named(run.definition().getPruning().getPolicy())
          .initialMask(run, parameters);
    }
    String lack =
        "The run starts from mask %d of run %s, but the log does not have it."
            .formatted(start.getVersion(), start.getRunId());
    return LogTensors.fromLog(
        run.layout(), masks.apply(start).orElseThrow(() -> missing.apply(lack)).getLayers());
  }
}
