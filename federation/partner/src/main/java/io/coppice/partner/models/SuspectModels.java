package io.coppice.partner.models;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.Workload;
import io.coppice.audit.Violation;
import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.Device;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.MeanCheck;
import io.coppice.run.model.RoundNorms;
import io.coppice.schemas.EarlierRound;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;
import org.slf4j.LoggerFactory;

/**
 * Stores each run's {@link MeanCheck} in the partner's directory, and says which models are
 * suspect. A model is suspect from the first round with a far too long mean, or with a far worse
 * score on the partner's samples. So are the models of runs that continue from it, until the data's
 * owner accepts one. Thread-safe.
 */
/*
 * Files are named after the digest of the run's definition, because run ids can repeat after a
 * backup is restored.
 */
public record SuspectModels(PartnerHome home) {

  /** The code of the warning about a far worse score. */
  static final String WORSE = "worse-on-own-samples";

  /** A model that scored far worse on the partner's samples than its run's initial one. */
  private record BadScore(int round, String why) {}

  /** Returns the same workload, but its checks are stored, and its warnings reach the owner. */
  public Workload watching(Workload workload, Notifier say) {
    return new Workload() {
      @Override
      public void checkNetwork(TrainingPlan run) {
        workload.checkNetwork(run);
      }

      @Override
      public Prepared prepare(EventLog log, TrainingPlan run, AgentIdentity agent, Device device)
          throws InterruptedException {
        return workload.prepare(log, run, agent, device);
      }

      @Override
      public MeanCheck recall(TrainingPlan run) {
        Optional<MeanCheck> stored = read(run);
        if (stored.isEmpty()) {
          say.accept(damage(run));
        }
        return stored.orElse(MeanCheck.NEW);
      }

      @Override
      public void remember(TrainingPlan run, MeanCheck check) {
        write(run, check);
      }

      @Override
      public void warnOfMean(Diagnostic warning) {
        say.accept(
            warning.withRemedy(
                "You still take part, but you will not use a model from this round or a later one. Consider telling the operator."));
      }
    };
  }

  /**
   * Says why the model after a round is suspect; empty if it is not.
   *
   * @param norms of the run's rounds up to that one. They cover the rounds whose end the partner
   *     has not seen, as after a crash
   */
  Optional<Diagnostic> doubt(EventLog log, TrainingPlan run, int round, List<RoundNorms> norms)
      throws InterruptedException {
    List<TrainingPlan> chain = new Provenance(home, log).chain(run);
    Optional<Diagnostic> doubt = Optional.empty();
    for (int i = 0; i < chain.size() - 1; i++) {
      TrainingPlan earlier = chain.get(i);
      EarlierRound from = chain.get(i + 1).continuesFrom().orElseThrow();
      doubt = after(earlier, from.getRound(), unseen(log, earlier, from.getRound()), doubt);
    }
    String inherited = "Run " + run.id() + " continues from a suspect model";
    return after(run, round, norms, doubt.map(why -> why.about(inherited)));
  }

  /** Adds a run's rounds up to {@code last} to the doubt about the model that it began with. */
  private Optional<Diagnostic> after(
      TrainingPlan run, int last, List<RoundNorms> norms, Optional<Diagnostic> inherited) {
    Optional<Integer> accepted = accepted(run.digest());
    Optional<MeanCheck> stored = read(run);
    if (stored.isEmpty()) {
      return Optional.of(damage(run)).filter(_ -> !isAccepted(run.digest(), last));
    }
    MeanCheck check = stored.get().withAll(norms);
    if (!check.equals(stored.get())) {
      write(run, check);
    }
    IntPredicate counts = round -> round <= last && round > accepted.orElse(-1);
    return check
        .finding()
        .filter(found -> counts.test(found.round()))
        .map(found -> found.warning(run.id()))
        .or(
            () ->
                badScore(run)
                    .filter(bad -> counts.test(bad.round))
                    .map(bad -> Diagnostic.warning(WORSE, bad.why)))
        .or(() -> inherited.filter(_ -> accepted.isEmpty()));
  }

  /** Makes the model after a round suspect, and all that descend from it. */
  void noteScore(TrainingPlan run, int round, Diagnostic warning) {
    home.subdirectory(PartnerFiles.CHECKS);
    home.writeJson(
        file(run.digest()) + PartnerFiles.SCORED_SUFFIX, new BadScore(round, warning.text()));
  }

  private Optional<BadScore> badScore(TrainingPlan run) {
    try {
      return home.readJson(file(run.digest()) + PartnerFiles.SCORED_SUFFIX, BadScore.class, "");
    } catch (DataFormatException | UserError _) {
      return Optional.of(new BadScore(0, damage(run).text()));
    }
  }

  /** Replays a run only if the partner may have missed a round, or a round's end. */
  List<RoundNorms> unseen(EventLog log, TrainingPlan run, int last) throws InterruptedException {
    if (!run.hasNoiselessQuorum()
        && read(run).orElse(MeanCheck.NEW).unjudged().stream().allMatch(round -> round > last)) {
      return List.of();
    }
    try {
      return new Provenance(home, log).replay(run, last, Optional.empty()).norms();
    } catch (Violation | UnreadableLogException _) {
      return List.of(); // it is archived or damaged, which the check of the model's origin reports
    }
  }

  /**
   * Ends the doubt about the model after a round, and about runs that continue from it.
   *
   * @param definition the digest of the run's definition
   */
  public void accept(String definition, int round) {
    if (!isAccepted(definition, round)) {
      home.subdirectory(PartnerFiles.CHECKS);
      home.writeJson(file(definition) + PartnerFiles.ACCEPTED_SUFFIX, round);
    }
  }

  boolean isAccepted(String definition, int round) {
    return accepted(definition).filter(last -> round <= last).isPresent();
  }

  private Optional<Integer> accepted(String definition) {
    try {
      return home.readJson(file(definition) + PartnerFiles.ACCEPTED_SUFFIX, Integer.class, "");
    } catch (DataFormatException | UserError _) {
      return Optional.empty(); // the owner is warned again, and can accept the model again
    }
  }

  /** Returns a new check if none is stored, and empty if its file is damaged. */
  private Optional<MeanCheck> read(TrainingPlan run) {
    try {
      return home.readJson(file(run.digest()), MeanCheck.class, "")
          .or(() -> Optional.of(MeanCheck.NEW));
    } catch (DataFormatException | UserError _) {
      return Optional.empty();
    }
  }

  private Diagnostic damage(TrainingPlan run) {
    return Diagnostic.warning(
        "damaged-check",
        "%s cannot be read, or needs a newer Coppice, so a warning about run %s may be lost. Test its model before you use it.",
        home.file(file(run.digest())),
        run.id());
  }

  private void write(TrainingPlan run, MeanCheck check) {
    synchronized (SuspectModels.class) { // concurrent writes would use the same temporary file
      try {
        home.subdirectory(PartnerFiles.CHECKS);
        home.writeJson(file(run.digest()), check);
      } catch (UserError e) { // a full disk must not stop the training
        LoggerFactory.getLogger(SuspectModels.class).warn(e.getMessage());
      }
    }
  }

  private static String file(String definition) {
    return PartnerFiles.CHECKS + "/" + definition;
  }
}
