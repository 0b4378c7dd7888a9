package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

/** Calls the commands as a user does. */
class CoppiceTest {

  private static final Path CASES =
      Repository.file("core/pruning/src/test/resources/mask-decision-cases");
  private static final ObjectMapper JSON = new ObjectMapper();

  /** Otherwise, the other options of the group would silently get their defaults. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "demo --agents 3 --seed 5 --agents 4",
        "demo --agents=3 --set seed=5 --set rounds=2 --agents=3",
        "compare --out x --policies none --policies units --agents 3 --agents 4",
      })
  void rejectsRepeatedOptions(String call) {
    CommandRun run = CommandRun.of(call.split(" "));
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(run.err()).startsWith("Option '--agents' appears more than once.");
  }

  @Test
  void helpGroupsAllCommandsByRoleAndHidesPrune() {
    String help = CommandRun.of("--help").out();
    assertThat(help)
        .containsSubsequence("Try it", "  demo ", "as a partner", "  join ", "Operate", "  host ");
    assertThat(Coppice.newCommandLine().getSubcommands().keySet())
        .filteredOn(name -> !help.contains("\n  " + name + " "))
        .containsExactly("prune", "python");
  }

  @Test
  void versionMatchesTheBuild() {
    CommandRun run = CommandRun.of("--version");
    assertThat(run.exitCode()).isZero();
    assertThat(run.out().lines()).first().asString().matches("coppice \\d+\\.\\d+\\.\\d+.*");
  }

  static Stream<Path> goldenCases() throws IOException {
    try (Stream<Path> files = Files.list(CASES)) {
      // The generated case has a recipe instead of tensors.
      return files
          .filter(f -> f.toString().endsWith(".json") && !f.toString().contains("generated"))
          .sorted()
          .toList()
          .stream();
    }
  }

  @ParameterizedTest
  @MethodSource("goldenCases")
  void pruneMatchesTheAuthorsCode(Path file) throws IOException {
    CommandRun run = CommandRun.of("prune", file.toString());
    assertThat(run.err()).isEmpty();
    assertThat(run.exitCode()).isZero();
    JsonNode expected = JSON.readTree(file.toFile()).get("expected");
    JsonNode masks = expected.get("masks_u8");
    assertThat(JSON.readTree(run.out()).get("masks_u8"))
        .containsExactlyElementsOf(masks == null ? expected.get("suggested_masks_u8") : masks);
  }

  @Test
  void badInputLogsNoStackTrace() {
    ListAppender<ILoggingEvent> log = new ListAppender<>();
    log.start();
    Logger logger = (Logger) LoggerFactory.getLogger(Coppice.class);
    logger.setLevel(Level.ERROR);
    logger.addAppender(log);
    CommandRun run = CommandRun.of("broker", "--name", "host:1");
    logger.detachAppender(log);
    logger.setLevel(null);
    assertThat(run.err().strip()).endsWith("it must be a host name, without a port.");
    assertThat(log.list).isEmpty();
  }
}
