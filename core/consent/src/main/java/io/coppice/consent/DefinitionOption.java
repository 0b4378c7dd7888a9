package io.coppice.consent;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.user.UserError;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine.Option;

/**
 * The option {@code --definition}, with which a data owner allows exactly one run. Its value is the
 * digest (hash) of that run's settings, as {@code coppice run show} prints it.
 */
public final class DefinitionOption {

  @Option(names = "--definition", paramLabel = "DIGEST")
  private String definition;

  /**
   * Returns the prefix of the allowed run's digest; empty if the option is not set.
   *
   * @throws UserError if the value is not 16 to 64 hexadecimal digits
   */
  public Optional<String> read() {
    return Optional.ofNullable(definition)
        .map(text -> UserError.reading("--definition", () -> parse(text)));
  }

  static String parse(String digits) {
    checkArgument(
        digits.matches("[0-9a-fA-F]{16,64}"),
        "'%s' is not a digest; it must be 16 to 64 hexadecimal digits, from 'coppice run show'.",
        digits);
    return digits.toLowerCase(Locale.ROOT);
  }
}
