package io.coppice.run.view;

import static io.coppice.run.view.Absence.MAX_NAMED;

import io.coppice.common.Figures;
import io.coppice.protocol.Role;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.ledger.EventText;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Participation;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * What a run is doing, who is missing and why, and what comes next. Terminal, {@code --json} and
 * page show the same.
 *
 * @param doing follows the run's name, such as {@code waits for agents: 2 of 4 have joined}
 * @param missing why agents and keepers are missing, by name, such as {@code has not joined}; empty
 *     once the run is finished
 * @param slow by how much agents are slow, by name, such as {@code trained only 40 % of the steps
 *     of round 7}
 * @param next what comes next, or what the operator can do, as a sentence; may be empty
 * @param versions the agents that have each version of Coppice, as a list for people
 */
public record RunStatus(
    String doing,
    SortedMap<String, String> missing,
    SortedMap<String, String> slow,
    String next,
    SortedMap<String, String> versions) {

  private static final int MAX_REASONS = 3;
  private static final Duration FIRST_ROUND = Duration.ofSeconds(30);
  private static final Duration TIME_TO_JOIN = Duration.ofMinutes(1);

  /** What the run is doing, and who is missing, as one line. */
  @Override
  public String toString() {
    return line(doing, missing);
  }

  private static String line(String doing, Map<String, String> missing) {
    List<String> parts = new ArrayList<>(List.of("The run " + doing));
    List<String> reasons = Absence.sentences(missing);
    parts.addAll(reasons.subList(0, Math.min(reasons.size(), MAX_REASONS)));
    if (reasons.size() > MAX_REASONS) {
      parts.add("'coppice run status' names the others");
    }
    return String.join("; ", parts);
  }

  /** The status as a line of progress. It names nobody as missing who may still be starting. */
  public static String progress(RunView run) {
    return isYoung(run) ? "The run " + doing(run) : of(run).toString();
  }

  /**
   * Whom the open round waits for, as one short line; empty if nobody is known to be missing. It
   * has no time, so it changes only with the names and their reasons.
   */
  public static Optional<String> awaited(RunView run) {
    return run.answers().filter(open -> !open.missing().isEmpty()).map(open -> awaited(run, open));
  }

  private static String awaited(RunView run, OpenRound open) {
    Set<String> late = open.missing();
    SortedMap<String, String> reasons = new TreeMap<>(run.presence().troubles());
    reasons.keySet().retainAll(open.rejected());
    run.presence().absent().stream()
        .filter(absent -> late.contains(absent.getAgentId()))
        .forEach(absent -> reasons.put(absent.getAgentId(), Absence.text(run.run(), absent)));
    String names = Figures.list(owners(run, late), MAX_NAMED);
    return line("waits for " + names + (run.isUnblinding() ? " to unblind the sum" : ""), reasons);
  }

  /** Where the operator finds {@link #next}, which is too long for a line of progress. */
  public static String hint(RunView run) {
    return "'coppice run status %s' shows the details, and what you can do."
        .formatted(run.run().id());
  }

  public static RunStatus of(RunView run) {
    return of(run, run.answers());
  }

  /** With the open round, it also names those who have not answered in it. */
  public static RunStatus of(RunView run, Optional<OpenRound> open) {
    SortedMap<String, String> versions = new TreeMap<>();
    run.presence()
        .versions()
        .forEach((version, agents) -> versions.put(version, Figures.list(agents, MAX_NAMED)));
    return new RunStatus(
        doing(run), missing(run), run.presence().slow(), next(run, open), versions);
  }

  private static String doing(RunView run) {
    int joined = run.agents().size();
    int expected = run.run().definition().getParticipation().getExpectedAgents();
    return switch (run.standing()) {
      case DEFINED -> "is defined, and waits for an aggregator";
      case WAITING -> {
        if (joined < expected) {
          yield "waits for agents: %d of %d have joined".formatted(joined, expected);
        }
        if (!run.presence().missingKeepers().isEmpty()) {
          yield "waits for its keepers";
        }
        if (run.mask().isEmpty()) {
          yield "waits for the pruning service's first mask; if that takes long, see that service's log";
        }
        yield lacksPartners(run)
            ? "waits for agents of more partners"
            : "has its agents, and waits for its first round";
      }
      case RUNNING -> training(run);
      case STOPPED -> "is " + EventText.of(run.stopped().orElseThrow());
      case VOID ->
          "has ended: its sums are unreadable because an agent or a keeper sends garbage, and"
              + " nobody can tell which one";
      case FINISHED -> "is " + run.earlyEnd().map(EventText::of).orElse("finished");
    };
  }

  private static String training(RunView run) {
    int round = run.newestRound().orElseThrow().getRound();

    // Every round ends with unblinding, so that is news only if it takes long.
    if (run.isUnblinding() && isSlow(run)) {
      return "waits for its keepers to unblind round " + round;
    }
    return (run.run().algorithm().trainsNetwork() ? "trains round " : "sums round ") + round;
  }

  private static SortedMap<String, String> missing(RunView run) {
    SortedMap<String, String> missing = new TreeMap<>();
    if (run.finished().isEmpty()) {
      missing.putAll(run.presence().troubles());
      List<String> unjoined = neededAgents(run);
      unjoined.forEach(agent -> missing.put(agent, Absence.NOT_JOINED));
      // Nobody can join before the aggregator runs.
      if (run.standing() != RunView.Standing.DEFINED) {
        List<String> away = run.run().partnersWithout(run.agents());
        for (String keeper : run.presence().missingKeepers()) {
          missing.put(keeper, Absence.NOT_JOINED + (away.contains(keeper) ? "" : " as a keeper"));
        }
      }
      run.presence()
          .silentKeepers()
          .forEach(keeper -> missing.put(keeper, "is away; the run continues without it"));
      run.presence()
          .absent()
          .forEach(absent -> missing.put(absent.getAgentId(), Absence.text(run.run(), absent)));
      (run.run().isPrivate() ? unjoined : List.<String>of())
          .forEach(agent -> namePartner(run.run(), agent, missing));
      for (AgentExcluded event : run.presence().excluded().values()) {
        String by = EventText.by(event.getIssuer(), event.getReason());
        missing.put(
            event.getAgentId(), "is excluded since " + Figures.round(event.getRound()) + by);
      }
    }
    return missing;
  }

  /**
   * Names a partner once, instead of both its agent and its keeper, unless their reasons differ.
   */
  private static void namePartner(TrainingPlan run, String agent, Map<String, String> missing) {
    String why = missing.get(agent);
    for (String partner : run.partnersOf(List.of(agent))) {
      String ofKeeper = missing.get(partner);
      boolean isOnlyAgent =
          agent.equals(Voucher.agentOf(partner)) && !run.keepers().contains(partner);
      if (why.equals(ofKeeper) || isOnlyAgent) {
        missing.remove(agent);
        missing.put(partner, why);
      }
    }
  }

  /**
   * The agents that the run waits for by name. If it has spare keys, their owners may not exist. It
   * then names them only when its start is overdue.
   */
  private static List<String> neededAgents(RunView run) {
    int keys = run.agents().size() + run.presence().missingAgents().size();
    boolean hasSpareKeys = keys > run.run().definition().getParticipation().getExpectedAgents();
    boolean onlyCounts = hasSpareKeys && !isOlder(run, TIME_TO_JOIN.multipliedBy(10));
    return hasEnoughAgents(run) || onlyCounts ? List.of() : run.presence().missingAgents();
  }

  private static boolean isOlder(RunView run, Duration age) {
    return Instant.now().isAfter(run.run().definition().getCreatedAt().plus(age));
  }

  private static boolean hasEnoughAgents(RunView run) {
    return run.agents().size() >= run.run().definition().getParticipation().getExpectedAgents()
        && !lacksPartners(run);
  }

  private static boolean lacksPartners(RunView run) {
    return run.run().isPrivate()
        && run.run().partnersOf(run.agents()).size() < run.run().leastPartners(0);
  }

  private static String next(RunView run, Optional<OpenRound> open) {
    return switch (run.standing()) {
      case WAITING -> (start(run) + " " + silence(run)).strip();
      case RUNNING -> {
        Optional<OpenRound> late = open.filter(round -> !round.missing().isEmpty());
        if (isHeldUp(run)) {
          yield late.map(
                  round -> wayOn(run, round.missing()) + " " + Silence.of(run, round).sinceText())
              .orElse("The round is overdue; 'coppice run status' says for whom it waits.");
        }
        if (isSlow(run) && late.isPresent()) {
          Silence silence = Silence.of(run, late.get());
          String names = Figures.list(owners(run, late.get().missing()), MAX_NAMED);
          yield "It waits for %s. %s %s".formatted(names, silence.sinceText(), silence.outlook());
        }
        var left = TimeLeft.seconds(run);
        yield left.isPresent() ? "About " + Figures.clock(left.getAsDouble()) + " left." : "";
      }
      case STOPPED -> "'coppice run resume' resumes it.";
      case VOID -> "Start a new run with partners that you trust.";
      case FINISHED -> run.isArchived() ? "Its evidence is archived." : "";
      case DEFINED -> "";
    };
  }

  /**
   * A sentence about agents that stay silent; empty if there are none. An agent ignores a
   * definition whose network or encoding it does not know, so it cannot say that it is too old.
   */
  public static String silence(RunView run) {
    return run.presence().hasSilentAgents()
            && !neededAgents(run).isEmpty()
            && isOlder(run, TIME_TO_JOIN)
        ? "Silent agents may be offline, or too old for this run (docs/operations.md#upgrade)."
        : "";
  }

  /** Whether a run waits only because its agents have had no time to join. */
  public static boolean isYoung(RunView run) {
    return run.newestRound().isEmpty()
        && run.presence().absent().isEmpty()
        && !isOlder(run, TIME_TO_JOIN);
  }

  /** Whether the open round is overdue, or takes unusually long. */
  public static boolean isLate(RunView run) {
    return run.standing() == RunView.Standing.RUNNING && (isHeldUp(run) || isSlow(run));
  }

  /** Whether a private run's round is overdue, and cannot continue without somebody. */
  private static boolean isHeldUp(RunView run) {
    return (run.isUnblinding()
            || run.run().needsAllPartners()
            || run.run().hasNoiselessQuorum()
            || run.run().mayLackKeepers())
        && run.dueAt().filter(Instant.now()::isAfter).isPresent();
  }

  /** Whether the open round takes far longer than those before, or the first one half a minute. */
  private static boolean isSlow(RunView run) {
    return run.openRound()
        .flatMap(
            round ->
                run.lastClosedRound() < 0
                    ? Optional.of(round.getOpenedAt().plus(FIRST_ROUND))
                    : TimeLeft.stallsAt(run))
        .filter(Instant.now()::isAfter)
        .isPresent();
  }

  /** The partners that agents and keepers belong to; in an open run, the agents themselves. */
  private static Set<String> owners(RunView run, Collection<String> agentsAndKeepers) {
    Set<String> owners = new TreeSet<>();
    for (String name : agentsAndKeepers) {
      boolean isOwner = !run.run().isPrivate() || run.run().keepers().contains(name);
      owners.addAll(isOwner ? Set.of(name) : run.run().partnersOf(List.of(name)));
    }
    return owners;
  }

  /** For whom a private run waits, and how the operator continues without them. */
  private static String wayOn(RunView run, Collection<String> agentsAndKeepers) {
    Set<String> late = owners(run, agentsAndKeepers);
    String waits =
        "It waits for %s; ask them to check the output of their 'coppice join'. "
            .formatted(Figures.list(late, MAX_NAMED));
    TrainingPlan own = run.run();
    long rest = own.partners().size() - late.stream().filter(Role.PARTNER::includes).count();
    if (own.hasNoiselessQuorum() && run.lastClosedRound() >= 0 && !run.isUnblinding()) {
      return waits
          + "If %d partners have answered, the run soon continues without the others."
              .formatted(own.leastPartners(1));
    }
    if (!own.mayLackKeepers() && rest < DefinitionRules.MIN_PARTNERS) {
      // If most partners are late, they are probably still starting, or answering a question.
      String why =
          "The run needs three partners, because a sum of two would show each the other's update. ";
      return waits
          + (2 * rest > own.partners().size() ? why : "")
          + "'coppice run finish' ends the run.";
    }
    boolean isSpare = !own.hasExactSums() || !run.isUnblinding();
    if (own.mayLackKeepers() && isSpare) {
      return waits + patience(own);
    }
    long keepers = own.keepers().stream().filter(name -> !late.contains(name)).count();
    if (keepers < DefinitionRules.MIN_KEEPERS && !own.allPartnersKeep()) {
      waits += "A run needs two keepers; 'coppice invite --keeper NAME' invites another. ";
    }
    if (survivesWithdrawal(run)) {
      return waits
          + "To continue without them, run 'coppice invite --withdraw %s'; the other owners must agree."
              .formatted(String.join(" ", late));
    }
    Optional<String> model =
        run.lastClosedRound() >= 0 && own.algorithm().trainsNetwork()
            ? Optional.of(own.id())
            : own.continuesFrom().map(EarlierRound::getRun);
    return waits
        + "To continue without them, %srun 'coppice run finish %s' and 'coppice invite --withdraw %s'. Then start a new run%s; the other owners must agree to it."
            .formatted(
                own.countsRawValues()
                    ? "end the command that waits for these statistics, and "
                    : "",
                own.id(),
                String.join(" ", late),
                model.map(id -> " with '--from " + id + "'").orElse(""));
  }

  /** Whether {@code invite --withdraw} continues the run's training in a new run. */
  public static boolean survivesWithdrawal(RunView view) {
    TrainingPlan run = view.run();
    return run.algorithm().trainsNetwork()
        && !run.hasExactSums()
        && !run.hasDifferentialPrivacy()
        && view.lastClosedRound() >= 0;
  }

  /** How a run with {@code privacy.patience} deals with partners that are away. */
  public static String patience(TrainingPlan run) {
    return "If %d of the %d partners are there, the run continues without the others after %s."
        .formatted(
            run.definition().getPrivacy().getQuorum(),
            run.partners().size(),
            Settings.PARTNER_PATIENCE.text(run.definition()).orElseThrow());
  }

  private static String start(RunView run) {
    if (run.startsWithQuorum()) {
      return patience(run.run()) + " 'coppice run resume' starts it now.";
    }
    Participation participation = run.run().definition().getParticipation();
    List<String> away = new ArrayList<>(run.presence().missingKeepers());
    if (lacksPartners(run)) {
      away.addAll(neededAgents(run));
    }
    if (!away.isEmpty()) {
      return wayOn(run, away);
    }
    boolean maySkip = run.agents().size() >= participation.getQuorum() && !lacksPartners(run);
    return maySkip ? "'coppice run resume' starts it without the others." : "";
  }
}
