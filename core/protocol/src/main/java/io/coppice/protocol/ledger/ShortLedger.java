package io.coppice.protocol.ledger;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RoundSummary;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.apache.avro.specific.SpecificRecord;

/**
 * Derives the <em>short ledger</em> of a large open run: a copy of the ledger without its lists of
 * agents, so that what each agent reads does not grow with their number. The coordinator writes it
 * with this class, and the audit recomputes it.
 */
/*
 * Joins and rejections are left out. RoundClosed has a summary in place of its lists. Its digest is
 * that of the short form in both ledgers, so agents can still recompute the hash chain that they
 * sign.
 *
 * In place of its participants, RoundOpened has the highest rank that ClientSelection drew. An
 * agent with a lower rank may still not be a participant, for example because it joined too late,
 * and then its update is rejected. If the round reopens, it may need exactly that agent. So a
 * second opening names the agents that it adds, and these send an update even if they have sent one
 * before.
 */
public final class ShortLedger {

  private ShortLedger() {}

  /** Whether the short ledger has a copy of an entry. */
  public static boolean keeps(LedgerEntry entry) {
    LedgerEvent event = LedgerEvent.of(entry);
    return !(event instanceof LedgerEvent.Joined || event instanceof LedgerEvent.Rejected);
  }

  /**
   * The copy of an entry; empty if there is none, or if the run has no short ledger.
   *
   * @param before the state of the whole ledger before the entry
   */
  public static Optional<LedgerEntry> copy(RunState before, LedgerEntry entry) {
    if (!before.run().hasShortLedger() || !keeps(entry)) {
      return Optional.empty();
    }
    Object event =
        switch (entry.getEvent()) {
          case RoundOpened opened -> shortened(before, opened);
          case RoundClosed closed -> shortened(closed);
          default -> entry.getEvent();
        };
    return Optional.of(new LedgerEntry(entry.getRunId(), event));
  }

  private static RoundOpened shortened(RunState before, RoundOpened opened) {
    List<String> asked = opened.getParticipants();
    RoundOpened copy = shallowCopy(opened, new RoundOpened());
    if (before.phase() == Phase.ROUND_OPEN) {
      copy.setParticipants(
          asked.stream().filter(id -> !before.participants().containsKey(id)).toList());
    } else {
      copy.setParticipants(List.of());
      asked.stream()
          .mapToLong(id -> rank(before.run(), opened, id))
          .max()
          .ifPresent(copy::setHighestRank);
    }
    return copy;
  }

  private static RoundClosed shortened(RoundClosed closed) {
    RoundClosed copy = shallowCopy(closed, new RoundClosed());
    copy.setContributors(List.of());
    return copy;
  }

  /** Copies all fields by reference. Avro's builders would make deep copies of the long lists. */
  private static <T extends SpecificRecord> T shallowCopy(T from, T to) {
    from.getSchema().getFields().forEach(field -> to.put(field.pos(), from.get(field.pos())));
    return to;
  }

  /**
   * Whether an agent's rank is among those that a short {@code RoundOpened} asks. The agent is a
   * participant only if it has also joined in time.
   */
  static boolean draws(RunDefinition run, RoundOpened opened, String agentId) {
    return opened.getHighestRank() != null && rank(run, opened, agentId) <= opened.getHighestRank();
  }

  private static long rank(RunDefinition run, RoundOpened opened, String agentId) {
    return ClientSelection.rank(run.definition().getSeed(), opened.getRound(), agentId);
  }

  /** The summary of a closed round's lists. */
  public static RoundSummary summary(RoundClosed closed) {
    List<Contributor> contributors = closed.getContributors();
    return new RoundSummary(
        contributors.size(),
        ModelRules.totalWeight(closed),
        ContentDigest.ofValues("RoundLists", contributors));
  }

  /** The digest that a closed round must have, in any run. It is the same in both ledgers. */
  public static ByteBuffer digest(String runId, RoundClosed closed) {
    return ContentDigest.of(runId, closed.getSummary() == null ? closed : shortened(closed));
  }
}
