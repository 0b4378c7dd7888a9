package io.coppice.planner;

import io.coppice.run.privacy.Voucher;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.security.KeyPair;
import java.time.LocalDate;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.stream.IntStream;

/** The partners of a private run that is only a trial. The agents belong to them in turn. */
public final class LocalPartners {

  /** As few as a private run may have. */
  public static final List<String> NAMES = List.of("partner-a", "partner-b", "partner-c");

  /** Always the same, so that the definition of a trial is. */
  private static final LocalDate UNTIL = LocalDate.of(2999, 12, 31);

  private LocalPartners() {}

  /** Id of an agent. Ids sort like places. */
  public static String agentId(int place, int agents) {
    int digits = String.valueOf(agents - 1).length();
    return String.format(Locale.ROOT, "agent-%0" + digits + "d", place);
  }

  /**
   * Adds partners and their agents to a private run: as many as {@code privacy.quorum} asks for.
   *
   * @param keys gives the key of a partner or agent
   */
  public static RunDraft join(RunDraft draft, Function<String, KeyPair> keys) {
    // The rounds of solve follow from its policy.
    RunDraft open = draft.solves() ? draft.open() : draft.open().withPolicy("none");
    int count = open.complete().getParticipation().getExpectedAgents();
    List<String> agents = IntStream.range(0, count).mapToObj(a -> agentId(a, count)).toList();
    int partners =
        draft
            .text("privacy.quorum")
            .filter(text -> text.matches("[3-9]|10"))
            .map(Integer::parseInt)
            .orElse(NAMES.size());
    List<String> names =
        IntStream.range(0, Math.max(NAMES.size(), Math.min(partners, count)))
            .mapToObj(p -> "partner-" + (char) ('a' + p))
            .toList();
    return draft
        .orElse("agents.trusted-keys", String.join("\n", trusted(agents, names, keys)))
        .orElse("privacy.partners", String.join("\n", partners(names, keys)));
  }

  /** The lines of {@code privacy.partners}. */
  public static List<String> partners(List<String> names, Function<String, KeyPair> keys) {
    return names.stream()
        .map(name -> TrustedKeysFile.line(name, keys.apply(name).getPublic()))
        .toList();
  }

  /** The lines of {@code agents.trusted-keys}. */
  public static List<String> trusted(
      List<String> agents, List<String> names, Function<String, KeyPair> keys) {
    return IntStream.range(0, agents.size())
        .mapToObj(
            a -> {
              String id = agents.get(a);
              String partner = names.get(a % names.size());
              return TrustedKeysFile.line(
                  Voucher.sign(
                      id,
                      Signatures.encode(keys.apply(id).getPublic()),
                      UNTIL,
                      partner,
                      keys.apply(partner).getPrivate()));
            })
        .toList();
  }
}
