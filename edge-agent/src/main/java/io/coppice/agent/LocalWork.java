package io.coppice.agent;

import io.coppice.learning.data.BatchSequence;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.engine.Network;
import io.coppice.learning.pruning.CostModel;
import io.coppice.learning.pruning.LargestImportance;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.InitialPruner;
import io.coppice.learning.training.LocalUpdate;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EvaluationRecords;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.RunModel;
import io.coppice.schemas.InitialPruning;
import io.coppice.schemas.InitialPruningProgress;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.ProbeLosses;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.UpdateWeights;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;
import java.util.function.Consumer;

/**
 * What an agent computes on its data: local training, initial pruning, evaluation, and the
 * importance that mask decisions need. It is accumulated since the last upload (PruneFL), or is
 * that of one round.
 */
final class LocalWork implements AutoCloseable {

  private static final SecureRandom SECRET = new SecureRandom();

  /** Local rounds of initial pruning between two reports. */
  private static final int REPORT_EVERY = 10;

  private final RunDefinition run;
  private final String agentId;
  private final AgentData data;
  private final SharedDevice device;
  private final CostModel cost;
  private final BatchSequence batches;
  private final LocalTraining training;

  /**
   * Importance since the last upload, all parameters in layout order; null if it is not
   * accumulated.
   */
  private final float[] accumulated;

  private Evaluator evaluator;
  private LossProbe probe;
  private int steps;
  private List<Network.LayerChoice> choices = List.of();

  /**
   * @param cost what a round costs, for the decisions of initial pruning
   */
  LocalWork(
      RunDefinition run, String agentId, AgentData data, SharedDevice device, CostModel cost) {
    this.run = run;
    this.agentId = agentId;
    this.data = data;
    this.device = device;
    this.cost = cost;
    this.training = run.definition().getTraining();
    this.batches = new BatchSequence(data.train().size(), run.definition().getSeed(), agentId);
    this.accumulated = run.accumulatesImportance() ? new float[run.layout().size()] : null;
  }

  /** The largest weight that this agent will claim. */
  long maxWeight() {
    InitialPruning initial = run.definition().getInitialPruning();
    return Math.max(weight(), initial == null ? 0 : initial.getSamples());
  }

  /** How much an update counts. */
  private long weight() {
    return training.getWeights() == UpdateWeights.SAMPLES
        ? data.train().size()
        : run.samplesPerRound();
  }

  /**
   * Trains for the round that starts from the model.
   *
   * @param upload whether the next mask decision needs an upload
   * @param limit if time runs out, the update has fewer steps and counts for less. Not in private
   *     runs, where all count the same
   */
  ClientUpdate train(RunModel model, boolean upload, TimeLimit limit) throws InterruptedException {
    if (run.hasDifferentialPrivacy()) {
      steps = training.getLocalSteps(); // its one step is never cut short
      return device.train(run, trainer -> RecordWork.train(run, model, data.train(), trainer));
    }
    int round = model.nextRound();
    int[] samples = samples(round);
    Optional<ProbeLosses> probed = probe(model, samples);
    float[] importance =
        upload && accumulated == null ? new float[run.layout().size()] : accumulated;
    return device.train(
        run,
        trainer -> {
          long start = System.nanoTime();
          LocalUpdate update =
              trainer.train(
                  data.train(),
                  samples,
                  training.getLocalSteps(),
                  model.parameters(),
                  model.mask(),
                  run.learningRate(round),
                  importance,
                  () -> run.isPrivate() || limit.allows(secondsSince(start)));
          double seconds = secondsSince(start);
          steps = update.steps();
          long weight = Math.max(1, weight() * steps / training.getLocalSteps());
          choices = trainer.choices();
          return new ClientUpdate(
              round,
              model.maskVersion(),
              weight,
              update.meanLoss(),
              seconds,
              update.activeDelta(),
              upload ? Optional.of(uploaded(importance, model)) : Optional.empty(),
              Optional.empty(),
              probed.filter(losses -> losses.getSamples() <= weight));
        });
  }

  /** Steps that the last round has trained. */
  int steps() {
    return steps;
  }

