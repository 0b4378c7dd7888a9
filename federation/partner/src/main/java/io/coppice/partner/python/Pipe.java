package io.coppice.partner.python;

import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import io.coppice.common.Diagnostic;
import io.coppice.common.PlainText;
import io.coppice.common.encoding.Encoding;
import io.coppice.common.user.UserError;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.Reader;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.Buffer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.avro.specific.SpecificRecord;

/** The connection to the Python script that started this process. Any thread may use it. */
/*
 * A message is a count of parts, and each part with its length; these numbers have 32 bits,
 * big-endian. The first part is a JSON object with a "type". The others are little-endian arrays.
 *
 * The script first names its task. After that it only responds: with a "reply" to each call, and
 * with an "answer" to each "ask". The task ends with "done" or "failed". child.py is the other end.
 */
public final class Pipe {
  static final ObjectMapper JSON =
      JsonMapper.builder().enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS).build();

  private static final int PROTOCOL = 6;
  private static final int CHUNK_VALUES = 1 << 14;

  /** A message from the script: a JSON header, and any binary arrays. */
  public record Message(JsonNode fields, List<ByteBuffer> arrays) {
    public String type() {
      return fields.path("type").asText();
    }

    public Optional<String> text(String name) {
      return Optional.ofNullable(fields.path(name).textValue());
    }

    float[] floats(int array) {
      FloatBuffer sent = arrays.get(array).asFloatBuffer();
      float[] values = new float[sent.remaining()];
      sent.get(values);
      return values;
    }
  }

  private final DataInputStream in;
  private final DataOutputStream out;
  private final Runnable onBreak;
  private final BlockingQueue<Message> replies = new LinkedBlockingQueue<>();
  private final BlockingQueue<Message> answers = new LinkedBlockingQueue<>();

  /**
   * Whether the script may block while the user answers a consent question. That is allowed only
   * during start-up, because later it must stay free to train.
   */
  private volatile boolean questionsBlock = true;

  /**
   * Wraps the streams from and to the script.
   *
   * @param onBreak runs when the pipe breaks. It must end the process, because pending calls would
   *     otherwise wait forever
   */
  public Pipe(InputStream in, OutputStream out, Runnable onBreak) {
    this.in = new DataInputStream(new BufferedInputStream(in));
    this.out = new DataOutputStream(new BufferedOutputStream(out));
    this.onBreak = onBreak;
  }

  /** Reads the script's task, and starts to listen for its responses. */
  public Message open() throws IOException {
    Message task = read();
    if (task.fields.path("protocol").asInt() != PROTOCOL) {
      throw UserError.failed(
          "The Python package does not fit this build of Coppice: install the package again.");
    }
    Thread.ofPlatform().daemon().name("pipe").start(this::listen);
    return task;
  }

  private void listen() {
    try {
      while (true) {
        Message message = read();
        (message.type().equals("answer") ? answers : replies).add(message);
      }
    } catch (IOException e) {
      onBreak.run();
    } catch (OutOfMemoryError e) {
      fail(e);
    }
  }

  private Message read() throws IOException {
    List<ByteBuffer> parts = new ArrayList<>();
    for (int left = in.readInt(); left > 0; left--) {
      byte[] part = new byte[in.readInt()];
      in.readFully(part);
      parts.add(ByteBuffer.wrap(part).order(ByteOrder.LITTLE_ENDIAN));
    }
    return new Message(JSON.readTree(parts.removeFirst().array()), parts);
  }

  static ObjectNode message(String type) {
    return JSON.createObjectNode().put("type", type);
  }

  static RawValue json(SpecificRecord record) {
    return new RawValue(record.toString());
  }

  /** Sends a message. Each array must wrap a whole {@code byte[]} or {@code float[]}. */
  public void send(ObjectNode fields, Buffer... arrays) {
    synchronized (out) {
      try {
        out.writeInt(1 + arrays.length);
        write(JSON.writeValueAsBytes(fields));
        for (Buffer array : arrays) {
          if (array.array() instanceof float[] values) {
            write(values);
          } else {
            write((byte[]) array.array());
          }
        }
        out.flush();
      } catch (IOException e) {
        onBreak.run();
      }
    }
  }

  private void write(byte[] part) throws IOException {
    out.writeInt(part.length);
    out.write(part);
  }

  /** Encodes in chunks, so that a large model is not copied as a whole. */
  private void write(float[] values) throws IOException {
    out.writeInt(values.length * Float.BYTES);
    for (int from = 0; from < values.length; from += CHUNK_VALUES) {
      int count = Math.min(CHUNK_VALUES, values.length - from);
      out.write(Encoding.FLOAT32.encode(values, from, count).array());
    }
  }

  synchronized Message call(ObjectNode fields, Buffer... arrays) {
    send(fields, arrays);
    return take(replies);
  }

  /**
   * Waits for a response even if interrupted, because the next caller would otherwise receive it.
   */
  private static Message take(BlockingQueue<Message> responses) {
    try {
      return responses.take();
    } catch (InterruptedException e) {
      Message response = take(responses);
      Thread.currentThread().interrupt();
      return response;
    }
  }

  public void sendWeights(String runId, float[] parameters) {
    send(message("weights").put("run", runId), FloatBuffer.wrap(parameters));
  }

  /** Takes the place of {@link #sendWeights} if they are suspect. The script raises the text. */
  public void holdBack(String why) {
    send(message("suspect").put("text", PlainText.lines(why)));
  }

  /** Ends a task, and waits until the script names another one or ends this process. */
  public Message nextTask() {
    return call(message("done"));
  }

  /** Ends the task with an error message, which the script raises as an exception. */
  public void fail(Throwable failure) {
    send(message("failed").put("text", PlainText.lines(UserError.sentence(failure))));
  }

  /** Lets the script print a line, and log its diagnostic. */
  public void tell(String line, Diagnostic diagnostic) {
    ObjectNode fields = message("print").put("text", PlainText.lines(line) + "\n");
    fields.set(
        "diagnostic", diagnostic.toJson().put("message", PlainText.lines(diagnostic.text())));
    send(fields);
  }

  void askInBackground() {
    questionsBlock = false;
  }

  /** The script's standard output, which may be a notebook. */
  public Writer screen() {
    return new StringWriter() {
      @Override
      public void flush() {
        synchronized (lock) {
          send(message("print").put("text", toString()));
          getBuffer().setLength(0);
        }
      }
    };
  }

  /** The script's standard input. It is read only when a line is needed. */
  public Reader keyboard() {
    return new Reader() {
      @Override
      public int read(char[] buffer, int offset, int length) {
        send(message("ask").put("blocks", questionsBlock));
        Optional<String> line = take(answers).text("line");
        if (line.isEmpty()) {
          return -1;
        }
        int count = Math.min(line.get().length(), length - 1);
        line.get().getChars(0, count, buffer, offset);
        buffer[offset + count] = '\n';
        return count + 1;
      }

      @Override
      public void close() {}
    };
  }
}
