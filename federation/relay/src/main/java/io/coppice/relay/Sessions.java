package io.coppice.relay;

import io.coppice.protocol.relay.Membership;
import io.coppice.relay.Partners.Partner;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Base64;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Logs partners in. A partner signs a challenge with its key, and gets a token for an hour.
 *
 * <p>A challenge is stored only once a partner has signed it, so unauthenticated clients cannot
 * fill the memory.
 */
final class Sessions {

  private static final Duration CHALLENGE = Duration.ofMinutes(2);
  private static final Duration LOGIN = Duration.ofHours(1);

  private record Session(String partner, ByteBuffer key, long until) {}

  private final Partners partners;
  private final String address;
  private final InstantSource clock;

  private final String secret = UUID.randomUUID().toString();

  /** The logins, by token. */
  private final Map<String, Session> sessions = new ConcurrentHashMap<>();

  /** The challenges already used for a login, with their expiry times, so that none is replayed. */
  private final Map<String, Long> used = new ConcurrentHashMap<>();

  Sessions(Partners partners, String address, InstantSource clock) {
    this.partners = partners;
    this.address = address;
    this.clock = clock;
  }

  /** Returns a new challenge: its expiry time, a nonce, and a keyed hash that proves its origin. */
  String challenge() {
    String content = clock.millis() + CHALLENGE.toMillis() + "." + UUID.randomUUID();
    return content + "." + seal(content);
  }

  private String seal(String content) {
    return Digests.hex(ContentDigest.ofValues("RelayChallenge", secret, content));
  }

  /**
   * Logs a partner in.
   *
   * @param proof partner, challenge, and signature in base64, a line each
   * @return a token
   */
  String login(String proof) {
    String[] lines = proof.split("\n");
    if (lines.length != 3) {
      throw Refusal.of(400, "A login needs a partner, a challenge and a signature.");
    }
    String challenge = lines[1];
    TrustedKey agent =
        partners
            .findUser(lines[0])
            .flatMap(Partner::agent)
            .orElseThrow(() -> Refusal.of(403, "Partner %s has not joined.", lines[0]));
    if (!isSigned(agent.getPublicKey(), lines[0], challenge, lines[2])) {
      throw Refusal.of(
          403,
          "The login of partner %s is not signed with the key that it joined with; if the key is"
              + " lost, ask the operator for a new invitation.",
          lines[0]);
    }
    long now = clock.millis();
    Optional<Long> expires = expires(challenge).filter(time -> time > now);
    if (expires.isEmpty() || used.putIfAbsent(challenge, expires.get()) != null) {
      throw Refusal.login("This login is too old, or was used before.");
    }
    used.values().removeIf(time -> time <= now);
    sessions.values().removeIf(session -> session.until() <= now);
    // Logins within an hour share a token, so that a partner cannot fill the memory with them.
    String token =
        seal(
            String.join(
                " ", "token", lines[0], TrustedKeysFile.line(agent), "" + now / LOGIN.toMillis()));
    sessions.put(token, new Session(lines[0], agent.getPublicKey(), now + LOGIN.toMillis()));
    return token;
  }

  private boolean isSigned(ByteBuffer key, String partner, String challenge, String signature) {
    return Signatures.isSigned(
        Membership.login(address, partner, challenge), signature(signature), key);
  }

  /** The bytes of a signature in base64. */
  static ByteBuffer signature(String text) {
    try {
      return ByteBuffer.wrap(Base64.getDecoder().decode(text));
    } catch (IllegalArgumentException e) {
      throw Refusal.of(400, "A signature must be in base64.");
    }
  }

  /** When a challenge of this relay expires; empty for any other. */
  private Optional<Long> expires(String challenge) {
    int dot = challenge.lastIndexOf('.');
    return dot > 0 && seal(challenge.substring(0, dot)).equals(challenge.substring(dot + 1))
        ? Optional.of(Long.parseLong(challenge.substring(0, challenge.indexOf('.'))))
        : Optional.empty();
  }

  /**
   * The partner to which a token was issued, even if the token has expired. It reads no file, so it
   * may name a partner that was withdrawn.
   */
  Optional<String> name(String token) {
    return Optional.ofNullable(sessions.get(token)).map(Session::partner);
  }

  /**
   * The partner that has this token.
   *
   * @throws Refusal if the token is unknown or has expired, or the partner has since been withdrawn
   *     or invited again
   */
  Partner partner(String token) {
    Session session = sessions.get(token);
    if (session == null || session.until() <= clock.millis()) {
      throw Refusal.login("Log in first.");
    }
    return partners
        .findUser(session.partner())
        .filter(p -> p.agent().map(TrustedKey::getPublicKey).equals(Optional.of(session.key())))
        .orElseThrow(() -> Refusal.login("Log in first."));
  }
}
