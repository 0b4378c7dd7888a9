package io.coppice.keeper;

import io.coppice.audit.LiveVerifier;
import io.coppice.consent.ConsentDecision.Objection;
import io.coppice.consent.RunFacts;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.IgnoredRecord;
import io.coppice.protocol.log.RunRecords;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.protocol.privacy.StartModel;
import io.coppice.protocol.privacy.Unblinder;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.ModelFold;
import io.coppice.run.model.RunFollower;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunContext;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.service.Meters;
import io.coppice.service.RestartingWorker;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Unblinds the sums of one private run. It verifies the log while agents train, to know that they
 * have started from the right model. Each answer is in the memory on disk before it is in the log.
 */
final class RunUnblinder extends RestartingWorker.Work implements RunFollower.Listener {

  private static final Logger LOG = LoggerFactory.getLogger(RunUnblinder.class);
  private static final Duration POLL = Duration.ofMillis(250);

  private final EventLog log;
  private final TrainingPlan run;
  private final KeeperIdentity identity;
  private final Path file;
  private final Meters meters;
  private final InstantSource clock;
  private final RoundChecks checks;

  private KeeperMemory memory;
  private TransactionalWriter writer;
  private RunFollower follower;
  private Submissions submissions;

  /** Null if the keeper takes the model as it is in the log. */
  private LiveVerifier verifier;

  /** The log is verified up to the start of this round. */
  private int verifiedBefore = Integer.MIN_VALUE;

  /** This keeper's keys in the ledger; null until they are accepted. */
  private KeeperKeys published;

  /** Whether other keys of this keeper are in the ledger. */
  private boolean hasLostKeys;

  private boolean joining;
  private RoundOpened opened;

  /** A round below its quorum opens again, but keeps its earlier submissions. */
  private Instant firstOpenedAt;

  /** Rounds that were dropped because this keeper was silent. */
  private int droppedRounds;

  /** The round from which it may return after such a round. */
  private int backIn;

  /** The list that waits for this keeper; null if there is none. */
  private ContributorsNamed due;

  /** Why this keeper will never continue the run; null if it will. */
  private volatile Objection refusal;

  /** Why it waits for its owner. */
  private volatile Optional<Objection> question = Optional.empty();

  /** Whether the owner's memory allows the run. A keeper that has joined must ask that, too. */
  private boolean mayResume;

  /** What the operator was told last; null before the first time. */
  private Optional<AbsenceReason> told;

  /**
   * @param file the keeper's memory of this run
   */
  RunUnblinder(
      EventLog log,
      TrainingPlan run,
      KeeperIdentity identity,
      Path file,
      Meters meters,
      InstantSource clock) {
    this.log = log;
    this.run = run;
    this.identity = identity;
    this.file = file;
    this.meters = meters;
    this.clock = clock;
    this.checks = new RoundChecks(run, identity.consent()::knows);
  }

  /** Why a sum stays blinded, in one sentence; empty while all is well. */
  @Override
  public Optional<String> refusal() {
    return objection().map(Objection::sentence);
  }

  private Optional<Objection> objection() {
    return Optional.ofNullable(refusal).or(() -> question);
  }

