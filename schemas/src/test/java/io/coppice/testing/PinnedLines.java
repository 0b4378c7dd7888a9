package io.coppice.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Collection;
import java.util.List;
import java.util.Set;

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
    assertThat(without(Files.readAllLines(path()), today))
        .as("lines of %s that no longer hold; see CONTRIBUTING.md#a-change-of-format", file)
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
    return lines.stream().filter(line -> !known.contains(line)).toList();
  }
}
