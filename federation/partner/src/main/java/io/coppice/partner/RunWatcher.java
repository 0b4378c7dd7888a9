package io.coppice.partner;

import io.coppice.agent.AgentService;
import io.coppice.agent.EdgeAgent;
import io.coppice.agent.SharedDevice;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.PartnerHome;
import io.coppice.keeper.KeeperService;
import io.coppice.partner.models.ModelStore;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Reports changes in the runs' status to the owner. When consent or the privacy budget changes, it
 * lets the agent reconsider the runs that it has refused. One thread runs it, but any may call
 * {@link #openRuns} and {@link #isWithdrawn()}.
 */
final class RunWatcher implements Runnable {

  private final PartnerHome home;
  private final OwnerMessages owner;
  private final ConsentPolicy consent;
  private final SharedDevice device;
  private final AgentService agent;
  private final KeeperService keeper;
  private final Optional<OwnFiles> files;
  private final Rest rest;

  private Answers answers;
  private Set<String> open = Set.of();
  private Set<PartnerEvent> told = Set.of();
  private volatile boolean isWithdrawn;

  RunWatcher(
      LocalSetup setup,
      AgentService agent,
      KeeperService keeper,
      Optional<OwnFiles> files,
      Rest rest) {
    this.agent = agent;
    this.keeper = keeper;
    this.files = files;
    this.rest = rest;
    home = setup.home();
    owner = setup.owner();
    consent = setup.consent();
    device = setup.device();
    answers = answers();
  }

  @Override
  public void run() {
    Set<PartnerEvent> now = situation();
    now.stream().filter(Predicate.not(told::contains)).forEach(owner::tell);
    told = now;
    Answers newest = answers();
    Set<String> found = Set.copyOf(agent.runs());
    Set<String> stillOpen = openRuns();
    if (!stillOpen.isEmpty()) {
      rest.wake();
    }
    // A run that ends early gives back a part of the privacy budget.
    boolean mayHaveBudget = !stillOpen.containsAll(open) && home.limit().isPresent();
    open = stillOpen;
    if (newest.consent.terms().requiresNoise() && !answers.consent.terms().requiresNoise()) {
      agent.rejoin(List.of()); // runs without noise that have begun now need an exception
    }
    if (!newest.equals(answers) || mayHaveBudget) {
      answers = newest;
      noteWithdrawal();
      agent.reconsider();
    }
    files.ifPresent(own -> own.onRuns(found, stillOpen));
  }

  /** Whether the owner has withdrawn consent, as of the last poll. */
  boolean isWithdrawn() {
    return isWithdrawn;
  }

  /** Stops the training and tells the owner, if consent was withdrawn since the last call. */
  void noteWithdrawal() {
    boolean before = isWithdrawn;
    isWithdrawn = consent.state().isWithdrawn();
    if (isWithdrawn && !before) {
      agent.rejoin(List.of()); // also stops a round that is being trained
      owner.accept(
          Diagnostic.info("You have withdrawn your consent, so no run uses your data any more."));
      List<Path> personal = new ModelStore(home).personalFiles();
      if (!personal.isEmpty()) {
        owner.accept(
            Diagnostic.warning(
                "personal-models-remain",
                "These personal models still hold your rows: %s. 'coppice join --withdraw' offers to delete them.",
                Figures.list(personal, personal.size())));
      }
    }
  }

  private record Answers(
      ConsentPolicy.Answers consent, boolean describesNoPeople, boolean coversData) {}

  private Answers answers() {
    return new Answers(
        consent.answers(),
        home.describesNoPeople(),
        home.dataKind().stream().allMatch(home::covers));
  }

  private Set<PartnerEvent> situation() {
    Set<PartnerEvent> now = new LinkedHashSet<>();
    Stream.of(
            agent.reportedRefusals(),
            keeper.reportedRefusals(),
            agent.faults(),
            keeper.faults(),
            agent.slowness())
        .flatMap(List::stream)
        .forEach(line -> now.add(new PartnerEvent.Problem(line)));
    // A question is no problem until it stays unanswered, and Questions then says so.
    consent
        .raisedQuestions()
        .forEach(open -> now.remove(new PartnerEvent.Problem(open.why().sentence())));
    agent.waiting().forEach(line -> now.add(new PartnerEvent.Notice(line)));
    for (var run : device.memory().open().entrySet()) {
      String need = "Run %s needs about %s MB of memory.".formatted(run.getKey(), run.getValue());
      now.add(new PartnerEvent.Detail(need));
    }
    agent.phases().forEach((run, phase) -> event(run, phase).ifPresent(now::add));
    return now;
  }

  private static Optional<PartnerEvent> event(String run, EdgeAgent.Phase phase) {
    return switch (phase) {
      case MEASURING, CATCHING_UP -> Optional.of(new PartnerEvent.Joined(run));
      case WAITING_FOR_ROUND, TRAINING -> Optional.of(new PartnerEvent.Training(run));
      case FINISHED -> Optional.of(new PartnerEvent.Finished(run));
      case WAITING_FOR_RUN, STOPPED, REFUSED -> Optional.empty();
    };
  }

  /**
   * The ids of the unfinished runs. They include runs that do not use this partner's keeper, and
   * runs that wait for the owner's consent.
   */
  Set<String> openRuns() {
    var phases = agent.phases();
    phases.values().removeIf(EdgeAgent.Phase.FINISHED::equals);
    Set<String> open = new HashSet<>(phases.keySet());
    open.addAll(keeper.activeRunIds());
    return open;
  }
}
