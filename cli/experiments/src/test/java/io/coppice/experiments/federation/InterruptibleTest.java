package io.coppice.experiments.federation;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.testing.JavaProcess;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A program that gets SIGTERM while it works. */
class InterruptibleTest {

  @TempDir private Path directory;

  /** Whose work takes a minute; with an argument it is done as soon as a signal comes. */
  static final class Program {

    private Program() {}

    public static void main(String... args) throws InterruptedException {
      Interruptible.run(
          () -> {
            System.out.println("working");
            try {
              Thread.sleep(60_000);
            } catch (InterruptedException e) {
              if (args.length == 0) {
                throw e;
              }
            } finally {
              System.out.println("closed");
            }
          },
          () -> System.out.println("resume me"));
    }
  }

  private List<String> outputOf(String... arguments) {
    try (JavaProcess program = new JavaProcess("program", Program.class, directory)) {
      program.arguments(List.of(arguments)).start();
      program.awaitLine("working");
      assertThat(program.terminate()).isEqualTo(143);
      return program.output().lines().toList();
    }
  }

  @Test
  void aSignalEndsTheWorkInOrderAndOnlyThenSaysHowToResume() {
    assertThat(outputOf()).containsExactly("working", "closed", "resume me");
  }

  @Test
  void workThatIsDoneIsNotToBeResumed() {
    assertThat(outputOf("done")).containsExactly("working", "closed");
  }
}
