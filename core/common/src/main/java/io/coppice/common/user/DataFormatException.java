package io.coppice.common.user;

import static io.coppice.common.Preconditions.format;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.ZipException;

/** A file has the wrong content. The message is one sentence for the user and names the file. */
public class DataFormatException extends IllegalArgumentException {

  /** A path keeps only one slash of a URL's two. Connection strings have none. */
  private static final Pattern ADDRESS =
      Pattern.compile("(?i)(?<=^|/)(jdbc:|[a-z][\\w+.-]+:/)|\\b(password|pwd)=|:[^/]*@.*[:/(]");

  private static final Pattern TOPIC = Pattern.compile("kafka:/+([\\w.-]+:\\d+)/([\\w.-]+)$");

  private static final Pattern JSON_LIMIT =
      Pattern.compile("\\((\\d+), from `StreamReadConstraints\\.getMax(\\w+)");

  /**
   * @param message one sentence that names the file; a format for {@link String#format} if there
   *     are arguments
   */
  public DataFormatException(String message, Object... arguments) {
    super(format(message, arguments));
  }

  /**
   * @param message one sentence that names the file; a format for {@link String#format} if there
   *     are arguments
   */
  public DataFormatException(Throwable cause, String message, Object... arguments) {
    super(format(message, arguments), cause);
  }

  /**
   * Creates the error for a path at which there is nothing. If it is a URL or a connection string,
   * the message says how to get files from there. It never repeats such an address, which may hold
   * a password.
   *
   * @param what was expected, such as "file"
   */
  public static DataFormatException missing(String path, String what) {
    Matcher address = ADDRESS.matcher(path);
    if (!address.find()) {
      return new DataFormatException("There is no %s %s.", what, path);
    }
    String scheme = address.group().toLowerCase(Locale.ROOT);
    if (scheme.startsWith("kafka")) {
      Matcher topic = TOPIC.matcher(path);
      boolean isPlain = topic.find();
      return new DataFormatException(
          "This needs a file, so export the topic first: 'coppice data pull kafka://%s/%s --rows"
              + " latest --out rows.jsonl', or with '--rows all' if each record is a row.",
          isPlain ? topic.group(1) : "HOST:PORT", isPlain ? topic.group(2) : "TOPIC");
    }
    if (scheme.matches("(https?|s?ftp|s3a?|gs|abfss?|hdfs|file):/")) {
      return new DataFormatException(
          "Coppice reads local files, not URLs, so download the data and give their path.");
    }
    return new DataFormatException(
        "Coppice does not connect to databases, so export the table as CSV, JSON lines or Parquet"
            + " and give that file%s.",
        path.contains("postgres") ? "; in psql: \\copy TABLE to 'table.csv' csv header" : "");
  }

  /**
   * Creates the error for a file that does not fit into memory. The message names the heap's limit.
   *
   * @param where what the user calls the file
   * @param e null if the reader has stopped in time
   */
  public static DataFormatException tooLarge(String where, OutOfMemoryError e) {
    return new DataFormatException(
        e,
        "%s needs more than the available memory, %,.0f MB: it has too many values, or its texts"
            + " are too long. Give Coppice more, such as with COPPICE_JAVA_OPTS=-Xmx8g.",
        where,
        Runtime.getRuntime().maxMemory() / 1e6);
  }

  /**
   * Translates an I/O error into a sentence: the file is missing, truncated, not JSON, forbidden or
   * damaged.
   *
   * @param where what the user calls the file
   */
  public static DataFormatException unreadable(String where, IOException e) {
    return new DataFormatException(
        e,
        switch (e) {
          case NoSuchFileException _ -> missing(where, "file").getMessage();
          case EOFException _ -> where + " is truncated.";
          case StreamConstraintsException limit -> where + pastLimit(limit);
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

  /** Jackson says only in its message which limit it means. */
  private static String pastLimit(StreamConstraintsException e) {
    Matcher limit = JSON_LIMIT.matcher(e.getOriginalMessage());
    if (!limit.find()) {
      return " is too large for the JSON parser.";
    }
    return format(
        limit.group(2).equals("NestingDepth")
            ? " is nested too deeply; the limit is %,d levels."
            : " has a key or value that is too long; the limit is %,d characters.",
        Long.parseLong(limit.group(1)));
  }

  /**
   * Returns the sentence for a broken file. It replaces the messages of libraries, which help
   * nobody.
   */
  public static String damaged(String where) {
    return where + " is damaged, or has another format than its name says; copy or write it again.";
  }
}
