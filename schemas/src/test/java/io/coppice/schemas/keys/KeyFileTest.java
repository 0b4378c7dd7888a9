package io.coppice.schemas.keys;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.schemas.Signatures;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyPair;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.opentest4j.TestAbortedException;

/** Reads key files of openssl (in the resources) and our own. */
class KeyFileTest {

  private static final Path OPENSSL = Path.of("src", "test", "resources", "keys");

  /**
   * Printed by {@code openssl pkey -in ed25519.pem -pubout -outform DER}, piped through {@code
   * base64} and {@code sha256sum}.
   */
  private static final String PUBLIC_KEY =
      "MCowBQYDK2VwAyEAYJnhT3s/HAIu2qMGr1AogXym6UYl2vMG63eytxxpTO8=";

  private static final String FINGERPRINT =
      "19c6507d1c1ac6bb1ed063b379f6d4129705914a8c0aa68de2df6f4241b65bd6";

  @TempDir private Path temporary;

  @Test
  void readsKeysOfOpenssl() {
    KeyPair pair = KeyFile.read(OPENSSL.resolve("ed25519.pem"));
    assertThat(PublicKeys.base64(pair.getPublic())).isEqualTo(PUBLIC_KEY);
    assertThat(PublicKeys.fingerprint(pair.getPublic())).isEqualTo(FINGERPRINT);
    assertThat(PublicKeys.fromBase64(PUBLIC_KEY)).isEqualTo(Signatures.encode(pair.getPublic()));
    assertThat(KeyFile.readPublic(OPENSSL.resolve("ed25519.pub.pem"))).isEqualTo(pair.getPublic());
  }

  @Test
  void readsBothKeysFromOneFile() throws IOException {
    KeyPair pair = KeyFile.read(OPENSSL.resolve("ed25519.pem"));
    Path both =
        write("Agent 7, cellar\r\n" + openssl("ed25519.pub.pem") + "\n" + openssl("ed25519.pem"));
    assertThat(KeyFile.read(both).getPublic()).isEqualTo(pair.getPublic());
    assertThat(KeyFile.readPublic(both)).isEqualTo(pair.getPublic());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          none.pem            | There is no key file FILE.
          rsa.pem             | FILE holds no Ed25519 key; 'coppice keys create' makes such a key.
          ed448.pem           | FILE holds no Ed25519 key; 'coppice keys create' makes such a key.
          rsa-traditional.pem | FILE holds a block RSA PRIVATE KEY; it must be PRIVATE KEY with an Ed25519 key; 'coppice keys create' makes one.
          encrypted.pem       | FILE holds an encrypted key; decrypt it with 'openssl pkey'.
          ed25519.p12         | FILE is not PEM; if it is PKCS#12, convert it: openssl pkcs12 -in FILE -nocerts -noenc -out key.pem
          ed25519.pub.pem     | FILE holds only a public key; signing needs the private one.
          """)
  void rejectsFilesThatAreNotKeys(String file, String sentence) {
    Path path = OPENSSL.resolve(file);
    assertThatThrownBy(() -> KeyFile.read(path))
        .isInstanceOf(KeyFileException.class)
        .hasMessage(sentence.replace("FILE", path.toString()));
  }

  @Test
  void namesTheFaultOfAFile() throws IOException {
    refuses(temporary, " is a directory, not a key file.");
    refuses(write("hello"), " holds no key: a key file is PEM (-----BEGIN PRIVATE KEY-----).");
    refuses(write(""), " holds no key: a key file is PEM (-----BEGIN PRIVATE KEY-----).");
    refuses(
        write(openssl("ed25519.pem") + openssl("other.pem")),
        " holds 2 blocks PRIVATE KEY; it may hold one.");
    refuses(
        write(openssl("other.pem") + openssl("ed25519.pub.pem")),
        " holds a public key that does not belong to its private key.");
    refuses(
        write(openssl("ed25519.pem").replace("MC4C", "M?4C")),
        ": The block PRIVATE KEY is not base64.");
    refuses(
        write(openssl("ed25519.pem").replace("MC4C", "MC4D")),
        " holds no Ed25519 key; 'coppice keys create' makes such a key.");
  }

  private static void refuses(Path file, String sentence) {
    assertThatThrownBy(() -> KeyFile.read(file))
        .isInstanceOf(KeyFileException.class)
        .hasMessage(file + sentence);
  }

  @Test
  void newFileIsPrivateAndNeverOverwritten() throws IOException {
    Path file = temporary.resolve("agent.pem");
    KeyPair pair = KeyFile.create(file);
    byte[] content = Files.readAllBytes(file);
    assertThat(new String(content, StandardCharsets.US_ASCII))
        .startsWith("-----BEGIN PRIVATE KEY-----")
        .contains("-----BEGIN PUBLIC KEY-----");
    assertThat(KeyFile.read(file).getPublic()).isEqualTo(pair.getPublic());
    assertThat(KeyFile.read(file).getPrivate()).isEqualTo(pair.getPrivate());
    if (Files.getFileAttributeView(file, PosixFileAttributeView.class) != null) {
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
          .isEqualTo("rw-------");
    }

    assertThatThrownBy(() -> KeyFile.create(file))
        .isInstanceOf(KeyFileException.class)
        .hasMessage(file + " already exists, and keys are never overwritten; choose another name.");
    assertThat(Files.readAllBytes(file)).isEqualTo(content);
    Path nowhere = temporary.resolve("none").resolve("agent.pem");
    assertThatThrownBy(() -> KeyFile.create(nowhere))
        .hasMessage(
            nowhere + " cannot be written: there is no directory " + nowhere.getParent() + ".");
    try (Stream<Path> left = Files.list(temporary)) {
      assertThat(left).containsExactly(file);
    }
  }

  /** Many threads create the same file; only one succeeds. */
  @Test
  void createsAFileOnce() {
    Path file = temporary.resolve("agent.pem");
    List<KeyPair> created =
        Stream.generate(() -> file)
            .limit(32)
            .parallel()
            .flatMap(
                path -> {
                  try {
                    return Stream.of(KeyFile.create(path));
                  } catch (KeyFileException taken) {
                    return Stream.empty();
                  }
                })
            .toList();
    assertThat(created).hasSize(1);
    assertThat(KeyFile.read(file).getPublic()).isEqualTo(created.getFirst().getPublic());
  }

  @Test
  void opensslReadsNewFiles() throws Exception {
    Path file = temporary.resolve("agent.pem");
    KeyPair pair = KeyFile.create(file);
    Process openssl;
    try {
      openssl =
          new ProcessBuilder("openssl", "pkey", "-in", file.toString(), "-pubout")
              .redirectErrorStream(true)
              .start();
    } catch (IOException e) {
      throw new TestAbortedException("there is no openssl on this machine", e);
    }
    String output = new String(openssl.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
    assertThat(openssl.waitFor()).as(output).isZero();
    assertThat(output).contains(PublicKeys.base64(pair.getPublic()));
  }

  private Path write(String content) throws IOException {
    return Files.writeString(Files.createTempFile(temporary, "key", ".pem"), content);
  }

  private static String openssl(String file) throws IOException {
    return Files.readString(OPENSSL.resolve(file));
  }
}
