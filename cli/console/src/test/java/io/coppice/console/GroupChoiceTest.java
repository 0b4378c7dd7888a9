package io.coppice.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.coppice.testing.Repository;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The script {@code .ci/groups}, in a small repository. */
@Tag("slow")
class GroupChoiceTest {

  private static final String COMMIT =
      """
      commit() {
        for file; do mkdir -p "$(dirname "$file")"; echo more >> "$file"; done
        git add --all
        git -c user.name=test -c user.email=test@example.org commit --quiet --message change
      }
      """;

  @TempDir private Path directory;

  @BeforeEach
  void createRepository() throws Exception {
    Files.writeString(
        Files.createDirectory(directory.resolve(".ci")).resolve("groups.txt"),
        """
        # name, minutes, paths
        first 9 a/*
        second 9 b/*
          */also/*
        third 9 c/*
        """);
    run("cp \"$SOURCES/.ci/groups\" .ci; git init --quiet --initial-branch main; commit c/old");
  }

  private String run(String command) throws Exception {
    ProcessBuilder shell = new ProcessBuilder("sh", "-ec", COMMIT + command);
    shell.environment().keySet().removeIf(name -> name.startsWith("GIT_"));
    shell.environment().put("HOME", directory.toString());
    shell.environment().put("SOURCES", Repository.file("coppice").getParent().toString());
    Process process = shell.directory(directory.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  private List<String> chosenAfter(String command) throws Exception {
    return run(command + "; .ci/groups 2> /dev/null").lines().toList();
  }

  @Test
  void aBranchCountsEverythingSinceItsLastMergeWithMain() throws Exception {
    run(
        "git checkout -qb work; commit a/1; git checkout -q main; commit c/1; git checkout -q work");
    run("git -c user.name=test -c user.email=test@example.org merge -q --no-edit main");
    assertThat(chosenAfter("commit notes; mkdir -p x/also; touch 'x/also/not committed'"))
        .containsExactly("first", "second");
  }

  @Test
  void mainCountsItsLastCommit() throws Exception {
    assertThat(chosenAfter("commit a/1; commit b/1")).containsExactly("second");
  }

  @Test
  void aCloneOfMainCountsWhatItHasNotPushed() throws Exception {
    assertThat(chosenAfter("git update-ref refs/remotes/origin/main HEAD; commit a/1; commit b/1"))
        .containsExactly("first", "second");
  }

  @Test
  void aLargeChangeRunsItsMostTouchedGroupsAndNamesTheRest() throws Exception {
    assertThat(chosenAfter("commit a/1 b/1 b/2 c/1 c/2 c/3")).containsExactly("third", "second");
    assertThat(run(".ci/groups")).contains("although their files changed: first.");
  }

  @Test
  void aTestAndItsPageBelongToTheGroupOfItsTag() throws Exception {
    run("mkdir -p m/src/test; echo '@Tag(\"third\") \"guide.md\"' > m/src/test/PageTest.java");
    assertThat(chosenAfter("commit a/1")).containsExactly("first", "third");
    assertThat(chosenAfter("commit a/1 guide.md")).containsExactly("first", "third");
  }

  @Test
  void aChangeWithoutAGroupOrAHistoryStillRunsOne() throws Exception {
    assertThat(chosenAfter("commit notes")).singleElement().isIn("first", "second", "third");
    assertThat(chosenAfter("rm -rf .git")).containsExactly("first");
    assertThat(run(".ci/groups")).contains("unknown", "second third.");
  }

  /** Git's patterns treat slashes as the table does. */
  @Test
  void everyPathOfTheRealTableExists() throws Exception {
    assumeTrue(Files.exists(Repository.file("coppice").resolveSibling(".git")));
    String unmatched =
        run(
            """
            set -f; cd "$SOURCES"
            for path in $(sed -E '/^#/d; s/^[a-z]+ [0-9]+//' .ci/groups.txt); do
              git -c safe.directory="$PWD" ls-files -- "$path" | grep -q . || echo "$path"
            done
            """);
    assertThat(unmatched).isEmpty();
  }

  @Test
  void theRealTableHasEveryGroup() throws Exception {
    List<String> groups =
        Files.readAllLines(Repository.file(".ci/groups.txt")).stream()
            .filter(line -> line.matches("\\w+ \\d+ .*"))
            .map(line -> line.substring(0, line.indexOf(' ')))
            .toList();
    assertThat(Repository.file("pom.xml"))
        .content()
        .contains("<tests.groups>" + String.join("|", groups) + "</tests.groups>");
  }
}
