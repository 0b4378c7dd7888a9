package io.coppice.planner;

import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.AGENT_QUORUM;
import static io.coppice.run.settings.Settings.DEADLINE;
import static io.coppice.run.settings.Settings.KEEPERS;
import static io.coppice.run.settings.Settings.PARTNERS;
import static io.coppice.run.settings.Settings.PARTNER_PATIENCE;
import static io.coppice.run.settings.Settings.PARTNER_QUORUM;
import static io.coppice.run.settings.Settings.TRUSTED_KEYS;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.protocol.Role;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.TrainingRun;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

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

  /** The assumed speed of a slow device, in weights times samples that it trains. */
  private static final double SLOW_WEIGHTS_PER_MINUTE = 6e9;

  /** With noise, an agent trains on all its records in each round, and their number is secret. */
  private static final int USUAL_RECORDS = 5_000;

  private CoalitionDefaults() {}

  /**
   * Lists all partners and their agents in a run with secure aggregation, unless the user has
   * listed other agents. An open run only expects one agent for each partner.
   *
   * @throws UserError if too few partners have joined yet
   */
  static void choosePartners(RunDraft draft) {
    Facts.Members members = draft.facts().members().orElse(null);
    if (members != null
        && !draft.isPrivate()
        && members.withData() > 0
        && !draft.isDecided(AGENTS)) {
      warnOfMissing(
          draft,
          members,
          "The run may start without these partners, because they have not joined yet: %s.");
      draft.choose(AGENTS, members.withData(), "one for each partner");
    }
    if (members == null
        || !draft.isPrivate()
        || !draft.get(TRUSTED_KEYS).stream().allMatch(members.agents()::equals)
        || (members.partners().isEmpty() && members.missing().isEmpty())) {
      return;
    }
    String missing = String.join(", ", members.missing());
    if (members.withData() < DefinitionRules.MIN_PARTNERS) {
      throw UserError.notYet(
          "A private run needs %d partners, and %d have joined: %s. Partners who run 'coppice agent' need --no-privacy.",
          DefinitionRules.MIN_PARTNERS,
          members.withData(),
          missing.isEmpty() ? "invite more" : "wait for " + missing);
    }
    warnOfMissing(
        draft, members, "These partners are left out, because they have not joined yet: %s.");
    draft.choose(PARTNERS, members.partners(), "all who have joined");
    draft.choose(TRUSTED_KEYS, members.agents(), "one for each partner");
    if (!draft.isDecided(AGENTS)) {
      draft.choose(AGENTS, members.agents().size(), "one for each partner");
    }
    checkKeepers(keepers(draft), members);
    if (!keepers(draft).containsAll(members.names())
        || members.withData() < members.names().size()) {
      chooseKeepers(draft, members.withData());
    }
  }

  private static void warnOfMissing(RunDraft draft, Facts.Members members, String format) {
    if (!members.missing().isEmpty()) {
      draft.tell(
          Diagnostic.warning("partners-not-joined", format, String.join(", ", members.missing())));
    }
  }

  private static void checkKeepers(List<String> keepers, Facts.Members members) {
    List<String> willing = members.willingKeepers();
    if (willing.size() < DefinitionRules.MIN_KEEPERS) {
      throw UserError.notYet(
          "A private run needs %d keepers, but the coalition has %d. Invite a machine that stays online with 'coppice invite --keeper NAME', or ask a partner to run 'coppice join --keeper'.",
          DefinitionRules.MIN_KEEPERS, willing.size());
    }
    for (String keeper : keepers) {
      if (members.names().contains(keeper) && !willing.contains(keeper)) {
        throw UserError.badInput(
            "%s names %s, who runs no keeper; choose among %s.",
            KEEPERS, keeper, String.join(", ", willing));
      }
    }
  }

  private static void chooseKeepers(RunDraft draft, int all) {
    draft.choose(KEEPERS, keepers(draft), "each round waits for every keeper");
    draft.tell(
        Diagnostic.info(
            "The keepers are %s; the other owners agree once to rely on them.",
            String.join(", ", keepers(draft))));
    draft.tell(
        Diagnostic.info(
            "Each round waits for all keepers: choose partners that stay online, with %s.",
            KEEPERS));
    if (draft.hasDifferentialPrivacy()) {
      draft.choose(
          PARTNER_QUORUM,
          Math.max(DefinitionRules.MIN_PARTNERS, Math.ceilDiv(all, 2)),
          "half of the partners");
      draft.tell(
          Diagnostic.info(
              "A round needs %s of %d partners.", draft.get(PARTNER_QUORUM).orElseThrow(), all));
    }
  }

  /** Completes a quorum without noise, which only the operator or an earlier run can ask for. */
  static void chooseQuorum(RunDraft draft) {
    if (!draft.isPrivate() || draft.hasDifferentialPrivacy()) {
      return;
    }
    int all = Role.PARTNER.among(draft.get(PARTNERS).orElse(List.of())).size();
    draft
        .facts()
        .previous()
        .map(Facts.Previous::latest)
        .filter(TrainingPlan::hasNoiselessQuorum)
        .map(earlier -> earlier.definition().getPrivacy().getQuorum())
        .filter(earlier -> earlier < all)
        .ifPresent(earlier -> draft.choose(PARTNER_QUORUM, earlier, "as in the earlier run"));
    int quorum = draft.get(PARTNER_QUORUM).orElse(all);
    if (quorum >= all) {
      return;
    }
    if (draft.solves()) {
      draft.reset(PARTNER_QUORUM);
      draft.tell(
          Diagnostic.warning(
              "quorum-unused",
              "This model waits for all partners despite the quorum, because its exact sums would show what an absent one adds."));
    } else {
      draft.choose(AGENT_QUORUM, quorum, "the quorum of partners decides");
    }
  }

  /** Tells the operator what a quorum without noise needs. */
  static void explainQuorum(RunDraft draft, TrainingPlan run) {
    if (!run.hasNoiselessQuorum()) {
      return;
    }
    draft.tell(
        Diagnostic.info(
            "After round 0, the run continues with any %d of its %d partners. Others may then learn a partner's update, so every owner must agree.",
            run.leastPartners(1), run.partners().size()));
    draft.tell(
        run.allPartnersKeep()
            ? Diagnostic.warning(
                "all-partners-keep",
                "Keepers must stay online, and every partner runs one, so any outage still stops the run. Ask partners on bad links to run 'coppice join --no-keeper'.")
            : Diagnostic.info(
                "The keepers %s must stay online. Another partner's outage delays one round, until its deadline of %s or somewhat longer.",
                String.join(", ", run.keepers()), DEADLINE.text(run.definition()).orElseThrow()));
  }

  static List<String> keepers(RunDraft draft) {
    return draft.get(KEEPERS).orElseGet(() -> defaultKeepers(draft.facts()));
  }

  /**
   * Returns the members that run a keeper: all that are willing, or a few if there are many. If an
   * earlier run has passed over willing ones, retraining reuses its keepers, because the data
   * owners have already agreed to trust them.
   */
  private static List<String> defaultKeepers(Facts facts) {
    List<String> willing = facts.members().map(Facts.Members::willingKeepers).orElse(List.of());
    return facts
        .previous()
        .map(Facts.Previous::latest)
        .filter(TrainingPlan::isPrivate)
        .filter(
            run ->
                willing.stream()
                    .anyMatch(
                        name -> run.partnerKey(name).isPresent() && !run.keepers().contains(name)))
        .map(run -> willing.stream().filter(run.keepers()::contains).toList())
        .filter(staying -> staying.size() >= DefinitionRules.MIN_KEEPERS)
        .orElse(willing.size() > DefinitionRules.MAX_KEEPERS ? few(willing) : willing);
  }

  /** Prefers the keepers without data, because they were invited to stay online. */
  private static List<String> few(List<String> willing) {
    return willing.stream()
        .sorted(Comparator.comparing(Role.PARTNER::includes))
        .limit(DEFAULT_KEEPERS)
        .sorted()
        .toList();
  }

  /** Sets the round deadline, and a patience that is no shorter in a run with noise. */
  static void chooseDeadlines(RunDraft draft) {
    if (draft.facts().members().isEmpty()
        || draft.inherits(DEADLINE)
        || draft.ofAlgorithm(DEADLINE).isPresent()) {
      return;
    }
    TrainingPlan run = DensityDefaults.withPresentMask(draft, new DefinitionBuilder(draft).build());
    long millis = deadline(run).toMillis();
    if (deadline(run).toMinutes() > 1 && run.algorithm().trainsNetwork()) {
      draft.choose(DEADLINE, millis, "twice the time of the largest round on a slow device");
      run.patience()
          .filter(usual -> run.hasDifferentialPrivacy() && usual.toMillis() < millis)
          .ifPresent(
              _ -> draft.choose(PARTNER_PATIENCE, millis, "a keeper uploads as much as an agent"));
    }
  }

  /** The settings that {@link #chooseDeadlines} has derived from the size of an earlier run. */
  static List<Setting<Long>> derivedDeadlines(TrainingRun earlier) {
    long millis = deadline(TrainingPlan.of(earlier, 0)).toMillis();
    return Stream.of(DEADLINE, PARTNER_PATIENCE)
        .filter(
            setting -> setting.equals(DEADLINE) || RunDefinition.hasDifferentialPrivacy(earlier))
        .filter(setting -> setting.is(earlier, millis))
        .toList();
  }

  /**
   * Twice the time that a slow device transfers or trains in a round, up to an hour. Pruning does
   * not speed up PyTorch, so all weights count for training. A quorum without noise needs no such
   * guess, because it measures how long its partners take.
   */
  private static Duration deadline(TrainingPlan run) {
    double transfer = RunCosts.largestRound(run) / THIN_LINK_BYTES_PER_MINUTE;
    int samples = run.hasDifferentialPrivacy() ? USUAL_RECORDS : run.samplesPerRound();
    double work = run.hasNoiselessQuorum() ? 0 : (double) run.layout().size() * samples;
    double minutes = 2 * Math.max(transfer, work / SLOW_WEIGHTS_PER_MINUTE);
    return Duration.ofMinutes(Math.clamp((long) Math.ceil(minutes), 1, 60));
  }
}
