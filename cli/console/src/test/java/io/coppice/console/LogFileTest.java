package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.util.ContextInitializer;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

@Tag("slow")
class LogFileTest {

  private final LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();

  @AfterEach
  void logAsBefore() throws Exception {
    context.reset();
    new ContextInitializer(context).autoConfig();
  }

  @Test
  void keepsOnlyTheNewestLines(@TempDir Path temporary) throws Exception {
    Path directory = Files.createDirectory(temporary.resolve("100%d (old) {a}"));
    Path file = directory.resolve("coppice.log");
    Files.write(file, new byte[30 << 20]); // of a version without a limit
    context.reset();
    LogFile.open(file);
    for (int line = 0; line < 12; line++) {
      context.getLogger("any").warn("line {} {}", line, "x".repeat(1 << 20));
    }
    assertThat(directory.toFile().listFiles())
        .allMatch(log -> log.length() < 12 << 20)
        .extracting(File::getName)
        .containsExactlyInAnyOrder("coppice.log", "coppice.log.1");
    assertThat(Files.readString(file).contains("line 11 ")).isTrue();
  }
}
