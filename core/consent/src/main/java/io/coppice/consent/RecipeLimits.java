package io.coppice.consent;

import static io.coppice.engine.nn.Loss.BCE_WITH_LOGITS;
import static io.coppice.engine.nn.Loss.SOFTMAX_CROSS_ENTROPY;
import static java.util.stream.Collectors.joining;

import io.coppice.consent.Recipe.Risk;
import io.coppice.data.DataKind;
import io.coppice.data.Feature;
import io.coppice.engine.nn.Architecture;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.MaskPolicy.Removal;
import io.coppice.run.policy.SolveRounds;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.Loss;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TensorDefinition;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateWeights;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The training settings that an owner's first consent covers, in a private run without differential
 * privacy. Owners have agreed to these values, so they read no default, although many equal one.
 * Widening one widens every stored consent; {@code consent-limits.txt} pins them.
 */
final class RecipeLimits {

  static final int WIDTH = 64;
  static final double TABLE_RATE = 0.5;
  static final int TABLE_ROUNDS = 50;

  /** The key of the most bins in a column, which is no setting. */
  static final String RAMPS = "data.columns.ramps";

  /** The key of the layers over which a solved network publishes sums, which is no setting. */
  static final String SUMS = "pruning.sums";

  static final String UNSET = "unset";

  private static final int IMAGE_ROUNDS = 150;

  /** The batches for all data sizes, because an owner does not know the others' sizes. */
  private static final List<Integer> BATCHES = List.of(10, 20, 50, 100);

  private static final int MIN_STEPS = 20;
  private static final double MOMENTUM = 0.5;

  /**
   * The values of a setting that need no approval.
   *
   * @param isMet whether the run has one of them
   */
  record Usual(String text, boolean isMet) {

    static final Usual ANY = new Usual("any value", true);

    static Usual oneOf(Collection<?> values, Object value) {
      String text = values.stream().map(String::valueOf).collect(joining(", "));
      return new Usual(text.replaceFirst("(.*), ", "$1 or "), values.contains(value));
    }

    static Usual atMost(Number limit, Number value) {
      return new Usual("at most " + limit, value.doubleValue() <= limit.doubleValue());
    }

    Usual or(Usual other) {
      boolean isNamed = List.of(text.split(",? ")).contains(other.text);
      return new Usual(isNamed ? text : text + ", or " + other.text, isMet || other.isMet);
    }
  }

  private final TrainingPlan run;
  private final TrainingRun definition;
  private final LocalTraining training;
  private final String algorithm;
  private final String network;
  private final boolean isTable;
  private final boolean areImages;
  private final boolean isConvolutional;

  /** The number of bins of each numeric column that has any. */
  private final List<Integer> ramps;

  private final Map<Setting<?>, Usual> limits = new LinkedHashMap<>();

  RecipeLimits(TrainingPlan run) {
    this.run = run;
    definition = run.definition();
    training = definition.getTraining();
    algorithm = run.algorithm().name();
    network = definition.getArchitecture().getNetwork();
    isTable = run.dataKind() == DataKind.TABLE;
    areImages = run.dataKind() == DataKind.IMAGES;
    isConvolutional = Settings.beginsWithConvolution(definition);
    ramps =
        run.dataSpec().columns().stream()
            .flatMap(
                column -> column instanceof Feature.Number n ? n.ramps().stream() : Stream.of())
            .map(encoding -> encoding.means().size())
            .toList();
    limitModel();
    limitTraining();
    limitPruning();
    limitEncoding();
  }

  Map<Setting<?>, Usual> all() {
    return Collections.unmodifiableMap(limits);
  }

  /** The run's values that lie outside the limits, by key. */
  Map<String, String> exceeded() {
    Map<String, String> found = new LinkedHashMap<>();
    limits.forEach(
        (setting, usual) ->
            setting
                .text(definition)
                .filter(_ -> !usual.isMet)
                .ifPresent(value -> found.put(setting.key(), value)));
    if (!ramps.isEmpty() && Collections.max(ramps) > mostRamps()) {
      found.put(RAMPS, String.valueOf(Collections.max(ramps)));
    }
    if (sumsMoreLayers()) {
      found.put(SUMS, "most layers");
    }
    return found;
  }

