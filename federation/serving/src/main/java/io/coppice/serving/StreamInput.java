package io.coppice.serving;

import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;

/** Standard input or a named pipe. Closing it ends the input, even for a thread that waits. */
public final class StreamInput extends FileInputStream {

  public StreamInput() {
    super(FileDescriptor.in);
  }

  public StreamInput(String pipe) throws FileNotFoundException {
    super(pipe);
  }

  /** Only a channel wakes its readers when it is closed. */
  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    try {
      return getChannel().read(ByteBuffer.wrap(bytes, offset, length));
    } catch (ClosedChannelException _) {
      return -1;
    }
  }

  @Override
  public int available() {
    try {
      return super.available();
    } catch (IOException _) {
      return 0; // it is closed
    }
  }
}
