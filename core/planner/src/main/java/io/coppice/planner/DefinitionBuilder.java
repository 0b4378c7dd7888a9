package io.coppice.planner;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.run.settings.DataSettings.COLUMNS;
import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.EVALUATION_PATIENCE;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.TRUSTED_KEYS;

import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.run.Algorithm;
import io.coppice.run.LogData;
import io.coppice.run.Problem;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.solve.Solve;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.Probing;
import io.coppice.run.policy.PruneFl;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.Encodings;
import io.coppice.schemas.Evaluation;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.Participation;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Converts the planner's draft into a validated {@link TrainingRun}, the definition that all
 * participants read. Invalid settings cause a {@link UserError} with one line per mistake.
 */
record DefinitionBuilder(RunDraft draft) {

  static {
    TrustedRecords.register();
  }

  /** Builds and validates the definition. Its run id and creation time are placeholders. */
  TrainingRun build() {
    TrainingRun run = fill(Settings.STORED);
    MaskPolicy policy = MaskPolicy.of(run);
    refuse(
        draft
            .given()
            .enabled()
            .filter(policy::ignores)
            .map(setting -> new Problem(setting, unused(setting, policy.name())))
            .toList());
    checkSteps(run);
    DataSettings.completeScaling(run);
    schedule(run, policy);
    refuse(DefinitionValidator.problems(run));
    refuse(DefinitionValidator.refusals(run));
    if (run.getPrivacy() != null) {
      Integer asked = run.getParticipation().getParticipants();
      if (asked != null && asked < run.getPrivacy().getQuorum()) {
        throw error(
            Settings.PARTICIPANTS,
            "agents.participants is %d; it must be at least privacy.quorum, %d, or each round would wait for its deadline."
                .formatted(asked, run.getPrivacy().getQuorum()));
      }
      // Check the partners' signatures on their agents' keys, so that a bad one is reported before
      // the run starts. DefinitionValidator skips this check, because it is called often.
      Failures.throwIf(
          Voucher.fault(run, draft.facts().request().today()),
          fault -> error(TRUSTED_KEYS, TRUSTED_KEYS + ": " + fault));
    }
    return TrainingRun.newBuilder(TrainingPlan.withUpdateRules(run)).build();
  }

  /** Builds the definition without validating it. */
  TrainingRun unchecked() {
    return fill(Settings.STORED);
  }

  /**
   * Returns the message for a setting that the pruning policy ignores, with a suggested
   * alternative.
   */
  String unused(Setting<?> setting, String policy) {
    if (draft.solves()) {
      return "A pretrained network is cut to --max-size and --max-macs; leave %s out."
          .formatted(setting);
    }
    if (setting.equals(Settings.DENSITY)
        && draft.cutsUnits()
        && draft.given().sizeLimit().isSet()) {
      return "The network loses whole neurons and channels to fit the size limit; leave %s out."
          .formatted(setting);
    }
    String other = MaskPolicy.named(Probing.NAME).uses(setting) ? Probing.NAME : PruneFl.NAME;
    boolean needsOpenRun = draft.isPrivate() && other.equals(PruneFl.NAME);
    return "pruning.policy %s does not use %s; leave it out%s."
        .formatted(policy, setting, needsOpenRun ? "" : ", or use --pruning " + other);
  }

  /**
   * Builds a partial, unvalidated definition from the settings before {@code end} in {@link
   * Settings#STORED}. Planning steps use it while later settings are still undecided.
   */
  TrainingRun before(Setting<?> end) {
    return fill(Settings.STORED.subList(0, Settings.STORED.indexOf(end)));
  }

  private TrainingRun fill(List<Setting<?>> settings) {
    TrainingRun run = new TrainingRun();
    run.setRunId("draft");
    run.setCreatedAt(Instant.EPOCH);
    run.setArchitecture(new Architecture());
    run.setTraining(new LocalTraining());
    run.setParticipation(new Participation());
    run.setPruning(new PruningPolicy());
    run.setEvaluation(new Evaluation());
    run.setEncoding(new Encodings());
    // Columns from a hand-written run file may lack the piecewise-linear encoding ("ramps") that
    // keeps the tabular network's inputs bounded, so add it.
    boolean wantsRamps =
        draft.given().has(COLUMNS) && (draft.is(NETWORK, "tabular") || draft.validatesEachRound());
    run.setData(LogData.write(wantsRamps ? draft.data().bounded() : draft.data()));
    // The policy is set early, because the default number of rounds may depend on it.
    run.getPruning().setPolicy(draft.get(POLICY).orElse(null));
    settings.stream()
        .filter(setting -> !setting.isIn("data"))
        .forEach(setting -> fill(setting, run));
    if (draft.is(ALGORITHM, Algorithm.byDefault(draft.hasDifferentialPrivacy()).name())
        && settings.contains(Settings.EPSILON)) {
      // Leave the default unset, so that naming it explicitly gives the same definition.
      run.setAlgorithm(null);
    }
    return run;
  }

