package io.coppice.console;

import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;

/** Refuses absurd numbers in the options of all commands. The planner does that for settings. */
final class OptionLimits {

  private static final int USUAL = 1_000_000;

  /** Options with another limit, and those whose number arrives as text or as a long. */
  private static final Map<String, Integer> SPECIAL =
      Map.of(
          "--people", 1_000_000_000,
          "--timeout", 1_000_000_000,
          "--commit-interval", 1_000_000_000,
          "--threads", 10_000,
          "--shard-partitions", 10_000,
          "--run-partitions", 10_000,
          "--max-epsilon", 999,
          "--quorum", USUAL,
          "--round", USUAL);

  private OptionLimits() {}

  static void check(CommandLine command) {
    for (OptionSpec option : command.getParseResult().matchedOptions()) {
      String name = option.longestName();
      if (option.getValue() instanceof Integer || SPECIAL.containsKey(name)) {
        int most = SPECIAL.getOrDefault(name, USUAL);
        for (String text : option.originalStringValues()) {
          if (text.matches("\\+?\\d+") && Double.parseDouble(text) > most) {
            throw new ParameterException(
                command,
                "%s is %s, which is too large; it must be at most %d.".formatted(name, text, most));
          }
        }
      }
    }
  }
}
