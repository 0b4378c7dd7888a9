package io.coppice.schemas;

import io.coppice.testing.PinnedLines;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The stored test files stand for what users have stored. Recording one again would hide a break,
 * so this test pins their digests.
 */
class StoredFilesTest {

  private static final List<String> FILES =
      List.of(
          "core/audit/src/test/resources/bundles",
          "core/audit/src/test/resources/exports",
          "core/consent/src/test/resources/older-partner",
          "tests/system-tests/src/test/resources/stored-directories");

  /** Tables that may gain lines, so each line has a digest of its own. */
  private static final List<String> TABLES =
      List.of("core/audit/src/test/resources/results.csv", "core/run/src/test/resources/networks");

  @Test
  void noStoredFileHasChanged() throws IOException {
    List<String> digests = new ArrayList<>();
    for (Path file : filesIn(FILES)) {
      digests.add(line(Files.readAllBytes(file), file));
    }
    for (Path table : filesIn(TABLES)) {
      Files.readAllLines(table)
          .forEach(row -> digests.add(line(row.getBytes(StandardCharsets.UTF_8), table)));
    }
    new PinnedLines("schemas/src/test/resources/stored-files.sha256").checkAll(digests);
  }

  private static String line(byte[] content, Path file) {
    return Digests.sha256(content) + "  " + Repository.ROOT.relativize(file);
  }

  private static List<Path> filesIn(List<String> places) throws IOException {
    List<Path> files = new ArrayList<>();
    for (String place : places) {
      try (Stream<Path> all = Files.walk(Repository.file(place))) {
        all.filter(Files::isRegularFile)
            .filter(file -> !file.endsWith("README.md") && !file.endsWith(".DS_Store"))
            .sorted()
            .forEach(files::add);
      }
    }
    return files;
  }
}
