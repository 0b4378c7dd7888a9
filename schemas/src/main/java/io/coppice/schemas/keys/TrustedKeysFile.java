package io.coppice.schemas.keys;

import io.coppice.common.Buffers;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.TrustedKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.MalformedInputException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PublicKey;
import java.time.LocalDate;
import java.time.format.DateTimeParseException;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * A text file with the agents that a run trusts. Each line has an agent id and a public key in
 * base64. For private runs, the name of the agent's partner, its voucher in base64 and the
 * voucher's last day follow. Empty lines and {@code #} comments are allowed. A list of partners has
 * the same form.
 */
public final class TrustedKeysFile {

  private TrustedKeysFile() {}

  /** Returns the line {@code AGENT KEY} for open runs, without a line break. */
  public static String line(String agentId, PublicKey key) {
    return agentId + " " + PublicKeys.base64(key);
  }

  /**
   * Returns the line {@code AGENT KEY PARTNER VOUCHER LAST-DAY} for private runs, without a line
   * break.
   */
  public static String line(TrustedKey agent) {
    return String.join(
        " ",
        agent.getAgentId(),
        base64(agent.getPublicKey()),
        agent.getPartner(),
        base64(agent.getVoucher()),
        LocalDate.ofEpochDay(agent.getVouchedUntil()).toString());
  }

  private static String base64(ByteBuffer bytes) {
    return Base64.getEncoder().encodeToString(Buffers.toArray(bytes));
  }

  /**
   * Reads a file.
   *
   * @return at least one key, in ascending order of agent ids
   * @throws KeyFileException names file and line, if a line is wrong, an agent has two keys, or
   *     there is none
   */
  public static List<TrustedKey> read(Path file) {
    Map<String, TrustedKey> keys = new TreeMap<>();
    Map<String, Integer> lines = new HashMap<>();
    int number = 0;
    for (String line : lines(file)) {
      number++;
      String content = line.replaceFirst("#.*", "").strip();
      if (content.isEmpty()) {
        continue;
      }
      String where = file + ", line " + number + ": ";
      TrustedKey key = parse(where, content);
      String id = key.getAgentId();
      Integer before = lines.put(id, number);
      if (before != null) {
        throw new KeyFileException("%sAgent %s already has a key in line %d.", where, id, before);
      }
      keys.put(id, key);
    }
    if (keys.isEmpty()) {
      throw new KeyFileException(file + " names no agent.");
    }
    return List.copyOf(keys.values());
  }

  /**
   * Reads only the public keys, by name and in the form of the log.
   *
   * @throws KeyFileException as {@link #read}
   */
  public static Map<String, ByteBuffer> readKeys(Path file) {
    return read(file).stream()
        .collect(Collectors.toMap(TrustedKey::getAgentId, TrustedKey::getPublicKey));
  }

  /**
   * Parses one line. It does not verify the voucher.
   *
   * @param where begins the messages, such as {@code "keys.txt, line 3: "}
   * @param content an agent id and a public key, and maybe partner, voucher and its last day;
   *     without a comment or surrounding blanks
   * @throws KeyFileException if a word is missing or malformed
   */
  public static TrustedKey parse(String where, String content) {
    String[] words = content.split("\\s+");
    if (words.length != 2 && words.length != 5) {
      throw new KeyFileException(
          "%sA line must have an agent id and its public key, not %d words.", where, words.length);
    }
    try {
      LogKeys.checkName("Agent id", words[0]);
      boolean vouched = words.length == 5;
      return new TrustedKey(
          words[0],
          PublicKeys.fromBase64(words[1]),
          vouched ? words[2] : "",
          ByteBuffer.wrap(vouched ? Base64.getDecoder().decode(words[3]) : new byte[0]),
          vouched ? Math.toIntExact(LocalDate.parse(words[4]).toEpochDay()) : 0);
    } catch (DateTimeParseException | ArithmeticException e) {
      throw new KeyFileException(
          e,
          where + "The last day of a voucher must look like 2027-12-31, not '" + words[4] + "'.");
    } catch (IllegalArgumentException e) {
      throw new KeyFileException(e, where + e.getMessage());
    }
  }

  private static List<String> lines(Path file) {
    if (!Files.isRegularFile(file)) {
      throw new KeyFileException("There is no file " + file + ".");
    }
    try {
      return Files.readAllLines(file);
    } catch (MalformedInputException e) {
      throw new KeyFileException(e, file + " is not text.");
    } catch (IOException e) {
      throw new KeyFileException(e, file + " cannot be read: " + e.getMessage() + ".");
    }
  }
}
