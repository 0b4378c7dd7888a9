package io.coppice.partner.trainer;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.Workload;
import io.coppice.common.Diagnostic;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.models.LabelCheck;
import io.coppice.partner.models.ModelGate;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.Voucher;
import io.coppice.run.Algorithm;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.RoundEvaluated;
import java.io.IOException;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Adapts a custom {@link Trainer} to the agent, the partner's service that takes part in runs. */
public final class TrainerWorkload implements Workload {
  private static final Logger LOG = LoggerFactory.getLogger(TrainerWorkload.class);

  private final Trainer trainer;
  private final PartnerHome home;
  private final Notifier say;
  private final Set<TrainingPlan> joined = ConcurrentHashMap.newKeySet();

  /**
   * Allows one call to the trainer at a time. The lock is fair, so that concurrent runs take turns.
   */
  private final ReentrantLock turns = new ReentrantLock(true);

  public TrainerWorkload(Trainer trainer, PartnerHome home, Notifier say) {
    this.trainer = trainer;
    this.home = home;
    this.say = say;
  }

  @Override
  public void checkNetwork(TrainingPlan run) {
    if (trainer.hasOwnLoop() && run.hasDifferentialPrivacy()) {
      throw unfit(
          run,
          "it has differential privacy, which must clip each sample's gradient. Your own loop cannot do that, so pass loss= instead of train= or client=.");
    }
    if (!run.algorithm().equals(Algorithm.byDefault(run.hasDifferentialPrivacy()))) {
      throw unfit(
          run,
          "your own network cannot compute the algorithm "
              + run.algorithm().name()
              + "; define the run with --model and your initial weights.");
    }
    if (run.definition().getModel() == null) {
      throw unfit(
          run, "it has a network of Coppice; define it with --model and your initial weights.");
    }
  }

  @Override
  public Prepared prepare(EventLog log, TrainingPlan run, AgentIdentity agent, Device device)
      throws InterruptedException {
    arrange(run); // first, so that a run that the trainer rejects reserves no privacy budget
    agent.consent().decideData(log, run, Optional.empty(), () -> false, () -> 0).enforce();
    TrainerSamples samples = new TrainerSamples(run, trainer, home, agent.consent(), say);
    int count = inTurn(run, samples::refresh);
    if (!run.isPrivate()) {
      say.info("Run " + run.id() + " is open: everybody can read your updates.");
    } else if (run.hasDifferentialPrivacy()) {
      say.info(
          "Run %s has differential privacy. %s Each sample counts as a person.",
          run.id(),
          String.join(" ", PrivacyGuarantee.of(run, () -> TrainingPlans.all(log)).promise()));
    }
    if (run.hasNoiselessQuorum()) {
      home.write(
          PartnerFiles.AWAITED_RUN,
          "The run whose weights your next start gets, if it ends without you.",
          Stream.of(run.digest()));
    }
    joined.add(run);
    return new Session(log, run, count, new TrainerWork(run, trainer, samples, count, say));
  }

  void arrange(TrainingPlan run) {
    inTurn(
        run,
        () -> {
          try {
            trainer.prepare(RecordCopies.of(run.definition()));
            return null;
          } catch (IllegalArgumentException e) {
            throw unfit(run, e.getMessage());
          }
        });
  }

  /**
   * Empty unless the trainer can score models. Its failures do not make the partner leave a run.
   */
  Optional<ModelGate.Scorer> scorer(TrainingPlan run) {
    return trainer instanceof Tester tester
        ? Optional.of(model -> inTurn(run, () -> tester.score(run.id(), model)))
        : Optional.empty();
  }

  /** Whether the trainer has taken part in a run since this process started. */
  boolean hasJoined(TrainingPlan run) {
    return joined.contains(run);
  }

  /** Whether the trainer has joined a run that can end without it, and has had no result since. */
  boolean awaits(TrainingPlan run) {
    return home.lines(PartnerFiles.AWAITED_RUN).contains(run.digest());
  }

  void awaitNothing() {
    if (!home.lines(PartnerFiles.AWAITED_RUN).isEmpty()) {
      home.write(PartnerFiles.AWAITED_RUN, "");
    }
  }

  private static RefusedException unfit(TrainingPlan run, String why) {
    return new RefusedException(
        AbsenceReason.NETWORK, "You cannot take part in run %s: %s", run.id(), why);
  }

  /**
   * Calls the trainer under the lock. If the trainer throws, the partner stops training in this
   * run, because a retry would not help.
   */
  private <T> T inTurn(TrainingPlan run, Supplier<T> call) {
    turns.lock();
    try {
      return call.get();
    } catch (RefusedException e) {
      throw e;
    } catch (RuntimeException e) {
      if (e instanceof UserError && e.getCause() instanceof IOException) {
        throw e; // the partner's disk has failed, not the trainer, so the agent retries
      }
      LOG.error("the trainer has failed", e);
      throw new RefusedException(
          AbsenceReason.DATA, "You no longer train in run %s. %s", run.id(), UserError.sentence(e));
    } finally {
      turns.unlock();
    }
  }

  private final class Session implements Prepared, ClientWork {
    private final EventLog log;
    private final TrainingPlan run;
    private final int sampleCount;
    private final TrainerWork work;

    Session(EventLog log, TrainingPlan run, int sampleCount, TrainerWork work) {
      this.log = log;
      this.run = run;
      this.sampleCount = sampleCount;
      this.work = work;
    }

    @Override
    public int sampleCount() {
      return sampleCount;
    }

    @Override
    public OptionalInt epoch() {
      return OptionalInt.of(sampleCount);
    }

    @Override
    public boolean isMeasurable() {
      return false;
    }

    @Override
    public ClientWork work() {
      return this;
    }

    @Override
    public long maxWeight() {
      return work.weight();
    }

    @Override
    public Optional<ClientUpdate> compute(RunModel model, Turn turn) {
      if (model.nextRound() == 0 && trainer instanceof Tester tester) {
        run.continuesFrom().ifPresent(from -> checkLabels(tester, from, model));
      }
      return Optional.of(inTurn(run, () -> work.compute(model)));
    }

    @Override
    public void warn(Diagnostic warning) {
      say.accept(warning);
    }

    private void checkLabels(Tester tester, EarlierRound from, RunModel model) {
      try {
        LabelCheck.doubt(log, from, () -> inTurn(run, () -> tester.testOwn(run.id(), model)))
            .ifPresent(say);
      } catch (RefusedException e) { // leaving the run could leak something about the labels
        say.info(
            "Your labels were not checked with the model of %s: %s", from.getRun(), e.getMessage());
      }
    }

    @Override
    public void evaluate(FoldedRound round, Consumer<RoundEvaluated> publish) {
      if (trainer instanceof Tester tester) {
        String agent = Voucher.agentOf(home.partner());
        inTurn(run, () -> tester.test(run.id(), round.round(), round.after(), agent))
            // Drop the per-class counts, because they could reveal single samples.
            .map(figures -> RoundEvaluated.newBuilder(figures).setAnswers(null).build())
            .ifPresent(publish);
      }
    }

    @Override
    public void close() {}
  }
}
