package io.coppice.planner;

import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.UPDATE_WEIGHTS;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.data.DataSpec;
import io.coppice.data.RareValueSuppression;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.Choice;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.UpdateWeights;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Describes the data of a simulated federation, which one process partitions among its agents.
 *
 * @param samples the total number of samples, including the test set
 * @param groups the number of groups that must not be split, such as one person's rows. Each agent
 *     needs at least one
 * @param sites the sample indices for each value ("site") of the column in {@code --partition
 *     by:COLUMN}; empty for other partitioning schemes
 * @param hasThinLinks whether the agents' bandwidth is throttled
 */
public record Simulation(int samples, int groups, Map<String, int[]> sites, boolean hasThinLinks) {

  /**
   * The most sites that get an agent each. A column with more values probably identifies people or
   * devices instead of organisations.
   */
  private static final int MAX_SITES = RunDefinition.LARGE_AGENTS - 1;

  /** Whether each site gets an agent by default. */
  public boolean hasSites() {
    return !sites.isEmpty() && sites.size() <= MAX_SITES;
  }

  /** The number of partitions of the data. */
  public int shares(Overrides given) {
    return given.get(AGENTS).orElseGet(() -> agents().value());
  }

  private Choice<Integer> agents() {
    if (hasSites()) {
      return new Choice<>(AGENTS, sites.size(), "one for each site");
    }
    Choice<Integer> defaultChoice =
        samples < TrainingDefaults.SMALL
            ? new Choice<>(AGENTS, 3, "fewer than 1,000 samples")
            : new Choice<>(AGENTS, 10, "at least 1,000 samples");
    return groups < defaultChoice.value()
        ? new Choice<>(AGENTS, groups, "one for each group of samples")
        : defaultChoice;
  }

  /**
   * Returns the sites with fewer than {@code min} samples, as texts such as "north (3 samples)".
   */
  public List<String> sitesBelow(int min) {
    return sites.entrySet().stream()
        .filter(site -> site.getValue().length < min)
        .map(site -> site.getKey() + " (" + Figures.count(site.getValue().length, "sample") + ")")
        .toList();
  }

  static void chooseAgents(RunDraft draft) {
    draft.facts().simulation().ifPresent(simulation -> simulation.choose(draft));
  }

  static void chooseCost(RunDraft draft) {
    if (draft.facts().simulation().filter(Simulation::hasThinLinks).isPresent()
        && !draft.isPrivate()
        && MaskPolicy.of(new DefinitionBuilder(draft).before(Settings.COST)).uses(Settings.COST)) {
      draft.choose(Settings.COST, "measured", "the model's size should follow the link");
    }
  }

  private void choose(RunDraft draft) {
    draft.choose(agents());
    int shares = shares(draft.given());
    if (shares < sites.size()) {
      draft.tell(
          Diagnostic.warning(
              "sites-share-agents",
              "%d sites share %d agents. For one agent each, add --agents %1$d.",
              sites.size(),
              shares));
    }
    Optional<Facts.Members> members = draft.facts().members();
    if (draft.isPrivate() && sites.size() > DefinitionRules.MAX_KEEPERS && members.isPresent()) {
      // In a real federation of so many sites, only a few would be keepers, who unmask the sums of
      // secure aggregation. Simulate that, even if sites share agents here.
      List<String> keepers = members.get().names().subList(0, CoalitionDefaults.DEFAULT_KEEPERS);
      draft.choose(Settings.KEEPERS, keepers, "as with so many partners");
    }
    if (draft.isPrivate() && shares < DefinitionRules.MIN_PARTNERS) {
      draft.derive(AGENTS, DefinitionRules.MIN_PARTNERS, "the minimum of a private run");
      draft.tell(
          Diagnostic.warning(
              "too-few-partners",
              "'coppice run start' would refuse this run, because a private run needs %d partners, not %d. The demo divides the largest share of the data to get them.",
              DefinitionRules.MIN_PARTNERS,
              shares));
    }
    // Weight by sample count, or a site with two rows would count as much as a whole hospital.
    List<String> tiny = sitesBelow(RareValueSuppression.MIN_COUNTED);
    if (hasSites() && !tiny.isEmpty() && !draft.isPrivate()) {
      draft.choose(UPDATE_WEIGHTS, UpdateWeights.SAMPLES, "tiny sites: " + DataSpec.listed(tiny));
    }
  }
}
