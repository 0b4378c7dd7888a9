package io.coppice.common.tls;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/**
 * The key and certificate with which a relay or a broker serves TLS. The certificate is
 * self-signed. Invitations carry that of a relay, so partners need no certificate authority.
 */
public record ServerKey(KeyStore store) {

  private static final String NAME = "relay";

  /** The keytool program requires a password. Only the file's permissions protect the key. */
  private static final char[] PASSWORD = "coppice".toCharArray();

  private static final String YEARS_10 = "3650";

  /**
   * The key in a file, which is created if it is missing.
   *
   * @param host name or address in the certificate
   */
  public static ServerKey in(Path file, String host) {
    try {
      if (!Files.exists(file)) {
        create(file, host);
      }
      KeyStore store = KeyStore.getInstance("PKCS12");
      try (InputStream in = Files.newInputStream(file)) {
        store.load(in, PASSWORD);
      }
      return new ServerKey(store);
    } catch (IOException | GeneralSecurityException e) {
      throw UserError.failed(e, file + " cannot be used: " + e.getMessage() + ".");
    }
  }

  /** Runs keytool, because Java has no public API that creates certificates. */
  private static void create(Path file, String host) throws IOException {
    boolean isAddress = host.matches("[0-9.]+|.*:.*");
    Path part = Files.createTempDirectory(file.toAbsolutePath().getParent(), "key").resolve("part");
    Process tool =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
                "-J-XX:TieredStopAtLevel=1", // halves the CPU time of such a short program
                "-genkeypair",
                "-alias",
                NAME,
                "-keyalg",
                "EC",
                "-groupname",
                "secp256r1",
                "-dname",
                "CN=" + host,
                "-validity",
                YEARS_10,
                "-ext",
                "san=" + (isAddress ? "ip:" : "dns:") + host + ",dns:localhost,ip:127.0.0.1",
                "-storetype",
                "PKCS12",
                "-keystore",
                part.toString(),
                "-storepass",
                new String(PASSWORD))
            .redirectErrorStream(true)
            .start();
    String output = new String(tool.getInputStream().readAllBytes());
    if (!Files.exists(part)) {
      throw new IOException("no certificate can be made for " + host + ": " + output.strip());
    }
    try {
      WholeFile.createSecret(file, Files.readAllBytes(part));
    } catch (FileAlreadyExistsException e) {
      // Another process was faster: its key counts.
    }
    WholeFile.deleteAll(part.getParent());
  }

  /** The certificate for invitations, in base64. */
  public String certificate() {
    try {
      return Base64.getEncoder().encodeToString(store.getCertificate(NAME).getEncoded());
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  /** The private key and the certificate, as the text of a PEM file. */
  public String pem() {
    try {
      return block("PRIVATE KEY", store.getKey(NAME, PASSWORD).getEncoded())
          + block("CERTIFICATE", store.getCertificate(NAME).getEncoded());
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private static String block(String label, byte[] der) {
    String text = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
    return "-----BEGIN %s-----\n%s\n-----END %1$s-----\n".formatted(label, text);
  }

  public SSLContext tls() {
    try {
      KeyManagerFactory keys =
          KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(store, PASSWORD);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(keys.getKeyManagers(), null, null);
      return context;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }
}
