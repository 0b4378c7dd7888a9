package io.coppice.partner;

import java.util.Optional;

/**
 * Answers for the owner of the data. One thread calls it at a time, and a call may block for days;
 * runs that need no answer continue meanwhile. Answers are stored in the partner's directory.
 */
@FunctionalInterface
public interface Approver {

  /** Answers nothing, so that {@code coppice join} in a terminal can do it. */
  Approver NOBODY = _ -> Optional.empty();

  /**
   * Decides a question. It may block until the owner has answered.
   *
   * @return true for yes, false for no, or empty if nobody can answer now. Without a yes, the next
   *     start asks again
   */
  Optional<Boolean> approve(Question question);
}
