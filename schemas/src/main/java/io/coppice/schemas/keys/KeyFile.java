package io.coppice.schemas.keys;

import io.coppice.common.WholeFile;
import io.coppice.schemas.Signatures;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.PublicKey;

/** Files with one Ed25519 key pair in PEM, as from {@code openssl genpkey -algorithm ed25519}. */
public final class KeyFile {

  /** Larger than any real key file. */
  private static final int MAX_BYTES = 1 << 20;

  /** First byte of every PKCS#12 file. */
  private static final int DER_SEQUENCE = 0x30;

  private KeyFile() {}

  /**
   * Reads the key pair.
   *
   * @throws KeyFileException if the file is missing or unreadable, or does not have exactly one
   *     Ed25519 key pair
   */
  public static KeyPair read(Path path) {
    return new PemFile(path, content(path)).keyPair();
  }

  /**
   * Reads the key pair, or {@linkplain #create creates} it if the file is missing.
   *
   * @throws KeyFileException if the file cannot be read or written, or has no Ed25519 key pair
   */
  public static KeyPair readOrCreate(Path path) {
    return Files.exists(path) ? read(path) : create(path);
  }

  /**
   * Reads only the public key. The file need not have the private one.
   *
   * @throws KeyFileException as {@link #read}
   */
  public static PublicKey readPublic(Path path) {
    return new PemFile(path, content(path)).publicKey();
  }

  /**
   * Creates a key pair and writes it as PEM. Only the owner can read the file, if the file system
   * supports that. Never overwrites a file, and never leaves half a file.
   *
   * @throws KeyFileException if the file exists or cannot be written
   */
  public static KeyPair create(Path path) {
    KeyPair pair = Signatures.newKeyPair();
    try {
      WholeFile.createSecret(path, PemFile.of(pair));
      return pair;
    } catch (FileAlreadyExistsException e) {
      throw new KeyFileException(
          e, path + " already exists, and keys are never overwritten; choose another name.");
    } catch (IOException e) {
      String why = WholeFile.obstacle(path).orElseGet(() -> reason(e));
      throw new KeyFileException(e, path + " cannot be written: " + why + ".");
    }
  }

  private static byte[] content(Path path) {
    if (!Files.exists(path)) {
      throw new KeyFileException("There is no key file " + path + ".");
    }
    if (Files.isDirectory(path)) {
      throw new KeyFileException(path + " is a directory, not a key file.");
    }
    try (InputStream in = Files.newInputStream(path)) {
      byte[] content = in.readNBytes(MAX_BYTES + 1); // some devices never end
      if (content.length > MAX_BYTES) {
        throw new KeyFileException(path + " is not a key file: it is larger than 1 MiB.");
      }
      if (content.length > 0 && content[0] == DER_SEQUENCE) {
        throw new KeyFileException(
            "%s is not PEM; if it is PKCS#12, convert it: openssl pkcs12 -in %s -nocerts -noenc"
                + " -out key.pem",
            path, path);
      }
      return content;
    } catch (IOException e) {
      throw new KeyFileException(e, path + " cannot be read: " + reason(e) + ".");
    }
  }

  private static String reason(IOException e) {
    if (e instanceof AccessDeniedException) {
      return "no permission";
    }
    return e instanceof FileSystemException f && f.getReason() != null
        ? f.getReason()
        : String.valueOf(e.getMessage());
  }
}
