package io.coppice.run;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataKind;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.SoloTrainer;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.RunDefinition;
import io.coppice.pruning.CostModel;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.MeasuredCost;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRules;
import java.util.List;
import java.util.function.BiFunction;

/**
 * A run's definition with its meaning for training: algorithm, network and preprocessing. It
 * computes all lengths and limits from the algorithm, and never trusts the stated ones. Immutable.
 */
public final class TrainingPlan extends RunDefinition {

  /** The largest share of a weight that decays in a round. */
  public static final double MAX_DECAY = 0.1;

  /** The algorithm for tables without noise. */
  public static final String TABLE_ALGORITHM = "fedavg-table";

  /** Both are null until first needed, because they may take a reading of an ONNX graph. */
  private volatile Architecture network;

  private volatile UpdateRules computed;

  TrainingPlan(TrainingRun run, long since, ParameterLayout layout) {
    super(run, since, layout);
  }

  /**
   * Interprets a definition without validating it. Use {@code TrainingPlans} for those from the
   * log.
   *
   * @param since as in {@link #since}
   * @throws IllegalArgumentException if algorithm or network is unknown, or the network does not
   *     fit its input or the cost model
   */
  public static TrainingPlan of(TrainingRun run, long since) {
    return new TrainingPlan(run, since, Algorithm.of(run).layout(run));
  }

  /**
   * Writes the computed lengths and limits into a definition, and returns it. Fails like {@link
   * #of}.
   */
  public static TrainingRun withUpdateRules(TrainingRun run) {
    run.setUpdates(RecordCopies.of(of(run, 0).updateRules()));
    return run;
  }

  @Override
  public UpdateRules updateRules() {
    if (computed == null) {
      UpdateLimits limits = algorithm().limits(this);
      computed =
          UpdateRules.newBuilder()
              .setTensors(LogTensors.toLog(layout()))
              .setLastLengths(algorithm().lastLengths(this))
              .setValidationValues(algorithm().validationValues())
              .setMaxWeight(limits.weight() < Long.MAX_VALUE ? limits.weight() : null)
              .setHarmlessNorm(
                  Double.isFinite(limits.harmlessNorm()) ? limits.harmlessNorm() : null)
              .setSensitivity(Double.isFinite(limits.sensitivity()) ? limits.sensitivity() : null)
              .setPerLearningRate(limits.perLearningRate())
              .setCoolsDown(validatesEachRound())
              .build();
    }
    return RecordCopies.view(computed);
  }

  /**
   * The network of a definition.
   *
   * @throws IllegalArgumentException if it is unknown, or does not fit its input
   */
  public static Architecture architecture(TrainingRun run) {
    checkArgument(
        Algorithm.of(run).trainsNetwork(),
        "Run %s has no network: it computes %s.",
        run.getRunId(),
        run.getAlgorithm());
    if (!ImportedNetwork.isBuiltIn(run)) {
      return ImportedNetwork.architecture(run);
    }
    List<Integer> input = run.getArchitecture().getInputShape();
    Architecture network =
        new Architecture(
            run.getArchitecture().getNetwork(),
            input.get(0),
            input.get(1),
            input.get(2),
            run.getArchitecture().getClasses());
    Integer width = run.getArchitecture().getWidth();
    return width == null ? network : network.withHiddenWidth(width);
  }

  /**
   * The network. For an imported network, the first call reads the graph; only training and
   * evaluation need it.
   *
   * @throws IllegalArgumentException if the definition has no layers that Coppice can compute
   */
  public Architecture architecture() {
    if (network == null) {
      network = architecture(definition());
    }
    return network;
  }

  /** Whether Coppice has layers for the network; otherwise only some agents know it. */
  public boolean hasLayers() {
    return ImportedNetwork.hasLayers(definition());
  }

  /** What the run computes. */
  public Algorithm algorithm() {
    return Algorithm.of(definition());
  }

  /** Whether its sums are {@link Disclosure#RAW_COUNTS}. */
  public boolean countsRawValues() {
    return algorithm().disclosure() == Disclosure.RAW_COUNTS;
  }

