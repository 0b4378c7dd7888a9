package io.coppice.page.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunStatus;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import io.coppice.testing.Submissions;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.TreeMap;
import org.apache.avro.specific.SpecificRecord;
import org.jline.utils.AttributedString;
import org.junit.jupiter.api.Test;

/** A run that waits says for whom in one line, and again only when that changes. */
class WaitingRunTest {

  private static final String HINT =
      "'coppice run status run' shows the details, and what you can do.";

  private final Instant longAgo = Instant.ofEpochSecond(Instant.now().getEpochSecond() - 600);
  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
  private final StringWriter printed = new StringWriter();
  private final PlainDisplay plain = new PlainDisplay(new PrintWriter(printed), Duration.ZERO);
  private RunState state;
  private RunView view;

  @Test
  void aRoundNamesItsStragglersOncePerChange() {
    openRoundOfTwo();
    showTwice();
    take(Topic.SUBMISSIONS, serdes.submissions, Submissions.of("run", 0, "a"));
    showTwice();

    assertThat(printed.toString().lines())
        .containsExactly("The run waits for a, b", HINT, "The run waits for b");
    assertThat(LiveDisplay.lines(view, 80, 0))
        .extracting(AttributedString::toString)
        .containsExactly(
            "0:00        The run trains round 0",
            "slow round  The run waits for b",
            "            " + HINT);
  }

  @Test
  void theSameWaitIsSaidAgainAfterOtherNews() {
    openRoundOfTwo();
    showTwice();
    ledger(new RunStopped(0, "why", "who", longAgo, false, StopCause.OPERATOR));
    showTwice();
    ledger(new RunResumed(0, "why", "who", longAgo));
    state.opening(longAgo).ifPresent(this::ledger);
    showTwice();

    assertThat(printed.toString().lines())
        .startsWith("The run waits for a, b")
        .endsWith("resumed", "The run waits for a, b");
  }

  @Test
  void aBriefWaitGetsNoLine() {
    openRoundOfTwo();
    new PlainDisplay(new PrintWriter(printed), Duration.ofDays(1)).show(view);

    assertThat(printed.toString()).isEmpty();
  }

  @Test
  void theAdviceAboutMissingPartnersStaysInTheStatus() {
    TreeMap<String, ByteBuffer> agents = new TreeMap<>();
    List.of("e", "n", "w").forEach(id -> agents.put(id, Definitions.anyKey()));
    TrainingRun.Builder definition =
        new Partners("east", "north", "west").makePrivate(Definitions.run("run"), agents);
    definition.getParticipation().setExpectedAgents(3);
    accept(definition);
    showTwice();

    assertThat(printed.toString().lines())
        .containsExactly(
            "The run waits for agents: 0 of 3 have joined; east, north, west have not joined",
            HINT);
    assertThat(RunStatus.of(view).next()).contains("ask them to check");
  }

  private void showTwice() {
    plain.show(view);
    plain.show(view);
  }

  private void openRoundOfTwo() {
    accept(Definitions.run("run"));
    for (String agent : List.of("a", "b")) {
      ledger(new AgentAccepted(agent, Definitions.anyKey(), 1, 1L, longAgo));
    }
    ledger(state.opening(longAgo).orElseThrow());
  }

  private void accept(TrainingRun.Builder definition) {
    TrainingPlan run = TrainingPlan.of(definition.setCreatedAt(longAgo).build(), 42);
    state = new RunState(run);
    view = new RunView(serdes, run, null, List::of).withSubmissions();
    ledger(new RunAccepted(run.digestBytes(), longAgo));
  }

  private void ledger(Object event) {
    LedgerEntry entry = new LedgerEntry("run", event);
    state.apply(entry);
    take(Topic.ROUNDS, serdes.rounds, entry);
  }

  private <T extends SpecificRecord> void take(Topic topic, RecordSerde<T> serde, T record) {
    view.take(new Entry(topic, 0, 0, 0, "run", serde.serialize(topic.suffix(), record)));
  }
}
