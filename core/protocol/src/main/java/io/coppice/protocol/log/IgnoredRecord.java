package io.coppice.protocol.log;

/**
 * An invalid record, which the readers of its run skip (docs/architecture.md).
 *
 * @param detail one sentence: what was found, and what was expected
 */
public record IgnoredRecord(LogPosition at, Reason reason, String detail) {

  /** Why a record is ignored. */
  public enum Reason {
    /** The record does not match the topic's schema. */
    UNDECODABLE,
    /** The record uses something that a later version of Coppice has added. */
    NEWER,
    /** The record does not belong to the run, or has the wrong key or partition. */
    MISPLACED,
    /** The record's digest does not match its content. */
    DIGEST_MISMATCH,
    /** The record's fields contradict each other, the run's definition, or the round they name. */
    MALFORMED,
    /** The record cannot follow the records before it. */
    OUT_OF_ORDER,
    /** The log already has a valid record of the same thing. */
    DUPLICATE
  }

  @FunctionalInterface
  public interface Listener {
    void ignored(IgnoredRecord record);
  }
}
