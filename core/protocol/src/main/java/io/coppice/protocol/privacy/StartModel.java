package io.coppice.protocol.privacy;

import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.MaskPublished;
import java.nio.ByteBuffer;

/**
 * The model that a round's training starts from. Agents sign its digest, and keepers compare the
 * digests. With a maliciously crafted model, a sum of updates could reveal single images.
 */
public final class StartModel {

  private StartModel() {}

  /**
   * Digests a mask together with the parameters.
   *
   * @param parameters the active parameters in layout order. If an agent begins with a checkpoint,
   *     all of the checkpoint's values
   */
  public static ByteBuffer digest(MaskPublished mask, float[] parameters) {
    return ContentDigest.ofValues("StartModel", mask.getDigest(), parameters);
  }
}
