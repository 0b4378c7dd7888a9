package io.coppice.testing;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The lines that a page shows as a command's output. Tests use smaller runs than the guides, so
 * only the wording must match, and figures may differ. {@code ...} stands for any text.
 */
public record ShownOutput(String page, String text) {

  private static final String ANY = "...";
  private static final String FIGURE = "[0-9a-f]{64}|[-+]?\\d+([.,]\\d+)*( [kMG]?B\\b)?";

  /** The page's only code block that contains {@code part}. */
  public static ShownOutput in(String page, String part) {
    List<String> blocks =
        Markdown.read(Repository.file(page)).blocks().filter(code -> code.contains(part)).toList();
    assertThat(blocks).as("blocks of %s with '%s'", page, part).hasSize(1);
    return new ShownOutput(page, blocks.getFirst());
  }

  /** Allows any text in place of these examples, such as the name of a run. */
  public ShownOutput varying(String... examples) {
    return new ShownOutput(
        page, Stream.of(examples).reduce(text, (rest, example) -> rest.replace(example, ANY)));
  }

  /** Checks that the output has all lines in their order. It may have others between them. */
  public void assertPrinted(String output) {
    List<String> rest = output.lines().map(ShownOutput::wording).toList();
    for (String line : text.lines().filter(ShownOutput::isOutput).toList()) {
      String pattern =
          Stream.of(wording(line).split(Pattern.quote(ANY), -1))
              .map(Pattern::quote)
              .collect(joining(".*"));
      rest = rest.stream().dropWhile(printed -> !printed.matches(pattern)).toList();
      assertThat(rest).as("%s shows '%s', but the output is:%n%s", page, line, output).isNotEmpty();
      rest = rest.subList(1, rest.size());
    }
  }

  private static boolean isOutput(String line) {
    return !line.isBlank() && !line.equals(ANY) && !line.startsWith("$ ");
  }

  private static String wording(String line) {
    return line.strip().replaceAll(" +", " ").replaceAll(FIGURE, "#");
  }
}
