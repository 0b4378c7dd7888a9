package io.coppice.run.algorithm;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.data.BatchSequence;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.partition.Partitioners;
import io.coppice.data.source.Datasets;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plans;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.run.policy.UnitPruning;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Measures what new units are worth, for docs/retraining.md. Trains as agents do, but without a
 * log.
 */
@EnabledIfSystemProperty(
    named = "coppice.measure",
    matches = "true",
    disabledReason = "It is a measurement; run it with -Dcoppice.measure=true.")
class AdaptationTest {

  private static final int AGENTS = 5;
  private static final int SEEDS = 4;
  private static final int SIDE = 28;
  private static final String SETTINGS =
      System.getProperty("coppice.settings", "model.input=1x14x14,training.local-steps=5");

  private record Trained(TrainingPlan run, RunModel model, double accuracy, double cost) {}

  private final Datasets.Parts mnist =
      Datasets.parts(Repository.file("data/mnist"), Optional.empty());

  @Test
  void threeClassesBecomeTen() {
    UnaryOperator<Dataset> three =
        all -> all.subset(IntStream.range(0, all.size()).filter(i -> all.label(i) < 3).toArray());
    assertThat(gain(3, three, all -> all)).isGreaterThanOrEqualTo(0.05);
  }

  @Test
  void digitsAreTurned() {
    assertThat(gain(10, all -> all, all -> turned(all, 45))).isGreaterThanOrEqualTo(-0.01);
  }

  @Test
  void twelveMonthsKeepTheCost() {
    Trained first = first(0, 10, all -> all);
    Trained last = first;
    for (int month = 1; month <= 12; month++) {
      int degrees = 15 * month;
      last = next(last, "units", all -> turned(all, degrees));
      System.out.printf(
          "month %d: accuracy %.4f, cost %.2f%n", month, last.accuracy, last.cost / first.cost);
      assertThat(last.cost).isLessThanOrEqualTo(first.cost);
    }
    assertThat(last.accuracy).isGreaterThan(first.accuracy - 0.01);
  }

  private double gain(int classes, UnaryOperator<Dataset> before, UnaryOperator<Dataset> after) {
    return IntStream.range(0, SEEDS)
        .parallel()
        .mapToDouble(
            seed -> {
              Trained first = first(seed, classes, before);
              Trained fixed = next(first, "none", after);
              Trained grown = next(first, "units", after);
              System.out.printf(
                  "seed %d: %.4f without new units, %.4f with them at %.2f of the cost%n",
                  seed, fixed.accuracy, grown.accuracy, grown.cost / fixed.cost);
              return grown.accuracy - fixed.accuracy;
            })
        .average()
        .orElseThrow();
  }

  private Trained first(int seed, int classes, UnaryOperator<Dataset> world) {
    Overrides draft =
        new Overrides()
            .set("rounds=60")
            .set("pruning.policy=units")
            .set("seed=" + seed)
            .set("model.classes=" + classes);
    Stream.of(SETTINGS.split(",")).forEach(draft::set);
    TrainingPlan run = TrainingPlan.of(draft.complete().build(), 0);
    return train(run, Weights.full(run.layout(), run.initialParameters()), world);
  }

  private Trained next(Trained earlier, String policy, UnaryOperator<Dataset> world) {
    EarlierRound from = Plans.FROM;
    Overrides draft = new Overrides().set("rounds=40").set("pruning.policy=" + policy);

    draft.set("training.learning-rate=0.1"); // the same steps with and without new units
    TrainingRun run =
        Plans.define(
            draft, Plans.after(earlier.run, earlier.model.mask(), DataSpec.numbered(10).classes()));
    Weights initial = ContinuedModel.weights(earlier.run, earlier.model, run);
    run.setModel(ContinuedModel.toLog(earlier.run, from, 10, false, _ -> initial));
    return train(TrainingPlan.of(run, 0), initial, world);
  }

