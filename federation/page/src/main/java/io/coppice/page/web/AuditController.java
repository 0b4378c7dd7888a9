package io.coppice.page.web;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.audit.explain.RoundExplainer;
import io.coppice.common.user.UserError;
import io.coppice.page.live.LiveLog;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.ModelSize;
import io.coppice.run.view.PruningSavings;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import io.micronaut.context.annotation.Requires;
import io.micronaut.http.HttpResponse;
import io.micronaut.http.annotation.Controller;
import io.micronaut.http.annotation.Get;
import io.micronaut.http.annotation.Post;
import io.micronaut.scheduling.TaskExecutors;
import io.micronaut.scheduling.annotation.ExecuteOn;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;

/** Verifies and explains runs, like {@code coppice audit}. */
@Controller("/api/runs/{run}")
@Requires(beans = LiveLog.class)
@ExecuteOn(TaskExecutors.BLOCKING)
class AuditController {

  private static final ObjectMapper JSON = new ObjectMapper();

  private final LiveLog log;
  private final Proofs proofs;
  private final Map<String, String> sizes = new HashMap<>();

  AuditController(LiveLog log, Proofs proofs) {
    this.log = log;
    this.proofs = proofs;
  }

  /** Starts to verify a run. */
  @Post("/proof")
  HttpResponse<String> verify(String run) {
    Optional<TrainingPlan> found = find(run);
    found.ifPresent(proofs::start);
    return found.isEmpty() ? HttpResponse.notFound() : HttpResponse.accepted();
  }

  /** The progress of the newest verification. */
  @Get("/proof")
  String proof(String run) {
    return proofs.json(run).toString();
  }

  /** The traffic that pruning has saved in a finished run. */
  @Get("/savings")
  Optional<String> savings(String run) {
    return find(run)
        .map(
            plan ->
                PruningSavings.of(RunView.of(log.log(), plan), Optional.empty()).json().toString());
  }

  /** The size of a finished run's delivered model. */
  @Get("/size")
  Optional<String> size(String run) throws InterruptedException {
    Optional<TrainingPlan> found = find(run).filter(TrainingPlan::hasLayers);
    synchronized (sizes) { // measuring holds a model in memory
      if (found.isPresent() && !sizes.containsKey(run)) {
        measure(found.get()).ifPresent(size -> sizes.put(run, JSON.valueToTree(size).toString()));
      }
      return Optional.ofNullable(sizes.get(run));
    }
  }

  private Optional<ModelSize> measure(TrainingPlan run) throws InterruptedException {
    EventLog source = log.log();
    RunView view = RunView.of(source, run).settled(source);
    if (view.finished().isEmpty() || view.isArchived() || view.lastClosedRound() < 0) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          ModelSize.of(run, TrainedModels.of(source, run, TrainedModels.best(source, view))));
    } catch (IllegalArgumentException _) {
      return Optional.empty(); // the model cannot be exported, and the export reports why
    }
  }

  /** Asks the log itself, because a server that has just started has not read all runs yet. */
  private Optional<TrainingPlan> find(String run) {
    return TrainingPlans.find(log.log(), Optional.of(run));
  }

  /** Who contributed to a round, and how the next mask was decided. */
  @Get("/rounds/{round}")
  HttpResponse<String> explain(String run, int round) {
    Optional<TrainingPlan> found = find(run);
    if (found.isEmpty()) {
      return HttpResponse.notFound();
    }
    try (EvidenceSource evidence = new KafkaEvidence(log.log())) {
      return HttpResponse.ok(
          new RoundExplainer(evidence, found.get())
              .explain(OptionalInt.of(round))
              .json()
              .toString());
    } catch (UserError e) {
      return HttpResponse.notFound();
    }
  }
}
