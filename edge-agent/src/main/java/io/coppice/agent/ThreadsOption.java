package io.coppice.agent;

import io.coppice.common.user.UserError;
import io.coppice.engine.Cores;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The option that caps the cores with which an agent trains and evaluates. */
public final class ThreadsOption {

  @Option(names = "--threads", paramLabel = "N")
  private Integer threads;

  /**
   * Applies the option to all networks of this process, if it was given.
   *
   * @throws UserError if it is below 1
   */
  public void apply() {
    if (threads == null) {
      return;
    }
    if (threads < 1) {
      throw UserError.badInput("--threads is %d; it must be at least 1.", threads);
    }
    Cores.limit(threads);
  }

  /** The number of threads; empty if the option was not given. */
  public Optional<Integer> given() {
    return Optional.ofNullable(threads);
  }
}
