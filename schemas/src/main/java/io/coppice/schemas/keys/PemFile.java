package io.coppice.schemas.keys;

import io.coppice.schemas.Signatures;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.Key;
import java.security.KeyPair;
import java.security.PublicKey;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A key pair in PEM (RFC 7468): a block {@code PRIVATE KEY} (PKCS#8), and maybe a block {@code
 * PUBLIC KEY} (SubjectPublicKeyInfo). Text around the blocks is ignored.
 */
final class PemFile {

  private static final String PRIVATE_KEY = "PRIVATE KEY";
  private static final String PUBLIC_KEY = "PUBLIC KEY";

  private static final Pattern BLOCK =
      Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \\1-----", Pattern.DOTALL);

  private static final int LINE_LENGTH = 64;

  private record Block(String label, String base64) {}

  private final Path path;
  private final List<Block> blocks = new ArrayList<>();

  PemFile(Path path, byte[] content) {
    this.path = path;
    Matcher matcher = BLOCK.matcher(new String(content, StandardCharsets.ISO_8859_1));
    while (matcher.find()) {
      blocks.add(new Block(matcher.group(1), matcher.group(2)));
    }
    if (blocks.isEmpty()) {
      throw new KeyFileException(
          path + " holds no key: a key file is PEM (-----BEGIN PRIVATE KEY-----).");
    }
  }

  KeyPair keyPair() {
    Block block = only(PRIVATE_KEY).orElseThrow(this::noPrivateKey);
    KeyPair pair = Ed25519Keys.pair(path.toString(), decoded(block));
    only(PUBLIC_KEY)
        .ifPresent(found -> Ed25519Keys.checkFits(path.toString(), pair, publicKey(found)));
    return pair;
  }

  /** The public key, even if the private one is missing. */
  PublicKey publicKey() {
    Optional<Block> alone = only(PUBLIC_KEY);
    return only(PRIVATE_KEY).isEmpty() && alone.isPresent()
        ? publicKey(alone.get())
        : keyPair().getPublic();
  }

  private PublicKey publicKey(Block block) {
    try {
      return Signatures.publicKey(ByteBuffer.wrap(decoded(block)));
    } catch (IllegalArgumentException e) {
      throw new KeyFileException(e, path + " holds a public key that is not an Ed25519 key.");
    }
  }

  private Optional<Block> only(String label) {
    List<Block> found = blocks.stream().filter(block -> block.label.equals(label)).toList();
    if (found.size() > 1) {
      throw new KeyFileException(
          "%s holds %d blocks %s; it may hold one.", path, found.size(), label);
    }
    return found.stream().findFirst();
  }

  private KeyFileException noPrivateKey() {
    String label = blocks.getFirst().label;
    return new KeyFileException(
        switch (label) {
          case PUBLIC_KEY -> path + " holds only a public key; signing needs the private one.";
          case "ENCRYPTED PRIVATE KEY" ->
              path + " holds an encrypted key; decrypt it with 'openssl pkey'.";
          default ->
              String.format(
                  "%s holds a block %s; it must be PRIVATE KEY with an Ed25519 key; 'coppice keys"
                      + " create' makes one.",
                  path, label);
        });
  }

  private byte[] decoded(Block block) {
    try {
      return Base64.getDecoder().decode(block.base64.replaceAll("\\s", ""));
    } catch (IllegalArgumentException e) {
      throw new KeyFileException(e, "%s: The block %s is not base64.", path, block.label);
    }
  }

  static byte[] of(KeyPair pair) {
    String text = block(PRIVATE_KEY, pair.getPrivate()) + block(PUBLIC_KEY, pair.getPublic());
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  private static String block(String label, Key key) {
    String base64 =
        Base64.getMimeEncoder(
                LINE_LENGTH, System.lineSeparator().getBytes(StandardCharsets.US_ASCII))
            .encodeToString(key.getEncoded());
    return String.format("-----BEGIN %s-----%n%s%n-----END %1$s-----%n", label, base64);
  }
}
