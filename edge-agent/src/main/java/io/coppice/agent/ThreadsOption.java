package io.coppice.agent;

import io.coppice.common.user.UserError;
import io.coppice.engine.Cores;
import java.util.List;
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

  /** The arguments that give another process the same option. */
  public List<String> arguments() {
    return threads == null ? List.of() : List.of("--threads=" + threads);
  }
}