  private Trained train(TrainingPlan run, Weights initial, UnaryOperator<Dataset> world) {
    Dataset data = shrunk(world.apply(mnist.train()), run);
    long seed = run.definition().getSeed();
    int steps = run.definition().getTraining().getLocalSteps();
    int batch = run.definition().getTraining().getBatchSize();
    int[][] parts = Partitioners.parse("dirichlet:0.5").split(data, AGENTS, seed);
    MaskPolicy policy = MaskPolicy.named(run.definition().getPruning().getPolicy());
    Decider decider = policy.begin(run);
    Optimiser optimiser = new Optimiser(run);
    Weights model = initial.under(policy.initialMask(run, initial));
    optimiser.restore(model.values(), model.mask());
    LocalTrainer trainer =
        new LocalTrainer(
            run.architecture(),
            run.loss(),
            batch,
            run.definition().getTraining().getMaxGradientNorm());
    Evaluator evaluator = new Evaluator(run.architecture(), run.loss());
    for (int round = 0; round <= run.lastRound(); round++) {
      float[] mean = new float[model.values().length];
      for (int agent = 0; agent < AGENTS; agent++) {
        int[] samples =
            new BatchSequence(parts[agent].length, seed, "agent-" + agent)
                .indices(round, steps, batch);
        float[] delta =
            trainer
                .train(
                    data.subset(parts[agent]), samples, steps, model, run.learningRate(round), null)
                .activeDelta();
        IntStream.range(0, mean.length).forEach(i -> mean[i] += delta[i] / AGENTS);
      }
      Weights before = model;
      Weights delta = model.with(mean.clone());
      model = optimiser.apply(round, new Values.Mean(mean), before);
      if (run.newMaskAfter(round)) {
        Mask mask =
            decider
                .decide(new RoundOutcome(run, run.cost(), round, before, delta, model, null))
                .mask();
        optimiser.use(mask);
        model = model.under(mask);
      }
    }
    double accuracy = evaluator.evaluate(model, shrunk(world.apply(mnist.test()), run)).accuracy();
    return new Trained(
        run,
        new RunModel(0, null, model),
        accuracy,
        UnitPruning.cost(run.architecture(), model.mask()));
  }

  /** As large as the run takes them. */
  private static Dataset shrunk(Dataset data, TrainingPlan run) {
    int side = run.architecture().width();
    int factor = SIDE / side;
    float[][] images = new float[data.size()][side * side];
    float[] image = new float[SIDE * SIDE];
    for (int s = 0; s < images.length; s++) {
      data.copySample(s, image, 0);
      for (int i = 0; i < image.length; i++) {
        images[s][i / SIDE / factor * side + i % SIDE / factor] += image[i] / factor / factor;
      }
    }
    int[] labels = IntStream.range(0, data.size()).map(data::label).toArray();
    return run.preprocess(Dataset.ofFloats(new Dataset.Shape(1, side, side, 10), images, labels));
  }

  private static Dataset turned(Dataset data, int degrees) {
    float[][] images = new float[data.size()][SIDE * SIDE];
    float[] image = new float[SIDE * SIDE];
    double middle = (SIDE - 1) / 2.0;
    double sin = Math.sin(Math.toRadians(degrees));
    double cos = Math.cos(Math.toRadians(degrees));
    for (int s = 0; s < images.length; s++) {
      data.copySample(s, image, 0);
      for (int i = 0; i < image.length; i++) {
        double x = i % SIDE - middle;
        double y = Math.floorDiv(i, SIDE) - middle;
        int column = Math.clamp(Math.round(middle + cos * x - sin * y), 0, SIDE - 1);
        int row = Math.clamp(Math.round(middle + sin * x + cos * y), 0, SIDE - 1);
        images[s][i] = image[row * SIDE + column];
      }
    }
    return Dataset.ofFloats(
        data.shape(), images, IntStream.range(0, data.size()).map(data::label).toArray());
  }
}
