package io.coppice.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestIdentifier;

/** Prints to the build's terminal. Maven would redirect {@code System.err} to a file. */
final class BuildOutput {

  private static final PrintStream TERMINAL =
      new PrintStream(new FileOutputStream(FileDescriptor.err), true, UTF_8);

  private BuildOutput() {}

  static void print(String text) {
    TERMINAL.println(text);
  }

  /** The name of a test or class, as {@code -Dtest} takes it. */
  static String name(TestIdentifier test) {
    if (test.getSource().orElse(null) instanceof MethodSource method) {
      return method.getJavaClass().getSimpleName() + "#" + method.getMethodName();
    }
    return test.getDisplayName();
  }
}
