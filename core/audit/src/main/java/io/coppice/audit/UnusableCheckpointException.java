package io.coppice.audit;

import static io.coppice.common.Preconditions.format;

/** A verification cannot start from a checkpoint. The message is one sentence. */
public final class UnusableCheckpointException extends RuntimeException {

  UnusableCheckpointException(String message, Object... arguments) {
    super(format(message, arguments));
  }
}
