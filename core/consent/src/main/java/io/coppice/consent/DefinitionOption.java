package io.coppice.consent;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.user.UserError;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine.Option;

/**
 * The option {@code --definition}, which restricts an agent or keeper to the run with one digest.
 */
public final class DefinitionOption {

  @Option(names = "--definition", paramLabel = "DIGEST")
  private String definition;

  /**
   * The first digits of the allowed run's digest; empty if the owner has named none.
   *
   * @throws UserError if this is not a digest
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
