package io.coppice.run.model;

import io.coppice.common.model.Mask;
import io.coppice.protocol.LogTensors;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import java.nio.ByteBuffer;

/** Converts masks to {@link MaskPublished} records. */
public final class MaskRecords {
  private MaskRecords() {}

  /**
   * Builds the record of a mask. Its digest is empty: the caller first adds the decision's details,
   * if any, and then sets it.
   */
  public static MaskPublished of(
      TrainingPlan run, int version, int effectiveRound, MaskOrigin origin, Mask mask) {
    return MaskPublished.newBuilder()
        .setRunId(run.id())
        .setVersion(version)
        .setEffectiveRound(effectiveRound)
        .setOrigin(origin)
        .setLayers(LogTensors.toLog(mask))
        .setActiveParameters(mask.activeParameters())
        .setDensity(mask.density())
        .setDigest(ByteBuffer.allocate(0))
        .build();
  }
}
