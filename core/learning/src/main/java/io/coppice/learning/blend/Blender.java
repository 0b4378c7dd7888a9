package io.coppice.learning.blend;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.Blend;
import io.coppice.learning.training.Blend.Weights;
import io.coppice.learning.training.BoostedTrees;
import io.coppice.learning.training.ClippedTrainer;
import io.coppice.learning.training.Predictor;
import io.coppice.learning.training.WeightDecay;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Trains boosted trees and a network on a partner's rows, and weighs them against the common model
 * on rows that it holds out. That is stacking with weights that are not negative (Breiman, "Stacked
 * Regressions", 1996).
 */
public final class Blender {

  /** The limit of trees grows with the rows, between these bounds. Early stopping takes fewer. */
  private static final int LOWEST_TREE_LIMIT = 300;

  private static final int HIGHEST_TREE_LIMIT = 1500;
  private static final int ROWS_PER_TREE = 5;

  private static final int CHECK_EVERY = 10;

  /** Boosting stops after this many trees without a gain. */
  private static final int PATIENCE = 30;

  private static final List<Integer> STEPS = List.of(100, 400, 1600);
  private static final int BATCH = 32;

  /** On fewer rows, a network that has begun to overfit rarely recovers with more steps. */
  private static final int FEW_ROWS = 120;

  /** Steps between two changes of the learning rate. */
  private static final int STAGE = 10;

  /** Weights are multiples of 1 / this. */
  private static final int GRID = 20;

  /** Pulls the weights towards equal ones, about as strongly as this many rows would. */
  private static final double PRIOR_ROWS = 10;

  /**
   * Blends of the same members.
   *
   * @param alone gives the common model no weight, so it is the best that the partner can do alone
   * @param together fits the device; it may be the common model alone
   * @param unlimited what {@code together} would be on any device; empty if that fits
   */
  public record Blends(Blend alone, Blend together, Optional<Blend> unlimited) {}

  /**
   * @param trial has not trained on the held-out rows, although they chose its weights and sizes
   * @param onAll has trained on all rows
   */
  public record Result(Blends trial, Blends onAll) {}

  private final TrainedModel common;
  private final Architecture network;
  private final int outputs;
  private final List<int[]> columns;
  private final Runnable pause;

  /**
   * @param common a model that {@link #canBlend}
   * @param pause called between steps; it may wait for more urgent work
   */
  public Blender(TrainedModel common, Runnable pause) {
    this.common = common;
    this.network = Blend.architecture(common.architecture());
    this.outputs = network.classes();
    this.columns = columns(common.data().columns());
    this.pause = pause;
  }

  /** Whether a model is one of Coppice's own networks, for single rows and exclusive classes. */
  public static boolean canBlend(TrainedModel model) {
    return !model.data().columns().isEmpty()
        && model.architecture().stack().input().size() == model.data().inputs()
        && model.architecture().onnx() == null
        && model.loss() != Loss.BCE_WITH_LOGITS;
  }

  /** The inputs that rise with a number form a group. Each indicator is a group of its own. */
  private static List<int[]> columns(List<Feature> features) {
    List<int[]> groups = new ArrayList<>();
    int first = 0;
    for (Feature feature : features) {
      int rising =
          feature instanceof Feature.Number number
              ? (int) number.encoding().stream().filter(in -> in.low() < in.high()).count()
              : 0;
      if (rising > 0) {
        groups.add(IntStream.range(first, first + rising).toArray());
      }
      IntStream.range(first + rising, first + feature.inputs())
          .forEach(input -> groups.add(new int[] {input}));
      first += feature.inputs();
    }
    return groups;
  }

  /**
   * Trains and weighs the members. All rows are inputs of the common network, without class
   * weights.
   *
   * @param all the rows of {@code train} and {@code heldOut}; neither may be empty
   * @param fits whether the device holds the common model with a blend
   */
  public Result fit(Dataset train, Dataset heldOut, Dataset all, Predicate<Blend> fits) {
    BoostedTrees trees = searchTrees(train, heldOut);
    Candidate best = searchNetwork(train.cached(), heldOut);
    TreeBooster again = new TreeBooster(all, columns, outputs);
    for (int size = 1; size < trees.size(); size++) {
      pause.run();
      again.grow();
    }
    Members trial = new Members(trees, best.parameters);
    Members onAll = new Members(again.first(trees.size()), trainNetwork(all.cached(), best.steps));

    Optional<double[]> ofCommon = Optional.of(answers(common.predictor(BATCH), heldOut));
    Optional<double[]> ofNetwork = Optional.of(best.answers);
    Optional<double[]> none = Optional.empty();
    Mix alone = weigh(heldOut, trees, trees.size(), ofNetwork, none);
    Mix together = weigh(heldOut, trees, trees.size(), ofNetwork, ofCommon);
    if (fits.test(onAll.blend(together))) {
      return new Result(
          trial.blends(alone, together, together), onAll.blends(alone, together, together));
    }
    Mix fitting = weigh(heldOut, trees, 0, none, ofCommon);
    for (Optional<double[]> own : List.of(none, ofNetwork)) {
      Mix mix = weigh(heldOut, trees, mostTrees(onAll, own.isPresent(), fits), own, ofCommon);
      if (mix.error < fitting.error && fits.test(onAll.blend(mix))) {
        fitting = mix;
      }
    }
    return new Result(
        trial.blends(alone, fitting, together), onAll.blends(alone, fitting, together));
  }

  /** The weights of a blend with its first {@code trees}, and its error on held-out rows. */
  private record Mix(Weights weights, int trees, double error) {}

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Members(BoostedTrees trees, float[] network) {

    Blend blend(Mix mix) {
      return new Blend(
          mix.weights,
          mix.weights.trees() > 0 ? Optional.of(trees.first(mix.trees)) : Optional.empty(),
          mix.weights.network() > 0 ? Optional.of(network) : Optional.empty(),
          0,
          1);
    }

    Blends blends(Mix alone, Mix fitting, Mix unlimited) {
      return new Blends(
          blend(alone),
          blend(fitting),
          Optional.of(unlimited).filter(mix -> !mix.equals(fitting)).map(this::blend));
    }
  }

  /** A binary search. Later trees only correct the earlier ones, so they go first. */
  private static int mostTrees(Members members, boolean hasNetwork, Predicate<Blend> fits) {
    Weights weights = hasNetwork ? new Weights(0.5, 0.5, 0) : new Weights(1, 0, 0);
    int low = 0;
    for (int high = members.trees.size(); low < high; ) {
      int middle = (low + high + 1) / 2;
      if (fits.test(members.blend(new Mix(weights, middle, 0)))) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }

  /** Boosts with early stopping. */
  private BoostedTrees searchTrees(Dataset train, Dataset heldOut) {
    TreeBooster booster = new TreeBooster(train, columns, outputs);
    float[] cells = cells(heldOut);
    double[] truth = truth(heldOut);
    float[] logits = logits(booster.first(1), cells, new float[truth.length]);
    double lowest = loss(truth, answers(logits));
    int best = 0;
    int limit = Math.clamp(train.size() / ROWS_PER_TREE, LOWEST_TREE_LIMIT, HIGHEST_TREE_LIMIT);
    for (int grown = 1; grown <= Math.min(limit, best + PATIENCE); grown++) {
      pause.run();
      logits(booster.grow(), cells, logits);
      double loss = grown % CHECK_EVERY == 0 ? loss(truth, answers(logits)) : lowest;
      if (loss < lowest) {
        lowest = loss;
        best = grown;
      }
    }
    return booster.first(1 + best);
  }

  /** A trained network, with its answers and its error on held-out rows. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Candidate(int steps, float[] parameters, double[] answers, double error) {}

  /** Trains a network for each number of {@link #STEPS}, with early stopping on small tables. */
  private Candidate searchNetwork(Dataset train, Dataset heldOut) {
    double[] truth = truth(heldOut);
    Candidate best = null;
    for (int steps : STEPS) {
      float[] parameters = trainNetwork(train, steps);
      double[] answers = answers(parameters, heldOut);
      double error = error(truth, answers);
      if (best == null || Double.compare(error, best.error) < 0) {
        best = new Candidate(steps, parameters, answers, error);
      } else if (train.size() < FEW_ROWS) {
        break;
      }
    }
    return best;
  }

  /** SGD with clipped gradients, weight decay, and a learning rate that falls to 0. */
  private float[] trainNetwork(Dataset rows, int steps) {
    ClippedTrainer trainer = new ClippedTrainer(network, common.loss(), BATCH);
    float[] model = InitialParameters.of(network, 0);
    Mask mask = Mask.full(network.layout());
    Random random = new Random(0);
    for (int done = 0; done < steps; done += STAGE) {
      pause.run();
      double rate = (outputs == 1 ? 0.05 : 0.3) * (steps - done) / steps;
      int[] batches = random.ints(STAGE * BATCH, 0, rows.size()).toArray();
      mask.scatterAdd(
          trainer.train(rows, batches, model, mask, rate, null, () -> true).activeDelta(), model);
      double decay = Math.min(0.004, rate * WeightDecay.ofSamples(rows.size()));
      float kept = (float) Math.pow(1 - decay * 2 / Math.max(2, outputs), STAGE);
      for (ParameterTensor weights : network.layout().prunable()) {
        for (int i = weights.offset(); i < weights.end(); i++) {
          model[i] *= kept;
        }
      }
    }
    return model;
  }

  /**
   * The weights with the lowest squared error, plus a penalty for unequal ones. Members without
   * answers get none.
   *
   * @param size how many of the trees to use
   */
  private Mix weigh(
      Dataset heldOut,
      BoostedTrees boosted,
      int size,
      Optional<double[]> network,
      Optional<double[]> common) {
    double[] truth = truth(heldOut);
    double[] absent = new double[truth.length];
    double[] trees =
        size == 0
            ? absent
            : answers(logits(boosted.first(size), cells(heldOut), new float[truth.length]));
    double[] own = network.orElse(absent);
    double[] third = common.orElse(absent);
    double equal =
        1.0 / Stream.of(size > 0, network.isPresent(), common.isPresent()).filter(is -> is).count();
    Weights even =
        new Weights(
            size > 0 ? equal : 0, network.isPresent() ? equal : 0, common.isPresent() ? equal : 0);
    double penalty =
        PRIOR_ROWS * outputs / truth.length * error(truth, mean(even, trees, own, third));
    Weights best = even;
    double lowest = Double.POSITIVE_INFINITY;
    for (int c = 0; c <= (common.isPresent() ? GRID : 0); c++) {
      for (int t = network.isPresent() ? 0 : GRID - c; t <= (size > 0 ? GRID - c : 0); t++) {
        int n = GRID - c - t;
        Weights weights = new Weights((double) t / GRID, (double) n / GRID, (double) c / GRID);
        double found =
            error(truth, mean(weights, trees, own, third))
                + penalty * (t * t + n * n + c * c) / (GRID * GRID);
        if (found < lowest) {
          lowest = found;
          best = weights;
        }
      }
    }
    checkArgument(Double.isFinite(lowest), "Some answers of the models are not numbers.");
    return new Mix(best, size, error(truth, mean(best, trees, own, third)));
  }

  private static double[] mean(Weights weights, double[] trees, double[] own, double[] common) {
    double[] mean = new double[trees.length];
    Arrays.setAll(
        mean,
        i ->
            weights.trees() * trees[i] + weights.network() * own[i] + weights.common() * common[i]);
    return mean;
  }

  // Answers and truth are [row, output]: probabilities and one-hot classes, or scaled numbers.

  private static double error(double[] truth, double[] answers) {
    return IntStream.range(0, truth.length)
        .mapToDouble(i -> Math.pow(answers[i] - truth[i], 2))
        .sum();
  }

  /** For classes, the cross-entropy. One confident mistake must not outweigh all other rows. */
  private double loss(double[] truth, double[] answers) {
    return outputs == 1
        ? error(truth, answers)
        : IntStream.range(0, truth.length)
            .mapToDouble(i -> -truth[i] * Math.log(answers[i] + 1e-3))
            .sum();
  }

  private double[] truth(Dataset rows) {
    double[] truth = new double[rows.size() * outputs];
    Arrays.setAll(
        truth,
        i -> outputs == 1 ? rows.targetValue(i) : rows.label(i / outputs) == i % outputs ? 1 : 0);
    return truth;
  }

  private static float[] cells(Dataset rows) {
    float[] cells = new float[rows.size() * rows.sampleSize()];
    IntStream.range(0, rows.size()).forEach(i -> rows.copySample(i, cells, i * rows.sampleSize()));
    return cells;
  }

  /** Adds the trees' leaves to the logits of each row, and returns these. */
  private float[] logits(BoostedTrees trees, float[] cells, float[] logits) {
    int inputs = network.stack().input().size();
    for (int row = 0; row < logits.length / outputs; row++) {
      float[] sums = Arrays.copyOfRange(logits, row * outputs, (row + 1) * outputs);
      trees.addLeaves(cells, row * inputs, sums);
      System.arraycopy(sums, 0, logits, row * outputs, outputs);
    }
    return logits;
  }

  private double[] answers(float[] parameters, Dataset rows) {
    Mask mask = Mask.full(network.layout());
    return answers(new Predictor(network, common.loss(), parameters, mask, BATCH), rows);
  }

  private double[] answers(Predictor predictor, Dataset rows) {
    return answers(predictor.outputs(rows));
  }

  private double[] answers(float[] logits) {
    return IntStream.range(0, logits.length / outputs)
        .mapToObj(row -> Blend.answers(logits, row * outputs, outputs))
        .flatMapToDouble(Arrays::stream)
        .toArray();
  }
}