  static double secondsSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e9;
  }

  /**
   * The samples of a round. In a private run nobody else knows them. Otherwise the same run,
   * started twice, once without this agent, would differ by its update.
   */
  private int[] samples(int round) {
    return run.isPrivate()
        ? SECRET.ints(run.samplesPerRound(), 0, data.train().size()).toArray()
        : batches.indices(round, training.getLocalSteps(), training.getBatchSize());
  }

  /** The importance that the run asks for. Accumulated importance restarts from zero. */
  private float[] uploaded(float[] gathered, RunModel model) {
    float[] importance = gathered.clone();
    if (gathered == accumulated) {
      Arrays.fill(accumulated, 0f);
    }
    Double share = run.definition().getPruning().getImportanceShare();
    if (share != null) {
      LargestImportance.keep(model.mask(), importance, share);
    }
    return importance;
  }

  private Optional<ProbeLosses> probe(RunModel model, int[] samples) throws InterruptedException {
    Double density = model.published().getProbeDensity();
    if (density == null || run.isPrivate()) { // a forged mask must not make it publish losses
      return Optional.empty();
    }
    if (probe == null) {
      probe = new LossProbe(run, data.train());
    }
    return device.compute(() -> probe.losses(model, density, samples));
  }

  /** The model before this round is what the next one is compared with. */
  void folded(FoldedRound round) {
    if (probe != null) {
      probe.folded(round);
    }
  }

  /** How the prunable layers were computed in the last round; empty before the first one. */
  List<Network.LayerChoice> choices() {
    return choices;
  }

  /**
   * Prunes the initial model on this agent's data.
   *
   * @param report called every few local rounds
   * @param continues asked after every local round, with its number and the seconds so far. Throws
   *     {@link CancellationException} to cancel
   * @return the update; empty if it was cancelled
   */
  Optional<ClientUpdate> pruneInitially(
      RunModel model,
      Consumer<InitialPruningProgress> report,
      BiPredicate<Integer, Double> continues)
      throws InterruptedException {
    InitialPruning stage = run.definition().getInitialPruning();
    Dataset samples = data.initialPruning().orElse(data.train());
    InitialPruner.Config config =
        new InitialPruner.Config(
            stage.getSamples(),
            stage.getMaxRounds(),
            stage.getEvaluateEvery(),
            stage.getDecideEvery(),
            stage.getStartAccuracy(),
            stage.getStableTolerance(),
            stage.getStableDecisions(),
            run.definition().getPruning().getMaxDecrease(),
            training.getBatchSize(),
            training.getLearningRate());
    AtomicLong start = new AtomicLong();
    InitialPruner.Progress progress =
        (localRound, trainAccuracy, decisions, density) -> {
          if (localRound % REPORT_EVERY == 0) {
            report.accept(
                InitialPruningProgress.newBuilder()
                    .setAgentId(agentId)
                    .setLocalRound(localRound)
                    .setTrainAccuracy(trainAccuracy)
                    .setDecisions(decisions)
                    .setDensity(density)
                    .build());
          }
          return continues.test(localRound, secondsSince(start.get()));
        };
    long seed = run.definition().getSeed();
    InitialPruner pruner = new InitialPruner(run.architecture(), run.loss(), config);
    try {
      InitialPruner.Result result =
          device.compute(
              () -> {
                start.set(System.nanoTime());
                return pruner.prune(samples, model.parameters(), cost, seed, progress);
              });
      float[] delta = result.parameters();
      for (int i = 0; i < delta.length; i++) {
        delta[i] -= model.parameters()[i];
      }
      return Optional.of(
          new ClientUpdate(
              model.nextRound(),
              model.maskVersion(),
              Math.min(stage.getSamples(), samples.size()),
              0,
              secondsSince(start.get()),
              model.mask().gather(delta),
              Optional.empty(),
              Optional.of(result.mask()),
              Optional.empty()));
    } catch (CancellationException e) {
      return Optional.empty();
    }
  }

  /** Evaluates the model after a round on the hold-out. */
  RoundEvaluated evaluate(FoldedRound round) {
    if (evaluator == null) {
      evaluator = new Evaluator(run.architecture(), run.loss());
    }
    long start = System.nanoTime();
    Evaluation result =
        evaluator.evaluate(round.after(), round.mask(), data.holdOut().orElseThrow());
    return EvaluationRecords.toLog(
        run, round.round(), agentId, result, round.mask().density(), start);
  }

  @Override
  public void close() {
    device.free(run);
    if (evaluator != null) {
      evaluator.close();
    }
    if (probe != null) {
      probe.close();
    }
  }
}
