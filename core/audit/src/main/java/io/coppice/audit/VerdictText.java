package io.coppice.audit;

import static io.coppice.common.Diagnostic.info;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.protocol.ledger.EventText;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.PrivacyGuarantee;
import java.util.ArrayList;
import java.util.List;

/**
 * A {@link Verification} in sentences, as the command and the page show it.
 *
 * @param headline whether and how far the run is verified, without a full stop
 * @param findings what was recomputed, or the fault
 * @param limits what a run that holds does not prove, and what its log lacks
 */
public record VerdictText(String headline, List<String> findings, List<Diagnostic> limits) {

  /**
   * @param coversIdentities false if the verdict on a model file says whose identities are proved
   */
  public static VerdictText of(
      Verification result, TrainingPlan run, EvidenceSource source, boolean coversIdentities) {
    if (!result.holds()) {
      return failed(result);
    }
    String recomputed =
        "Recomputed bit for bit: %s, %s, %s and %s. Compared: %s."
            .formatted(
                Figures.count(result.rounds(), "round"),
                Figures.count(result.updates(), "update"),
                Figures.count(result.aggregates(), "aggregate"),
                Figures.count(result.masks(), "mask"),
                Figures.count(result.checkpoints(), "checkpoint shard"));
    List<Diagnostic> limits = new ArrayList<>();
    limits.add(
        info(
            run.isPrivate()
                ? "Not proved: accuracy, and the honesty of agents and keepers. Nobody can check a"
                    + " single update."
                : "Not proved: accuracy and losses. Agents and the pruning service report them."));
    if (run.hasDifferentialPrivacy()) {
      PrivacyGuarantee.of(run, () -> TrainingPlans.among(source.runs())).ofModel().stream()
          .map(Diagnostic::info)
          .forEach(limits::add);
      limits.add(
          info("Not proved: that agents have limited each record, and keepers have added noise."));
      result.missingNoise().ifPresent(limits::add);
    }
    if (coversIdentities) {
      result
          .unprovedIdentities(result.lastRound())
          .ifPresent(what -> limits.add(info("Not proved: " + what + ".")));
    }
    addSigned(run, result.signedPast(), limits);
    addGaps(run, result, limits);
    return new VerdictText(
        "Run " + run.id() + " is verified" + extent(result), List.of(recomputed), limits);
  }

  /** The verdict on a run with a violation, or on a bundle whose files have changed. */
  public static VerdictText failed(Verification result) {
    return new VerdictText(
        "Run " + result.runId() + " is NOT verified",
        result
            .violation()
            .map(
                fault ->
                    List.of(
                        "Verified rounds before the fault: " + result.rounds(),
                        "Fault: " + fault.getMessage()))
            .orElse(List.of()),
        List.of());
  }

  /** What nobody could have changed without the agents' keys, and what only the seal protects. */
  private static void addSigned(TrainingPlan run, SignedPast signed, List<Diagnostic> limits) {
    if (signed.lastRound() == null) {
      return;
    }
    limits.add(
        info(
            "Signed by the agents: everything before "
                + Figures.round(signed.lastRound())
                + ". The rest is protected by the seal alone."));
    if (run.definition().getTrustedKeys() == null) {
      limits.add(info("Anybody could join this run, because it has no agents.trusted-keys."));
    }
    if (signed.otherModels() > 0) {
      limits.add(
          Diagnostic.warning(
              "other-start-model",
              "%s, the first of agent %s, began with another model than this log's. The"
                  + " agent has lied, or read another log.",
              Figures.count(signed.otherModels(), "update"),
              signed.firstOther()));
    }
  }

  private static void addGaps(TrainingPlan run, Verification result, List<Diagnostic> limits) {
    result.link().map(Diagnostic::info).ifPresent(limits::add);
    result.outages().map(Diagnostic::info).ifPresent(limits::add);
    result.pending().ifPresent(pending -> limits.add(info("Not in the log yet: " + pending)));
    if (result.withoutVerdict() > 0) {
      limits.add(
          info(
              "The ledger has no verdict on %s after the last round."
                  .formatted(Figures.count(result.withoutVerdict(), "submission"))));
    }
    if (result.earlyEnd().isPresent()) {
      limits.add(
          info(
              "The run ended after %d of %s: %s."
                  .formatted(
                      Math.max(0, result.lastRound() + 1),
                      Figures.count(run.lastRound() + 1, "round"),
                      EventText.of(result.earlyEnd().get()))));
    }
  }

  private static String extent(Verification result) {
    return result.finished()
        ? ""
        : result.rounds() == 0
            ? " so far: no round is closed yet"
            : " up to " + Figures.round(result.lastRound());
  }
}
