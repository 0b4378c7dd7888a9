package io.coppice.experiments.federation;

import io.coppice.agent.DeviceLink;
import io.coppice.agent.SharedDevice;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.learning.training.CostProfiler;
import io.coppice.learning.training.InitialPruner;
import io.coppice.planner.Plan;
import io.coppice.planner.PruningWarnings;
import io.coppice.pruning.CostModel;
import io.coppice.pruning.Growth;
import io.coppice.run.AgentData;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RoundTraffic;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.InitialModel;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.WarmStartEffort;
import java.io.PrintWriter;
import java.util.Arrays;
import java.util.Optional;

/**
 * PruneFL's warm start, or initial pruning: one site trains and prunes a network alone, and the
 * result becomes the initial weights of a run. It happens before the run is defined, so no audit
 * covers it. It counts in <em>local rounds</em> of ten steps each.
 *
 * @param isWanted what the user has said; empty to let {@link LocalData#warmStarts} decide
 * @param samples the most samples to train on; empty for 100 batches
 * @param maxRounds the most local rounds; empty for 200
 * @param decideEvery the local rounds between two mask decisions; empty to follow the run
 */
public record WarmStart(
    Optional<Boolean> isWanted,
    Optional<Integer> samples,
    Optional<Integer> maxRounds,
    Optional<Integer> decideEvery) {
  public static final WarmStart DEFAULT =
      new WarmStart(Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty());

  private static final int DEFAULT_BATCHES = 100;
  private static final int DEFAULT_ROUNDS = 200;

  /** As in the authors' code, it ends after five decisions that change the density by a tenth. */
  private static final int STABLE_DECISIONS = 5;

  private static final double STABLE_TOLERANCE = 0.1;
  private static final double SECONDS_BETWEEN_REPORTS = 5;

  /**
   * A trained and pruned network.
   *
   * @param weights none of the active ones is 0, so that a file shows the mask
   */
  public record Result(Weights weights, WarmStartEffort effort) {
    /** Returns a copy of a definition that starts from these weights. */
    TrainingRun begin(TrainingRun run) {
      ModelDefinition model = ImportedNetwork.toLog(weights);
      model.setBuiltIn(ImportedNetwork.isBuiltIn(run));
      model.setOnnx(model.getBuiltIn() ? null : run.getModel().getOnnx());
      model.setWarmStart(effort);
      return TrainingRun.newBuilder(run).setModel(model).build();
    }
  }

  /** Returns a warm start with the same samples and steps as a finished one. */
  public static WarmStart like(WarmStartEffort other) {
    return new WarmStart(
        Optional.of(true),
        Optional.of(other.getSamples()),
        Optional.of(other.getLocalRounds()),
        Optional.empty());
  }

  /** Whether a note of the planner still holds. It does not know that a warm start will prune. */
  public static boolean keeps(Diagnostic note, boolean hasWarmStart) {
    return !hasWarmStart || !note.code().equals(PruningWarnings.TOO_SHORT);
  }

  /** Why a run cannot have a warm start on some data, in half a sentence; empty if it can. */
  Optional<String> obstacle(TrainingPlan run, Dataset data) {
    int batch = run.definition().getTraining().getBatchSize();
    if (run.isPrivate()) {
      return Optional.of("it would expose one partner's data in a private run");
    }
    if (!run.hasLayers() || run.algorithm().solvesHead()) {
      return Optional.of("it needs a network that Coppice trains itself, such as --model lenet5");
    }
    if (run.dataSpec().target().isPresent()) {
      return Optional.of("it waits for an accuracy, and predicted numbers have none");
    }
    if (run.holdsOut()) {
      return Optional.of("it would train on the validation rows; add --set algorithm=fedavg");
    }

    if (!run.prunesNothing() && !MaskPolicy.of(run.definition()).prunesSlowly()) {
      return Optional.of("it needs --pruning prunefl, or none to train without pruning");
    }
    if (ImportedNetwork.density(run.definition()) < 1) {
      return Optional.of("it needs all weights, and the network is pruned already");
    }
    int usable = Math.min(data.size(), samples.orElse(Integer.MAX_VALUE));
    return usable < batch
        ? Optional.of("it needs a batch of %d samples, not %d".formatted(batch, usable))
        : Optional.empty();
  }

  /**
   * Trains on the calling thread. Under the policy {@code none}, it prunes nothing.
   *
   * @param plan gives the initial weights and the training settings
   * @param data the site's samples, not yet preprocessed
   * @param link of the site. The time that it needs to upload the result counts, too
   * @param out gets a line of progress every few seconds
   * @throws UserError if the run cannot have a warm start, or the training diverges
   * @throws java.util.concurrent.CancellationException if the thread is interrupted
   */
  public Result train(Plan plan, Dataset data, DeviceLink link, PrintWriter out)
      throws InterruptedException {
    TrainingPlan run = TrainingPlan.of(plan.definition(), 0);
    check(run, data);
    Dataset own = UserError.reading("--data", () -> AgentData.of(data).preprocess(run).train());
    CostModel cost = cost(run, link);
    InitialPruner.Config config = config(run, own.size());
    Tally tally = new Tally(run, out);
    Weights found;
    try {
      found =
          new InitialPruner(run.architecture(), run.loss(), config)
              .prune(
                  own,
                  plan.imported().get().orElseGet(() -> InitialModel.ofSeed(run)),
                  cost,
                  run.definition().getSeed(),
                  tally);
    } catch (IllegalStateException diverged) {
      throw UserError.failed(diverged, "%s", diverged.getMessage());
    }
    Mask mask = found.mask();
    if (mask.density() == 1 && !run.prunesNothing()) {
      out.println(
          Diagnostic.warning(
              "warm-start-unpruned",
              "The warm start has pruned nothing in %s, with a training accuracy of %.2f. Pruning begins once the network clearly beats guessing, so try more --warm-rounds.",
              Figures.count(tally.rounds, "local round"),
              tally.accuracy));
    }
    double upload = RoundTraffic.initialBytes(run, mask.density()) / link.bytesPerSecond();
    return new Result(
        Growth.marked(found),
        new WarmStartEffort(
            config.samples(), tally.rounds, tally.seconds() + upload, tally.estimatedSeconds));
  }

  /** Throws a {@link UserError} if there is an {@link #obstacle}. */
  void check(TrainingPlan run, Dataset data) {
    Optional<String> obstacle = obstacle(run, data);
    if (obstacle.isPresent()) {
      throw UserError.badInput("A warm start is not possible, because %s.", obstacle.get());
    }
  }

  /** Describes a finished warm start in one sentence. */
  public static String describe(WarmStartEffort effort, double density) {
    return "The warm start trained on %s for %s (%s), and left density %s."
        .formatted(
            Figures.count(effort.getSamples(), "sample"),
            Figures.count(effort.getLocalRounds(), "local round"),
            Figures.duration(effort.getSeconds()),
            Figures.decimals(density, 4));
  }

  private InitialPruner.Config config(TrainingPlan run, int available) {
    TrainingRun definition = run.definition();
    LocalTraining training = definition.getTraining();
    int batch = training.getBatchSize();
    long most = samples.map(Long::valueOf).orElse((long) DEFAULT_BATCHES * batch);
    // The steps of a large network are slow, so it decides more often, and ends sooner.
    int every = definition.getPruning().getReconfigureEvery();
    boolean isLarge = run.layout().prunableSize() > 1_000_000;
    return new InitialPruner.Config(
        (int) Math.min(most, available) / batch * batch,
        maxRounds.orElse(DEFAULT_ROUNDS),
        definition.getEvaluation().getEvery(),
        decideEvery.orElse(isLarge ? Math.min(every, 5) : every),
        Math.min(1, 1.5 / definition.getArchitecture().getClasses()),
        STABLE_TOLERANCE,
        STABLE_DECISIONS,
        run.prunesNothing() ? 0 : definition.getPruning().getMaxDecrease(),
        batch,
        training.getLearningRate(),
        training.getMaxGradientNorm());
  }

  /** The run's cost model, or with measured costs that of this machine and the link. */
  private static CostModel cost(TrainingPlan run, DeviceLink link) throws InterruptedException {
    if (run.fleetQuantile().isEmpty() || run.prunesNothing()) {
      return run.cost();
    }
    CostProfiler.Profile profile = SharedDevice.forThisMachine().profile(run, () -> false);
    return run.cost(
        new CostProfile(
            profile.fixedSeconds(),
            Arrays.stream(profile.secondsPerWeight()).boxed().toList(),
            link.bytesPerSecond()));
  }

  /** Adds up the local rounds, and reports them. */
  private static final class Tally implements InitialPruner.Progress {
    private final TrainingPlan run;
    private final PrintWriter out;
    private final long start = System.nanoTime();
    private double reportedAt;
    private int rounds;
    private double accuracy;
    private double estimatedSeconds;

    Tally(TrainingPlan run, PrintWriter out) {
      this.run = run;
      this.out = out;
    }

    double seconds() {
      return ClientUpdate.secondsSince(start);
    }

    @Override
    public void completed(
        int localRound, double trainAccuracy, int decisions, int steps, Mask mask) {
      rounds = localRound;
      accuracy = trainAccuracy;
      estimatedSeconds +=
          run.cost().trainingSeconds(mask.keptPerLayer())
              * steps
              / run.definition().getTraining().getLocalSteps();
      if (seconds() - reportedAt >= SECONDS_BETWEEN_REPORTS) {
        reportedAt = seconds();
        out.printf(
            "warm start, local round %d: training accuracy %s, density %s%n",
            localRound, Figures.decimals(trainAccuracy, 2), Figures.decimals(mask.density(), 4));
        out.flush();
      }
    }
  }
}
