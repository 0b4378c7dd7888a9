package io.coppice.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Caches;
import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.KeyFileException;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The register of invited partners: a directory with one file per partner, which holds public keys
 * only. Relays that share the directory know the same partners.
 *
 * @param directory created with the first invitation
 * @param address the relay's address, as partners know it
 * @param evaluatorKey the key file of {@link #EVALUATOR}
 */
public record Partners(Path directory, String address, Path evaluatorKey) {

  /** The suffix that turns a partner's name into its agent's. No partner's name may end with it. */
  private static final String AGENT = Voucher.agentOf("");

  /**
   * The name under which the operator's Python process logs in to evaluate models. No partner can
   * have it.
   */
  static final String EVALUATOR = "the evaluator";

  /**
   * The suffix of the files that list the runs of which a partner has seen more than the log has.
   */
  private static final String LOST = ".lost";

  /** The suffix of the files that hold a partner's {@link NoiseTerms}. */
  private static final String NOISE = ".noise";

  private static final String AFTER_RESTORE =
      " If the operator has restored a backup, it must invite you again; keep your directory.";

  /** How long an invitation is valid. */
  private static final int VALID_DAYS = 14;

  /**
   * Caches parsed files by name and content. Each request still reads its partner's file, so that a
   * withdrawal takes effect at once.
   */
  private static final Map<List<String>, Partner> PARSED = Caches.lru(4096);

  /**
   * An invited partner.
   *
   * @param invitation the public key of the invitation
   * @param expires the last day on which the invitation is valid, in UTC
   * @param agent the partner's agent, which has the partner's key; empty until the partner joins
   */
  public record Partner(
      String name, ByteBuffer invitation, LocalDate expires, Optional<TrustedKey> agent) {}

  /** All partners, sorted by name. */
  public List<Partner> all() {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(directory)) {
      return files
          .map(file -> file.getFileName().toString())
          .filter(LogKeys::isName)
          .sorted()
          .flatMap(name -> find(name).stream())
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Stores a partner's report of the runs of which it has seen more than the log now has, as after
   * a restore from a backup. The report has one run id per line.
   */
  synchronized void noteLost(String name, String lines) throws IOException {
    List<String> runs = lines.lines().filter(LogKeys::isName).toList();
    if (!runs.equals(lost(name))) {
      WholeFile.write(directory.resolve(name + LOST), file -> Files.write(file, runs));
    }
  }

  /**
   * For each partner that has reported some, the runs whose records the log has lost. The partner
   * refuses new runs with these ids.
   */
  public Map<String, List<String>> lost() throws IOException {
    Map<String, List<String>> lost = new TreeMap<>();
    for (Partner partner : all()) {
      lost.put(partner.name(), lost(partner.name()));
    }
    lost.values().removeIf(List::isEmpty);
    return lost;
  }

  private List<String> lost(String name) throws IOException {
    Path file = directory.resolve(name + LOST);
    return Files.exists(file) ? Files.readAllLines(file) : List.of();
  }

  synchronized void noteTerms(String name, String text) throws IOException {
    NoiseTerms terms =
        NoiseTerms.parse(text).orElseThrow(() -> Refusal.of(422, "These are no terms for noise."));
    if (!terms(name).equals(Optional.of(terms))) {
      WholeFile.write(
          directory.resolve(name + NOISE), file -> Files.writeString(file, terms.text()));
    }
  }

  /**
   * The terms for differential privacy that a partner reported last; empty if it has reported none.
   */
  public Optional<NoiseTerms> terms(String name) throws IOException {
    Path file = directory.resolve(name + NOISE);
    return Files.exists(file) ? NoiseTerms.parse(Files.readString(file)) : Optional.empty();
  }

  /** Finds a user who may log in: a partner, or the operator's evaluator. */
  Optional<Partner> findUser(String name) {
    if (!name.equals(EVALUATOR)) {
      return find(name);
    }
    ByteBuffer key = Signatures.encode(KeyFile.readPublic(evaluatorKey));
    TrustedKey self = new TrustedKey(name, key, name, ByteBuffer.allocate(0), 0);
    return Optional.of(new Partner(name, key, LocalDate.MAX, Optional.of(self)));
  }

  public Optional<Partner> find(String name) {
    if (!LogKeys.isName(name) || !Files.exists(directory.resolve(name))) {
      return Optional.empty();
    }
    try {
      return Optional.of(parse(name, Files.readString(directory.resolve(name))));
    } catch (NoSuchFileException e) {
      return Optional.empty(); // just withdrawn
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Partner parse(String name, String text) {
    Partner partner = PARSED.get(List.of(name, text));
    if (partner == null) {
      String[] invited = text.lines().findFirst().orElseThrow().split(" ");
      partner =
          new Partner(
              name,
              PublicKeys.fromBase64(invited[0]),
              LocalDate.parse(invited[1]),
              text.lines().skip(1).map(line -> TrustedKeysFile.parse("", line)).findFirst());
      PARSED.put(List.of(name, text), partner);
    }
    return partner;
  }

  /**
   * Invites a partner. A partner that has lost its key can be invited again; then its old key no
   * longer counts.
   *
   * @param certificate the relay's TLS certificate in base64; empty if a public authority vouches
   *     for it
   * @throws UserError if the name is not allowed
   */
  public Invitation invite(String name, Optional<String> certificate) throws IOException {
    LogKeys.checkGivenName("A partner's name", name);
    if (name.endsWith(AGENT)) {
      throw UserError.badInput(
          "A partner's name must not end with '" + AGENT + "', as its agent's does.");
    }
    KeyPair key = Signatures.newKeyPair();
    LocalDate expires = LocalDate.now(ZoneOffset.UTC).plusDays(VALID_DAYS);
    Files.createDirectories(directory);
    write(new Partner(name, Signatures.encode(key.getPublic()), expires, Optional.empty()));
    return new Invitation(address, name, key.getPrivate(), expires, certificate);
  }

  /**
   * Forgets a partner.
   *
   * @throws UserError if nobody has invited it
   */
  public void withdraw(String name) throws IOException {
    if (find(name).isEmpty()) {
      throw UserError.badInput("Nobody has invited " + name + ".");
    }
    WholeFile.delete(directory.resolve(name));
  }

  /**
   * Redeems an invitation, and registers the partner's key. A repeat with the same key is allowed,
   * because the first response may have been lost, or the partner may have a newer {@link Voucher}
   * for its agent.
   *
   * @param line the partner's agent, as a line of a trusted-keys file
   * @param signature the invitation key's signature over that line and the relay's address, in
   *     base64
   */
  synchronized void redeem(String line, String signature) throws IOException {
    TrustedKey agent = agent(line);
    String unknown = "Partner %s is not invited, or no longer: ask the operator." + AFTER_RESTORE;
    Partner partner =
        find(agent.getPartner()).orElseThrow(() -> Refusal.of(403, unknown, agent.getPartner()));
    if (!Signatures.isSigned(
        Invitation.redeemed(address, line), Sessions.signature(signature), partner.invitation())) {
      throw Refusal.of(
          403,
          "This is not the newest invitation of partner %s: ask the operator for it."
              + AFTER_RESTORE,
          partner.name());
    }
    if (partner.agent().isPresent()) {
      if (!partner.agent().get().getPublicKey().equals(agent.getPublicKey())) {
        throw Refusal.of(
            403,
            "The invitation of partner %s was used before, with another key: tell the operator.",
            partner.name());
      }
    } else if (LocalDate.now(ZoneOffset.UTC).isAfter(partner.expires())) {
      throw Refusal.of(
          403,
          "The invitation of partner %s was valid until %s: ask the operator for a new one.",
          partner.name(),
          partner.expires());
    }
    write(new Partner(partner.name(), partner.invitation(), partner.expires(), Optional.of(agent)));
  }

  /**
   * Parses and verifies an agent's line. The agent's name must derive from its partner's, so that
   * it cannot take the name of another partner or agent.
   */
  private static TrustedKey agent(String line) {
    try {
      TrustedKey agent = TrustedKeysFile.parse("", line);
      if (agent.getAgentId().equals(Voucher.agentOf(agent.getPartner()))
          && Voucher.isGenuine(agent, agent.getPublicKey())) {
        return agent;
      }
    } catch (KeyFileException e) {
      // Same answer as for another name, below.
    }
    throw Refusal.of(422, "This is not the line of a partner's agent.");
  }

  private void write(Partner partner) throws IOException {
    String key = Base64.getEncoder().encodeToString(partner.invitation().array());
    String line = partner.agent().map(agent -> TrustedKeysFile.line(agent) + "\n").orElse("");
    String text = key + " " + partner.expires() + "\n" + line;
    WholeFile.writeSecret(directory.resolve(partner.name()), text.getBytes(UTF_8));
  }
}
