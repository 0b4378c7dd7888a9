package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.Await;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Somebody's machine: a directory with its own files, in which people type commands. Everything
 * that it runs ends with the test.
 */
final class Machine implements AutoCloseable {

  /** Tests are too short for Java's optimising compiler, and for an archive of classes. */
  private static final String JAVA_OPTIONS = "-XX:TieredStopAtLevel=1 -XX:-AutoCreateSharedArchive";

  private final Path directory;
  private final Path coppice;
  private final Map<String, String> environment;
  private final List<Command> commands = new ArrayList<>();

  /**
   * @param coppice the command's launcher
   */
  Machine(Path directory, Path coppice, Map<String, String> environment) throws IOException {
    this.directory = Files.createDirectories(directory);
    this.coppice = coppice.toRealPath();
    this.environment = environment;
  }

  Path file(String name) {
    return directory.resolve(name);
  }

  /** Runs a command to its end, and returns what it prints. */
  String run(String... arguments) {
    return start(arguments).succeed();
  }

  /** The same for a line of shell. */
  String shell(String line) {
    return type(line).succeed();
  }

  /** Starts a line of shell, with {@code coppice} on the path. */
  Command type(String line) {
    return launch("bash", "-o", "pipefail", "-c", line);
  }

  Command start(String... arguments) {
    return launch(coppice.toString(), arguments);
  }

  private Command launch(String program, String... arguments) {
    Command command = new Command(program, arguments);
    commands.add(command);
    return command;
  }

  /** What everybody has printed. */
  String output() {
    StringBuilder all = new StringBuilder();
    commands.forEach(c -> all.append("---- ").append(c).append('\n').append(c.output()));
    return all.toString();
  }

  @Override
  public void close() {
    commands.forEach(Command::kill);
  }

  /** A running command. */
  final class Command {
    private final List<String> words = new ArrayList<>();
    private final Path output;
    private final Process process;

    private Command(String program, String... arguments) {
      words.add(program);
      words.addAll(List.of(arguments));
      output = file("output-" + commands.size() + ".txt");
      ProcessBuilder builder =
          new ProcessBuilder(words)
              .directory(directory.toFile())
              .redirectErrorStream(true)
              .redirectOutput(output.toFile());
      builder.environment().put("COPPICE_JAVA_OPTS", JAVA_OPTIONS);
      builder.environment().put("PATH", coppice.getParent() + ":" + System.getenv("PATH"));
      builder.environment().putAll(environment);
      try {
        process = builder.start();
      } catch (IOException e) {
        throw new AssertionError(e);
      }
      Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
    }

    /** Waits for the end. */
    int exitCode() {
      Await.until(this + " ends", () -> !process.isAlive(), this::output);
      return process.exitValue();
    }

    private String succeed() {
      assertThat(exitCode()).as("%s%n%s", this, output()).isZero();
      return output();
    }

    /** Answers the next questions. */
    void answer(String... lines) throws IOException {
      Writer input = process.outputWriter();
      for (String line : lines) {
        input.write(line + "\n");
      }
      input.flush();
    }

    /** From now on the command has no terminal, like a service. */
    void detach() throws IOException {
      process.getOutputStream().close();
    }

    void await(String text) {
      Await.until(
          this + " prints '" + text + "'",
          () -> {
            boolean hasEnded = !process.isAlive();
            boolean isThere = output().contains(text);
            if (hasEnded && !isThere) {
              throw new AssertionError(this + " has ended without '" + text + "':\n" + output());
            }
            return isThere;
          },
          this::output);
    }

    /** Sends a signal, such as {@code STOP}. */
    void signal(String name) throws IOException, InterruptedException {
      String id = String.valueOf(process.pid());
      assertThat(new ProcessBuilder("kill", "-" + name, id).start().waitFor()).isZero();
    }

    void kill() {
      process.destroyForcibly().onExit().join();
    }

    String output() {
      try {
        return Files.readString(output);
      } catch (IOException e) {
        throw new AssertionError(e);
      }
    }

    @Override
    public String toString() {
      return String.join(" ", words.subList(1, words.size()));
    }
  }
}
