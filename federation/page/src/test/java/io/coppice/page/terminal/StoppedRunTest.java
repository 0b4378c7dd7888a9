package io.coppice.page.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.embedded.EmbeddedCluster;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EventLog;
import io.coppice.run.log.TransactionalWriter;
import io.coppice.run.view.EventText;
import io.coppice.run.view.RunView;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrustedRecords;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.jline.utils.AttributedString;
import org.junit.jupiter.api.Test;

/** A stopped run does not look stuck. */
class StoppedRunTest {

  private final StringWriter printed = new StringWriter();

  @Test
  void displaysShowWhoStoppedTheRunAndWhy() throws Exception {
    TrustedRecords.register();
    try (EmbeddedCluster embedded =
        EmbeddedCluster.startTemporary(new Sizing(1, 1, Optional.empty()))) {
      EventLog log = EventLog.of(embedded.config());
      RunDefinition run = log.define(Definitions.run("watched").build());
      try (RunView view = new RunView(log, run);
          TransactionalWriter writer = new TransactionalWriter(log.cluster(), "ledger", run.id());
          RunDisplay plain = new PlainDisplay(new PrintWriter(printed), Duration.ofDays(1))) {
        plain.show(view);
        assertThat(view.isStopped()).isFalse();

        append(
            writer,
            log.serdes(),
            run,
            new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
        RunStopped stop =
            new RunStopped(-1, "the lab\u001b[2J\nmoves", "ann@desk", Instant.EPOCH, false);
        append(writer, log.serdes(), run, stop);
        awaitStopped(view, true);
        assertThat(view.stopped()).contains(stop);
        plain.show(view);
        plain.show(view);
        assertThat(printed.toString().lines())
            .containsExactly("stopped by ann@desk: the lab\\u001b[2J\\u000amoves");
        assertThat(LiveDisplay.lines(view, 80, 0))
            .extracting(AttributedString::toString)
            .contains("0:00        The run is stopped by ann@desk: the lab\\u001b[2J\\u000amoves");

        append(writer, log.serdes(), run, new RunResumed(-1, "", "", Instant.EPOCH));
        awaitStopped(view, false);
        plain.show(view);
        assertThat(printed.toString().lines()).last().isEqualTo("resumed");
        new PlainDisplay(new PrintWriter(printed), Duration.ZERO).show(view);
        assertThat(printed.toString().lines())
            .last()
            .isEqualTo("The run waits for agents: 0 of 2 have joined");
        assertThat(LiveDisplay.lines(view, 80, 0))
            .extracting(AttributedString::toString)
            .noneMatch(line -> line.contains("stopped"));
      }
    }
  }

  @Test
  void stopWithoutIssuerAndReasonIsOneWord() {
    assertThat(EventText.of(new RunStopped(3, "", "", Instant.EPOCH, false))).isEqualTo("stopped");
  }

  private static void append(
      TransactionalWriter writer, LogSerdes serdes, RunDefinition run, Object event) {
    writer.begin();
    writer.sendByRun(Topic.ROUNDS, serdes.rounds, run.id(), new LedgerEntry(run.id(), event));
    writer.commit();
  }

  private static void awaitStopped(RunView view, boolean stopped) {
    Await.until(
        "the run is " + (stopped ? "stopped" : "resumed"),
        () -> {
          view.poll(Duration.ofMillis(100));
          return view.isStopped() == stopped;
        },
        () -> view.standing().toString());
  }

  @Test
  void aLineThatIsTooLongEndsWithAnEllipsis() throws Exception {
    RunView view =
        new RunView(
            new LogSerdes(new InMemoryRegistry()),
            RunDefinition.of(Definitions.run("watched").build(), 0),
            null,
            List::of);
    assertThat(LiveDisplay.lines(view, 24, 65))
        .extracting(AttributedString::toString)
        .first()
        .isEqualTo("1:05        The run is …");
  }
}
