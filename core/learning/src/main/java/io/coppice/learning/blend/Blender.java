package io.coppice.learning.blend;

import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.engine.model.Mask;
import io.coppice.engine.model.ParameterTensor;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.Blend;
import io.coppice.learning.training.Blend.Weights;
import io.coppice.learning.training.BoostedTrees;
import io.coppice.learning.training.NestedTrainer;
import io.coppice.learning.training.Predictor;
import io.coppice.learning.training.WeightDecay;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Trains boosted trees and a network on a partner's rows, and weighs them against the common model
 * on rows that it holds out. That is stacking with weights that are not negative (Breiman, "Stacked
 * Regressions", 1996).
 */
public final class Blender {

  private static final int MAX_TREES = 300;
  private static final int CHECK_EVERY = 10;

  /** Boosting stops after this many trees without a gain. */
  private static final int PATIENCE = 30;

  private static final List<Integer> STEPS = List.of(100, 400, 1600);
  private static final int BATCH = 32;

  /** Steps between two changes of the learning rate. */
  private static final int STAGE = 10;

  /** Weights are multiples of 1 / this. */
  private static final int GRID = 20;

  /** Pulls the weights towards equal ones, about as strongly as this many rows would. */
  private static final double PRIOR_ROWS = 10;

  /**
   * Two blends of the same members.
   *
   * @param alone gives the common model no weight, so it is the best that the partner can do alone
   */
  public record Blends(Blend alone, Blend together) {}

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
   */
  public Result fit(Dataset train, Dataset heldOut, Dataset all) {
    BoostedTrees trees = searchTrees(train, heldOut);
    Dataset cached = train.cached();
    List<float[]> networks = STEPS.stream().map(steps -> trainNetwork(cached, steps)).toList();
    double[] truth = truth(heldOut);
    List<double[]> trials = networks.stream().map(own -> answers(own, heldOut)).toList();
    int best =
        IntStream.range(0, trials.size())
            .boxed()
            .min(Comparator.comparingDouble(i -> error(truth, trials.get(i))))
            .orElseThrow();
    double[] ofTrees = answers(logits(trees, cells(heldOut), new float[truth.length]));
    double[] ofCommon = answers(common.predictor(BATCH), heldOut);
    Weights alone = weigh(truth, ofTrees, trials.get(best), Optional.empty());
    Weights together = weigh(truth, ofTrees, trials.get(best), Optional.of(ofCommon));

    TreeBooster again = new TreeBooster(all, columns, outputs);
    for (int size = 1; size < trees.size(); size++) {
      pause.run();
      again.grow();
    }
    float[] onAll = trainNetwork(all.cached(), STEPS.get(best));
    return new Result(
        blends(alone, together, trees, networks.get(best)),
        blends(alone, together, again.first(trees.size()), onAll));
  }

  private static Blends blends(
      Weights alone, Weights together, BoostedTrees trees, float[] network) {
    List<Blend> both =
        Stream.of(alone, together)
            .map(
                weights ->
                    new Blend(
                        weights,
                        Optional.of(trees).filter(_ -> weights.trees() > 0),
                        Optional.of(network).filter(_ -> weights.network() > 0),
                        0,
                        1))
            .toList();
    return new Blends(both.getFirst(), both.getLast());
  }

  /** Boosts with early stopping. */
  private BoostedTrees searchTrees(Dataset train, Dataset heldOut) {
    TreeBooster booster = new TreeBooster(train, columns, outputs);
    float[] cells = cells(heldOut);
    double[] truth = truth(heldOut);
    float[] logits = logits(booster.first(1), cells, new float[truth.length]);
    double lowest = loss(truth, answers(logits));
    int best = 0;
    for (int grown = 1; grown <= Math.min(MAX_TREES, best + PATIENCE); grown++) {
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

  /** SGD with clipped gradients, weight decay, and a learning rate that falls to 0. */
  private float[] trainNetwork(Dataset rows, int steps) {
    NestedTrainer trainer = new NestedTrainer(network, common.loss(), Blend.WIDTH, BATCH);
    float[] model = InitialParameters.of(network, 0);
    Mask mask = Mask.full(network.layout());
    Random random = new Random(0);
    for (int done = 0; done < steps; done += STAGE) {
      pause.run();
      double rate = (outputs == 1 ? 0.05 : 0.3) * (steps - done) / steps;
      int[] batches = random.ints(STAGE * BATCH, 0, rows.size()).toArray();
      mask.scatterAdd(
          trainer.train(rows, batches, model, rate, false, () -> true).activeDelta(), model);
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

  /** The weights with the lowest squared error, plus a penalty for unequal ones. */
  private Weights weigh(double[] truth, double[] trees, double[] own, Optional<double[]> common) {
    double[] third = common.orElse(new double[truth.length]);
    double equal = common.isPresent() ? 1.0 / 3 : 0.5;
    Weights even = new Weights(equal, equal, common.isPresent() ? equal : 0);
    double penalty =
        PRIOR_ROWS * outputs / truth.length * error(truth, mean(even, trees, own, third));
    Weights best = even;
    double lowest = Double.POSITIVE_INFINITY;
    for (int c = 0; c <= (common.isPresent() ? GRID : 0); c++) {
      for (int t = 0; t <= GRID - c; t++) {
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
    if (!Double.isFinite(lowest)) {
      throw new IllegalArgumentException("Some answers of the models are not numbers.");
    }
    return best;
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
    try (predictor) {
      return answers(predictor.outputs(rows));
    }
  }

  private double[] answers(float[] logits) {
    return IntStream.range(0, logits.length / outputs)
        .mapToObj(row -> Blend.answers(logits, row * outputs, outputs))
        .flatMapToDouble(Arrays::stream)
        .toArray();
  }
}
