package io.coppice.consent;

import io.coppice.data.DataKind;
import java.util.Optional;

/**
 * The data that a partner trains on, as far as its owner's answers depend on them. An answer holds
 * only for an equal use.
 *
 * @param kind empty if the owner's own code does not show it
 * @param table identifies a table across its exports; empty for other data
 */
public record DataUse(Reader reader, Optional<DataKind> kind, String table) {

  /** Whose code reads the samples. */
  public enum Reader {
    COPPICE,
    /** A script or Java trainer that takes the batches which Coppice draws. */
    TRAINER,
    /** A trainer that draws its own batches, and so cannot have differential privacy. */
    OWN_LOOP
  }

  public static DataUse ofTrainer(boolean hasOwnLoop, Optional<DataKind> kind) {
    return new DataUse(hasOwnLoop ? Reader.OWN_LOOP : Reader.TRAINER, kind, "");
  }

  /** The kind of the owner's files; empty if its own code reads the samples. */
  public Optional<DataKind> files() {
    return kind.filter(_ -> reader == Reader.COPPICE);
  }
}
