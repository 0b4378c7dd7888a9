package io.coppice.testing;

import java.io.File;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * An archive of loaded classes (class data sharing), with which programs start sooner. Until it
 * exists, processes list their classes. It works only with jars, so programs of the module under
 * test do without.
 */
public final class ClassArchive {

  // With -XX:+AutoCreateSharedArchive, a JVM would write the archive at its end. But JDK 25 then
  // sometimes crashes in a thread that still runs.

  private static final File ARCHIVE = new File("target", "programs.jsa").getAbsoluteFile();
  private static final List<String> CLASS_PATH =
      List.of(System.getProperty("java.class.path").split(File.pathSeparator));
  private static final List<String> JARS =
      CLASS_PATH.stream().filter(entry -> entry.endsWith(".jar")).toList();

  private ClassArchive() {}

  /** The JVM's options, class path included. */
  static List<String> options(Class<?> main, List<String> jvmArguments, Path directory) {
    boolean usable =
        main.getProtectionDomain().getCodeSource().getLocation().getPath().endsWith(".jar")
            && jvmArguments.stream().noneMatch(argument -> argument.startsWith("-javaagent"));
    if (!usable) {
      return List.of("-cp", String.join(File.pathSeparator, CLASS_PATH));
    }
    return List.of(
        "-Xlog:disable",
        isFresh()
            ? "-XX:SharedArchiveFile=" + ARCHIVE
            : "-XX:DumpLoadedClassList=" + directory.resolve("%p.classes"),
        "-cp",
        String.join(File.pathSeparator, JARS));
  }

  private static boolean isFresh() {
    return JARS.stream().allMatch(jar -> new File(jar).lastModified() < ARCHIVE.lastModified());
  }

  /**
   * Writes the archive, unless it exists. That pays only if many more processes follow.
   *
   * @param directory of the processes whose classes it holds
   */
  public static synchronized void write(Path directory) throws IOException, InterruptedException {
    if (isFresh()) {
      return;
    }
    Path list = Files.write(directory.resolve("all-classes.txt"), listed(directory));
    Path part = Path.of(ARCHIVE + "." + ProcessHandle.current().pid());
    Process dump =
        JavaProcess.java(
                List.of(
                    "-Xshare:dump",
                    "-Xmixed", // otherwise it only interprets
                    "-XX:SharedClassListFile=" + list,
                    "-XX:SharedArchiveFile=" + part,
                    "-cp",
                    String.join(File.pathSeparator, JARS)))
            .redirectErrorStream(true)
            .start();
    List<String> output = dump.inputReader().lines().toList();
    if (dump.waitFor() != 0) {
      throw new AssertionError(String.join("\n", output));
    }
    Files.move(part, ARCHIVE.toPath(), StandardCopyOption.ATOMIC_MOVE);
  }

  /** Merges the lists. Each has its own ids, and its last line may be incomplete. */
  private static Set<String> listed(Path directory) throws IOException {
    Set<String> lines = new LinkedHashSet<>();
    try (DirectoryStream<Path> lists = Files.newDirectoryStream(directory, "*.classes")) {
      for (Path list : lists) {
        String text = Files.readString(list);
        text.substring(0, text.lastIndexOf('\n') + 1)
            .lines()
            .filter(line -> !line.contains(" source: ")) // not from the class path
            .forEach(line -> lines.add(line.replaceFirst(" id: \\d+$", "")));
      }
    }
    return lines;
  }
}