  private <T> void fill(Setting<T> setting, TrainingRun run) {
    Object content = draft.content(setting).orElseGet(() -> resolve(setting, run));
    if (content != null && !setting.set(run, content) && draft.given().has(setting)) {
      throw error(setting, setting + " needs a private run, which has keepers; use --privacy.");
    }
  }

  /**
   * Converts a setting's value to the form that the definition stores. Returns null to leave the
   * field unset.
   */
  private <T> Object resolve(Setting<T> setting, TrainingRun run) {
    T value =
        draft.isDecided(setting)
            ? draft.get(setting).orElse(null)
            : draft.defaultValue(setting, run);
    if (value == null) {
      return null;
    }
    try {
      Object content = setting.type().field().resolver().apply(value, run);
      if (content != null) {
        return content instanceof Optional<?> optional ? optional.orElse(null) : content;
      }
    } catch (NumberFormatException _) {
      // The error below lists the allowed values.
    } catch (IllegalArgumentException | IllegalStateException e) {
      throw error(setting, setting + ": " + e.getMessage());
    }
    throw Overrides.error(List.of(draft.given().refusal(setting)));
  }

  /**
   * Refuses gradient-descent settings if the last layer is fitted in closed form. It also refuses
   * gradient descent on a model that was fitted that way, because that would ruin the fit.
   */
  private void checkSteps(TrainingRun run) {
    for (Setting<?> setting : Settings.ALL) {
      if (draft.solves() && setting.isIn("training") && draft.isChanged(setting, run)) {
        throw error(
            setting,
            "Algorithm solve takes no gradient steps; leave %s out. %s"
                .formatted(draft.given().name(setting), Solve.OTHERWISE));
      }
    }
    if (!draft.solves() && Pretrained.isSolved(draft) && !Pretrained.hasNewHead(draft)) {
      throw error(
          ALGORITHM,
          "Gradient steps would ruin the solved head of model.file; leave algorithm out.");
    }
  }

  /** Lets the pruning policy validate its settings and schedule the rounds in which it prunes. */
  private void schedule(TrainingRun run, MaskPolicy policy) {
    try {

      policy.check(run);
      checkArgument(
          run.getRounds() >= policy.minRounds(),
          "Policy %s needs at least %d rounds, not %d, so that the model can recover from pruning.",
          policy.name(),
          policy.minRounds(),
          run.getRounds());
      run.getPruning().setDecisions(policy.schedule(run));
      checkPatience(run, policy);
    } catch (IllegalArgumentException e) {
      throw error(POLICY, POLICY + ": " + e.getMessage());
    }
  }

  /**
   * Refuses an early-stopping patience that could never apply, because a run does not stop while it
   * is still pruning.
   */
  private void checkPatience(TrainingRun run, MaskPolicy policy) {
    int patience = draft.given().get(EVALUATION_PATIENCE).orElse(0);
    int left = run.getRounds() - 1 - policy.lastPruning(run);
    if (patience > 0 && patience >= left && draft.isChanged(EVALUATION_PATIENCE, run)) {
      String why =
          left > 1
              ? "; it must be less than the number of rounds after the last pruning, " + left
              : ", but with these settings policy %s prunes until the last round; leave it out"
                  .formatted(policy.name());
      throw error(EVALUATION_PATIENCE, "%s is %d%s.".formatted(EVALUATION_PATIENCE, patience, why));
    }
  }

  private void refuse(List<Problem> problems) {
    if (!problems.isEmpty()) {
      throw Overrides.error(
          problems.stream()
              .map(problem -> draft.given().place(problem.setting()) + problem.sentence())
              .toList());
    }
  }

  private UserError error(Setting<?> setting, String sentence) {
    return Overrides.error(List.of(draft.given().place(setting) + sentence));
  }
}
