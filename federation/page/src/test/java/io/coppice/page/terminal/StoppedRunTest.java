package io.coppice.page.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.ledger.EventText;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.EvaluatorPresence;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrustedRecords;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jline.utils.AttributedString;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A stopped or finished run does not look stuck. */
class StoppedRunTest {

  private final StringWriter printed = new StringWriter();

  @Test
  @Tag("slow")
  void displaysShowWhoStoppedTheRunAndWhy() throws Exception {
    TrustedRecords.register();
    try (EmbeddedCluster embedded =
        EmbeddedCluster.startTemporary(new Sizing(1, 1, Optional.empty()))) {
      EventLog log = EventLog.of(embedded.config());
      TrainingPlan run = TrainingPlans.define(log, Definitions.run("watched").build());
      try (RunView view = new RunView(log, run);
          TransactionalWriter writer = log.writer("ledger", run.id());
          RunDisplay plain = new PlainDisplay(new PrintWriter(printed), Duration.ofDays(1))) {
        plain.show(view);
        assertThat(view.isStopped()).isFalse();

        append(
            writer,
            log.serdes(),
            run,
            new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
        RunStopped stop =
            new RunStopped(
                -1,
                "the lab\u001b[2J\nmoves",
                "ann@desk",
                Instant.EPOCH,
                false,
                StopCause.OPERATOR);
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
  @Tag("variants")
  void onlyTheOwnerOfTheEvaluatorWaitsLongForIt() throws Exception {
    TrustedRecords.register();
    try (EmbeddedCluster embedded =
        EmbeddedCluster.startTemporary(new Sizing(1, 1, Optional.empty()))) {
      EventLog log = EventLog.of(embedded.config());
      TrainingPlan run = TrainingPlans.define(log, Definitions.run("late").setRounds(1).build());
      finishLongAgo(log, run);
      try (RunView view = new RunView(log, run)) {
        AtomicInteger looks = new AtomicInteger();
        RunDisplay.watch(view, false, () -> false, new PrintWriter(printed));
        RunDisplay.watch(view, true, () -> looks.incrementAndGet() == 3, new PrintWriter(printed));

        assertThat(looks).hasValue(3);
      }
    }
  }

  @Test
  @Tag("slow")
  void onlySilenceOfTheEvaluatorEndsTheWaitForAScore() throws Exception {
    TrustedRecords.register();
    try (EmbeddedCluster embedded =
        EmbeddedCluster.startTemporary(new Sizing(1, 1, Optional.empty()))) {
      EventLog log = EventLog.of(embedded.config());
      TrainingPlan run = TrainingPlans.define(log, Definitions.run("late").setRounds(1).build());
      finishLongAgo(log, run);
      AtomicReference<Instant> now = new AtomicReference<>(Instant.now());
      ScoreWait wait = new ScoreWait(now::get);
      assertThat(wait.isOver(RunView.of(log, run))).as("nobody evaluates").isTrue();

      for (int signs = 0; signs < 8; signs++) {
        log.tell(run.id(), new AgentPresent(EvaluatorPresence.NAME, "1.0"));
        RunView view = RunView.of(log, run);
        assertThat(wait.isOver(view)).isFalse();
        now.set(now.get().plusSeconds(110));
        assertThat(wait.isOver(view)).isFalse();
      }

      now.set(now.get().plusSeconds(11));
      assertThat(wait.isOver(RunView.of(log, run))).as("the evaluator is gone").isTrue();
    }
  }

  private static void finishLongAgo(EventLog log, TrainingPlan run) {
    RunState state = new RunState(run);
    ByteBuffer none = ByteBuffer.allocate(0);
    Mask full = Mask.full(run.layout());
    MaskPublished mask = new MaskPublished();
    mask.setLayers(LogTensors.toLog(full));
    mask.setActiveParameters(full.activeParameters());
    try (TransactionalWriter writer = log.writer("ledger", run.id())) {
      Consumer<Object> ledger =
          event -> {
            state.apply(new LedgerEntry(run.id(), event));
            append(writer, log.serdes(), run, event);
          };
      ledger.accept(new RunAccepted(ContentDigest.of(run.definition()), Instant.EPOCH));
      List<Contributor> all = new ArrayList<>();
      for (String agent : List.of("a", "b")) {
        ledger.accept(new AgentAccepted(agent, Definitions.anyKey(), 100, 100L, Instant.EPOCH));
        all.add(new Contributor(agent, 100L, ByteBuffer.allocate(ContentDigest.BYTES)));
      }
      ledger.accept(state.opening(Instant.EPOCH).orElseThrow());
      ledger.accept(
          state.closing(
              CloseReason.ALL_REPORTED,
              all,
              run.shape(0, mask),
              Instant.EPOCH,
              none,
              none,
              none,
              0));
      ledger.accept(state.finishing(Instant.EPOCH, none));
    }
  }

  @Test
  void stopWithoutIssuerAndReasonIsOneWord() {
    assertThat(EventText.of(new RunStopped(3, "", "", Instant.EPOCH, false, StopCause.OPERATOR)))
        .isEqualTo("stopped");
  }

  private static void append(
      TransactionalWriter writer, LogSerdes serdes, TrainingPlan run, Object event) {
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
            TrainingPlan.of(Definitions.run("watched").build(), 0),
            null,
            List::of);
    assertThat(LiveDisplay.lines(view, 24, 65))
        .extracting(AttributedString::toString)
        .first()
        .isEqualTo("1:05        The run is …");
  }
}
