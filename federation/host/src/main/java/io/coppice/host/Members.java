package io.coppice.host;

import io.coppice.common.Diagnostic;
import io.coppice.planner.Facts;
import io.coppice.protocol.Role;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.relay.Coalition;
import io.coppice.relay.Partners.Partner;
import io.coppice.schemas.TrustedKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Who belongs to a coalition today, and which runs miss somebody. */
public final class Members {

  private Members() {}

  /** The partners as the planner needs them. */
  static Facts.Members members(Coalition coalition) throws IOException {
    List<Partner> all = coalition.partners().all();
    List<TrustedKey> agents = all.stream().flatMap(partner -> partner.agent().stream()).toList();
    Map<String, NoiseTerms> terms = new TreeMap<>();
    for (String name : joined(coalition)) {
      coalition.partners().terms(name).ifPresent(stated -> terms.put(name, stated));
    }
    return new Facts.Members(
        agents.stream()
            .sorted(Comparator.comparing(TrustedKey::getPartner))
            .map(agent -> new io.coppice.schemas.Partner(agent.getPartner(), agent.getPublicKey()))
            .toList(),
        agents.stream()
            .filter(agent -> Role.PARTNER.includes(agent.getPartner()))
            .sorted(Comparator.comparing(TrustedKey::getAgentId))
            .toList(),
        all.stream().filter(partner -> partner.agent().isEmpty()).map(Partner::name).toList(),
        terms);
  }

  /** The names of the partners that have redeemed their invitation, in ascending order. */
  static List<String> joined(Coalition coalition) {
    return coalition.partners().all().stream()
        .filter(partner -> partner.agent().isPresent())
        .map(Partner::name)
        .filter(Role.PARTNER::includes)
        .toList();
  }

  /** A sentence for each unfinished run that needs a partner who has left, or has a new key. */
  public static List<Diagnostic> stranded(Coalition coalition, EventLog log) {
    List<Diagnostic> sentences = new ArrayList<>();
    for (RunState state : log.states(log.runs())) {
      List<String> gone = gone(coalition, state.run());
      if (!state.isOver() && !gone.isEmpty()) {
        sentences.add(
            Diagnostic.warning(
                "stranded-run",
                "Run %s cannot continue without %s; 'coppice run finish %1$s' ends it.",
                state.run().id(),
                String.join(", ", gone)));
      }
    }
    return sentences;
  }

  /**
   * The partners of a run who have left, or have a new key. None if the run is not of this
   * coalition.
   */
  public static List<String> gone(Coalition coalition, RunDefinition run) {
    Set<ByteBuffer> keys =
        coalition.partners().all().stream()
            .flatMap(partner -> partner.agent().stream())
            .map(TrustedKey::getPublicKey)
            .collect(Collectors.toSet());
    List<String> gone =
        run.members().stream()
            .filter(partner -> !keys.contains(partner.getPublicKey()))
            .map(partner -> partner.getName())
            .sorted()
            .toList();
    return gone.size() < run.members().size() ? gone : List.of();
  }
}
