package io.coppice.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A page of the docs, for tests that keep it true. */
public record Markdown(Path file, String text) {

  /** A call of our command in a line of shell. Group 1 has its arguments and all that follows. */
  public static final Pattern COPPICE =
      Pattern.compile("(?:^|^\\$ |\\./|&& |^\\w+=\\S+ |compose run .* )coppice ([a-z-].*)");

  private static final Pattern BLOCK = Pattern.compile("(?ms)^ *```(\\w*)\n(.*?)^ *```$");
  private static final String SPAN = "`([^`]+)`";

  public static Markdown read(Path file) {
    try {
      return new Markdown(file, Files.readString(file));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public static Stream<Markdown> all() {
    return Repository.files().filter(file -> file.toString().endsWith(".md")).map(Markdown::read);
  }

  /** All lines of {@code sh} blocks, and calls of our command in other blocks. Without comments. */
  public List<String> commands() {
    return BLOCK
        .matcher(text)
        .results()
        .flatMap(block -> commands(block.group(1), block.group(2)))
        .toList();
  }

  private static Stream<String> commands(String language, String code) {
    return code.replace("\\\n", " ")
        .lines()
        .map(line -> line.replaceFirst("(^| )#.*", "").strip())
        .filter(line -> language.equals("sh") ? !line.isEmpty() : COPPICE.matcher(line).find());
  }

  /** The text of each code block. */
  public Stream<String> blocks() {
    return BLOCK.matcher(text).results().map(block -> block.group(2));
  }

  /** The part of the page from this second-level heading to the next one. */
  public Markdown section(String heading) {
    return new Markdown(
        file,
        Stream.of(text.split("(?m)^## "))
            .filter(part -> part.startsWith(heading + "\n"))
            .findFirst()
            .orElseThrow(() -> new AssertionError(this + " has no section '" + heading + "'.")));
  }

  /** The code inside sentences and tables. */
  public Stream<String> spans() {
    return find(SPAN, prose()).map(span -> span.replace('\n', ' '));
  }

  /** The targets of links and pictures, also in HTML. */
  public Stream<String> links() {
    return find(
        "(?m)(?:]\\(|^\\[.*]: | (?:href|src|srcset)=\")([^\\s)\"]+)", prose().replaceAll(SPAN, ""));
  }

  /** The anchors that GitHub gives the headings. */
  public Set<String> anchors() {
    Set<String> anchors = new HashSet<>();
    for (String heading : find("(?m)^#+ (.*)", prose()).toList()) {
      String slug =
          heading
              .toLowerCase(Locale.ROOT)
              .replaceAll("(?U)]\\(.*?\\)|[^\\w -]", "")
              .replace(' ', '-');
      String anchor = slug;
      for (int repeat = 1; !anchors.add(anchor); repeat++) {
        anchor = slug + "-" + repeat;
      }
    }
    return anchors;
  }

  private String prose() {
    return BLOCK.matcher(text).replaceAll("");
  }

  private static Stream<String> find(String regex, String text) {
    return Pattern.compile(regex).matcher(text).results().map(match -> match.group(1));
  }

  @Override
  public String toString() {
    return Repository.ROOT.relativize(file).toString();
  }
}
