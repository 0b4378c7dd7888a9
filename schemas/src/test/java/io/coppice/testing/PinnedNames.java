package io.coppice.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Compares a list in {@code tests/names} with the product. A name that is gone fails the test, and
 * a new one does not. With {@code -Dcoppice.append-names}, the list first gains today's names.
 */
public final class PinnedNames {

  private PinnedNames() {}

  /** Checks that every name of a list, such as {@code commands}, is among today's. */
  public static void check(String list, Collection<String> today) throws IOException {
    check(list, today, today::contains);
  }

  /**
   * Checks each line of a list by trying it, so the list may also hold examples that people wrote.
   *
   * @param today the names to append
   */
  public static void check(String list, Collection<String> today, Predicate<String> works)
      throws IOException {
    Path file = Repository.file("tests/names/" + list + ".txt");
    SortedSet<String> pinned = new TreeSet<>(Files.readAllLines(file));
    if (System.getProperty("coppice.append-names") != null && pinned.addAll(today)) {
      Files.write(file, pinned);
    }
    assertThat(pinned).as(file.toString()).isNotEmpty();
    List<String> gone = pinned.stream().filter(works.negate()).toList();
    assertThat(gone)
        .withFailMessage(
            """
            These documented names no longer work:
              %s
            A break needs a gain for users, and an upgrade step in CHANGELOG.md. \
            Only then delete their lines in tests/names/%s.txt.""",
            String.join("\n  ", gone), list)
        .isEmpty();
  }
}
