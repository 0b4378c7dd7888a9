package io.coppice.keeper;

import io.coppice.common.WholeFile;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.StoredJson;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.schemas.Digests;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What a keeper must not forget about a run: its private keys, and which list of contributors it
 * has unblinded last. It is one file, because both must be lost together: with the keys alone, a
 * round could be unblinded in two ways, and the difference of two sums tells single updates.
 */
final class KeeperMemory {

  private static final String X25519 = "x25519";
  private static final String ML_KEM = "ml-kem";
  private static final String ANSWERED = "answered";

  private final Path file;
  private final RunKeys keys;
  private int round;
  private ByteBuffer answered;

  private KeeperMemory(Path file, RunKeys keys, int round, ByteBuffer answered) {
    this.file = file;
    this.keys = keys;
    this.round = round;
    this.answered = answered;
  }

  /** What the keeper remembers of a run; empty if there is no file. */
  static Optional<KeeperMemory> read(Path file) {
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    Map<String, String[]> lines = new LinkedHashMap<>();
    KeeperMemory memory;
    try {
      for (String line : Files.readAllLines(file)) {
        String[] words = line.split(" ");
        lines.put(words[0], words);
      }
      memory =
          new KeeperMemory(
              file,
              new RunKeys(pair("X25519", lines.get(X25519)), pair("ML-KEM", lines.get(ML_KEM))),
              Integer.parseInt(lines.get(ANSWERED)[1]),
              ByteBuffer.wrap(HexFormat.of().parseHex(lines.get(ANSWERED)[2])));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (GeneralSecurityException | RuntimeException e) {
      throw new IllegalStateException(
          file + " is damaged; without it, this keeper cannot unblind the run.", e);
    }
    lines.forEach(
        (name, words) -> {
          if (!List.of(X25519, ML_KEM, ANSWERED, "").contains(name) || words.length > 3) {
            throw StoredJson.needsNewer(file, name); // only the name, because the rest is secret
          }
        });
    return Optional.of(memory);
  }

  private static KeyPair pair(String algorithm, String[] line) throws GeneralSecurityException {
    KeyFactory factory = KeyFactory.getInstance(algorithm);
    Base64.Decoder base64 = Base64.getDecoder();
    return new KeyPair(
        factory.generatePublic(new X509EncodedKeySpec(base64.decode(line[2]))),
        factory.generatePrivate(new PKCS8EncodedKeySpec(base64.decode(line[1]))));
  }

  /** New keys for a run, written to disk. */
  static KeeperMemory create(Path file) {
    KeeperMemory memory =
        new KeeperMemory(file, RunKeys.create(), Integer.MIN_VALUE, ByteBuffer.wrap(new byte[1]));
    memory.write();
    return memory;
  }

  RunKeys keys() {
    return keys;
  }

  /** The last round that was unblinded; {@link Integer#MIN_VALUE} before the first. */
  int round() {
    return round;
  }

  /**
   * Whether a list of contributors may be unblinded: it is of a new round, or the same as before.
   * What is on the disk counts, in case another process has answered.
   *
   * @param list its digest
   */
  boolean allows(int ofRound, ByteBuffer list) {
    KeeperMemory newest =
        read(file).orElseThrow(() -> new IllegalStateException(file + " is gone."));
    round = newest.round;
    answered = newest.answered;
    return ofRound > round || (ofRound == round && list.equals(answered));
  }

  /** Remembers a list before it is unblinded. Returns when it is on the disk. */
  void remember(int ofRound, ByteBuffer list) {
    if (!allows(ofRound, list)) {
      throw new IllegalStateException("Round " + ofRound + " was already unblinded differently.");
    }
    round = ofRound;
    answered = list;
    write();
  }

  private void write() {
    String text =
        String.join(
            "\n",
            line(X25519, keys.x25519()),
            line(ML_KEM, keys.mlKem()),
            ANSWERED + " " + round + " " + Digests.hex(answered));
    try {
      WholeFile.writeSecret(file, text.getBytes(StandardCharsets.US_ASCII));
    } catch (IOException e) {
      throw new UncheckedIOException(file + " cannot be written: " + e.getMessage(), e);
    }
  }

  private static String line(String name, KeyPair pair) {
    Base64.Encoder base64 = Base64.getEncoder();
    return String.join(
        " ",
        name,
        base64.encodeToString(pair.getPrivate().getEncoded()),
        base64.encodeToString(pair.getPublic().getEncoded()));
  }

  /** Whether the run of this file has ended before. New keys would unblind its rounds again. */
  static boolean hasEnded(Path file) {
    return Files.exists(endMark(file));
  }

  private static Path endMark(Path file) {
    return Path.of(file + PartnerFiles.ENDED_SUFFIX);
  }

  /** Forgets the keys. From now on, nobody can read what was sent to this keeper. */
  void delete() {
    try {
      WholeFile.writeSecret(endMark(file), new byte[0]);
      WholeFile.delete(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
