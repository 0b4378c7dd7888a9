package io.coppice.partner;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentService;
import io.coppice.agent.DeviceLink;
import io.coppice.agent.EdgeAgent;
import io.coppice.agent.PrivacyDemand;
import io.coppice.agent.SharedDevice;
import io.coppice.consent.Budget;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerSets;
import io.coppice.consent.PreprocessingConsent;
import io.coppice.consent.RollbackDetector;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.partner.models.LabelCheck;
import io.coppice.partner.models.LocalBaseline;
import io.coppice.run.AgentData;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.Log;
import io.coppice.run.privacy.Voucher;
import io.coppice.run.relay.RelayException;
import io.coppice.run.relay.RelayTransport;
import io.coppice.run.user.UserError;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.RunView;
import io.coppice.service.StopSignal;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A partner's agent and keeper in this process, and the chores that keep them going for years. */
public final class PartnerNode implements AutoCloseable {

  /** The file with the newest lines that were told, for people who do not see a service. */
  public static final String NEWS = "news.txt";

  private static final int NEWS_LINES = 12;
  private static final Logger LOG = LoggerFactory.getLogger(PartnerNode.class);

  /** A thread for each, because one may wait for a person or the relay for days. */
  private final ScheduledExecutorService chores =
      Executors.newScheduledThreadPool(6, Thread.ofPlatform().daemon().factory());

  private final SharedDevice device = SharedDevice.forOneAgent();
  private final PartnerHome home;
  private final Log log;
  private final RelayTransport relay;
  private final LocalDataSource data;
  private final PrintWriter out;
  private final AgentService agent;
  private final KeeperService keeper;
  private final LocalBaseline baseline;

  /** What questions follow from, as of the last time that they were asked. */
  private List<?> askedAbout = List.of();

  /** The relay's partners, and the count of news when it listed them. */
  private List<String> invited = List.of();

  private long invitedAt = -1;

  /** Why the relay no longer takes this partner; null while it does. */
  private volatile RelayException dismissal;

  public PartnerNode(PartnerHome home, Log log, LocalDataSource data, PrintWriter out) {
    this.home = home;
    this.log = log;
    this.data = data;
    this.out = out;
    relay = RelayTransport.of(log.cluster());
    relay.onLinkNote(out::println);
    ConsentPolicy owner = new ConsentPolicy(home.consent(), new PartnerSets(home));
    SimpleMeterRegistry meters = new SimpleMeterRegistry();
    keeper =
        new KeeperService(
            log,
            new KeeperIdentity(home.partner(), home.key(), owner, true),
            home.keeperDirectory(),
            meters);
    AgentIdentity identity =
        new AgentIdentity(
            Voucher.agentOf(home.partner()),
            AgentKey.in(home.keyFile()),
            home.consent(),
            Optional.of(new PrivacyDemand(owner, List.of())),
            Optional.of(new Budget(home.file("budget.txt"), home::limit)));
    agent =
        new AgentService(
            log, identity, List.of(), this::dataFor, device, DeviceLink.ofSpeed("100mbit"), meters);
    baseline = new LocalBaseline(home, log, device, this::say);
  }

  private AgentData dataFor(RunDefinition run) {
    try {
      if (data.refreshFor(run.id(), this::say)) { // the next look may be minutes away
        onNewData(List.of(run.id()));
      }
      new PreprocessingConsent(home)
          .recompute(run, log)
          .ifPresent(statistics -> data.adoptReading(run, statistics, this::say));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CancellationException("The agent is stopping.");
    }
    data.checkReading(run, this::say);
    run.continuesFrom()
        .flatMap(from -> log.find(Optional.of(from.getRun())))
        .flatMap(earlier -> LabelCheck.doubt(log, RunView.of(log, earlier), run, data.newest()))
        .ifPresent(this::say);
    return run.hasDifferentialPrivacy()
        ? data.withNoise(run.id(), PrivacyGuarantee.of(run, log::runs).promise(), this::say)
        : data.of(run, this::say);
  }

