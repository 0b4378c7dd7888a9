package io.coppice.protocol.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.testing.Definitions;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Sixty agents read the short ledger of a run that asks ten of them. */
class AgentDutyTest {

  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  private final RunDefinition run =
      RunDefinition.stated(
          Definitions.run("run").setParticipation(new Participation(60, 5, 1_000L, 10)).build(), 0);
  private final RunState state = new RunState(run);
  private final Map<String, AgentDuty> duties = new TreeMap<>();

  @BeforeEach
  void join() {
    append(new RunAccepted(run.digestBytes(), Instant.EPOCH));
    for (int agent = 10; agent < 70; agent++) {
      duties.put("a" + agent, new AgentDuty(run, "a" + agent));
      append(new AgentAccepted("a" + agent, Definitions.anyKey(), 1, 1L, Instant.EPOCH));
    }
  }

  private void append(Object event) {
    LedgerEntry entry = new LedgerEntry(run.id(), event);
    ShortLedger.copy(state, entry)
        .map(LedgerEvent::of)
        .ifPresent(shown -> duties.values().forEach(duty -> duty.take(shown)));
    state.apply(entry);
  }

  private List<String> open() {
    RoundOpened opened = state.opening(Instant.EPOCH).orElseThrow();
    append(opened);
    return opened.getParticipants();
  }

  private List<String> owing() {
    return duties.keySet().stream().filter(id -> duties.get(id).owes(0)).toList();
  }

  @Test
  void exactlyTheParticipantsOweAnUpdate() {
    String best = state.opening(Instant.EPOCH).orElseThrow().getParticipants().getFirst();
    append(new AgentExcluded(-1, best, false, "", "", Instant.EPOCH));

    List<String> asked = open();

    assertThat(owing()).isEqualTo(asked).hasSize(10).doesNotContain(best);
  }

  @Test
  void secondOpeningAsksOnlyThoseThatItAdds() {
    List<String> first = open();
    duties.values().forEach(duty -> duty.sent(0)); // most of them in vain

    List<String> all = open();

    assertThat(owing()).hasSize(10).isSubsetOf(all).doesNotContainAnyElementsOf(first);
  }

  @Test
  void agentWhoseUpdateHasNotArrivedJoinsAgain() {
    List<String> asked = open();
    asked.forEach(id -> duties.get(id).answered(0));
    asked.subList(2, 10).forEach(id -> duties.get(id).sent(0));
    RoundClosed closed = new RoundClosed();
    closed.setReason(CloseReason.DEADLINE);

    assertThat(duties.keySet())
        .filteredOn(id -> duties.get(id).mayBeMissing(closed))
        .isEqualTo(asked.subList(0, 2));
  }
}
