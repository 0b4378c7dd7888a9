package io.coppice.agent;

import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.KeyFileException;
import io.coppice.schemas.keys.PublicKeys;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.Optional;

/**
 * The key that an agent signs with.
 *
 * @param pair Ed25519
 * @param file that keeps it; empty if it ends with this process
 */
public record AgentKey(KeyPair pair, Optional<Path> file) {

  /** Wraps a key that no file keeps. An agent with it cannot return to its runs after a restart. */
  public static AgentKey inMemory(KeyPair pair) {
    return new AgentKey(pair, Optional.empty());
  }

  /**
   * A key in a PEM file, which is created if it is missing.
   *
   * @throws KeyFileException if the file cannot be read or written
   */
  public static AgentKey in(Path file) {
    KeyPair pair = KeyFile.readOrCreate(file);
    return new AgentKey(pair, Optional.of(file));
  }

  /** Returns the public key as the log has it: X.509 SubjectPublicKeyInfo in DER. */
  public ByteBuffer publicKey() {
    return Signatures.encode(pair.getPublic());
  }

  /** SHA-256 of the public key in hexadecimal digits. */
  public String fingerprint() {
    return PublicKeys.fingerprint(pair.getPublic());
  }

  /** Describes where the key is kept, for messages. */
  String place() {
    return file.map(path -> "the key in " + path).orElse("a key in memory");
  }
}
