package io.coppice.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * A list of facts that released versions rely on. Lines are appended, but never changed.
 *
 * @param file its path from the root of the repository
 */
public record PinnedLines(String file) {

  /** Set by {@code deploy/release/extend-format}. */
  public static final boolean APPENDS = Boolean.getBoolean("coppice.append");

  /** Checks that every pinned line still holds. Further ones need not be pinned yet. */
  public void checkKept(Collection<String> today) throws IOException {
    check(
        today,
        Set.copyOf(today)::contains,
        "Change the code, never the list; see CONTRIBUTING.md#a-change-of-format.");
  }

  void check(Collection<String> today, Predicate<String> holds, String advice) throws IOException {
    List<String> broken = Files.readAllLines(path()).stream().filter(holds.negate()).toList();
    assertThat(broken)
        .withFailMessage(
            "These lines of %s no longer hold:%n  %s%n%s",
            file, String.join("\n  ", broken), advice)
        .isEmpty();
    if (APPENDS) {
      Files.write(path(), without(today, Files.readAllLines(path())), StandardOpenOption.APPEND);
    }
  }

  /** Like {@link #checkKept}, but every line must be pinned. */
  public void checkAll(Collection<String> today) throws IOException {
    checkKept(today);
    assertThat(without(today, Files.readAllLines(path())))
        .as("lines that %s lacks; run deploy/release/extend-format", file)
        .isEmpty();
  }

  private Path path() {
    return Repository.file(file);
  }

  private static List<String> without(Collection<String> lines, Collection<String> others) {
    Set<String> known = Set.copyOf(others);
    return lines.stream().filter(line -> !known.contains(line)).distinct().toList();
  }
}
