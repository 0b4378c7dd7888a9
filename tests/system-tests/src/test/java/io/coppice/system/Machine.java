package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandThread;
import io.coppice.testing.Await;
import io.coppice.testing.JavaProcess;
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
 *
 * <p>{@code host}, {@code invite} and {@code join} run as threads of the test, unless the machine
 * has an environment of its own. With {@code -Dcoppice.processes}, all commands are processes.
 */
final class Machine implements AutoCloseable {

  /** Commands are too short for Java's optimising compiler, and to write an archive of classes. */
  private static final String JAVA_OPTIONS =
      String.join(" ", JavaProcess.QUICK_START) + " -XX:-AutoCreateSharedArchive";

  /**
   * Without the optimising compiler, a partner would need ten seconds more after each run. Like the
   * tests' own JVM, it collects few profiles, and spends memory to save time.
   */
  private static final String PARTNER_OPTIONS =
      JAVA_OPTIONS
          + " -XX:TieredStopAtLevel=4 -XX:TrimNativeHeapInterval=0 -XX:-C1ProfileBranches -XX:-C1ProfileCalls"
          + " -XX:-C1ProfileVirtualCalls -XX:-C1ProfileCheckcasts -XX:-C1ProfileInlinedCalls";

  private static final boolean ONLY_PROCESSES = System.getProperty("coppice.processes") != null;

  private final Path directory;
  private final Path coppice;
  private final Map<String, String> environment;
  private final List<Command> commands = new ArrayList<>();
  private boolean usesProcesses;

  /**
   * @param coppice the command's launcher
   */
  Machine(Path directory, Path coppice, Map<String, String> environment) throws IOException {
    this.directory = Files.createDirectories(directory);
    this.coppice = coppice.toRealPath();
    this.environment = environment;
    usesProcesses = ONLY_PROCESSES || !environment.isEmpty();
  }

  /** From now on all commands are processes, so that they can crash and take signals. */
  void useProcesses() {
    usesProcesses = true;
  }

  Path file(String name) {
    return directory.resolve(name);
  }

  /** Runs a command to its end, and returns what it prints. */
  String run(String... arguments) {
    return start(arguments).succeed();
  }

  /** Runs a line of shell to its end, and returns what it prints. */
  String shell(String line) {
    return type(line).succeed();
  }

  /** Starts a line of shell, with {@code coppice} on the path. */
  Command type(String line) {
    return launch("bash", "-o", "pipefail", "-c", line);
  }

  Command start(String... arguments) {
    if (usesProcesses || !CommandThread.COMMANDS.contains(arguments[0])) {
      return startProcess(arguments);
    }
    return add(arguments, output -> new CommandThread(directory, output, arguments));
  }

  Command startProcess(String... arguments) {
    return launch(coppice.toString(), arguments);
  }

  private Command launch(String program, String... arguments) {
    ProcessBuilder builder =
        new ProcessBuilder(program).directory(directory.toFile()).redirectErrorStream(true);
    builder.command().addAll(List.of(arguments));
    boolean isPartner = List.of(String.join(" ", arguments).split(" ")).contains("join");
    builder.environment().put("COPPICE_JAVA_OPTS", isPartner ? PARTNER_OPTIONS : JAVA_OPTIONS);
    builder.environment().put("PATH", coppice.getParent() + ":" + System.getenv("PATH"));
    builder.environment().putAll(environment);
    Command command = add(arguments, output -> builder.redirectOutput(output.toFile()).start());
    Runtime.getRuntime().addShutdownHook(new Thread(command.process::destroyForcibly));
    return command;
  }

  private interface Starter {
    Process start(Path output) throws IOException;
  }

  private Command add(String[] arguments, Starter starter) {
    Path output = file("output-" + commands.size() + ".txt");
    try {
      commands.add(new Command(String.join(" ", arguments), output, starter.start(output)));
      return commands.getLast();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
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
  static final class Command {
    private final String words;
    private final Path output;
    private final Process process;

    private Command(String words, Path output, Process process) {
      this.words = words;
      this.output = output;
      this.process = process;
    }

    /** Waits for the end. */
    int exitCode() {
      Await.until(this + " ends", () -> !process.isAlive(), this::output);
      return process.exitValue();
    }

    /** Waits for a good end, and returns what the command has printed. */
    String succeed() {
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

    /** Sends a signal, such as {@code STOP}. The command must be a process. */
    void signal(String name) throws IOException, InterruptedException {
      String id = String.valueOf(process.pid());
      assertThat(new ProcessBuilder("kill", "-" + name, id).start().waitFor()).isZero();
    }

    void kill() {
      process.destroyForcibly();
      exitCode();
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
      return words;
    }
  }
}
