package io.coppice.audit.bundle;

import io.coppice.schemas.ContentDigest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.function.IntConsumer;

/** SHA-256 of files. */
final class Sha256 {

  private static final int CHUNK = 1 << 20;

  private Sha256() {}

  /**
   * The digest of a file's bytes.
   *
   * @param read receives the length of every chunk
   * @return 64 lower-case hexadecimal digits
   */
  static String of(Path file, IntConsumer read) throws IOException {
    MessageDigest digest = ContentDigest.newSha256();
    byte[] chunk = new byte[CHUNK];
    try (InputStream in = Files.newInputStream(file)) {
      for (int n = in.read(chunk); n >= 0; n = in.read(chunk)) {
        digest.update(chunk, 0, n);
        read.accept(n);
      }
    }
    return HexFormat.of().formatHex(digest.digest());
  }
}
