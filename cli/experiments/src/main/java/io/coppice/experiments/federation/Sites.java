package io.coppice.experiments.federation;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Notes;
import io.coppice.learning.data.RareValueSuppression;
import io.coppice.planner.RunDraft;
import io.coppice.run.Choice;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The sites of {@code --partition by:COLUMN}, and the defaults that follow from them.
 *
 * @param samples of each site by its name; empty for other partitions
 */
record Sites(Map<String, int[]> samples) {

  /** More values are rather writers or devices, and too many agents for one process. */
  private static final int MAX_AGENTS = 49;

  Optional<Choice> agents() {
    return samples.isEmpty() || samples.size() > MAX_AGENTS
        ? Optional.empty()
        : Optional.of(
            new Choice("agents.expected", String.valueOf(samples.size()), "one for each site"));
  }

  /** With equal weights, two odd rows would count as much as a whole hospital. */
  Optional<Choice> weights(RunDraft draft) {
    List<String> tiny = below(RareValueSuppression.MIN_COUNTED);
    return tiny.isEmpty() || agents().isEmpty() || draft.isPrivate()
        ? Optional.empty()
        : Optional.of(
            new Choice("training.weights", "samples", "tiny sites: " + DataSpec.listed(tiny)));
  }

  List<Diagnostic> notes(TrainingRun run) {
    int agents = run.getParticipation().getExpectedAgents();
    Notes notes = new Notes();
    notes.warnIf(
        agents < samples.size(),
        "sites-share-agents",
        "%d sites share %d agents. For one agent each, add --agents %1$d.",
        samples.size(),
        agents);
    return notes.list();
  }

  /** A sentence to append that names the sites too small for a private run; may be empty. */
  String adviceIfSmall() {
    List<String> small = below(DisclosureLimits.MIN_SAMPLES);
    return small.isEmpty() ? "" : " Or join small sites to others: " + DataSpec.listed(small) + ".";
  }

  private List<String> below(int least) {
    return samples.entrySet().stream()
        .filter(site -> site.getValue().length < least)
        .map(site -> site.getKey() + " (" + Figures.count(site.getValue().length, "sample") + ")")
        .toList();
  }
}