  /** Each bin has its own weights, so finer bins reveal sums over smaller groups of people. */
  int mostRamps() {
    return 2 * Math.clamp(Math.ceilDiv(1024, Math.max(1, ramps.size())), 2, 32);
  }

  List<Risk> risks() {
    var keys = exceeded().keySet();
    boolean hasOtherSteps = !steps().isMet;
    int fewestSteps = areImages ? generalSteps() : MIN_STEPS;
    Map<Risk, Boolean> applies =
        Map.of(
            Risk.OTHER_NETWORK,
            keys.contains(Settings.NETWORK.key()) || keys.contains(Settings.WIDTH.key()),
            Risk.LARGE_BATCH,
            training.getBatchSize() > BATCHES.getLast(),
            Risk.FEW_STEPS,
            hasOtherSteps && training.getLocalSteps() < fewestSteps,
            Risk.LONG_TRAINING,
            (hasOtherSteps && training.getLocalSteps() > fewestSteps)
                || (!solves()
                    && definition.getRounds() > (areImages ? IMAGE_ROUNDS : TABLE_ROUNDS)),
            Risk.MORE_LAYERS,
            keys.contains(SUMS),
            Risk.FINE_BINS,
            keys.contains(RAMPS),
            Risk.MOMENTUM,
            keys.contains(Settings.SERVER_OPTIMISER.key())
                ? training.getServerOptimiser() != ServerOptimiser.PLAIN
                : keys.contains(Settings.SERVER_MOMENTUM.key())
                    && training.getServerMomentum() > momentum());
    return Stream.of(Risk.values())
        .filter(risk -> !keys.isEmpty() && applies.getOrDefault(risk, false))
        .toList();
  }

  private void limitModel() {
    // Only the owners of tables have agreed to the table's algorithm.
    List<String> algorithms =
        isTable ? List.of("fedavg", "fedavg-table", "solve") : List.of("fedavg", "solve");
    limits.put(Settings.ALGORITHM, Usual.oneOf(algorithms, algorithm));
    limits.put(
        Settings.ROUNDS,
        solves()
            ? exactly(Settings.ROUNDS, solvedRounds())
            // The operator could end a longer run early anyway.
            : Usual.atMost(
                areImages || hasLongRounds() ? IMAGE_ROUNDS : TABLE_ROUNDS,
                definition.getRounds()));
    limits.put(Settings.NETWORK, network());
    limits.put(
        Settings.WIDTH,
        Usual.atMost(
            WIDTH, Objects.requireNonNullElse(definition.getArchitecture().getWidth(), 0)));
    limit(Settings.LOSS, loss());
  }

  /** The rounds of a refit need no question of their own, because its sums have one. */
  private int solvedRounds() {
    return sumsMoreLayers()
        ? definition.getRounds()
        : MaskPolicy.removes(definition, Removal.SOLVED_CHANNELS) ? 2 : 1;
  }

  private boolean sumsMoreLayers() {
    return solves() && new SolveRounds(definition).sumsMoreLayers();
  }

  private Usual network() {
    if (!ImportedNetwork.isBuiltIn(definition)) {
      return Usual.ANY; // owners approve an imported network by its weights instead
    } else if (validates() || !run.algorithm().trainsNetwork()) {
      return exactly(Settings.NETWORK, validates() ? "tabular" : "none");
    }
    String forInput =
        !ramps.isEmpty() ? "tabular" : run.dataSpec().columns().isEmpty() ? "lenet5" : "mlp";
    Usual general = exactly(Settings.NETWORK, definition.getModel() != null ? "custom" : forInput);
    if (solves()) {
      return general;
    }
    // Owners who accept LeNet-5 are not asked about smaller networks.
    Usual own =
        Usual.oneOf(
            networks(), List.of("slim", "tiny", "medium").contains(network) ? "lenet5" : network);
    return areImages ? own.or(general) : own;
  }

