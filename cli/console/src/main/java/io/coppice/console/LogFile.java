package io.coppice.console;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.JsonEncoder;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.FileAppender;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.encoder.Encoder;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.FilterReply;
import io.coppice.aggregator.AggregatorService;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import org.slf4j.LoggerFactory;

/**
 * Where log lines go. Commands send them to a file, so that the terminal shows only the run.
 * Logback could read all this from XML, but would load 400 classes for it.
 */
final class LogFile {

  /** Text from outside may not control a terminal, nor look like further lines. */
  private static final String MESSAGE =
      " - %replace(%replace(%msg%n%ex){'[\\p{C}&&[^\\n\\t]]', '?'}){'(?<=\\n)(?=\\S)', '  '}";

  private static final String OF_PROGRAMS =
      "%d{HH:mm:ss.SSS} %-5level %logger{20}%replace( [%X{run} %X{round} %X{agent}])"
          + "{' \\[ *\\]| +(?=\\])|(?<=\\[) +| (?= )', ''}";

  private static final LoggerContext CONTEXT = (LoggerContext) LoggerFactory.getILoggerFactory();

  private static final long MAX_BYTES = 10 << 20;

  private static FileAppender<ILoggingEvent> appender = new Limited();

  /**
   * Renames a full file, so that its name ends in .1. Logback's rolling policies do nothing if the
   * path has a sign such as %.
   */
  private static final class Limited extends FileAppender<ILoggingEvent> {
    @Override
    protected synchronized void append(ILoggingEvent line) {
      File full = new File(getFile());
      if (full.length() >= MAX_BYTES && full.renameTo(new File(full + ".1"))) {
        try {
          openFile(getFile());
        } catch (IOException e) {
          return; // on a full disk, the line would be lost anyway
        }
      }
      super.append(line);
    }
  }

  private static final class WithoutAbandonedThreads extends Filter<ILoggingEvent> {
    @Override
    public FilterReply decide(ILoggingEvent line) {
      return line.getThreadName().equals(AggregatorService.ABANDONED_THREAD)
          ? FilterReply.DENY
          : FilterReply.NEUTRAL;
    }
  }

  private LogFile() {}

  /**
   * @param isProgram whether lines go to standard output; otherwise nowhere, until {@link #open}
   */
  static void start(boolean isProgram) {
    CONTEXT.reset();
    CONTEXT.getLogger(Logger.ROOT_LOGGER_NAME).setLevel(Level.OFF);
    if (isProgram) {
      boolean isJson = "json".equals(System.getenv("COPPICE_LOG_FORMAT"));
      ConsoleAppender<ILoggingEvent> console = new ConsoleAppender<>();
      console.addFilter(new WithoutAbandonedThreads());
      add(console, isJson ? json() : text(OF_PROGRAMS));
      CONTEXT
          .getLogger("io.coppice")
          .setLevel(Level.toLevel(System.getenv("COPPICE_LOG_LEVEL"), Level.INFO));
      // We report errors of the registry ourselves. Its client would add a stack trace.
      CONTEXT.getLogger("io.coppice.shaded").setLevel(Level.OFF);
      // It logs an error if two services race for the usual port, although the loser takes another.
      CONTEXT.getLogger("io.micronaut.http.server.netty.NettyHttpServer").setLevel(Level.OFF);
      // It warns at every start of a setting for global tables, of which there are none.
      CONTEXT.getLogger("org.apache.kafka.streams.StreamsConfig").setLevel(Level.ERROR);
    }
  }

  /** Sends all further log lines to a file, instead of any earlier one. */
  static synchronized void open(Path file) {
    appender.stop();
    CONTEXT.getLogger(Logger.ROOT_LOGGER_NAME).detachAppender(appender);
    appender = new Limited();
    appender.setFile(file.toString());
    add(appender, text("%d{ISO8601} %-5level [%thread] %logger{30}"));
    CONTEXT.getLogger("io.coppice").setLevel(Level.INFO);
  }

  private static void add(OutputStreamAppender<ILoggingEvent> to, Encoder<ILoggingEvent> encoder) {
    encoder.setContext(CONTEXT);
    encoder.start();
    to.setContext(CONTEXT);
    to.setEncoder(encoder);
    to.start();
    CONTEXT.getLogger(Logger.ROOT_LOGGER_NAME).addAppender(to);
    CONTEXT.getLogger(Logger.ROOT_LOGGER_NAME).setLevel(Level.WARN);
  }

  private static Encoder<ILoggingEvent> text(String head) {
    PatternLayoutEncoder encoder = new PatternLayoutEncoder();
    encoder.setPattern(head + MESSAGE);
    return encoder;
  }

  /** One object per line, with run, round and agent under "mdc". */
  private static Encoder<ILoggingEvent> json() {
    JsonEncoder encoder = new JsonEncoder();
    encoder.setWithSequenceNumber(false);
    encoder.setWithNanoseconds(false);
    encoder.setWithContext(false);
    encoder.setWithMessage(false);
    encoder.setWithArguments(false);
    encoder.setWithFormattedMessage(true);
    return encoder;
  }

  /** Logs a failure with its stack trace. The user sees only one sentence. */
  static void record(Throwable failure) {
    LoggerFactory.getLogger(Coppice.class).error("the command failed", failure);
  }
}
