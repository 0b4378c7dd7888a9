package io.coppice.console;

import io.coppice.console.common.Subcommand;
import io.coppice.service.StopSignal;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.channels.Pipe;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/** Notices when the process cannot write its output. Java's print streams swallow such errors. */
final class StandardStreams {

  private final AtomicBoolean isLost = new AtomicBoolean();

  /**
   * Replaces {@link System#out} and {@link System#err}. If standard output fails, the command stops
   * as after Ctrl-C.
   *
   * @param isService whether others depend on the command, so that a full disk must not stop it
   */
  StandardStreams(boolean isService) {
    System.setErr(
        new PrintStream(
            watched(FileDescriptor.err, failure -> isLost.compareAndSet(false, !isClosed(failure))),
            true,
            System.err.charset()));
    System.setOut(
        new PrintStream(
            watched(FileDescriptor.out, failure -> outputFailed(failure, isService)),
            true,
            System.out.charset()));
  }

  private void outputFailed(IOException failure, boolean isService) {
    boolean isClosed = isClosed(failure);
    if (!isClosed && !isLost.getAndSet(true)) {
      System.err.printf("Standard output cannot be written: %s.%n", failure.getMessage());
    }
    if (isClosed || !isService) {
      StopSignal.giveToAll();
    }
  }

  /** A command whose output was lost has failed. A reader that wants no more is no failure. */
  int exitCode(int ofCommand) {
    return ofCommand == 0 && isLost.get() ? Subcommand.FAILED : ofCommand;
  }

  private static FileOutputStream watched(FileDescriptor stream, Consumer<IOException> onFailure) {
    return new FileOutputStream(stream) {
      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        try {
          super.write(bytes, offset, length);
        } catch (IOException e) {
          onFailure.accept(e);
          throw e;
        }
      }
    };
  }

  /** Whether the reader has closed a pipe. The system says that in the user's language. */
  private static boolean isClosed(IOException failure) {
    return ClosedPipe.MESSAGE.equals(failure.getMessage());
  }

  /** Provokes the error once, when its text is first needed. */
  private static final class ClosedPipe {
    static final String MESSAGE = provoke();

    private static String provoke() {
      boolean wasInterrupted = Thread.interrupted(); // the channel would report that instead
      try {
        Pipe pipe = Pipe.open();
        pipe.source().close();
        try (Pipe.SinkChannel sink = pipe.sink()) {
          sink.write(ByteBuffer.allocate(1));
        }
        return "Broken pipe";
      } catch (IOException e) {
        return String.valueOf(e.getMessage());
      } finally {
        if (wasInterrupted) {
          Thread.currentThread().interrupt();
        }
      }
    }
  }
}
