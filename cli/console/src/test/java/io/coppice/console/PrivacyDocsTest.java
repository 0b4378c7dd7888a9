package io.coppice.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PrivacyDocsTest {

  private static final Pattern TEST = Pattern.compile("`(\\w+Test)\\.(\\w+)`");

  @Test
  void eachCannotNamesATestThatExists() throws IOException {
    String page = Files.readString(Repository.file("docs/privacy.md"));
    assertThat(Stream.of(page.split("\\|")).filter(cell -> cell.startsWith(" cannot")))
        .isNotEmpty()
        .allMatch(TEST.asPredicate());
    List<Path> sources = Repository.files().toList();
    for (Matcher named = TEST.matcher(page); named.find(); ) {
      String file = named.group(1) + ".java";
      Path source =
          sources.stream().filter(path -> path.endsWith(file)).findAny().orElse(Path.of(file));
      assertThat(source).content(UTF_8).contains("void " + named.group(2) + "(");
    }
  }
}
