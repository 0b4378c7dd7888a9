package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.Dataset;
import io.coppice.data.source.Split;
import io.coppice.page.terminal.RunDisplay;
import io.coppice.pruning.service.PruningService;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunView;
import io.coppice.schemas.Participation;
import io.coppice.testing.Definitions;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@Tag("variants")
@ExtendWith(SharedCluster.class)
class LateScoreTest {

  @Test
  void aWatchWaitsForAnEvaluatorThatStillReadsItsData(LocalCluster cluster) throws Exception {
    CompletableFuture<Dataset> data = new CompletableFuture<>();
    PruningService.TestData late =
        run -> run.id().equals("late-score") ? Optional.of(data::join) : Optional.empty();
    cluster.stopPruning();
    try (var pruning =
        new PruningService(cluster.kafka(), Optional.empty(), late, new SimpleMeterRegistry())) {
      pruning.start();
      TrainingPlan run =
          cluster.define(
              TestRuns.tiny("late-score", 1, new Participation(1, 1, Definitions.NO_DEADLINE, null))
                  .build());
      cluster.startAgent(run, "agent-0");

      try (RunView view = new RunView(cluster.kafka(), run)) {
        RunDisplay.watch(
            view,
            /* hasEvaluator= */ false,
            () -> {
              view.finished()
                  .filter(end -> view.scoringAt().isAfter(end.getFinishedAt().plusSeconds(11)))
                  .ifPresent(_ -> data.complete(SharedCluster.first(100, Split.TEST)));
              return false;
            },
            new PrintWriter(Writer.nullWriter()));

        assertThat(view.isComplete()).isTrue();
      } finally {
        data.cancel(true);
      }
    }
  }
}