  /** Whether this run has noisy histograms, but the training after it has no noise. */
  public boolean preparesNoiselessTraining() {
    return countsRawValues()
        && hasDifferentialPrivacy()
        && definition().getPrivacy().getNoiselessTraining();
  }

  /** Whether it finds the preprocessing for the training run with an id. */
  public boolean precedes(String training) {
    return algorithm().precedes(this, training);
  }

  /** Whether agents sum the model's error on held-out rows in every round. */
  public boolean validatesEachRound() {
    return validatesEachRound(definition());
  }

  /** Like {@link #validatesEachRound()}, for a definition that may be incomplete. */
  public static boolean validatesEachRound(TrainingRun run) {
    return TABLE_ALGORITHM.equals(run.getAlgorithm());
  }

  /** Whether agents set rows aside to validate the model, with or without noise. */
  public boolean holdsOut() {
    return validatesEachRound()
        || (isPrivate() && definition().getPrivacy().getValidationRounds() > 0);
  }

  /** Whether the run trains on rows, windows, signals or images. */
  public DataKind dataKind() {
    return dataKind(definition());
  }

  /** Like {@link #dataKind()}, for a definition that is still being planned. */
  public static DataKind dataKind(TrainingRun run) {
    List<Integer> input = run.getArchitecture().getInputShape();
    boolean hasColumnNames = run.getData() != null && !run.getData().getColumns().isEmpty();
    return DataKind.of(input.get(1), input.get(2), hasColumnNames);
  }

  /** How all agents prepare their data. */
  public DataSpec dataSpec() {
    return LogData.read(definition());
  }

  /**
   * How much a sample of each class counts in training. Rare classes count more, so that the model
   * does not ignore them. The mean over all samples is 1, which keeps the step size. Empty if the
   * run has no class weights.
   */
  public List<Double> classWeights() {
    if (!definition().getTraining().getClassWeights()) {
      return List.of();
    }
    List<Double> shares = definition().getData().getShares();
    double sum = shares.stream().mapToDouble(share -> share).sum();
    double roots = shares.stream().mapToDouble(Math::sqrt).sum();
    return shares.stream().map(share -> sum / roots / Math.sqrt(share)).toList();
  }

  /**
   * What to subtract from each class's logit before it is a probability; empty without class
   * weights. Also empty where clipping has already undone most of the weights.
   */
  public List<Double> logitOffsets() {
    return definition().getTraining().getClassWeights()
            && algorithm().followsClassWeights()
            && definition().getData().getShares().size()
                == definition().getArchitecture().getClasses()
        ? loss().offsets(classWeights(), definition().getData().getShares())
        : List.of();
  }

  /**
   * Converts data to the inputs and classes of the run's network, with the weights of the classes.
   *
   * @throws DataFormatException if the data does not fit; the message says what the run expects
   */
  public Dataset preprocess(Dataset data) {
    return preprocess(data::preprocess);
  }

  /**
   * Preprocesses an agent's training data, which a private run must not be able to question.
   *
   * @throws DataFormatException if the data does not fit
   */
  public Dataset preprocessToTrain(Dataset data) {
    return preprocess(
        hasDifferentialPrivacy()
            ? data::preprocessByRecord
            : isPrivate() ? data::preprocessPrivately : data::preprocess);
  }

  private Dataset preprocess(BiFunction<DataSpec, Shape, Dataset> fitting) {
    List<Integer> input = definition().getArchitecture().getInputShape();
    Shape taken = new Shape(input.get(0), input.get(1), input.get(2));
    Dataset fitted = fitting.apply(dataSpec(), taken);
    Shape found = new Shape(fitted.channels(), fitted.height(), fitted.width());
    if (!found.isLike(taken)) {
      throw new DataFormatException(
          "The samples are %s (channels, rows, columns), but run %s takes %s.", found, id(), taken);
    }
    return definition().getTraining().getClassWeights() ? fitted.weighted(classWeights()) : fitted;
  }

  /** The rounds that train. With noise, the remaining ones measure the model's error and bias. */
  public int trainingRounds() {
    Privacy privacy = definition().getPrivacy();
    return definition().getRounds()
        - (privacy == null
            ? 0
            : Math.max(privacy.getValidationRounds(), privacy.getCalibrationRounds()));
  }

