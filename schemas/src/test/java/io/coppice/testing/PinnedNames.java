package io.coppice.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Collection;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * Compares a list in {@code tests/names} with the product. A name that is gone fails the test, and
 * a new one does not.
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
    PinnedLines names = new PinnedLines("tests/names/" + list + ".txt");
    names.check(
        new TreeSet<>(today),
        works,
        "Delete one only if users gain from that, and put the upgrade step into CHANGELOG.md.");
    assertThat(Repository.file(names.file())).isNotEmptyFile();
  }
}
