package io.coppice.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PrivacyDocsTest {

  private static final Path ROOT = Path.of("..");
  private static final Pattern TEST = Pattern.compile("`(\\w+Test)\\.(\\w+)`");

  @Test
  void eachCannotNamesATestThatExists() throws IOException {
    String page = Files.readString(ROOT.resolve("docs/privacy.md"));
    assertThat(Stream.of(page.split("\\|")).filter(cell -> cell.startsWith(" cannot")))
        .isNotEmpty()
        .allMatch(TEST.asPredicate());
    List<Path> sources = new ArrayList<>();
    collect(ROOT.toFile(), sources);
    for (Matcher named = TEST.matcher(page); named.find(); ) {
      String file = named.group(1) + ".java";
      Path source =
          sources.stream().filter(path -> path.endsWith(file)).findAny().orElse(Path.of(file));
      assertThat(source).content(UTF_8).contains("void " + named.group(2) + "(");
    }
  }

  /** Skips the output of builds, which changes meanwhile. */
  private static void collect(File directory, List<Path> sources) {
    for (File file : directory.listFiles((_, name) -> !name.matches("target|\\..*"))) {
      if (file.isDirectory()) {
        collect(file, sources);
      } else {
        sources.add(file.toPath());
      }
    }
  }
}
