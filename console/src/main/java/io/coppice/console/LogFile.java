package io.coppice.console;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.FileAppender;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import org.slf4j.LoggerFactory;

/** Sends the log lines of a command to a file, so that the terminal shows only the run. */
final class LogFile {

  /** Text from outside may not control a terminal, nor look like further lines. */
  private static final String PATTERN =
      "%d{ISO8601} %-5level [%thread] %logger{30} - "
          + "%replace(%replace(%msg%n%ex){'[\\p{C}&&[^\\n\\t]]', '?'}){'(?<=\\n)(?=\\S)', '  '}";

  private static final long MOST_BYTES = 10 << 20;

  /**
   * Renames a full file, so that its name ends in .1. Logback's rolling policies do nothing if the
   * path has a sign such as %.
   */
  private static final class Limited extends FileAppender<ILoggingEvent> {
    @Override
    protected synchronized void append(ILoggingEvent line) {
      File full = new File(getFile());
      if (full.length() >= MOST_BYTES && full.renameTo(new File(full + ".1"))) {
        try {
          openFile(getFile());
        } catch (IOException e) {
          return; // on a full disk, the line would be lost anyway
        }
      }
      super.append(line);
    }
  }

  private LogFile() {}

  /** Sends all further log lines to a file. */
  static void open(Path file) {
    LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
    PatternLayoutEncoder encoder = new PatternLayoutEncoder();
    encoder.setContext(context);
    encoder.setPattern(PATTERN);
    encoder.start();
    FileAppender<ILoggingEvent> appender = new Limited();
    appender.setContext(context);
    appender.setFile(file.toString());
    appender.setEncoder(encoder);
    appender.start();
    context.getLogger(Logger.ROOT_LOGGER_NAME).addAppender(appender);
    context.getLogger(Logger.ROOT_LOGGER_NAME).setLevel(Level.WARN);
    context.getLogger("io.coppice").setLevel(Level.INFO);
  }

  /** Logs a failure with its stack trace. The user sees only one sentence. */
  static void record(Throwable failure) {
    LoggerFactory.getLogger(Coppice.class).error("the command failed", failure);
  }
}
