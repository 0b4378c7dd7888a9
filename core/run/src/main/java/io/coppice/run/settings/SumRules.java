package io.coppice.run.settings;

import io.coppice.learning.nn.Architecture;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.run.settings.Rules.Problem;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Rules for private runs. With honest keepers nobody reads a single update, but a run can be
 * defined so that even the sums show single people. The operator defines runs, so every agent and
 * keeper applies these rules, too. An audit does not: earlier versions did not have them. Runs with
 * noise need none of them.
 */
public final class SumRules {

  /**
   * Samples that an agent must have, and use in a round. From sums of single samples, every image
   * could be recovered; from this many, none.
   */
  public static final int LEAST_SAMPLES = 50;

  /** With smaller steps, rounds with other agents differ only by what those agents have. */
  private static final double LEAST_STEP = 0.001;

  /** Larger steps can drive a network to where each neuron answers to a single sample. */
  private static final double LARGEST_STEP = 0.5;

  private static final double LARGEST_SERVER_RATE = 2;

  /** With fewer samples per learning rate, the last steps of an agent show theirs. */
  private static final double LEAST_BATCH = 100;

  /** Of a step, that a parameter may change in a round. The usual range is 16. */
  private static final double WIDEST_RANGE = 1000;

  /** Weights are the root of this, so a sample may count ten times as much as another. */
  private static final double MOST_UNEVEN = 100;

  private SumRules() {}

  /** What could show single people, in a definition that is valid otherwise. */
  public static List<Problem> problems(TrainingRun run) {
    Rules rules = new Rules(run);
    if (run.getPrivacy() != null && !RunDefinition.hasDifferentialPrivacy(run)) {
      check(run, rules);
    }
    return rules.problems;
  }

  /** The first problem, in one sentence. */
  public static Optional<String> fault(TrainingRun run) {
    return problems(run).stream().map(Problem::sentence).findFirst();
  }

  /**
   * Whether the first weights are used at many places of a sample. Otherwise, a division shows
   * samples that dominate a neuron. With more than the plain mean these become many, because the
   * model quickly learns most of the others.
   */
  public static boolean beginsWithConvolution(TrainingRun run) {
    return has(run, network -> network.outputPositions()[0] > 1);
  }

  /** Whether the network is known, and passes a test. */
  static boolean has(TrainingRun run, Predicate<Architecture> test) {
    try {
      return ImportedNetwork.isComputable(run) && test.test(RunDefinition.architecture(run));
    } catch (IllegalArgumentException e) {
      return false; // other rules say what is wrong with the network
    }
  }

  private static void check(TrainingRun run, Rules rules) {
    LocalTraining training = run.getTraining();
    long samples = (long) training.getLocalSteps() * training.getBatchSize();
    rules.expect(
        samples >= LEAST_SAMPLES,
        "training.local-steps",
        "training.local-steps times training.batch is %d; in a private run it must be at least %d,"
            + " or the sum could show single samples.",
        samples,
        LEAST_SAMPLES);
    rules.expect(
        run.getParticipation().getParticipants() == null,
        "agents.participants",
        "A private run asks all agents in every round, or two sums could show what one agent adds;"
            + " leave agents.participants out.");
    double rate = training.getLearningRate();
    double server = training.getServerLearningRate();
    ServerOptimiser optimiser = training.getServerOptimiser();
    rules.expect(
        optimiser == ServerOptimiser.PLAIN || beginsWithConvolution(run),
        "training.server-optimiser",
        "training.server-optimiser is %s; in a private run it must be plain if the network's first"
            + " layer is linear, or sums could show single samples.",
        Kind.word(optimiser));
    double largest =
        optimiser == ServerOptimiser.ADAM ? Rules.LARGEST_ADAM_RATE : LARGEST_SERVER_RATE;
    rules.expect(
        server >= LEAST_STEP && server <= largest,
        "training.server-learning-rate",
        "training.server-learning-rate is %.3g; in a private run it must be from %s to %s, or the sum"
            + " could show single samples.",
        server,
        LEAST_STEP,
        largest);
    // Adam's steps have the server's size, whatever agents send.
    double model = optimiser == ServerOptimiser.ADAM ? 1 : server;
    double first = rate * Math.max(1, model);
    double last = rate * model * Math.pow(training.getLearningRateDecay(), run.getRounds() - 1);
    rules.expect(
        last >= LEAST_STEP && first <= LARGEST_STEP,
        "training.learning-rate",
        "The learning rate of agents and server together goes from %.3g to %.3g; in a private run it"
            + " must be from %s to %s in all rounds, or sums could show what one agent adds.",
        first,
        last,
        LEAST_STEP,
        LARGEST_STEP);
    rules.expect(
        rate <= training.getBatchSize() / LEAST_BATCH,
        "training.batch",
        "training.batch is %d; in a private run it must be at least %.0f times"
            + " training.learning-rate, or the sum could show single samples.",
        training.getBatchSize(),
        LEAST_BATCH);
    double range = run.getPrivacy().getRange() / rate;
    rules.expect(
        range >= 1 && range <= WIDEST_RANGE,
        "privacy.range",
        "privacy.range is %.3g; it must be from 1 to %.0f times training.learning-rate, or the"
            + " model could hardly move.",
        run.getPrivacy().getRange(),
        WIDEST_RANGE);
    List<Double> shares = run.getData() == null ? List.of() : run.getData().getShares();
    rules.expect(
        !training.getClassWeights()
            || shares.isEmpty()
            || Collections.max(shares) <= MOST_UNEVEN * Collections.min(shares),
        "data.shares",
        "data.shares goes from %.3g to %.3g; in a private run with training.class-weights, no class may"
            + " be more than %.0f times as frequent as another, or the sum could show samples of a"
            + " rare one.",
        shares.isEmpty() ? 0 : Collections.min(shares),
        shares.isEmpty() ? 0 : Collections.max(shares),
        MOST_UNEVEN);
  }
}
