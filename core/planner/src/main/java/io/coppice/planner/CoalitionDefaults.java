package io.coppice.planner;

import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.DEADLINE;
import static io.coppice.run.settings.Settings.KEEPERS;
import static io.coppice.run.settings.Settings.PARTNERS;
import static io.coppice.run.settings.Settings.PARTNER_PATIENCE;
import static io.coppice.run.settings.Settings.PARTNER_QUORUM;
import static io.coppice.run.settings.Settings.TRUSTED_KEYS;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.RoundTraffic;
import io.coppice.run.TrainingPlan;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Chooses the settings that depend on the participating organisations ("partners"): members,
 * keepers and round deadlines. A <em>keeper</em> is a partner's service that helps to unmask the
 * sums of secure aggregation.
 */
final class CoalitionDefaults {

  /**
   * The number of keepers if there are too many partners for each to run one. It is small, because
   * every keeper adds its own privacy noise, and may halt the run by being offline.
   */
  static final int DEFAULT_KEEPERS = 3;

  /** The assumed speed of a slow connection, 64 kbit/s. */
  private static final long THIN_LINK_BYTES_PER_MINUTE = 480_000;

  private CoalitionDefaults() {}

  /**
   * Lists all partners and their agents in a run with secure aggregation, unless the user has
   * listed other agents.
   *
   * @throws UserError if too few partners have joined yet
   */
  static void choosePartners(RunDraft draft) {
    Facts.Members members = draft.facts().members().orElse(null);
    if (members == null
        || !draft.isPrivate()
        || !draft.get(TRUSTED_KEYS).stream().allMatch(members.agents()::equals)
        || (members.partners().isEmpty() && members.missing().isEmpty())) {
      return;
    }
    String missing = String.join(", ", members.missing());
    if (members.partners().size() < DefinitionRules.MIN_PARTNERS) {
      throw UserError.notYet(
          "A private run needs %d partners, and %d have joined: %s.",
          DefinitionRules.MIN_PARTNERS,
          members.partners().size(),
          missing.isEmpty() ? "invite more" : "wait for " + missing);
    }
    if (!missing.isEmpty()) {
      draft.tell(
          Diagnostic.warning(
              "partners-not-joined",
              "These partners are left out, because they have not joined yet: %s.",
              missing));
    }
    draft.choose(PARTNERS, members.partners(), "all who have joined");
    draft.choose(TRUSTED_KEYS, members.agents(), "one for each partner");
    if (!draft.isDecided(AGENTS)) {
      draft.choose(AGENTS, members.agents().size(), "one for each partner");
    }
    if (!keepers(draft).containsAll(members.names())) {
      chooseKeepers(draft, members.partners().size());
    }
  }

  private static void chooseKeepers(RunDraft draft, int all) {
    boolean hasNoise = draft.hasDifferentialPrivacy();
    draft.choose(KEEPERS, keepers(draft), "each round waits for every keeper");
    draft.choose(
        PARTNER_QUORUM,
        hasNoise ? Math.max(DefinitionRules.MIN_PARTNERS, Math.ceilDiv(all, 2)) : all,
        hasNoise ? "half of the partners" : "all partners, because there is no noise");
    int quorum = draft.get(PARTNER_QUORUM).orElseThrow();
    if (!hasNoise && quorum != all) {
      throw UserError.badInput(
          "%s is %s; without privacy.epsilon it must be %d, because not all partners have a keeper.",
          PARTNER_QUORUM, quorum, all);
    }
    draft.tell(
        Diagnostic.info(
            "The keepers are %s; the other owners agree once to rely on them.",
            String.join(", ", keepers(draft))));
    draft.tell(
        Diagnostic.info(
            "Each round waits for all keepers: choose partners that stay online, with %s.",
            KEEPERS));
    draft.tell(
        hasNoise
            ? Diagnostic.info("A round needs %s of %d partners.", quorum, all)
            : Diagnostic.info(
                "A round needs all %d partners. With privacy.epsilon, some may be away.", all));
  }

  static List<String> keepers(RunDraft draft) {
    return draft.get(KEEPERS).orElseGet(() -> defaultKeepers(draft.facts()));
  }

  /**
   * Returns the partners that run a keeper: all of them, or the first few if there are many.
   * Retraining reuses the earlier keepers, because the data owners have already agreed to trust
   * them.
   */
  private static List<String> defaultKeepers(Facts facts) {
    List<String> partners = facts.members().map(Facts.Members::names).orElse(List.of());
    Optional<TrainingPlan> earlier = facts.previous().map(Facts.Previous::latest);
    return earlier
        .filter(run -> run.keepers().size() < run.partners().size())
        .map(run -> partners.stream().filter(run.keepers()::contains).toList())
        .filter(staying -> staying.size() >= DefinitionRules.MIN_KEEPERS)
        .orElse(
            partners.size() > DefinitionRules.MAX_KEEPERS
                ? partners.subList(0, DEFAULT_KEEPERS)
                : partners);
  }

  /**
   * Sets the round deadline to twice the transfer time on a slow connection, up to an hour. A long
   * deadline costs little, because a round closes as soon as all agents have sent their updates.
   */
  static void chooseDeadlines(RunDraft draft) {
    if (draft.facts().members().isEmpty()
        || draft.inherits(DEADLINE)
        || draft.ofAlgorithm(DEADLINE).isPresent()) {
      return;
    }
    TrainingPlan run = TrainingPlan.of(new DefinitionBuilder(draft).build(), 0);
    long importance = run.accumulatesImportance() ? (long) RoundTraffic.importanceBytes(run) : 0;
    long bytes = 2 * run.deltaBytes(run.layout().size()) + importance;
    long minutes = Math.clamp(Math.ceilDiv(2 * bytes, THIN_LINK_BYTES_PER_MINUTE), 1, 60);
    if (minutes > 1 && run.algorithm().trainsNetwork()) {
      long millis = Duration.ofMinutes(minutes).toMillis();
      draft.choose(DEADLINE, millis, "twice the time of the transfers at 64 kbit/s");
      run.patience()
          .filter(usual -> usual.toMinutes() < minutes)
          .ifPresent(
              _ -> draft.choose(PARTNER_PATIENCE, millis, "a keeper uploads as much as an agent"));
    }
  }
}