  private List<String> networks() {
    List<Integer> input = definition.getArchitecture().getInputShape();
    // The MLP is covered only for images too small for LeNet-5. A malicious run could resize photos
    // to a thin strip to pass it off as that.
    if (areImages && network.equals("mlp") && Math.max(input.get(1), input.get(2)) > 32) {
      return List.of("lenet5");
    } else if (input.get(1) == 1 && input.get(2) > 1) {
      return List.of("conv1d", "mlp");
    } else if (isTable) {
      return List.of("tabular");
    }
    try {
      return List.of(
          new Architecture("lenet5", input.get(0), input.get(1), input.get(2), 2).network());
    } catch (IllegalArgumentException _) {
      return List.of("mlp");
    }
  }

  private Loss loss() {
    return Optional.ofNullable(definition.getModel())
        .flatMap(ImportedNetwork::layers)
        .map(file -> file.loss(SOFTMAX_CROSS_ENTROPY) == BCE_WITH_LOGITS)
        .map(isBce -> isBce ? Loss.BCE_WITH_LOGITS : Loss.SOFTMAX_CROSS_ENTROPY)
        .orElse(predictsNumber() ? Loss.SQUARED_ERROR : Loss.SOFTMAX_CROSS_ENTROPY);
  }

  private void limitTraining() {
    boolean isFedAvg = algorithm.equals("fedavg");
    List<Double> shares = run.dataSpec().shares();
    limits.put(Settings.LOCAL_STEPS, steps());
    limits.put(Settings.BATCH, Usual.oneOf(BATCHES, training.getBatchSize()));
    limit(Settings.LEARNING_RATE, learningRate());
    limit(Settings.LEARNING_RATE_DECAY, validates() ? 1.0 : learningRateDecay());
    limit(
        Settings.MAX_GRADIENT_NORM,
        validates() || (isFedAvg && run.hasLayers() && !isTable) ? 2.0 : 0.0);
    limits.put(
        Settings.WEIGHT_DECAY,
        isTable
            ? Usual.atMost(0.03, training.getWeightDecay())
            : new Usual("0", training.getWeightDecay() <= 0));
    limit(
        Settings.CLASS_WEIGHTS,
        !shares.isEmpty() && Collections.max(shares) >= 2 * Collections.min(shares));
    limit(Settings.RANGE, range());
    limit(Settings.UPDATE_WEIGHTS, UpdateWeights.EQUAL);
    limit(
        Settings.SERVER_OPTIMISER,
        isFedAvg && isConvolutional ? ServerOptimiser.MOMENTUM : ServerOptimiser.PLAIN);
    limit(
        Settings.SERVER_LEARNING_RATE,
        switch (training.getServerOptimiser()) {
          case ADAM -> 0.03;
          case PLAIN -> ramps.isEmpty() ? 1.0 : 1.5;
          default -> 1.0;
        });
    limit(Settings.SERVER_MOMENTUM, momentum());
    if (solves()) { // a closed-form fit ignores these settings
      limits.replaceAll((setting, usual) -> setting.isIn("training") ? Usual.ANY : usual);
    }
  }

  private Usual steps() {
    int steps = training.getLocalSteps();
    Usual general = exactly(Settings.LOCAL_STEPS, generalSteps());
    if (hasLongRounds()) {
      // With 2,000 steps in all, the sums showed clearly better which images were used.
      int share = Math.max(generalSteps(), 800 / Math.max(8, definition.getRounds()));
      return new Usual(String.valueOf(share), steps == share || general.isMet);
    }
    int most = isTable ? 100 : 50;
    Usual own = new Usual(MIN_STEPS + " to " + most, steps >= MIN_STEPS && steps <= most);
    return areImages ? own.or(general) : own;
  }

  private int generalSteps() {
    return isConvolutional ? 20 : 5;
  }

  /** Whether the run has an .npz network that begins with a convolution. */
  private boolean hasLongRounds() {
    return run.allowsOwnLoops()
        && definition.getModel().getTensors().stream()
            .map(TensorDefinition::getShape)
            // A class token or a position embedding may come first, with a leading dimension of 1.
            .filter(shape -> shape.size() > 1 && shape.getFirst() > 1)
            .limit(1)
            .anyMatch(shape -> shape.size() > 2);
  }

