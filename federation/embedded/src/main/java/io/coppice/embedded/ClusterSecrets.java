package io.coppice.embedded;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Tokens;
import io.coppice.common.WholeFile;
import io.coppice.common.tls.ServerKey;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What keeps other accounts of this machine out of an {@link EmbeddedCluster}.
 *
 * @param key a PEM file with a private key, and its self-signed certificate for 127.0.0.1 with the
 *     subject {@code CN=owner}. The broker and Coppice's own clients both show it
 * @param registry the registry's password. It travels in clear, and therefore opens nothing else
 */
/*
 * Why TLS, and not a password? While the broker is down, another account can listen on its port. It
 * could pass a client's SCRAM login on to the returning broker, and keep that connection.
 */
record ClusterSecrets(Path key, String registry) {

  static final String PRINCIPAL = "User:CN=owner";

  private static final String FILE = "registry-password.txt";

  /**
   * Reads the secrets in a cluster's directory. The first call creates them.
   *
   * @throws EmbeddedClusterException if a file is damaged, or cannot be read or written
   */
  static ClusterSecrets in(Path directory) {
    Path file = directory.resolve(FILE);
    try {
      if (Files.notExists(file)) {
        create(file, Tokens.random() + "\n");
      }
      String password = Files.readString(file).strip();
      if (!password.matches("[0-9a-f]{32}")) {
        throw new EmbeddedClusterException(
            "%s is damaged: delete it, and the next start makes a new password.", file);
      }
      return new ClusterSecrets(key(directory, "owner"), password);
    } catch (IOException e) {
      throw new EmbeddedClusterException(
          e, "%s cannot be read or written: %s.", file, e.getMessage());
    }
  }

  /** The PEM file of a subject's key and certificate. The first call creates it. */
  static Path key(Path directory, String subject) {
    Path file = directory.resolve(subject + ".pem");
    if (Files.notExists(file)) {
      Path store = directory.resolve(subject + ".p12");
      try {
        create(file, ServerKey.in(store, subject).pem());
        WholeFile.delete(store);
      } catch (IOException e) {
        throw new EmbeddedClusterException(e, "%s cannot be written: %s.", file, e.getMessage());
      }
    }
    return file;
  }

  private static void create(Path file, String secret) throws IOException {
    try {
      WholeFile.createSecret(file, secret.getBytes(UTF_8));
    } catch (FileAlreadyExistsException _) {
      // Another process was faster, and its broker may use that secret already.
    }
  }

  /** Kafka's settings to show a PEM file's certificate, and to trust no other. */
  static Map<String, String> tls(Path key) {
    Map<String, String> settings = new HashMap<>();
    for (String store : List.of("keystore", "truststore")) {
      settings.put("ssl." + store + ".type", "PEM");
      settings.put("ssl." + store + ".location", key.toAbsolutePath().toString());
    }
    return settings;
  }

  Map<String, String> kafkaProperties() {
    Map<String, String> settings = tls(key);
    settings.put("security.protocol", "SSL");
    return settings;
  }

  /** The registry's user and password, as HTTP's basic authentication joins them. */
  String registryLogin() {
    return "reader:" + registry;
  }

  Map<String, String> registryProperties() {
    return Map.of(
        "basic.auth.credentials.source", "USER_INFO", "basic.auth.user.info", registryLogin());
  }

  @Override
  public String toString() {
    return "secrets";
  }
}
