package io.coppice.console;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Markdown;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Readers can reach every page, and every link within the repository leads somewhere. */
class LinksTest {

  private static final Path NAVIGATION = Repository.file("docs/.vitepress/config.mjs");
  private static final Pattern MENTION = Pattern.compile("docs/[\\w-]+\\.md(#[\\w-]+)?");

  /** Data, and what a user's commands leave in a clone. */
  private static final Pattern NO_SOURCE =
      Pattern.compile("^(data|coalition|coppice-data)/|/secrets/|/test/resources/|\\.(log|pyc)$");

  @Test
  void linksOfPagesLeadSomewhere() {
    assertThat(Markdown.all().flatMap(LinksTest::deadLinks)).isEmpty();
  }

  @Test
  void messagesCommentsAndAlertsNameRealSections() throws IOException {
    List<String> dead = new ArrayList<>();
    for (Path file : sources()) {
      MENTION
          .matcher(Files.readString(file, ISO_8859_1))
          .results()
          .map(MatchResult::group)
          .filter(link -> !exists(link, Repository.file("README.md")))
          .forEach(link -> dead.add(file + ": " + link));
    }
    assertThat(dead).isEmpty();
  }

  @Test
  void everyPageIsInTheNavigation() {
    assertThat(NAVIGATION).content(UTF_8).contains(docs().map(page -> "'" + page + "'").toList());
  }

  private static Stream<Markdown> docs() {
    return Markdown.all().filter(page -> page.file().startsWith(Repository.file("docs")));
  }

  private static List<Path> sources() {
    return Stream.concat(Repository.files(), Stream.of(NAVIGATION))
        .filter(Files::isRegularFile)
        .filter(file -> !NO_SOURCE.matcher(Repository.ROOT.relativize(file).toString()).find())
        .toList();
  }

  private static Stream<String> deadLinks(Markdown page) {
    return page.links()
        .filter(link -> !link.matches("\\w+:.*") && !exists(link, page.file()))
        .map(link -> page + ": " + link);
  }

  private static boolean exists(String link, Path page) {
    String[] parts = link.split("#", 2);
    Path file = parts[0].isEmpty() ? page : page.resolveSibling(parts[0]).normalize();
    return file.startsWith(Repository.ROOT)
        && Files.exists(file)
        && (parts.length == 1 || Markdown.read(file).anchors().contains(parts[1]));
  }
}
