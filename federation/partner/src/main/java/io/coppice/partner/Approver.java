package io.coppice.partner;

import java.util.Optional;

/**
 * Answers consent questions on behalf of the data's owner. One thread calls it at a time, and a
 * call may block for days; runs that need no answer continue meanwhile. Answers are stored in the
 * partner's directory.
 */
@FunctionalInterface
public interface Approver {

  /**
   * Leaves every question open, so that the owner can answer it by running {@code coppice join}.
   */
  Approver NOBODY = _ -> Optional.empty();

  /**
   * Decides a question. It may block until the owner has answered.
   *
   * @return true for yes, false for no, or empty if nobody can answer now. Unless the answer is
   *     true, the question is asked again when the partner restarts
   */
  Optional<Boolean> approve(Question question);

  /**
   * Is told of a question that the owner has answered with yes in advance, by a file or an option.
   */
  default void noteAnswered(Question question) {}
}
