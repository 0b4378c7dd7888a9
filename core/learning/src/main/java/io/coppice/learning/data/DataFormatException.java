package io.coppice.learning.data;

import static io.coppice.learning.Preconditions.format;

import com.fasterxml.jackson.core.JsonProcessingException;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.zip.ZipException;

/** A file has the wrong content. The message is one sentence for the user and names the file. */
public final class DataFormatException extends IllegalArgumentException {

  public DataFormatException(String message, Object... arguments) {
    super(format(message, arguments));
  }

  public DataFormatException(Throwable cause, String message, Object... arguments) {
    super(format(message, arguments), cause);
  }

  /** A file does not fit into memory. */
  public static DataFormatException tooLarge(String where, OutOfMemoryError e) {
    return new DataFormatException(
        e,
        "%s needs more memory than there is, %,.0f MB: it has too many values, or too long texts.",
        where,
        Runtime.getRuntime().maxMemory() / 1e6);
  }

  /**
   * A file cannot be read.
   *
   * @param where what the user calls it
   */
  public static DataFormatException unreadable(String where, IOException e) {
    return new DataFormatException(
        e,
        switch (e) {
          case NoSuchFileException _ -> "There is no file " + where + ".";
          case EOFException _ -> where + " is truncated.";
          case JsonProcessingException wrong ->
              where
                  + " is not JSON: it breaks off, or has a mistake, in line "
                  + (wrong.getLocation() == null ? 1 : wrong.getLocation().getLineNr())
                  + ".";
          case AccessDeniedException _ -> where + " cannot be read: there is no permission.";
          // Errors of the operating system have no cause, and tell people what to do.
          default ->
              e instanceof ZipException || e.getCause() != null
                  ? damaged(where)
                  : where + " cannot be read: " + e.getMessage() + ".";
        });
  }

  /** What libraries say about broken files helps nobody. */
  public static String damaged(String where) {
    return where + " is damaged, or has another format than its name says; copy or write it again.";
  }
}
