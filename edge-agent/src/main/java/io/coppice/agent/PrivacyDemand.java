package io.coppice.agent;

import io.coppice.audit.Owner;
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
public record PrivacyDemand(Owner owner, List<String> keepers) {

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
