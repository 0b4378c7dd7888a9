package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Markdown;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine;
import picocli.CommandLine.MissingParameterException;

/** The real parser accepts every command in the docs. {@code GuidesTest} also runs some. */
class DocumentedCommandsTest {

  private static final Pattern WORD = Pattern.compile("(?:\"[^\"]*\"|'[^']*'|\\S)+");
  private static final Map<String, String> PLACEHOLDERS = Map.of("N", "1");

  /** The changelog also names commands that are gone. */
  static Stream<Markdown> pages() {
    return Markdown.all().filter(page -> !page.file().endsWith("CHANGELOG.md"));
  }

  @ParameterizedTest
  @MethodSource("pages")
  void commandsParse(Markdown page) {
    assertThat(page.commands())
        .as(page.toString())
        .allSatisfy(line -> assertThat(mistakes(line)).isEmpty());
    // A sentence may name a command or an option without its values.
    assertThat(page.spans())
        .as(page.toString())
        .allSatisfy(
            span ->
                assertThat(mistakes(span)).allMatch(MissingParameterException.class::isInstance));
  }

  private static Stream<Exception> mistakes(String line) {
    return Stream.of(line.split(" && "))
        .flatMap(part -> Markdown.COPPICE.matcher(part).results())
        .flatMap(call -> parse(arguments(call.group(1))));
  }

  private static String[] arguments(String text) {
    return WORD.matcher(text)
        .results()
        .map(MatchResult::group)
        .takeWhile(word -> !word.matches("[|>&]+"))
        .filter(word -> !word.equals("$settings"))
        .map(word -> PLACEHOLDERS.getOrDefault(word, word.replaceAll("[\"']", "")))
        .toArray(String[]::new);
  }

  /** Collects all mistakes, so that a missing value hides no unknown option. */
  private static Stream<Exception> parse(String... arguments) {
    CommandLine parser = Coppice.newCommandLine(arguments);
    collectErrors(parser);
    return parser.parseArgs(arguments).asCommandLineList().stream()
        .flatMap(command -> command.getParseResult().errors().stream());
  }

  private static void collectErrors(CommandLine command) {
    command.getCommandSpec().parser().collectErrors(true);
    command.getSubcommands().values().forEach(DocumentedCommandsTest::collectErrors);
  }
}
