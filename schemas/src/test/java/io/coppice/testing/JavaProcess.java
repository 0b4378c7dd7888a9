package io.coppice.testing;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A program that runs as a process. A test can kill, freeze, terminate and restart it. The output
 * of all its lives goes to one file. The process ends with the test.
 */
public final class JavaProcess implements AutoCloseable {

  /**
   * Most processes live for seconds, so a quick start matters more than speed. Only Linux has large
   * pages.
   */
  public static final List<String> QUICK_START =
      List.of(
          "-XX:TieredStopAtLevel=1",
          "-XX:MetaspaceSize=128m",
          "-XX:+IgnoreUnrecognizedVMOptions",
          "-XX:+UseTransparentHugePages",
          "-Xlog:pagesize=off",
          "-Xlog:pagesize=off:stderr");

  private static final List<String> JVM =
      List.of(
          "--enable-native-access=ALL-UNNAMED",
          "--sun-misc-unsafe-memory-access=allow",
          "-XX:+UseSerialGC",
          "-XX:+UseCompactObjectHeaders",
          "-XX:-UsePerfData",
          "-Dorg.bytedeco.javacpp.maxbytes=0",
          "-Dorg.bytedeco.javacpp.maxphysicalbytes=0");

  private static final Path LIB = Repository.file("cli/console/target/lib");

  private static final int SHOWN_CHARACTERS = 6000;

  /** Matches the beginning of a logged line, or of an uncaught exception. */
  private static final Pattern LOGGED = Pattern.compile("\\d\\d:\\d\\d:\\d\\d|Exception in");

  private final String name;
  private final Class<?> main;
  private final Path output;
  private final List<String> jvmArguments = new ArrayList<>();
  private final List<String> arguments = new ArrayList<>();
  private final Map<String, String> environment = new TreeMap<>(Map.of("OMP_NUM_THREADS", "1"));
  private int heapMegabytes = 512;
  private int read;
  private boolean endedByTest;
  private Process process;

  /**
   * Describes a process. {@link #start} starts it.
   *
   * @param directory gets a file with its output
   */
  public JavaProcess(String name, Class<?> main, Path directory) {
    this.name = name;
    this.main = main;
    this.output = directory.resolve(name + ".log");
  }

  public JavaProcess heap(int megabytes) {
    heapMegabytes = megabytes;
    return this;
  }

  /** Adds arguments for the JVM. */
  public JavaProcess jvm(List<String> more) {
    jvmArguments.addAll(more);
    return this;
  }

  /** Adds arguments for the program. */
  public JavaProcess arguments(List<String> more) {
    arguments.addAll(more);
    return this;
  }

  public JavaProcess environment(Map<String, String> more) {
    environment.putAll(more);
    return this;
  }

  public String name() {
    return name;
  }

  /** Starts or restarts it. */
  public JavaProcess start() {
    endedByTest = false;
    try {
      process =
          builder()
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()))
              .start();
      return this;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /** Returns this program's command, for tests that read its output as a stream. */
  public ProcessBuilder builder() {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(JVM);
    command.addAll(QUICK_START);
    command.addAll(jvmArguments);
    command.add("-Xmx" + heapMegabytes + "m");
    command.addAll(classPathOptions());
    command.addAll(List.of(Leash.class.getName(), main.getName()));
    command.addAll(arguments);
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().putAll(environment);
    return builder;
  }

  public boolean isAlive() {
    return process != null && process.isAlive();
  }

  /** Fails if it ended with an error that the test did not cause. */
  public void checkHealth() {
    if (process != null && !endedByTest && !process.isAlive() && process.exitValue() != 0) {
      throw new AssertionError(lastWords());
    }
  }

  /** The id of the running process. */
  public long pid() {
    return process.pid();
  }

  /** Kills it without warning (SIGKILL). */
  public void kill() {
    endedByTest = true;
    process.destroyForcibly();
    awaitExit();
  }

  /** Asks it to end (SIGTERM), waits, and returns its exit code. */
  public int terminate() {
    endedByTest = true;
    // Process.destroy would also close its standard input, and Leash would end it at once.
    process.toHandle().destroy();
    return awaitExit();
  }

