package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.io.IOException;
import java.io.Reader;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.LocalDate;
import java.time.format.DateTimeParseException;
import java.util.Base64;
import java.util.Optional;
import java.util.Properties;

/**
 * What an operator gives a partner: where the relay is, and a single-use key. The partner signs its
 * own new public key with the invitation's key, so the relay need not store a secret.
 *
 * @param expires the last day on which the relay accepts the invitation, in UTC
 * @param certificate as in {@link Membership}
 */
public record Invitation(
    String address,
    String partner,
    PrivateKey secret,
    LocalDate expires,
    Optional<String> certificate) {

  private static final String TEXT =
      """
      # Invitation of %s to train together. It is valid once, until %s.
      # Keep it to yourself, and use it with:  coppice join %1$s.invitation --data YOUR-DATA
      address=%3$s
      partner=%1$s
      expires=%2$s
      secret=%4$s
      """;

  /**
   * @throws UserError if the file is missing, or is no invitation
   */
  public static Invitation read(Path file) {
    Properties properties = new Properties();
    try (Reader reader = Files.newBufferedReader(file)) {
      properties.load(reader);
      byte[] secret = Base64.getDecoder().decode(properties.getProperty("secret", ""));
      // Validate the fields, because they become a directory name and lines of a file.
      String partner = required(properties, "partner");
      LogKeys.checkName("Partner", partner);
      Optional<String> certificate = Optional.ofNullable(properties.getProperty("certificate"));
      certificate.ifPresent(Base64.getDecoder()::decode);
      return new Invitation(
          URI.create(required(properties, "address")).toString(),
          partner,
          KeyFactory.getInstance("Ed25519").generatePrivate(new PKCS8EncodedKeySpec(secret)),
          LocalDate.parse(required(properties, "expires")),
          certificate);
    } catch (IOException e) {
      throw UserError.badInput(e, "There is no readable file " + file + ".");
    } catch (GeneralSecurityException | IllegalArgumentException | DateTimeParseException e) {
      throw UserError.badInput(
          e, file + " is not an invitation, or it is damaged; ask the operator for another one.");
    }
  }

  private static String required(Properties properties, String name) {
    return Optional.ofNullable(properties.getProperty(name))
        .orElseThrow(() -> new IllegalArgumentException(name));
  }

  /** Writes a file that only its owner can read. */
  public void write(Path file) throws IOException {
    WholeFile.writeSecret(file, text().getBytes(UTF_8));
  }

  /** The text of the invitation's file, including the secret key. */
  public String text() {
    String key = Base64.getEncoder().encodeToString(secret.getEncoded());
    return TEXT.formatted(partner, expires, address, key)
        + certificate.map(value -> "certificate=" + value + "\n").orElse("");
  }

  /**
   * Registers the partner's key with the relay, which uses up the invitation.
   *
   * @param agent the partner's agent, which has the same key
   * @throws RelayException if the relay refuses
   * @throws UserError if the relay does not answer yet
   */
  public void redeem(Membership member, TrustedKey agent) {
    String line = TrustedKeysFile.line(agent);
    String signature =
        Base64.getEncoder()
            .encodeToString(Signatures.sign(redeemed(address, line), secret).array());
    RelayClient client = new RelayClient(member);
    try {
      client.tryAsStranger(
          new RelayClient.Request(
              "POST", "/v1/partners", (line + "\n" + signature).getBytes(UTF_8)));
    } catch (RelayException e) {
      throw e.status() == RelayException.NO_ANSWER ? UserError.notYet(e, e.getMessage()) : e;
    } finally {
      client.disconnect();
    }
  }

  /**
   * The digest that the invitation's key signs in {@link #redeem}.
   *
   * @param agent the agent's line, as in files of trusted keys
   */
  public static ByteBuffer redeemed(String address, String agent) {
    return ContentDigest.ofValues("RelayInvitation", address, agent);
  }
}
