package io.coppice.run.view;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Figures;
import io.coppice.protocol.ledger.EventText;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Tracks which partners were missing from the sums, and which rounds were dropped. That happens in
 * runs whose quorum spares a partner.
 */
public final class Outages {

  private static final int MAX_NAMED = 10;

  private final TrainingPlan run;
  private final Map<Integer, String> changes = new HashMap<>();
  private final List<String> dropped = new ArrayList<>();

  /** The rounds whose sums each partner has missed. */
  private final SortedMap<String, BitSet> missed = new TreeMap<>();

  private List<String> absent = List.of();
  private int sums;

  public Outages(TrainingPlan run) {
    this.run = run;
  }

  /** Takes the next closed round. */
  public void take(RoundClosed closed) {
    int round = closed.getRound();
    if (closed.getDropped() != null) {
      dropped.add(String.valueOf(round));
      changes.put(round, EventText.of(closed));
      return;
    }
    // If each round samples its agents, partners are left out on purpose.
    if (!run.isPrivate() || run.definition().getParticipation().getParticipants() != null) {
      return;
    }
    List<String> now =
        run.partnersWithout(
            closed.getContributors().stream().map(Contributor::getAgentId).toList());
    if (!now.equals(absent)) {
      String who = now.isEmpty() ? "with all partners" : "without " + Figures.list(now, MAX_NAMED);
      changes.put(round, "From round %d, the run trains %s.".formatted(round, who));
    }
    absent = now;
    sums++;
    now.forEach(name -> missed.computeIfAbsent(name, _ -> new BitSet()).set(round));
  }

  /** A sentence if the round was dropped, or had other partners than the round before. */
  public Optional<String> changeIn(int round) {
    return Optional.ofNullable(changes.get(round));
  }

  /** All outages so far, in sentences; empty if there was none. */
  public Optional<String> summary() {
    List<String> partners =
        missed.entrySet().stream()
            .map(
                entry ->
                    "%s in %d of %d (%s)"
                        .formatted(
                            entry.getKey(),
                            entry.getValue().cardinality(),
                            sums,
                            ranges(entry.getValue())))
            .toList();
    return Stream.of(
            sentence("Partners were missing from the sums: %s.", partners),
            sentence(
                "Dropped rounds, which count towards epsilon but changed nothing: no. %s.",
                dropped))
        .flatMap(Optional::stream)
        .reduce((text, more) -> text + " " + more);
  }

  /** Returns a text such as "rounds 3 to 7, 12". */
  private static String ranges(BitSet rounds) {
    List<String> ranges = new ArrayList<>();
    for (int first = rounds.nextSetBit(0); first >= 0; ) {
      int end = rounds.nextClearBit(first);
      ranges.add(first + (end > first + 1 ? " to " + (end - 1) : ""));
      first = rounds.nextSetBit(end);
    }
    return (rounds.cardinality() == 1 ? "round " : "rounds ") + Figures.list(ranges, MAX_NAMED);
  }

  private static Optional<String> sentence(String format, List<String> items) {
    return unless(items.isEmpty(), format, Figures.list(items, MAX_NAMED));
  }
}
