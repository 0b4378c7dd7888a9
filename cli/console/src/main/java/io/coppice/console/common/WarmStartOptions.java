package io.coppice.console.common;

import io.coppice.common.user.UserError;
import io.coppice.experiments.federation.WarmStart;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The options of a warm start. They are not part of a run's definition. */
public final class WarmStartOptions {
  @Option(names = "--warm-samples", paramLabel = "N")
  private Integer samples;

  @Option(names = "--warm-rounds", paramLabel = "N")
  private Integer rounds;

  @Option(names = "--warm-decide-every", paramLabel = "N")
  private Integer decideEvery;

  /**
   * Returns the warm start that the options describe. Each of them also asks for one.
   *
   * @param isWanted the value of {@code --warm-start}; null if it is not given
   */
  public WarmStart warmStart(Boolean isWanted) {
    UserError.checkAtLeast("--warm-samples", samples, 1);
    UserError.checkAtLeast("--warm-rounds", rounds, 1);
    UserError.checkAtLeast("--warm-decide-every", decideEvery, 1);
    boolean isDescribed = samples != null || rounds != null || decideEvery != null;
    if (isDescribed && Boolean.FALSE.equals(isWanted)) {
      throw UserError.badInput("With --no-warm-start, leave the other --warm options out.");
    }
    return new WarmStart(
        isDescribed ? Optional.of(true) : Optional.ofNullable(isWanted),
        Optional.ofNullable(samples),
        Optional.ofNullable(rounds),
        Optional.ofNullable(decideEvery));
  }
}
