package io.coppice.audit;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.coppice.protocol.privacy.StartModel;
import io.coppice.schemas.Basis;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;

/**
 * How much of a run its agents have signed. With each update they sign what they trained from, so
 * nobody can change that without their keys. Only the seal protects the rest.
 */
public final class SignedPast {

  /** Digests of the models that agents may have begun with. */
  private final Set<ByteBuffer> models = new HashSet<>();

  private Integer lastRound;
  private long otherModels;
  private String firstOther;

  void addModel(MaskPublished mask, float[] checkpoint) {
    models.add(StartModel.digest(mask, checkpoint));
  }

  /** Adds a counted update. */
  void addUpdate(UpdateSubmitted update) {
    Basis basis = update.getBasis();
    lastRound = update.getRound();
    boolean isCompared = update.getBlinding() != null; // RunVerifier checks its start model
    if (!isCompared && !models.contains(basis.getFirstModel())) {
      otherModels++;
      firstOther = firstOther == null ? update.getAgentId() : firstOther;
    }
  }

  /** The last round whose updates sign the rounds before it; null if there is none. */
  @JsonProperty
  public Integer lastRound() {
    return lastRound;
  }

  /** Counted updates of agents that say they began with another model than the log's. */
  @JsonProperty
  public long otherModels() {
    return otherModels;
  }

  /** The agent of the first update that {@link #otherModels} counts; null if there is none. */
  @JsonProperty
  public String firstOther() {
    return firstOther;
  }
}
