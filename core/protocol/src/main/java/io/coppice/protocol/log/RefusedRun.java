package io.coppice.protocol.log;

import io.coppice.common.user.UserError;

/**
 * A run of the log that this version of Coppice cannot work with.
 *
 * @param since the timestamp of its definition, in milliseconds
 * @param sentence why, for the user; it names the run
 */
public record RefusedRun(String id, long since, String sentence) {

  /** The error of a command that needs this run. */
  public UserError error() {
    return UserError.failed("%s", sentence);
  }
}
