package io.coppice.console.names;

import io.coppice.testing.PinnedNames;
import java.io.File;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.MethodModel;
import java.lang.classfile.instruction.ConstantInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Warnings keep their codes, because programs filter by them. The product has no list of codes, so
 * they come from the constants of its compiled classes.
 */
class WarningNamesTest {

  private static final Pattern CODE = Pattern.compile("[a-z]+(-[a-z]+)*");

  private static final Pattern WARNS =
      Pattern.compile(
          "io/coppice/.*(\\.warn(ing|ingOrInfo|If|Item|Once)?|Prediction.none|Tally.add|ImageFolders.leftOut)");

  /** Other constants of methods that warn. */
  private static final Set<String> NO_CODES =
      Set.of("dpsgd-table", "fedavg-table", "none-warm", "warm-start");

  private final Set<String> constants = new HashSet<>();

  /** The constants with a hyphen in methods that issue a warning. */
  private final Set<String> codes = new HashSet<>();

  @Test
  void warningsKeepTheirCodes() throws IOException {
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
      Path path = Path.of(entry);
      if (path.endsWith("classes")) {
        readClasses(path);
      } else if (path.getFileName()
          .toString()
          .matches("coppice-(?!.*(-tests|registry-client)).*")) {
        try (FileSystem jar = FileSystems.newFileSystem(path)) {
          readClasses(jar.getPath("/"));
        }
      }
    }
    codes.removeAll(NO_CODES);
    PinnedNames.check("warnings", codes, constants::contains);
  }

  private void readClasses(Path root) throws IOException {
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(path -> path.toString().endsWith(".class")).toList()) {
        for (MethodModel method : ClassFile.of().parse(file).methods()) {
          method.code().ifPresent(this::read);
        }
      }
    }
  }

  private void read(CodeModel method) {
    List<String> words = new ArrayList<>();
    boolean warns = false;
    for (CodeElement element : method) {
      if (element instanceof ConstantInstruction constant
          && constant.constantValue() instanceof String text
          && CODE.matcher(text).matches()) {
        words.add(text);
      } else if (element instanceof InvokeInstruction call) {
        warns |= WARNS.matcher(call.owner().asInternalName() + "." + call.name()).matches();
      }
    }
    constants.addAll(words);
    if (warns) {
      words.stream().filter(word -> word.contains("-")).forEach(codes::add);
    }
  }
}
