package io.coppice.partner.trainer;

/** A trainer that can be told from others, so that its owner's answers about those do not count. */
public interface NamedTrainer {

  /** Stays the same across restarts, and depends on no sample. */
  String identity();
}
