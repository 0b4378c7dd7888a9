package io.coppice.run.algorithm.fedavg;

import io.coppice.run.Problems;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.run.settings.Kind;
import io.coppice.run.settings.Rules;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.util.Collections;
import java.util.List;

/**
 * Rules for private runs. With honest keepers nobody reads a single update, but a run can be
 * defined so that even the sums show single people. The operator defines runs, so every agent and
 * keeper applies these rules, too. An audit does not: earlier versions did not have them. Runs with
 * noise need none of them.
 */
final class SumRules {

  /** With smaller steps, rounds with other agents differ only by what those agents have. */
  private static final double LEAST_STEP = 0.001;

  /** Larger steps can drive a network to where each neuron answers to a single sample. */
  private static final double LARGEST_STEP = 0.5;

  private static final double LARGEST_SERVER_RATE = 2;

  /** With fewer samples per learning rate, the last steps of an agent show theirs. */
  private static final double LEAST_BATCH = 100;

  /** Of a step, that a parameter may change in a round. The usual range is 16. */
  private static final double WIDEST_RANGE = 1000;

  /** More would hold the weights near 0, so that the model hardly moves. */
  private static final double LARGEST_DECAY = 0.03;

  private SumRules() {}

  /** Finds what could show single people, in a private run that is valid otherwise. */
  static void check(TrainingRun run, Problems rules) {
    LocalTraining training = run.getTraining();
    long samples = (long) training.getLocalSteps() * training.getBatchSize();
    rules.expect(
        samples >= DisclosureLimits.LEAST_SAMPLES,
        "training.local-steps",
        "training.local-steps times training.batch is %d; in a private run it must be at least %d,"
            + " or the sum could show single samples.",
        samples,
        DisclosureLimits.LEAST_SAMPLES);

    double rate = training.getLearningRate();
    double server = training.getServerLearningRate();
    ServerOptimiser optimiser = training.getServerOptimiser();
    rules.expect(
        optimiser == ServerOptimiser.PLAIN || Settings.beginsWithConvolution(run),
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
    rules.expect(
        training.getWeightDecay() <= LARGEST_DECAY,
        "training.weight-decay",
        "training.weight-decay is %.3g; in a private run it must be at most %s, or the model could"
            + " hardly move.",
        training.getWeightDecay(),
        LARGEST_DECAY);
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
            || Collections.max(shares) <= DisclosureLimits.MOST_UNEVEN * Collections.min(shares),
        "data.shares",
        "data.shares goes from %.3g to %.3g; in a private run with training.class-weights, no class may"
            + " be more than %.0f times as frequent as another, or the sum could show samples of a"
            + " rare one.",
        shares.isEmpty() ? 0 : Collections.min(shares),
        shares.isEmpty() ? 0 : Collections.max(shares),
        DisclosureLimits.MOST_UNEVEN);
  }
}