  /**
   * Takes part, and tells what happens, until it is stopped.
   *
   * @param renewal gives the relay a new voucher
   */
  public void run(Questions questions, Runnable renewal, StopSignal stop)
      throws InterruptedException {
    List<?> answers = answers();
    Set<String> open = Set.of();
    baseline.onNewSamples(data.newest());

    new PreprocessingConsent(home).adoptEarlier(log);
    RollbackDetector memory = new RollbackDetector(home, log, this::say);
    every(Duration.ofMillis(500), () -> memory.look(this::startOver));
    every(Duration.ofSeconds(1), () -> relay.awaitNews(chores::isShutdown));
    every(Duration.ofHours(1), renewal);
    every(Duration.ofSeconds(2), () -> ask(questions, renewal));
    every(data.interval(), this::takeNewData);
    every(Duration.ofSeconds(1), () -> baseline.computeNext(data));
    Set<String> told = Set.of();

    while (!stop.await(Duration.ofMillis(500))) {
      if (dismissal != null) {
        throw dismissal;
      }
      Set<String> now = new LinkedHashSet<>(agent.faults());
      now.addAll(keeper.faults());
      now.addAll(agent.slowness());
      device.memory().open().forEach((run, mb) -> now.add(run + " needs about " + mb + " MB"));
      agent.phases().forEach((run, phase) -> text(phase).ifPresent(t -> now.add(run + " " + t)));
      now.stream().filter(Predicate.not(told::contains)).forEach(this::say);
      told = now;
      List<?> newest = answers();
      Set<String> stillOpen = openRuns();
      // A run that ends early gives back a part of the budget.
      boolean mayHaveBudget = !stillOpen.containsAll(open) && home.limit().isPresent();
      open = stillOpen;
      if (!newest.equals(answers) || mayHaveBudget) {
        answers = newest;
        agent.reconsider();
      }
      baseline.onRuns(agent.activeRunIds());
    }
  }

  /** Also those that have no keeper of this partner, or wait for an answer. */
  private Set<String> openRuns() {
    var phases = agent.phases();
    phases.values().removeIf(EdgeAgent.Phase.FINISHED::equals);
    Set<String> open = new HashSet<>(phases.keySet());
    open.addAll(keeper.activeRunIds());
    return open;
  }

  private void startOver() {
    keeper.startOver();
    agent.startOver();
  }

  private List<?> answers() {
    return List.of(
        new PartnerSets(home).answers(), home.limit(), new PreprocessingConsent(home).answers());
  }

  /** Repeats a chore. A failure is told once, until the chore succeeds again. */
  private void every(Duration pause, Runnable chore) {
    Set<String> told = new HashSet<>();
    Runnable guarded =
        () -> {
          try {
            chore.run();
            told.clear();
          } catch (RuntimeException | OutOfMemoryError e) {
            if (dismissal == null && told.add(UserError.sentence(e))) {
              LOG.warn("a chore has failed", e);
              say(UserError.sentence(e));
            }
          }
        };
    var _ =
        chores.scheduleWithFixedDelay(
            guarded, pause.toMillis(), pause.toMillis(), TimeUnit.MILLISECONDS);
  }

  private void ask(Questions questions, Runnable renewal) {
    try {
      Set<String> open = openRuns();
      long news = relay.news();
      if (news != invitedAt) {
        invited = questions.invited();
        invitedAt = news;
      }
      List<?> now = List.of(invited, keeper.faults(), agent.faults(), open);
      if (!now.equals(askedAbout)) {
        questions.askAbout(log.runs().stream().filter(run -> open.contains(run.id())).toList());
        askedAbout = now;
      }
    } catch (RelayException e) {
      checkStillInvited(renewal);
    }
  }

  private void checkStillInvited(Runnable renewal) {
    try {
      renewal.run();
    } catch (RelayException e) {
      dismissal = e.status() == 403 ? e : null;
      throw e;
    }
  }

  private void takeNewData() {
    if (data.refresh(this::say)) {
      onNewData(List.of());
    }
  }

  private void onNewData(List<String> upToDate) {
    baseline.onNewSamples(data.newest());
    agent.rejoin(upToDate);
  }

  private synchronized void say(String line) {
    out.println(line);
    List<String> news = new ArrayList<>(home.lines(NEWS));
    news.add(LocalDate.now(ZoneId.systemDefault()) + "  " + line);
    home.write(
        NEWS, "What happened last.", news.stream().skip(Math.max(0, news.size() - NEWS_LINES)));
  }

  private static Optional<String> text(EdgeAgent.Phase phase) {
    return switch (phase) {
      case MEASURING, CATCHING_UP -> Optional.of("is joined");
      case WAITING_FOR_ROUND, TRAINING -> Optional.of("uses your data");
      case FINISHED -> Optional.of("is finished");
      case WAITING_FOR_RUN, STOPPED, REFUSED -> Optional.empty();
    };
  }

  @Override
  public void close() {
    chores.shutdown();
    agent.close();
    keeper.close();
  }
}
