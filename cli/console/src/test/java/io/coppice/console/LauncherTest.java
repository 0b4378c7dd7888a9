package io.coppice.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.coppice.testing.Repository;
import io.coppice.testing.Tools;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Phaser;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The scripts that find, download and start Java. Their clone asks for a JDK 99, which no machine
 * has. A local server offers one whose {@code java} prints its arguments.
 */
@Tag("slow")
class LauncherTest {

  private static final String AGREE = "COPPICE_DOWNLOAD_JDK=yes ";
  private static final String LAUNCH = "JAVA_HOME=\"$PWD/jdk\" 'my clone/coppice'";

  @TempDir private Path directory;
  private Path clone;
  private byte[] jdk;
  private HttpServer server;
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private volatile int missingBytes;

  /** The server answers when this many requests are open. */
  private final Phaser together = new Phaser(1);

  private record Result(int exitCode, String output) {}

  @BeforeEach
  void open() throws Exception {
    directory = directory.toRealPath();
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
    server.createContext("/", this::serve);
    server.start();

    clone = directory.resolve("my clone");
    for (String file :
        List.of(
            "coppice",
            "mvnw",
            ".mvn/build-if-stale",
            ".mvn/find-jdk.sh",
            ".mvn/download-jdk",
            ".mvn/wrapper/maven-wrapper.properties")) {
      Files.createDirectories(clone.resolve(file).getParent());
      Files.copy(Repository.file(file), clone.resolve(file), StandardCopyOption.COPY_ATTRIBUTES);
    }
    write(clone.resolve("pom.xml"), "  <version>1.0</version>\n");
    write(clone.resolve("cli/console/target/coppice-console-1.0.jar"), "");
    write(clone.resolve("cli/console/target/lib/.built"), "");

    write(directory.resolve("jdk/release"), "JAVA_VERSION=\"99.0.1\"\n");
    write(directory.resolve("jdk/bin/javac"), "");
    write(directory.resolve("jdk/bin/java"), "#!/bin/sh\nprintf '%s\\n' \"$0\" \"$@\"\n");
    run("chmod +x jdk/bin/* && tar -czf jdk.tar.gz jdk");
    jdk = Files.readAllBytes(directory.resolve("jdk.tar.gz"));
    String sum = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(jdk));
    write(
        clone.resolve(".mvn/jdk.txt"),
        Files.readString(Repository.file(".mvn/jdk.txt"))
            .replaceAll("(?m)^version .*", "version 99.0.1+7")
            .replaceAll("[0-9a-f]{64}", sum));
  }

  @AfterEach
  void close() {
    together.forceTermination();
    server.stop(0);
  }

  private void serve(HttpExchange request) throws IOException {
    String path = request.getRequestURI().getPath();
    requests.add(path);
    together.arriveAndAwaitAdvance();
    try (request) {
      if (path.matches("/OpenJDK99U-jdk_(x64|aarch64)_(linux|mac)_hotspot_99.0.1_7.tar.gz")) {
        request.sendResponseHeaders(200, jdk.length);
        request.getResponseBody().write(jdk, 0, jdk.length - missingBytes);
        request.getResponseBody().flush();
      } else {
        request.sendResponseHeaders(404, -1);
      }
    }
  }

  private static void write(Path file, String text) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }

  private Process start(String command) throws IOException {
    ProcessBuilder shell = new ProcessBuilder("sh", "-c", command);
    String address = "http://127.0.0.1:" + server.getAddress().getPort();
    shell.environment().clear();
    shell
        .environment()
        .putAll(
            Map.of(
                "PATH",
                System.getenv("PATH"),
                "HOME",
                directory + "/home",
                "COPPICE_JDK_MIRROR",
                address,
                "MVNW_REPOURL",
                address));
    Process process = shell.directory(directory.toFile()).redirectErrorStream(true).start();
    process.getOutputStream().close();
    return process;
  }

  private static Result await(Process process) throws Exception {
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    return new Result(process.waitFor(), output);
  }

  private Result run(String command) throws Exception {
    return await(start(command));
  }

  private void assertRuns(Result result) throws IOException {
    assertThat(result.exitCode).as(result.output).isZero();
    assertThat(result.output).contains(clone + "/.mvn/jdk/99.0.1+7/bin/java", "console.Coppice");
    try (Stream<Path> files = Files.walk(clone.resolve(".mvn/jdk"))) {
      assertThat(files.map(file -> file.getFileName().toString()))
          .containsExactlyInAnyOrder("jdk", "99.0.1+7", "release", "bin", "java", "javac");
    }
  }

  private void assertFails(String command, String reason) throws Exception {
    Result result = run(command);
    assertThat(result.exitCode).as(result.output).isOne();
    assertThat(result.output.lines().toList().getLast()).contains(reason);
    assertThat(clone.resolve(".mvn/jdk")).isEmptyDirectory();
  }

  /** Gives the clone a module that has changed, and a Maven that counts its builds. */
  private void pull() throws Exception {
    write(clone.resolve("pom.xml"), "  <version>1.0</version>\n<module>core/a</module>\n");
    write(clone.resolve("core/a/src/main/A.java"), "");
    write(clone.resolve("core/a/target/classes/Old.class"), "");
    write(
        clone.resolve("mvnw"),
        """
        #!/bin/sh
        echo build >> builds
        echo '[INFO] Building Coppice: edge agent 1.0  [2/2]'
        sleep "${BUILD_SECONDS:-0}"
        [ ! -e broken ] || { echo '[ERROR] no network'; exit 1; }
        touch cli/console/target/lib/.built
        """);
    backdate("cli/console/target/lib/.built");
  }

  private void backdate(String path) throws Exception {
    run("find 'my clone/" + path + "' -exec touch -t 202001010000 {} +");
  }

  @Test
  void commandsAfterAPullShareOneBuild() throws Exception {
    pull();
    Process first = start("BUILD_SECONDS=1 " + LAUNCH);
    Process second = start("BUILD_SECONDS=1 " + LAUNCH);

    assertThat(List.of(await(first).output, await(second).output))
        .allMatch(output -> output.contains("console.Coppice"))
        .anyMatch(output -> output.contains("  [1/1] edge agent\n"));
    assertThat(clone.resolve("builds")).hasContent("build");
    assertThat(clone.resolve("core/a/target/classes/Old.class")).doesNotExist();
  }

  @Test
  void deletedSourceStartsABuildButANewTestDoesNot() throws Exception {
    pull();
    backdate(".");
    write(clone.resolve("core/a/src/test/ATest.java"), "");
    assertThat(run(LAUNCH).output).doesNotContain("Building");

    Files.delete(clone.resolve("core/a/src/main/A.java"));
    assertThat(run(LAUNCH + " > /dev/null").output).contains("Building Coppice again");
  }

  @Test
  void oldCodeRunsOnlyOnRequestAndWithAWarning() throws Exception {
    pull();
    write(clone.resolve("broken"), "");

    Result failed = run(LAUNCH);
    assertThat(failed.exitCode).isOne();
    assertThat(failed.output).contains("no network").doesNotContain("console.Coppice");
    assertThat(run("COPPICE_BUILD=no " + LAUNCH).output).contains("old code", "console.Coppice");
    assertThat(clone.resolve("builds")).hasContent("build");
  }

  @Test
  void sourceFromTheFutureGetsAWarningInsteadOfEndlessBuilds() throws Exception {
    pull();
    run("touch -t 209901010000 'my clone/core/a/src/main/A.java'");

    assertThat(run(LAUNCH).output).contains("A.java is dated in the future", "console.Coppice");
    assertThat(clone.resolve("builds")).doesNotExist();
  }

  /** Under cron and in containers, Java could not open a file with an umlaut. */
  @Test
  void javaGetsALocaleWithUtf8() throws Exception {
    write(directory.resolve("jdk/bin/java"), "#!/bin/sh\necho \"locale $LC_ALL\"\n");
    assertThat(run("LC_ALL=C JAVA_HOME=\"$PWD/jdk\" 'my clone/coppice'").output)
        .contains("locale C.UTF-8");
  }

  @Test
  void partnerInACloneGetsTheSmallHeap() throws Exception {
    String coppice = "JAVA_HOME=\"$PWD/jdk\" 'my clone/coppice' ";
    String small = "@" + clone + "/cli/console/jvm/partner.args";
    String large = "@" + clone + "/cli/console/jvm/workstation.args";

    assertThat(run(coppice + "join").output.lines()).contains(small).doesNotContain(large);
    assertThat(run(coppice + "python").output.lines()).contains(small).doesNotContain(large);
    assertThat(run(coppice + "demo").output.lines()).contains(large).doesNotContain(small);
  }

  @Test
  void imageNeedsOnlyAShellAndTakesOnlyItsOwnJars() throws Exception {
    Path home = directory.resolve("my image");
    for (String file : List.of("app/new.jar", "app/old.jar", "more/nd4j.jar", "aot/agent")) {
      write(home.resolve(file), "");
    }
    write(home.resolve("jars.txt"), "app/new.jar\n");
    run("cp 'my clone/coppice' 'my image' && mv jdk 'my image/jre'");
    String coppice = "PATH=/nowhere 'my image/coppice' ";

    assertThat(run(coppice + "agent").output.lines())
        .startsWith(home + "/jre/bin/java")
        .contains(
            home + "/app/new.jar:" + home + "/more/nd4j.jar",
            "-XX:AOTCache=" + home + "/aot/agent");
    assertThat(run("COPPICE_CLASSPATH='/my logins/*' " + coppice + "relay").output.lines())
        .contains(home + "/app/new.jar:" + home + "/more/nd4j.jar:/my logins/*");
    for (String command : List.of("run list", "predict", "aggregator")) {
      assertThat(run(coppice + command).output.lines())
          .startsWith(home + "/jre/bin/java")
          .contains(home + "/app/new.jar:" + home + "/more/nd4j.jar")
          .noneMatch(option -> option.contains("AOTCache") || option.contains("SharedArchive"));
    }
  }

  @Test
  void downloadsOnceAndOnlyWithConsent() throws Exception {
    for (String script : List.of("coppice", "mvnw")) {
      Result result = run("echo yes | 'my clone/" + script + "'");
      assertThat(result.exitCode).isOne();
      assertThat(result.output).hasLineCount(1).contains("JDK 99", "set " + AGREE);
    }
    assertThat(requests).isEmpty();

    run(AGREE + "'my clone/mvnw'");
    assertThat(requests).hasSize(2).last().asString().contains("apache-maven");
    assertRuns(run("'my clone/coppice'"));
    assertThat(requests).hasSize(2);
  }

  @Test
  void asksInATerminal() throws Exception {
    Tools.need(run("script --version").output.contains("util-linux"), "script of util-linux");
    String terminal = " | script -qec \"'my clone/coppice'\" /dev/null";
    assertThat(run("echo" + terminal).output).contains("Download Eclipse Temurin 99.0.1+7");
    assertThat(requests).isEmpty();
    assertRuns(run("echo y" + terminal));
  }

  @Test
  void failedDownloadsLeaveNothing() throws Exception {
    String command = AGREE + "'my clone/coppice'";
    assertFails("COPPICE_JDK_MIRROR=$COPPICE_JDK_MIRROR/none " + command, "failed: try again");
    missingBytes = 10;
    assertFails(command, "failed: try again");
    missingBytes = 0;
    jdk[4] ^= 1; // the time in gzip's header, so it could still be unpacked
    assertFails(command, "has the SHA-256");
    jdk[4] ^= 1;
    assertRuns(run(command));
  }

  @Test
  void twoDownloadsAtOnceLeaveOneJdk() throws Exception {
    together.register();
    Process first = start(AGREE + "'my clone/coppice'");
    Process second = start(AGREE + "'my clone/coppice'");
    for (Result result : List.of(await(first), await(second))) {
      assertRuns(result);
    }
    assertThat(requests).hasSize(2);
  }

  @Test
  void archiveRunsThroughLinksAndWithoutItsOwnCache() throws Exception {
    run(
        """
        mkdir -p 'my programs/coppice-1.0' bin links
        cp 'my clone/coppice' 'my programs/coppice-1.0'
        mv jdk 'my programs/coppice-1.0/jre'
        ln -s '../my programs/coppice-1.0/coppice' links/fl
        ln -s "$PWD/links/fl" bin/coppice
        """);
    Path home = directory.resolve("my programs/coppice-1.0");
    String cache = "-Dorg.bytedeco.javacpp.cachedir=";
    assertThat(run("links/fl data 'a b'").output.lines())
        .contains(home + "/jre/bin/java", "-Dcoppice.home=" + home, cache + home + "/cache/native")
        .contains("-Dcoppice.command=links/fl")
        .endsWith("data", "a b");

    // Root can write anywhere, but it cannot make a directory where a file is.
    Files.delete(home.resolve("cache"));
    write(home.resolve("cache"), "");
    assertThat(run("PATH=$PWD/bin:$PATH coppice").output.lines())
        .contains("-Dcoppice.command=coppice")
        .contains(cache + directory + "/home/.cache/coppice-1.0/native");
    assertThat(requests).isEmpty();
  }
}