  /** Waits for its end and returns its exit code. */
  public int awaitExit() {
    try {
      if (!process.waitFor(Await.LIMIT.toSeconds(), TimeUnit.SECONDS)) {
        throw new AssertionError(name + " did not end. " + lastWords());
      }
      return process.exitValue();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError(e);
    }
  }

  /** Stops it where it is (SIGSTOP). It keeps its connections and locks. */
  public void freeze() {
    signal("-STOP");
  }

  /** Lets it continue as if nothing had happened (SIGCONT). */
  public void thaw() {
    signal("-CONT");
  }

  private void signal(String signal) {
    try {
      int status =
          new ProcessBuilder("kill", signal, String.valueOf(process.pid())).start().waitFor();
      if (status != 0) {
        throw new AssertionError("kill " + signal + " " + name + " ended with " + status);
      }
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  /** Everything that it has printed in all its lives. */
  public String output() {
    try {
      return Files.exists(output)
          ? new String(Files.readAllBytes(output), StandardCharsets.UTF_8)
          : "";
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /**
   * Waits for the next line that contains a text and returns it. The next call continues after it.
   */
  public String awaitLine(String text) {
    String[] found = {null};
    Await.until(
        name + " prints '" + text + "'",
        () -> {
          boolean ended = !isAlive();
          found[0] = nextLine(text);
          if (found[0] == null && ended) {
            throw new AssertionError("'" + text + "' was never printed. " + lastWords());
          }
          return found[0] != null;
        },
        this::lastWords);
    return found[0];
  }

  /** Null if there is no such line yet. */
  private String nextLine(String text) {
    String all = output();
    int end;
    for (int start = read; (end = all.indexOf('\n', start)) >= 0; start = end + 1) {
      String line = all.substring(start, end);
      if (line.contains(text)) {
        read = end + 1;
        return line;
      }
    }
    return null;
  }

  /** Waits for an answer to a GET on a port of 127.0.0.1, and returns its body. */
  public String awaitAnswer(int port, String path, Predicate<String> wanted) {
    return Await.answer(
        port,
        path,
        answer -> {
          if (!isAlive()) {
            throw new AssertionError(lastWords());
          }
          return wanted.test(answer);
        },
        this::lastWords);
  }

  /** The last line of its output that is not part of a stack trace. */
  public String lastLine() {
    return output()
        .lines()
        .filter(line -> LOGGED.matcher(line).lookingAt())
        .reduce(title(), (first, second) -> title() + ": " + second);
  }

  private String title() {
    return name + (isAlive() ? "" : " (ended)");
  }

  /** The end of its output. */
  public String lastWords() {
    String all = output();
    return "---- " + title() + "\n" + all.substring(Math.max(0, all.length() - SHOWN_CHARACTERS));
  }

  @Override
  public void close() {
    if (process != null) {
      kill();
    }
  }

  /**
   * A program from a jar gets only jars. With a second logback-test.xml, it would print warnings.
   */
  private List<String> classPathOptions() {
    boolean isInJar =
        main.getProtectionDomain().getCodeSource().getLocation().getPath().endsWith(".jar")
            && jvmArguments.stream().noneMatch(argument -> argument.startsWith("-javaagent"));
    Optional<File> archive = classArchive();
    if (!isInJar || archive.isEmpty()) {
      return List.of("-cp", classPath(isInJar ? ".*\\.jar" : ".*"));
    }
    // The archive fits only if the class path starts like the launcher's.
    String jars =
        String.join(
            File.pathSeparator,
            classPath(".*/target/coppice-console-[^/]*\\.jar"),
            LIB.resolve("*").toString(),
            classPath(".*-tests\\.jar"));
    return List.of(
        "-XX:SharedArchiveFile=" + archive.get(),
        "-XX:+UnlockDiagnosticVMOptions",
        "-XX:ArchiveRelocationMode=0",
        "-Xlog:disable",
        "-cp",
        jars);
  }

  /** Halves the time of a start, once the launcher has written it. */
  private static Optional<File> classArchive() {
    return Stream.ofNullable(LIB.resolve("class-archives").toFile().listFiles())
        .flatMap(Stream::of)
        .filter(file -> file.getName().matches("plain-\\d+\\.jsa"))
        .findFirst();
  }

  /** The entries of the test's own class path that match. */
  private static String classPath(String regex) {
    return Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
        .filter(entry -> entry.matches(regex))
        .collect(Collectors.joining(File.pathSeparator));
  }
}