  @Override
  public void run() {
    try (TransactionalWriter openWriter = identity.in(log, run).openWriter();
        RunFollower openFollower = new RunFollower(log, run, FoldDetail.MODEL, this)) {
      writer = openWriter;
      follower = openFollower;
      memory = KeeperMemory.read(file).orElse(null);

      verifier = identity.verifies() ? new LiveVerifier(log, run) : null;
      while (!stopped && !isFinished()) {
        follower.poll(POLL);
        if (follower.hasReadHistory() && !follower.state().isOver()) {
          act();
          tellOperator();
          progressed();
        }
      }
      if (isFinished()) {
        refusal = null;
        question = Optional.empty();
        if (memory != null) {
          memory.delete();
          LOG.info("run {} is finished: its keys are deleted", run.id());
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      if (submissions != null) {
        submissions.close();
      }
      if (verifier != null) {
        verifier.close();
      }
    }
  }

  private boolean isFinished() {
    return follower.state().phase() == Phase.FINISHED;
  }

  private void tellOperator() {
    Optional<AbsenceReason> reason = objection().map(Objection::reason);
    if (!reason.equals(told)) {
      identity.in(log, run).tell(writer, reason);
      told = reason;
      refusal().ifPresent(LOG::warn);
    }
  }

  private Optional<Objection> objectionTo(RunFacts step) {
    return identity.consent().decide(run, step).objection();
  }

  private void act() throws InterruptedException {
    if (!mayResume) {
      question = objectionTo(new RunFacts.Resume(KeeperMemory.hasEnded(file)));
      if (question.isPresent()) {
        return;
      }
      mayResume = true;
    }
    if (hasLostKeys) {
      refusal =
          new Objection(
              AbsenceReason.KEYS,
              ("Keeper %s lacks its keys for run %s. If it runs twice, stop this copy."
                      + " Otherwise they are lost: start a new run.")
                  .formatted(identity.name(), run.id()));
    }
    if (published == null && !joining && refusal == null) {
      join();
    }
    ModelFold fold = follower.fold();
    if (fold.hasModel() && fold.nextRound() <= follower.state().lastRound()) {
      verify(fold);
    }
    if (!joining && refusal == null && mayReturn()) {
      join();
    }
    if (due != null
        && refusal == null
        && fold.hasModel()
        && fold.nextRound() == due.getRound()
        && fold.maskVersion() == run.maskVersionIn(due.getRound())) {
      try (RunContext _ = RunContext.of(run.id(), due.getRound())) {
        answer(due);
      }
    }
  }

  /**
   * Whether the run does without this keeper, which has caught up. One that is always too slow
   * would cost every other round, so it pauses longer each time, unless the run is stuck.
   */
  private boolean mayReturn() {
    RunState state = follower.state();
    if (!state.progress().getSilentKeepers().contains(identity.name())) {
      return false;
    }
    Instant stuck = opened.getDeadlineAt().plus(run.patience().orElseThrow());
    return follower.fold().nextRound() >= state.round()
        && (state.lastClosedRound() + 1 >= backIn || clock.instant().isAfter(stuck));
  }

  /** Verifies new rounds, if their last record is there. */
  private void verify(ModelFold fold) throws InterruptedException {
    int round = fold.nextRound();
    if (verifier == null
        || refusal != null
        || round <= verifiedBefore
        || fold.maskVersion() != run.maskVersionIn(round)) {
      return;
    }
    verifier
        .verifyBefore(round)
        .ifPresent(fault -> refuse(AbsenceReason.LOG, round, "the log is wrong: " + fault));
    verifiedBefore = round;
  }

  private void join() throws InterruptedException {
    if (memory == null) {
      boolean hasWaited = question.isPresent();
      question = identity.consent().decideStart(log, run).objection();
      if (hasWaited && question.isPresent()) {
        return; // the owner may take days; the vouchers are checked again after the answer
      }
      Voucher.fault(run.definition(), LocalDate.ofInstant(clock.instant(), ZoneOffset.UTC))
          .ifPresent(fault -> refuse(AbsenceReason.VOUCHER, run.firstRound(), fault));
      if (objection().isPresent()) {
        return;
      }
      memory = KeeperMemory.create(file);
    }
    KeeperKeys keys = memory.keys().publish(run, identity.name(), identity.key().getPrivate());
    ByteBuffer key = Signatures.encode(identity.key().getPublic());
    writer.begin();
    writer.sendJoin(log.serdes(), identity.name(), key, join -> join.setKeeperKeys(keys));
    writer.commit();
    joining = true;
    LOG.info("keeper {} joined run {}", identity.name(), run.id());
  }

  private void answer(ContributorsNamed named) {
    long start = System.nanoTime();
    ByteBuffer list = ContentDigest.of(run.id(), named);
    if (!memory.allows(named.getRound(), list)) {
      refuse(
          AbsenceReason.RESTORED,
          named.getRound(),
          "it was unblinded before with other contributors");
      return;
    }
    question = objectionTo(new RunFacts.Sum(checks.partners(named)));
    if (question.isPresent()) {
      return;
    }
    if (submissions == null) {
      submissions =
          new Submissions(
              run,
              log.reader(run.id()),
              new RunRecords(log.serdes(), run, this::ignored),
              firstOpenedAt.toEpochMilli());
    }
    Map<ByteBuffer, UpdateSubmitted> updates = submissions.of(named, () -> stopped);
    if (stopped) {
      return;
    }
    Optional<String> fault = checks.refusal(named, updates, run.keepers(opened), start());
    if (fault.isPresent()) {
      refuse(AbsenceReason.LOG, named.getRound(), fault.get());
      return;
    }
    UpdateRecords answer = unblinding(named, updates, list);
    memory.remember(named.getRound(), list);
    writer.begin();
    answer.send(writer, log.serdes());
    writer.commit();
    due = null;
    meters
        .timer("coppice.keeper.unblinding", "Time to unblind a round", "run", run.id())
        .record(System.nanoTime() - start, TimeUnit.NANOSECONDS);
    LOG.info(
        "keeper {} unblinded round {}: {} updates",
        identity.name(),
        named.getRound(),
        named.getContributors().size());
  }

  private ByteBuffer start() {
    ModelFold fold = follower.fold();
    return verifier != null
        ? verifier.start()
        : StartModel.digest(fold.mask(fold.maskVersion()), fold.parameters());
  }

  private void refuse(AbsenceReason reason, int round, String because) {
    refusal =
        new Objection(
            reason,
            String.format(
                "Keeper %s does not unblind round %d of run %s: %s",
                identity.name(), round, run.id(), because.replaceFirst("([^.])$", "$1.")));
  }

  private UpdateRecords unblinding(
      ContributorsNamed named, Map<ByteBuffer, UpdateSubmitted> updates, ByteBuffer list) {
    Unblinder unblinder =
        new Unblinder(run, named.getRound(), identity.name(), memory.keys(), published, list);
    int own = run.keepers().indexOf(identity.name());
    for (Contributor contributor : named.getContributors()) {
      UpdateSubmitted update = updates.get(contributor.getSubmissionDigest());
      unblinder.add(contributor.getAgentId(), update.getBlinding().getEncapsulations().get(own));
    }
    UpdateSubmitted statement =
        UpdateRecords.statement(run, named.getRound(), identity.name())
            .setMaskVersion(follower.fold().maskVersion())
            .setWeight(1)
            .setUnblinds(list)
            .build();
    return UpdateRecords.of(
        run,
        run.shape(named.getRound(), follower.fold().mask(follower.fold().maskVersion())),
        statement,
        (kind, shard, from, count) -> unblinder.part(kind, shard, count),
        identity.key().getPrivate());
  }

  // The ledger

  @Override
  public void ledger(LedgerEvent event) {
    switch (event) {
      case LedgerEvent.KeeperJoined(var joined) when joined.getKeeper().equals(identity.name()) ->
          joined(joined.getKeys());
      case LedgerEvent.Opened(var round) -> {
        if (opened == null || opened.getRound() != round.getRound()) {
          firstOpenedAt = round.getOpenedAt();
        }
        opened = round;
      }
      case LedgerEvent.Named(var named) ->
          due = run.keepers(opened).contains(identity.name()) ? named : null;
      case LedgerEvent.Closed(var closed) -> closed(closed);
      case LedgerEvent.Stopped(var stopped) -> due = stopped.getFinishes() ? null : due;
      case LedgerEvent.Accepted _,
          LedgerEvent.Joined _,
          LedgerEvent.KeeperJoined _,
          LedgerEvent.Rejected _,
          LedgerEvent.Excluded _,
          LedgerEvent.Resumed _,
          LedgerEvent.Finished _ -> {}
    }
  }

  private void joined(KeeperKeys keys) {
    published = keys;
    hasLostKeys =
        memory == null
            || !keys.getX25519().equals(Signatures.encode(memory.keys().x25519().getPublic()));
  }

  private void closed(RoundClosed closed) {
    due = null;
    int round = closed.getRound();
    if (closed.getDropped() != null) {
      mayResume = false; // a question about that sum would stay open forever
      if (closed.getDropped().getSilentKeepers().contains(identity.name())) {
        joining = false;
        backIn = round + (1 << Math.min(2 * droppedRounds++, 20));
      }
    }
    boolean hasAnswered =
        closed.getUnblindings().stream()
            .anyMatch(answer -> answer.getKeeper().equals(identity.name()));
    if (hasAnswered && memory != null && round > memory.round() && refusal == null) {
      refusal =
          new Objection(
              AbsenceReason.KEYS,
              String.format(
                  "The memory of keeper %s is older than run %s: it is from a backup, or another"
                      + " process has answered for it; start a new run.",
                  identity.name(), run.id()));
    }
  }

  @Override
  public void ignored(IgnoredRecord record) {
    meters.ignored(record);
  }
}
