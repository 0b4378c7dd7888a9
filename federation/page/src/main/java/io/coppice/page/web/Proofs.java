package io.coppice.page.web;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.VerdictText;
import io.coppice.audit.Verification;
import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.page.live.LiveLog;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.TrainingPlan;
import io.micronaut.context.annotation.Requires;
import jakarta.annotation.PreDestroy;
import jakarta.inject.Singleton;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Runs the verifications that browsers ask for, one after another. All browsers see the newest one
 * of each run.
 */
@Singleton
@Requires(beans = LiveLog.class)
class Proofs {

  private static final ObjectMapper JSON = new ObjectMapper();

  private final LiveLog log;
  private final ExecutorService worker =
      Executors.newSingleThreadExecutor(Thread.ofPlatform().name("proof").daemon().factory());
  private final Map<String, Proof> proofs = new ConcurrentHashMap<>();

  Proofs(LiveLog log) {
    this.log = log;
  }

  /** Verifies a run, unless a verification is in progress. */
  void start(TrainingPlan run) {
    proofs.compute(
        run.id(),
        (_, before) -> {
          if (before != null && before.result == null) {
            return before;
          }
          Proof proof = new Proof(run);
          worker.execute(proof);
          return proof;
        });
  }

  /** The progress of a run's newest verification, as JSON. */
  ObjectNode json(String run) {
    Proof proof = proofs.get(run);
    ObjectNode json = JSON.createObjectNode().put("asked", proof != null);
    if (proof != null) {
      json.put("rounds", proof.rounds.get()).set("result", proof.result);
    }
    return json;
  }

  @PreDestroy
  void close() {
    worker.shutdownNow();
  }

  /** One verification. */
  private final class Proof implements Runnable {
    private final TrainingPlan run;
    private final AtomicInteger rounds = new AtomicInteger();

    /** Null until the verification ends. */
    private volatile ObjectNode result;

    Proof(TrainingPlan run) {
      this.run = run;
    }

    @Override
    public void run() {
      try (EvidenceSource evidence = new KafkaEvidence(log.log())) {
        Verification found =
            new RunVerifier(evidence, run, RunVerifier.Options.all(), _ -> rounds.incrementAndGet())
                .verify();
        VerdictText verdict = VerdictText.of(found, run, evidence, /* coversIdentities= */ true);
        ObjectNode json = found.json().put("verdict", verdict.headline());
        found.violation().ifPresent(fault -> json.put("reason", fault.summary()));
        verdict.findings().forEach(json.putArray("findings")::add);
        verdict.limits().stream().map(Diagnostic::toString).forEach(json.putArray("limits")::add);
        result = json;
      } catch (InterruptedException | RuntimeException e) {
        result = JSON.createObjectNode().put("fault", UserError.sentence(e));
      }
    }
  }
}
