package io.coppice.consent;

import io.coppice.data.DataKind;
import java.util.Optional;

/**
 * The data that a partner trains on, as far as its owner's answers depend on them. An answer holds
 * only for an equal use.
 *
 * @param files the kind of the owner's files; empty if its own code reads the samples
 * @param identity identifies a table across its exports, or a script; empty for anything else
 */
public record DataUse(Reader reader, Optional<DataKind> files, String identity) {

  /** Whose code reads the samples. */
  public enum Reader {
    COPPICE,
    /** A script or Java trainer that takes the batches which Coppice draws. */
    TRAINER,
    /** A trainer that draws its own batches, and so cannot have differential privacy. */
    OWN_LOOP
  }

  public static DataUse ofTrainer(boolean hasOwnLoop, String identity) {
    return new DataUse(hasOwnLoop ? Reader.OWN_LOOP : Reader.TRAINER, Optional.empty(), identity);
  }
}