  private double learningRate() {
    boolean mayFineTune =
        definition.getModel() != null
            && definition.getLoss() != Loss.SQUARED_ERROR
            && isConvolutional;
    if (mayFineTune && training.getLearningRate() == 0.02) {
      return 0.02;
    } else if (validates()) {
      return Math.min(predictsNumber() ? 0.1 : TABLE_RATE, training.getBatchSize() / 100.0);
    } else if (!predictsNumber() || network.equals("conv1d")) {
      return 0.1;
    }
    return ramps.isEmpty() ? 0.01 : 0.05;
  }

  private double learningRateDecay() {
    double share = Math.min(1, 0.005 / training.getLearningRate());
    double decay =
        isConvolutional || !ramps.isEmpty() ? Math.pow(share, 1.0 / definition.getRounds()) : 1;
    boolean hasHeight = run.hasLayers() && definition.getArchitecture().getInputShape().get(1) > 1;
    return Math.round((hasHeight ? Math.max(decay, 0.98) : decay) * 1e6) / 1e6;
  }

  private double range() {
    if (run.allowsOwnLoops()) {
      return hasUnnamedArrays() ? 64 : 4;
    }
    return (validates() ? 4 : 16) * training.getLearningRate();
  }

  private double momentum() {
    return training.getServerOptimiser() == ServerOptimiser.MOMENTUM ? MOMENTUM : 0;
  }

  private void limitPruning() {
    String policy = definition.getPruning().getPolicy();
    List<String> policies = new ArrayList<>(List.of("none"));
    if (solves()) {
      policies.addAll(
          List.of("shrink", "surgeon")); // any further sums are a deviation of their own
    } else if (run.continuesFrom().isEmpty() && run.hasLayers()) {
      policies.add("units"); // any size limit may lead to it
    }
    double density = Objects.requireNonNullElse(definition.getPruning().getTargetDensity(), 1.0);
    limits.put(Settings.POLICY, Usual.oneOf(policies, policy));
    limit(Settings.RECONFIGURE_EVERY, isCutAtOnce() ? 1 : 25);
    limit(Settings.MAX_DECREASE, 0.3);
    limit(Settings.HALF_LIFE, 10_000.0);
    limit(Settings.MAX_DENSITY, null);
    limit(Settings.DENSITY, null);
    limit(Settings.START_DENSITY, policy.equals("probe") ? density / 3 : null);
    limit(Settings.SHARE, policy.equals("units") && !SizeLimit.of(definition).isSet() ? 0.5 : null);
    limit(Settings.IMPORTANCE_ROUNDS, ImportanceRounds.LAST_ROUND);
  }

  /** Whether a new network may lose its units before it has trained. */
  private boolean isCutAtOnce() {
    return MaskPolicy.removes(definition, Removal.UNITS)
        && definition.getModel() == null
        && (areImages
            ? run.layout().prunableSize() > 1_000_000
            : definition.getArchitecture().getClasses() <= 5);
  }

  private void limitEncoding() {
    boolean isExact = solves() || !run.algorithm().trainsNetwork();
    boolean quantises =
        (algorithm.equals("fedavg") || validates())
            && !hasUnnamedArrays()
            && DefinitionRules.againstBits(definition).isEmpty();
    limit(Settings.DELTA_ENCODING, isExact ? TensorEncoding.INT64 : TensorEncoding.INT32);
    limit(Settings.AGGREGATE_ENCODING, isExact ? TensorEncoding.INT64 : TensorEncoding.FLOAT32);
    limit(Settings.BITS, quantises ? 8 : 0);
    limit(Settings.IMPORTANCE_ENCODING, TensorEncoding.INT64);
  }

  private boolean solves() {
    return algorithm.equals("solve");
  }

  private boolean validates() {
    return run.validatesEachRound();
  }

  private boolean predictsNumber() {
    return run.dataSpec().target().isPresent();
  }

  private boolean hasUnnamedArrays() {
    return definition.getModel() != null
        && definition.getModel().getTensors().stream()
            .allMatch(tensor -> tensor.getLayer().matches("arr_\\d+"));
  }

  /** Covers one value; null stands for an unset field. */
  private <T> void limit(Setting<T> setting, T value) {
    limits.put(setting, exactly(setting, value));
  }

  private <T> Usual exactly(Setting<T> setting, T value) {
    return new Usual(
        value == null ? UNSET : setting.type().writer().apply(value),
        setting.is(definition, value));
  }
}
