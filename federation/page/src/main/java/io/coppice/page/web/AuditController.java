package io.coppice.page.web;

import io.coppice.audit.explain.RoundExplainer;
import io.coppice.common.user.UserError;
import io.coppice.learning.export.TrainedModel;
import io.coppice.page.live.LiveLog;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.TrainingPlan;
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
import java.util.Optional;
import java.util.OptionalInt;

/** Verifies and explains runs, like {@code coppice audit}. */
@Controller("/api/runs/{run}")
@Requires(beans = LiveLog.class)
@ExecuteOn(TaskExecutors.BLOCKING)
class AuditController {

  private final LiveLog log;
  private final Proofs proofs;

  AuditController(LiveLog log, Proofs proofs) {
    this.log = log;
    this.proofs = proofs;
  }

  /** Starts to verify a run. */
  @Post("/proof")
  HttpResponse<String> verify(String run) {
    Optional<TrainingPlan> found = log.find(run);
    found.ifPresent(proofs::start);
    return found.isEmpty() ? HttpResponse.notFound() : HttpResponse.accepted();
  }

  /** The progress of the newest verification. */
  @Get("/proof")
  String proof(String run) {
    return proofs.json(run).toString();
  }

  /** What pruning has saved, with the best model of a finished run. */
  @Get("/savings")
  HttpResponse<String> savings(String run) throws InterruptedException {
    EventLog source = log.log();
    Optional<TrainingPlan> found = log.find(run);
    if (found.isEmpty()) {
      return HttpResponse.notFound();
    }
    RunView view = RunView.of(source, found.get()).settled(source);
    synchronized (this) { // each request holds a model
      Optional<TrainedModel> model =
          found
              .filter(plan -> plan.hasLayers() && !view.isArchived() && view.lastClosedRound() >= 0)
              .map(plan -> TrainedModels.of(source, plan, TrainedModels.best(source, view)));
      return HttpResponse.ok(PruningSavings.of(view, model).json().toString());
    }
  }

  /** Who contributed to a round, and how the next mask was decided. */
  @Get("/rounds/{round}")
  HttpResponse<String> explain(String run, int round) {
    Optional<TrainingPlan> found = log.find(run);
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
