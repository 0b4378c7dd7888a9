package io.coppice.agent;

import io.coppice.consent.ConsentPolicy;
import io.coppice.learning.data.table.ExpectedSchema;
import io.coppice.run.RefusedException;
import io.coppice.run.RunDefinition;
import io.coppice.run.algorithm.statistics.Statistics;
import io.coppice.run.settings.Consent;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;

/**
 * What an agent demands of a run before it trains for it. An operator can always define an open
 * run, so the agent's partner decides.
 *
 * @param keepers partners that must run a keeper, usually the agent's own
 */
public record PrivacyDemand(ConsentPolicy owner, List<String> keepers) {

  /**
   * For an agent that cannot ask its owner.
   *
   * @throws RefusedException if the run does not read the data in the usual way
   */
  static void checkReading(RunDefinition run, ExpectedSchema usual) {
    List<String> differences =
        Statistics.isOf(run)
            ? usual.differencesOfStatistics(run.dataSpec())
            : usual.differences(run.dataSpec(), !run.hasDifferentialPrivacy());
    if (!differences.isEmpty()) {
      throw new RefusedException(
          AbsenceReason.CONSENT,
          "Run %s reads the data in an unusual way. %s Read 'coppice run show %1$s', and allow it with --definition %s.",
          run.id(),
          String.join(" ", differences),
          Consent.digest(run.definition()));
    }
  }

  /**
   * Statistics have no noise, even if the training after them has.
   *
   * @param named the ids that the owner has given
   * @throws RefusedException if the run has statistics, and is not among them
   */
  static void checkStatistics(RunDefinition run, List<String> named) {
    if (Statistics.isOf(run) && !named.contains(run.id())) {
      throw new RefusedException(
          AbsenceReason.CONSENT,
          "Run %s asks for statistics without noise; to allow that, add it to --run.",
          run.id());
    }
  }

  /** Why the agent stays away from a run, in one sentence. */
  Optional<String> refusal(TrainingRun run) {
    Privacy privacy = run.getPrivacy();
    if (privacy == null) {
      return Optional.of(
          String.format(
              "Run %s is open: everybody could read this agent's updates; it takes part in private"
                  + " runs only (--privacy required).",
              run.getRunId()));
    }
    return keepers.stream()
        .filter(keeper -> !privacy.getKeepers().contains(keeper))
        .findFirst()
        .map(
            own ->
                "Run %s has no keeper %s, which this agent demands."
                    .formatted(run.getRunId(), own));
  }
}
