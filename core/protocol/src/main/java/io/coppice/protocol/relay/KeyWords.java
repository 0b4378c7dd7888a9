package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Resources;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;

/**
 * Turns a public key into a fingerprint of five words, which people can compare by phone.
 *
 * <p>The words carry 50 bits. The hash is slow on purpose, so that nobody can search for another
 * key with the same words. Each partner's key has its own words. With one fingerprint for all keys,
 * the operator would only need to find any two lists of keys that collide, which is far easier (a
 * birthday attack).
 */
public final class KeyWords {

  private static final int WORDS = 5;
  private static final int BITS_PER_WORD = 10;
  private static final int ITERATIONS = 200_000;
  private static final List<String> LIST =
      Resources.text(KeyWords.class, "words.txt").lines().toList();

  private KeyWords() {}

  /**
   * Returns a key's fingerprint as words, such as "maple river seven lantern acorn".
   *
   * @param key as in the log
   */
  public static String of(String partner, ByteBuffer key) {
    String text = Base64.getEncoder().encodeToString(key.array());
    byte[] salt = ("Coppice words for " + partner).getBytes(UTF_8);
    try {
      byte[] hash =
          SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256")
              .generateSecret(new PBEKeySpec(text.toCharArray(), salt, ITERATIONS, Long.SIZE))
              .getEncoded();
      long bits = ByteBuffer.wrap(hash).getLong();
      return IntStream.range(0, WORDS)
          .mapToObj(w -> LIST.get((int) (bits >>> (w * BITS_PER_WORD)) & (LIST.size() - 1)))
          .collect(Collectors.joining(" "));
    } catch (GeneralSecurityException e) {
      throw new AssertionError("every Java platform has PBKDF2WithHmacSHA256", e);
    }
  }
}
