package io.coppice.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import ch.qos.logback.classic.LoggerContext;
import io.coppice.testing.Await;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.Reader;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Path;
import java.util.Set;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;

/**
 * Runs the real command in a thread, and looks like its process. That saves the start of a JVM.
 * Unlike a process, it takes no signals, and it cleans up when it is destroyed.
 */
public final class CommandThread extends Process {

  /** The commands that can work in another directory than the JVM's. */
  public static final Set<String> COMMANDS = Set.of("host", "invite", "join");

  private final Pipe keyboard = Pipe.open();
  private final OutputStream typed = Channels.newOutputStream(keyboard.sink());
  private final Thread thread;
  private volatile int exitCode = 1;

  /**
   * Starts one of {@link #COMMANDS}.
   *
   * @param directory where relative paths start
   * @param output the file for all that it prints
   */
  public CommandThread(Path directory, Path output, String... arguments) throws IOException {
    // While another test initialises SLF4J, it hands out a substitute, which commands cannot use.
    Await.until(
        "logging is ready",
        () -> LoggerFactory.getILoggerFactory() instanceof LoggerContext,
        () -> "");
    PrintWriter out = new PrintWriter(output.toFile(), UTF_8);
    thread = Thread.ofPlatform().name(arguments[0]).start(() -> run(directory, out, arguments));
  }

  private void run(Path directory, PrintWriter out, String... arguments) {
    try (out;
        Pipe.SourceChannel source = keyboard.source()) {
      Reader in = Channels.newReader(source, UTF_8);
      CommandLine coppice = Coppice.newCommandLine(arguments);
      coppice.getCommandSpec().removeSubcommand("join");
      coppice.getCommandSpec().removeSubcommand("invite");
      exitCode =
          coppice
              .addSubcommand(new JoinCommand(in, directory))
              .addSubcommand(new InviteCommand(directory))
              .registerConverter(Path.class, directory::resolve)
              .setOut(out)
              .setErr(out)
              .execute(arguments);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public OutputStream getOutputStream() {
    return typed;
  }

  @Override
  public InputStream getInputStream() {
    return InputStream.nullInputStream();
  }

  @Override
  public InputStream getErrorStream() {
    return InputStream.nullInputStream();
  }

  @Override
  public int waitFor() throws InterruptedException {
    thread.join();
    return exitCode;
  }

  @Override
  public int exitValue() {
    if (thread.isAlive()) {
      throw new IllegalThreadStateException("The command is still running.");
    }
    return exitCode;
  }

  @Override
  public void destroy() {
    thread.interrupt();
    try {
      typed.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
