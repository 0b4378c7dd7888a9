package io.coppice.relay;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.coppice.common.Failures;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.UUID;

/** Uploaded bytes that wait on disk. The file disappears when it is closed, or the process dies. */
final class Spool implements AutoCloseable {

  private final FileChannel file;

  Spool(Path directory) throws IOException {
    Path name = directory.resolve(".upload-" + UUID.randomUUID());
    file = FileChannel.open(name, CREATE_NEW, READ, WRITE, DELETE_ON_CLOSE);
  }

  long size() throws IOException {
    return file.size();
  }

  /** A stream that appends to the file. It need not be closed. */
  OutputStream end() {
    return Channels.newOutputStream(file);
  }

  /** Reads a range. Several threads may do so at once. */
  InputStream read(long from, long length) {
    return new InputStream() {
      private long done;

      @Override
      public int read(byte[] into, int at, int most) throws IOException {
        ByteBuffer piece = ByteBuffer.wrap(into, at, (int) Math.min(most, length - done));
        int read = done == length ? -1 : file.read(piece, from + done);
        done += Math.max(0, read);
        return read;
      }

      @Override
      public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
      }
    };
  }

  @Override
  public void close() {
    Failures.closeQuietly(file, "an upload");
  }
}
