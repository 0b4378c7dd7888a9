package io.coppice.partner.python;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.schemas.EvaluationMode;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Sends each round's public figures to a script that has a callback for them. It reads the log in
 * threads of its own, so no round waits for it. tracking.py is the other end.
 */
public final class ScriptFigures implements AutoCloseable {
  private static final Duration INTERVAL = Duration.ofMillis(250);

  /** An evaluator may never publish a score, because a script's test need not have a loss. */
  private static final Duration FOR_FIRST_SCORE = Duration.ofSeconds(30);

  private static final Duration FOR_NEXT_SCORE = Duration.ofMinutes(10);
  private static final Duration FOR_LAST_ROUNDS = Duration.ofMinutes(1);

  private final Pipe pipe;
  private final Pipe.Message task;
  private final Map<String, Thread> followers = new ConcurrentHashMap<>();
  private volatile boolean isClosing;

  public ScriptFigures(Pipe pipe, Pipe.Message task) {
    this.pipe = pipe;
    this.task = task;
  }

  /** Starts to send a run's rounds from its first one, if the script wants them. */
  public void follow(Supplier<EventLog> log, String runId) {
    if (task.fields().path("tracks").asBoolean()) {
      followers.computeIfAbsent(
          runId, _ -> Thread.ofPlatform().daemon().name("figures").start(() -> read(log, runId)));
    }
  }

  private void read(Supplier<EventLog> opener, String runId) {
    try {
      EventLog log = opener.get();
      new Follower(log, TrainingPlans.find(log, Optional.of(runId)).orElseThrow()).follow();
    } catch (InterruptedException | RuntimeException e) {
      Diagnostic lost =
          Diagnostic.warning(
              "no-figures",
              "on_round gets no more figures of run %s. %s",
              runId,
              UserError.sentence(e));
      pipe.tell(lost.toString(), lost);
    }
  }

  /** Sends the remaining closed rounds, with the scores that they have by now. */
  @Override
  public void close() {
    isClosing = true;
    try {
      for (Thread follower : followers.values()) {
        var _ = follower.join(FOR_LAST_ROUNDS);
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private final class Follower {
    private final EventLog log;
    private final TrainingPlan run;
    private final boolean isFederated;
    private int next;

    /** When the oldest round after the last scored one was first held back. */
    private Optional<Instant> waitsSince = Optional.empty();

    Follower(EventLog log, TrainingPlan run) {
      this.log = log;
      this.run = run;
      isFederated = run.definition().getEvaluation().getMode() == EvaluationMode.FEDERATED;
    }

    void follow() throws InterruptedException {
      try (RunView view = new RunView(log, run)) {
        while (!isClosing && !view.isComplete()) {
          view.poll(INTERVAL);
          if (view.isUpToDate()) {
            while (view.round(next).filter(round -> isDue(view, round)).isPresent()) {
              send(view.round(next).orElseThrow());
            }
            Thread.sleep(INTERVAL); // otherwise each record would cost a request
          }
        }
        if (next <= run.lastRound()) {
          RunView last = view.isComplete() ? view : RunView.of(log, run);
          last.rounds().stream().filter(round -> round.round() >= next).forEach(this::send);
        }
      }
    }

    /** Whether a round has its score, or is unlikely to get one. */
    private boolean isDue(RunView view, RoundProgress round) {
      int number = round.round();
      if (round.verdict().isPresent()) {
        waitsSince = Optional.empty();
        return !isFederated || view.lastClosedRound() > number; // then all agents have reported
      }
      boolean expectsScore =
          run.isEvaluated(number)
              && !task.fields().path("tests").asBoolean() // the script has its scores first
              && (view.expectsVerdict() || view.hasEvaluator() || isFederated)
              && view.newestVerdict().map(MetricsSummary::round).orElse(-1) < number;
      if (!expectsScore) {
        return true;
      }
      waitsSince = waitsSince.or(() -> Optional.of(Instant.now()));
      Duration patience = view.expectsVerdict() ? FOR_NEXT_SCORE : FOR_FIRST_SCORE;
      return Instant.now().isAfter(waitsSince.orElseThrow().plus(patience));
    }

    private void send(RoundProgress round) {
      ObjectNode message =
          Pipe.message("round")
              .put("run", run.id())
              .put("round", round.round())
              .put("isEvaluated", run.isEvaluated(round.round()))
              .put("every", run.definition().getEvaluation().getEvery())
              .put("isLast", round.round() == run.lastRound())
              .put("density", round.mask().density())
              .put("partners", round.contributors())
              .put("seconds", round.seconds());
      round.verdict().ifPresent(test -> message.putRawValue("test", Pipe.json(test.evaluated())));
      pipe.send(message);
      next = round.round() + 1;
    }
  }
}
