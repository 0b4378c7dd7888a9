package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.user.UserError;
import java.io.IOException;
import java.io.OutputStream;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The file for the answers to a camera or a stream, which others may read while it grows. An older
 * file stays until the first flush, so a command that fails at its start destroys nothing.
 */
public final class AnswerFile extends Writer {

  private final Path file;
  private final StringBuilder pending = new StringBuilder();
  private OutputStream out;

  public AnswerFile(Path file) {
    this.file = file;
  }

  @Override
  public void write(char[] text, int offset, int length) {
    pending.append(text, offset, length);
  }

  /**
   * @throws UserError if the file cannot be written
   */
  @Override
  public void flush() {
    try {
      out = out != null ? out : Files.newOutputStream(file);
      out.write(pending.toString().getBytes(UTF_8));
    } catch (IOException e) {
      throw UserError.unwritten("The predictions", file, e);
    } finally {
      pending.setLength(0);
    }
  }

  @Override
  public void close() throws IOException {
    if (out != null) {
      try (var _ = out) {
        flush();
      }
    }
  }
}
