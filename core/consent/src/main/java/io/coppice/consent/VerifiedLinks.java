package io.coppice.consent;

import io.coppice.audit.Lineage;
import io.coppice.audit.VerifiedModels;
import io.coppice.audit.Violation;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.TrainingPlan;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Caches the proofs ("links") that a run starts from a signed model of an earlier run, because one
 * check can download all updates of that run. Thread-safe.
 */
public final class VerifiedLinks {

  enum Verdict {
    HOLDS,
    WRONG,
    /**
     * Records needed for the proof are missing from Kafka. The link is checked again next time,
     * because they may still arrive.
     */
    GAP
  }

  interface Check {
    Verdict verdict() throws InterruptedException;
  }

  private final Optional<PartnerHome> home;

  /** The results so far, by the digests of both runs, because a rolled-back log may reuse an id. */
  private final Map<String, Verdict> verdicts = new HashMap<>();

  /**
   * Creates the cache.
   *
   * @param home the directory in which verified links survive a restart; empty to keep them only in
   *     memory
   */
  VerifiedLinks(Optional<PartnerHome> home) {
    this.home = home;
  }

  /**
   * Whether this partner has recorded that {@code run} starts from the model of {@code earlier}.
   * That check used the mode {@link Lineage.Updates#UNSIGNED}.
   */
  public static boolean isStored(PartnerHome home, TrainingPlan run, TrainingPlan earlier) {
    return home.lines(PartnerFiles.LINKS + "/" + run.digest()).contains(earlier.digest());
  }

  boolean holds(EventLog log, TrainingPlan run, TrainingPlan earlier) throws InterruptedException {
    return run.continuesFrom().isPresent() && holds(run, earlier, () -> check(log, run, earlier));
  }

  synchronized boolean holds(TrainingPlan run, TrainingPlan earlier, Check check)
      throws InterruptedException {
    if (home.filter(folder -> isStored(folder, run, earlier)).isPresent()) {
      return true;
    }
    String key = run.digest() + earlier.digest();
    if (verdicts.getOrDefault(key, Verdict.GAP) == Verdict.GAP) {
      verdicts.put(key, check.verdict());
    }
    boolean holds = verdicts.get(key) == Verdict.HOLDS;
    if (holds && home.isPresent()) {
      store(home.get(), run, earlier);
    }
    return holds;
  }

  VerifiedModels models() {
    return home.map(PartnerHome::verifiedModels).orElse(VerifiedModels.NONE);
  }

  private Verdict check(EventLog log, TrainingPlan run, TrainingPlan earlier)
      throws InterruptedException {
    try (KafkaEvidence evidence = KafkaEvidence.live(log, earlier)) {
      return Lineage.check(evidence, run, earlier, Lineage.Updates.UNSIGNED, 1, models()).isEmpty()
          ? Verdict.HOLDS
          : Verdict.GAP;
    } catch (Violation _) {
      return Verdict.WRONG;
    }
  }

  private static void store(PartnerHome home, TrainingPlan run, TrainingPlan earlier) {
    home.subdirectory(PartnerFiles.LINKS);
    home.write(
        PartnerFiles.LINKS + "/" + run.digest(),
        "The run whose model this run was verified to start from.",
        Stream.of(earlier.digest()));
  }
}
