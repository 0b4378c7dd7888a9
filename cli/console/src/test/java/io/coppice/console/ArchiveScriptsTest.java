package io.coppice.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Await;
import io.coppice.testing.Repository;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The scripts that make archives of classes, in an unpacked release. Its {@code java} prints its
 * arguments, and ends a dump only once the file {@code go} exists.
 */
@Tag("slow")
class ArchiveScriptsTest {

  private static final String USED = "-XX:SharedArchiveFile=";
  private static final String HOST = "'my coppice/coppice' host";
  private static final String WAIT = "COPPICE_CLASS_ARCHIVES=wait ";

  @TempDir private Path directory;
  private Path archives;

  @BeforeEach
  void unpack() throws Exception {
    directory = directory.toRealPath();
    archives = directory.resolve("my coppice/cache/class-archives");
    run(
        """
        mkdir -p 'my coppice/jre/bin' && cd 'my coppice'
        cp -R "$SOURCES/coppice" "$SOURCES/cli/console/jvm" .
        # This machine may be too small for a real dump.
        grep -v 'if is_confined' "$SOURCES/cli/console/jvm/archive-classes" > jvm/archive-classes
        touch -t 202001010000 coppice.jar
        echo 25.0.1 > jre/release
        cat > jre/bin/java <<'END'
        #!/bin/sh
        case "$*" in *-Xshare:dump*)
          echo dump >> "$TEST/dumps"
          for word; do case $word in -XX:SharedArchiveFile=*) echo half > "${word#*=}" ;; esac; done
          until [ -e "$TEST/go" ] || [ ! -d "$TEST" ]; do sleep 0.05; done
          [ ! -e "$TEST/broken" ] || exit 1
        esac
        printf '%s\\n' "$@"
        END
        chmod +x jre/bin/java
        """);
  }

  @AfterEach
  void release() throws Exception {
    run("touch go");
  }

  /** Returns once the command has ended, and nobody holds its output any more. */
  private String run(String command) throws Exception {
    ProcessBuilder shell = new ProcessBuilder("sh", "-ec", command);
    shell.environment().keySet().removeIf(name -> name.matches("COPPICE_.*|XDG_.*"));
    shell
        .environment()
        .putAll(
            Map.of(
                "HOME", directory + "/home",
                "TEST", directory.toString(),
                "SOURCES", Repository.file("coppice").getParent().toString()));
    Process process = shell.directory(directory.toFile()).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  private List<String> files() {
    return Stream.ofNullable(archives.toFile().listFiles())
        .flatMap(Stream::of)
        .map(File::getName)
        .toList();
  }

  private int dumps() throws Exception {
    return Files.readAllLines(directory.resolve("dumps")).size();
  }

  @Test
  void commandsShareOneDumpThatHoldsUpNeitherThemNorTheirPipes() throws Exception {
    assertThat(run(HOST + " 7>&1 & " + HOST + "; wait"))
        .contains("console.Coppice")
        .doesNotContain(USED);
    Await.until("a dump begins", () -> Files.exists(directory.resolve("dumps")), () -> "");
    assertThat(run(HOST)).doesNotContain(USED);

    run("touch go");
    Await.until(
        "only the archive is left",
        () -> String.join(" ", files()).matches("linked-\\d+\\.jsa"),
        () -> files().toString());
    assertThat(run(HOST)).contains(USED + archives.resolve(files().getFirst()));
    assertThat(dumps()).isOne();
  }

  @Test
  void aNewJdkOrJarGetsANewArchive() throws Exception {
    run("touch go; " + WAIT + HOST + "; " + WAIT + HOST);
    assertThat(dumps()).as("one of each kind").isEqualTo(2);

    for (String change :
        List.of("echo 25.0.2 > jre/release", "touch -t 201901010000 coppice.jar")) {
      run("cd 'my coppice'; " + change);
      assertThat(run("'my coppice/coppice' --version")).doesNotContain(USED);
      assertThat(run(WAIT + HOST)).contains(USED);
    }
    assertThat(dumps()).isEqualTo(6);
  }

  /** A full disk fails in the same way. */
  @Test
  void aFailedDumpLeavesNoArchiveAndIsRepeatedOnlyADayLater() throws Exception {
    assertThat(run("touch go broken; " + WAIT + HOST + "; " + WAIT + HOST))
        .contains("console.Coppice")
        .doesNotContain(USED);
    assertThat(dumps()).isEqualTo(2);
    assertThat(run("find . -name part -o -name '*.jsa'")).isEmpty();

    run("rm broken; find . -name '*.tried' -exec touch -t 202001010000 {} +");
    assertThat(run(WAIT + HOST)).contains(USED);
  }

  @Test
  void archivesThatAnotherAccountCouldReplaceAreNotLoaded() throws Exception {
    // Root can write anywhere, but it cannot make a directory where a file is.
    assertThat(run("touch go 'my coppice/cache'; " + WAIT + HOST))
        .contains(USED + directory + "/home/.cache/");

    for (String open :
        List.of("home", "home/.cache", "home/.cache/*", "home/.cache/*/class-archives")) {
      for (String who : List.of("g", "o")) {
        assertThat(run("chmod %s+w %s; %s".formatted(who, open, HOST)))
            .as(open)
            .doesNotContain(USED);
        assertThat(run("chmod %s-w %s; %s".formatted(who, open, HOST))).as(open).contains(USED);
      }
    }
  }

  @Test
  void partnersSmallHeapsAndThoseWhoSayNoUseNone() throws Exception {
    run("touch go; " + WAIT + HOST);

    assertThat(run("'my coppice/coppice' join")).doesNotContain(USED);
    assertThat(run("COPPICE_JAVA_OPTS=-Xmx160m " + HOST)).doesNotContain(USED, "-Xms192m");
    assertThat(run("COPPICE_JAVA_OPTS=-Xmx8g " + HOST)).contains(USED, "-Xms192m");
    assertThat(run("COPPICE_CLASS_ARCHIVES=no " + HOST)).doesNotContain(USED);
  }
}
