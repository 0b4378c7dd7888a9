package io.coppice.planner;

import static io.coppice.common.Preconditions.format;
import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.DEFAULT_AGENTS;
import static io.coppice.run.settings.Settings.PARTNERS;
import static io.coppice.run.settings.Settings.TRUSTED_KEYS;

import io.coppice.protocol.privacy.Voucher;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrustedKey;
import java.nio.ByteBuffer;
import java.security.KeyPair;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * Creates simulated organisations ("partners") and their training agents, for a demo of secure
 * aggregation on one machine.
 */
public final class LocalPartners {

  /** Three partners, the minimum for secure aggregation. */
  public static final List<String> NAMES = List.of("partner-a", "partner-b", "partner-c");

  /**
   * The expiry date of the agents' keys. It is fixed, so that a demo's definition is reproducible.
   */
  private static final LocalDate UNTIL = LocalDate.of(2999, 12, 31);

  private LocalPartners() {}

  /** An agent's id. The number is padded with zeros, so that ids sort numerically. */
  public static String agentId(int place, int agents) {
    int digits = String.valueOf(agents - 1).length();
    return String.format(Locale.ROOT, "agent-%0" + digits + "d", place);
  }

  /**
   * Creates {@code count} partners with one agent each, as {@code coppice join} would.
   *
   * @param keys returns the key pair for a partner's name or an agent's id
   */
  public static Facts.Members of(int count, Function<String, KeyPair> keys) {
    IntFunction<String> name =
        p -> count <= 26 ? "partner-" + (char) ('a' + p) : format("partner-%05d", p);
    return of(agentIds(count), IntStream.range(0, count).mapToObj(name).toList(), keys);
  }

  /** Assigns the agents to the partners round-robin. */
  public static Facts.Members of(
      List<String> agents, List<String> names, Function<String, KeyPair> keys) {
    Function<String, ByteBuffer> publicKey =
        name -> Signatures.encode(keys.apply(name).getPublic());
    List<TrustedKey> vouched = new ArrayList<>();
    for (String id : agents) {
      String partner = names.get(vouched.size() % names.size());
      vouched.add(
          Voucher.sign(id, publicKey.apply(id), UNTIL, partner, keys.apply(partner).getPrivate()));
    }
    return new Facts.Members(
        names.stream().map(name -> new Partner(name, publicKey.apply(name))).toList(),
        vouched,
        List.of(),
        Map.of());
  }

  /**
   * A copy of the settings that lists the partners of {@link #NAMES} and their agents' keys, as a
   * hand-written run file would.
   */
  public static Overrides join(Overrides given, Function<String, KeyPair> keys) {
    Facts.Members members = of(agentIds(given.get(AGENTS).orElse(DEFAULT_AGENTS)), NAMES, keys);
    return given.with(PARTNERS, members.partners()).with(TRUSTED_KEYS, members.agents());
  }

  private static List<String> agentIds(int count) {
    return IntStream.range(0, count).mapToObj(a -> agentId(a, count)).toList();
  }
}
