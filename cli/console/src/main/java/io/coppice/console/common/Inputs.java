package io.coppice.console.common;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.data.table.TableOptions;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.solve.NoveltyDetector;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** The files and directories that a command reads. None of its outputs may replace one of them. */
public final class Inputs {

  /** For outputs whose ending shows that they are no data, such as models. */
  public static final String ANY_CONTENT = "";

  /** For outputs that cannot be told from the files of a directory that is read. */
  public static final String NO_CONTENT = "(?!)";

  private static final Path STANDARD_INPUT = Path.of("/dev/stdin");
  private static final int START_BYTES = 1 << 20;

  private record Input(String name, Path path) {}

  private final List<Input> inputs = new ArrayList<>();

  /** What a command's arguments of the type {@link Path} name. */
  public static Inputs of(CommandSpec command) {
    Inputs found = new Inputs();
    for (ArgSpec argument : command.commandLine().getParseResult().matchedArgs()) {
      if (argument.getValue() instanceof Path path) {
        found.and(
            argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel(),
            path);
      }
    }
    return found;
  }

  /**
   * Adds an input.
   *
   * @param name such as its option
   * @param path {@code -} for standard input
   */
  public Inputs and(String name, Path path) {
    inputs.add(new Input(name, path));
    return this;
  }

  /**
   * Checks that an option's file is no input, under whichever name.
   *
   * @param earlier a pattern for the start of such an output. An earlier output may be replaced
   *     even inside a directory that is read, so that a command can be repeated
   */
  public void checkSpared(String option, Path output, String earlier) throws IOException {
    if (WholeFile.isDevice(output) && !Files.isRegularFile(output)) {
      return;
    }
    for (Input input : inputs.stream().filter(other -> !other.name.equals(option)).toList()) {
      Path path = input.path.toString().equals("-") ? STANDARD_INPUT : input.path;
      if (isSame(path, output)) {
        throw UserError.badInput(
            "%s and %s are both %s; write to another file.", option, input.name, input.path);
      }
      for (Path written : List.of(output, WholeFile.part(output))) {
        if (Files.isRegularFile(written)
            && (Files.isDirectory(path)
                ? !startsWith(written, earlier) && holds(path, written)
                : readWith(input.path).anyMatch(read -> isSame(read, written)))) {
          throw UserError.badInput(
              "%s would overwrite %s, which belongs to %s; write to another file.",
              option, written, input.name);
        }
      }
    }
  }

  /** A file, and those beside it that readers of tables and models look for. */
  private static Stream<Path> readWith(Path file) {
    Path real = OnnxFile.real(file);
    return Stream.of(
        file,
        file.resolveSibling(TableOptions.FILE),
        Path.of(real + PartnerFiles.CARD_SUFFIX),
        NoveltyDetector.beside(real));
  }

  /** Whether two names lead to one file, even through links. */
  public static boolean isSame(Path one, Path other) {
    try {
      return one.toAbsolutePath().normalize().equals(other.toAbsolutePath().normalize())
          || Files.isSameFile(one, other);
    } catch (IOException _) {
      return false; // one of them does not exist
    }
  }

  /** An empty file counts, too, because it has nothing to lose. */
  private static boolean startsWith(Path file, String pattern) throws IOException {
    if (Files.size(file) == 0) {
      return true;
    }
    try (InputStream in = Files.newInputStream(file)) {
      String start = new String(in.readNBytes(START_BYTES), ISO_8859_1);
      return Pattern.compile(pattern).matcher(start).lookingAt();
    }
  }

  private static boolean holds(Path directory, Path file) throws IOException {
    var search =
        new SimpleFileVisitor<Path>() {
          boolean isFound;

          @Override
          public FileVisitResult visitFile(Path entry, BasicFileAttributes attributes) {
            isFound = isSame(entry, file);
            return isFound ? FileVisitResult.TERMINATE : FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path entry, IOException e) {
            return FileVisitResult.CONTINUE; // the command cannot read it either
          }
        };
    Files.walkFileTree(directory, Set.of(FileVisitOption.FOLLOW_LINKS), Integer.MAX_VALUE, search);
    return search.isFound;
  }
}