  /** Whether the model is evaluated after a round; before round 0 if it came with weights. */
  public boolean isEvaluated(int round) {
    if (!algorithm().predictsAfter(this, round)) {
      return false;
    }
    if (round < 0) {
      return round == INITIAL_PRUNING_ROUND && definition().getModel() != null;
    }
    return round % definition().getEvaluation().getEvery() == 0 || round == lastRound();
  }

  /** Whether an upload covers all rounds since the last upload, not just its own. */
  public boolean accumulatesImportance() {
    return upload() == DecisionUpload.IMPORTANCE
        && definition().getPruning().getImportance() == ImportanceRounds.EVERY_ROUND;
  }

  /**
   * The initial model by the run's seed: all parameters in layout order. Imported networks have
   * their own weights ({@code InitialModel}).
   */
  public float[] initialParameters() {
    return algorithm().initialState(this);
  }

  /** Trains the run's network without pruning, and without the others. */
  public SoloTrainer soloTrainer(float[] initial, Runnable pause) {
    return new SoloTrainer(architecture(), loss(), Mask.full(layout()), initial, pause);
  }

  /**
   * The largest learning rate for a {@link SoloTrainer}, whose batches are small and whose steps
   * are not clipped.
   */
  public double soloLearningRate() {
    return validatesEachRound()
        ? Math.min(learningRate(0), architecture().predictsNumber() ? 0.05 : 0.1)
        : learningRate(0);
  }

  /** Scores the run's network as it predicts, without class weights. The caller closes it. */
  public Evaluator evaluator() {
    return new Evaluator(architecture(), loss()).calibrated(logitOffsets());
  }

  /** The definition's own cost model. */
  public CostModel cost() {
    return cost(definition().getCost());
  }

  /**
   * Returns the cost model behind a mask.
   *
   * @param measured null for the definition's own
   */
  public CostModel cost(MeasuredCost measured) {
    return measured == null ? cost() : cost(measured.getProfile());
  }

  /**
   * Turns measurements into a cost model. Each active weight travels up in an update, and down in
   * the aggregate.
   *
   * <p>Biases, importance and masks travel however few weights are left, so their time is fixed. It
   * grows as the link slows, so that no speed makes it pay to prune everything.
   */
  public CostModel cost(CostProfile profile) {
    double perWeight = RoundTraffic.bytesPerParameter(this);
    double perDecision = RoundTraffic.importanceBytes(this) + RoundTraffic.maskBytes(this);
    double fixed =
        perWeight * (layout().size() - layout().prunableSize()) + perDecision / decisions().every();
    return new CostModel(
        "measured",
        profile.getFixedSeconds() + fixed / profile.getBytesPerSecond(),
        perWeight / profile.getBytesPerSecond(),
        values(profile.getComputationSecondsPerWeight()));
  }

  /** Reads a cost model from a record. */
  public static CostModel cost(CostCoefficients c) {
    return new CostModel(
        c.getName(),
        c.getFixedSeconds(),
        c.getCommunicationSecondsPerWeight(),
        values(c.getComputationSecondsPerWeight()));
  }

  private static double[] values(List<Double> list) {
    return list.stream().mapToDouble(Double::doubleValue).toArray();
  }

  /** The share of each weight that decays in a round. It is at most a tenth. */
  public double weightDecay(int round) {
    double perRate =
        definition().getTraining().getWeightDecay() * definition().getTraining().getLocalSteps();
    return Math.min(MAX_DECAY, perRate * learningRate(round));
  }

  /** Samples that an agent processes per round. */
  public int samplesPerRound() {
    return definition().getTraining().getLocalSteps() * definition().getTraining().getBatchSize();
  }

  public Loss loss() {
    return switch (definition().getLoss()) {
      case BCE_WITH_LOGITS -> Loss.BCE_WITH_LOGITS;
      case SOFTMAX_CROSS_ENTROPY -> Loss.SOFTMAX_CROSS_ENTROPY;
      case SQUARED_ERROR -> Loss.SQUARED_ERROR;
    };
  }
}
