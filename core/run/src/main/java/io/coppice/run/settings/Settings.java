package io.coppice.run.settings;

import static io.coppice.protocol.definition.DefinitionRules.MIN_PARTNERS;
import static io.coppice.run.SettingType.atLeast;
import static io.coppice.run.SettingType.choice;
import static io.coppice.run.SettingType.duration;
import static io.coppice.run.SettingType.number;
import static io.coppice.run.SettingType.whole;

import io.coppice.engine.Network;
import io.coppice.engine.nn.AddedNormalisation;
import io.coppice.engine.nn.Architecture;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.protocol.Role;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.Algorithm;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.Loss;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.UpdateWeights;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * All settings of a run, in the order in which they are read: a default may depend on earlier
 * settings. Files, options, the example file, descriptions, checks and the table in
 * docs/settings.md all use this list.
 */
public final class Settings {

  private static final SettingType<Double> ABOVE_ZERO = number("a number above 0", x -> x > 0);
  private static final SettingType<Double> FRACTION =
      number("a number above 0 and at most 1", x -> x > 0 && x <= 1);
  private static final SettingType<Double> BELOW_ONE =
      number("a number from 0 to below 1", x -> x >= 0 && x < 1);
  private static final SettingType<Double> EPSILONS =
      number("a number from 0.1 to 10", x -> x >= 0.1 && x <= 10);
  private static final SettingType<Boolean> BOOLEAN = choice(Map.of("true", true, "false", false));
  private static final SettingType<TensorEncoding> SIGNED_ENCODING =
      choice(TensorEncoding.FLOAT32, TensorEncoding.BFLOAT16, TensorEncoding.INT64);
  private static final SettingType<TensorEncoding> DELTA_ENCODINGS =
      choice(
          TensorEncoding.FLOAT32,
          TensorEncoding.BFLOAT16,
          TensorEncoding.INT32,
          TensorEncoding.INT64);

  /**
   * The default of {@code privacy.range}, the largest change of a parameter in a round, as a
   * multiple of the learning rate.
   */
  private static final double DEFAULT_RANGE = 16;

  /**
   * The default of {@code privacy.range} for a partner's own training loop. Adam moves a weight by
   * up to its learning rate per step, so this allows 400 steps at 0.01.
   */
  private static final double OWN_LOOP_RANGE = 4;

  /**
   * The default of {@code privacy.range} for an .npz file whose arrays have no names. Its updates
   * have 32 bits, so a wider range costs no accuracy.
   */
  private static final double UNNAMED_RANGE = 64;

  /**
   * Replaces {@link #DEFAULT_RANGE} under differential privacy, where an update is a sum over all
   * records instead of a mean.
   */
  private static final double RECORDS_RANGE = 1000;

  public static final int DEFAULT_ROUNDS = 150;
  public static final int DEFAULT_AGENTS = 10;

  private static final long MINUTE_MILLIS = 60_000;

  /**
   * The smallest default factor per round for the learning rate on images. With a faster decay, a
   * short run stops learning too early.
   */
  private static final double FASTEST_IMAGE_DECAY = 0.98;

  /** The fewest neurons in a hidden layer of the network for tables. */
  public static final int MIN_WIDTH = 4;

  private static final List<Setting<?>> DECLARED = new ArrayList<>();

  public static final Setting<String> ALGORITHM =
      addOptional(
          "algorithm",
          algorithms(),
          "fedavg; fedavg-table for a table in --data; dpsgd or dpsgd-table with privacy.epsilon; solve with a pretrained network",
          "What the run computes (docs/algorithms.md)");

  public static final Setting<Long> SEED =
      addFixed(
          "seed",
          SettingType.<Long>of("a whole number", Long::valueOf, String::valueOf),
          0L,
          "Seed of all random choices, such as initial weights and batches");

  public static final Setting<Integer> ROUNDS =
      add(
          Setting.optional(
                  "rounds",
                  atLeast(1),
                  "150",
                  "Number of rounds; by default 8 for a convolutional .npz model in a private run without noise")
              .otherwise(run -> Algorithm.of(run).rounds(run).orElse(DEFAULT_ROUNDS))
              .alwaysShown());

  public static final Setting<Long> MAX_SIZE =
      addOptional(
          "max-size",
          SettingType.amount("a size such as 50kB or 1.5MB", "B").orNone(),
          "none",
          "Largest ONNX file that the device holds, such as 50kB");

  public static final Setting<Long> MAX_MACS =
      addOptional(
          "max-macs",
          SettingType.amount("a number such as 200k or 4M", "").orNone(),
          "none",
          "Most multiplications per answer, such as 4M");

  public static final Setting<Long> MAX_TRAFFIC =
      addOptional(
          "max-traffic",
          SettingType.amount("a size such as 20MB or 1.5GB", "B").orNone(),
          "none",
          "Most bytes that a partner sends and receives in an undisturbed private run, such as 20MB. The network is pruned as far as that needs");

  static {
    DECLARED.addAll(DataSettings.ALL);
  }

  public static final Setting<Path> FILE =
      add(
          Setting.optional(
                  "model.file",
                  ModelFile.TYPE,
                  "none",
                  "Your own network, with its initial weights")
              .in("model"));

  public static final Setting<String> NETWORK =
      add(
          Setting.optional(
                  "model.network",
                  ModelFile.asInFile(networks(), ModelFile::network),
                  "lenet5; slim for small images, mobilenet for photos, tabular for columns with ramps, conv1d for time series, mlp for others",
                  "The network to train")
              .in("architecture.network")
              .alwaysShown()
              .otherwise(
                  run ->
                      ModelFile.network(run)
                          .orElse(run.getModel() != null ? "custom" : defaultNetwork(run))));

  public static final Setting<List<Integer>> INPUT =
      add(
          Setting.optional(
                  "model.input",
                  ModelFile.asInFile(
                      SettingType.of(
                              "channels, height and width, such as [1, 28, 28]",
                              Settings::shape,
                              Object::toString)
                          .suiting(Settings::fitsNetwork),
                      ModelFile::input),
                  "[1, 28, 28]; from data.columns or data.pictures",
                  "Shape of an image")
              .in("architecture.inputShape")
              .otherwise(
                  run ->
                      ModelFile.input(run)
                          .or(() -> DataSettings.input(run))
                          .orElse(List.of(1, 28, 28))));

  public static final Setting<Integer> CLASSES =
      add(
          Setting.optional(
                  "model.classes",
                  ModelFile.asInFile(atLeast(1), ModelFile::classes),
                  "10; from data.classes; 1 with data.target",
                  "Number of classes, at least 2; 1 to predict a number")
              .in("architecture.classes")
              .otherwise(
                  run -> ModelFile.classes(run).or(() -> DataSettings.classes(run)).orElse(10)));

  public static final Setting<Integer> WIDTH =
      add(
          Setting.optional(
                  "model.width",
                  whole("a whole number from 4 to 512", MIN_WIDTH, 512),
                  "28 for slim; 64 for tabular; 32 below 1,000 rows, and for shallow. A size limit lowers it",
                  "Channels in the last convolution of slim, or neurons in each hidden layer of tabular and shallow; owners are asked about more than 64")
              .in("architecture.width")
              .otherwise(Settings::defaultWidth));

  public static final Setting<List<Integer>> WIDTHS =
      add(
          Setting.optional(
                  "model.widths",
                  widths(),
                  "none",
                  "Outputs of the layers of a narrowed built-in network")
              .in("architecture.widths"));

  public static final Setting<List<Integer>> GIVEN_WIDTHS =
      add(
          Setting.optional(
                  "model.given-widths",
                  widths(),
                  "none",
                  "Outputs of the layers of a file before it was narrowed")
              .in("architecture.givenWidths"));

  public static final Setting<Boolean> NORMALISED =
      add(
          Setting.of(
                  "model.normalised",
                  BOOLEAN,
                  false,
                  "Whether a built-in network trains with added batch normalisation")
              .in("architecture.normalised"));

  public static final Setting<Loss> LOSS =
      add(
          Setting.optional(
                  "model.loss",
                  ModelFile.asInFile(
                      choice(
                          Map.of(
                              "softmax", Loss.SOFTMAX_CROSS_ENTROPY,
                              "bce", Loss.BCE_WITH_LOGITS,
                              "squared-error", Loss.SQUARED_ERROR)),
                      ModelFile::onlyLoss),
                  "softmax; squared-error with data.target",
                  "Training loss; bce is binary cross-entropy with logits")
              .in("loss")
              .otherwise(
                  run ->
                      ModelFile.loss(run)
                          .orElse(
                              DataSettings.hasTarget(run)
                                  ? Loss.SQUARED_ERROR
                                  : Loss.SOFTMAX_CROSS_ENTROPY)));

  public static final Setting<Integer> AGENTS =
      add(
          Setting.of(
                  "agents.expected",
                  atLeast(1),
                  DEFAULT_AGENTS,
                  "Round 0 opens when this many agents have joined")
              .in("participation.expectedAgents")
              .alwaysShown());

  public static final Setting<Number> PARTICIPANTS =
      add(
          Setting.optional(
                  "agents.participants",
                  SettingType.<Number>of(
                          "a number of agents, or a fraction such as 0.1",
                          text ->
                              text.contains(".")
                                  ? (Number) Double.valueOf(text)
                                  : Integer.valueOf(text),
                          wanted -> wanted.doubleValue() > 0,
                          String::valueOf)
                      .storedAs(Settings::participants, String::valueOf),
                  "all",
                  "Agents that each round asks; every round draws them again")
              .in("participation.participants"));

  public static final Setting<Integer> AGENT_QUORUM =
      add(
          Setting.optional(
                  "agents.quorum",
                  atLeast(1),
                  "half of those asked",
                  "Updates that a round needs to close")
              .in("participation.quorum")
              .otherwise(run -> (asked(run.getParticipation()) + 1) / 2));

  public static final Setting<Long> DEADLINE =
      add(
          Setting.of(
                  "agents.deadline",
                  duration(),
                  MINUTE_MILLIS,
                  "After this time, a round closes without stragglers if it has its quorum")
              .in("participation.deadlineMillis"));

  public static final Setting<List<TrustedKey>> TRUSTED_KEYS =
      add(
          Setting.optional(
                  "agents.trusted-keys",
                  TrustedKeys.TYPE,
                  "anybody may join",
                  "The only agents that may take part, each with its public key")
              .in("trustedKeys"));

  public static final Setting<Boolean> PRIVACY =
      addDependent(
          "privacy",
          group(_ -> new Privacy()),
          "true with 'run start'",
          "Whether nobody can read a single agent's update",
          _ -> false);

  public static final Setting<List<Partner>> PARTNERS =
      addOptional(
          "privacy.partners",
          TrustedKeys.PARTNERS,
          "none",
          "Organisations that take part with their agents");

  public static final Setting<List<String>> KEEPERS =
      addDependent(
          "privacy.keepers",
          SettingType.of(
              "names of partners, such as [a, b, c]",
              Settings::names,
              names -> String.join(", ", names)),
          "all members that have not declined",
          "Members that run a keeper; an update stays secret as long as one is honest",
          run -> partners(run).isEmpty() ? null : partners(run));

  public static final Setting<Double> EPSILON =
      addOptional(
          "privacy.epsilon",
          EPSILONS.orNone(),
          "none",
          "Noise protects single records (differential privacy): 3.5 is usual, 1 is strict, and 8 spends the whole default privacy budget");

  public static final Setting<Double> STATISTICS_EPSILON =
      addOptional(
          "privacy.statistics-epsilon",
          EPSILONS,
          "set with --data",
          "Epsilon of the histograms before training. Coppice sets it, and lowers privacy.epsilon so that both together fit the epsilon that you chose");

  public static final Setting<Boolean> NOISELESS_TRAINING =
      addFixed(
          "privacy.noiseless-training",
          BOOLEAN,
          false,
          "Whether histograms prepare a training without noise");

  public static final Setting<Integer> VALIDATION_ROUNDS =
      addDependent(
          "privacy.validation-rounds",
          atLeast(0),
          "a tenth with dpsgd-table",
          "Last rounds, which score the model on held-out records",
          _ -> 0);

  public static final Setting<Integer> CALIBRATION_ROUNDS =
      addDependent(
          "privacy.calibration-rounds",
          atLeast(0),
          "a sixth with dpsgd-table and data.target",
          "Last rounds, which correct the bias of predicted numbers",
          _ -> 0);

  public static final Setting<Integer> PARTNER_QUORUM =
      addDependent(
          "privacy.quorum",
          atLeast(MIN_PARTNERS),
          "all partners; with privacy.epsilon two thirds, or half if only some run a keeper",
          "Partners that a round needs. Without noise, fewer than all need every owner's consent",
          Settings::quorum);

  public static final Setting<Long> PARTNER_PATIENCE =
      add(
          Setting.optional(
                  "privacy.patience",
                  duration().orNone(),
                  "1m if the quorum spares a partner; 5m with privacy.epsilon",
                  "After this time, a quorum continues without the other partners")
              .in("privacy.patienceMillis")
              .otherwise(Settings::patience));

  public static final Setting<Integer> LOCAL_STEPS =
      addDependent(
          "training.local-steps",
          atLeast(1),
          "20",
          "SGD steps of an agent in a round; by default 5 if the first layer is linear or"
              + " unknown. A convolutional .npz model in a private run without noise gets 800 / rounds, from 5 to 100",
          run -> beginsWithConvolution(run) ? 20 : 5);

  public static final Setting<Integer> BATCH =
      add(
          Setting.of("training.batch", atLeast(1), 20, "Samples per step")
              .in("training.batchSize"));

  public static final Setting<Double> LEARNING_RATE =
      addDependent(
          "training.learning-rate",
          ABOVE_ZERO,
          "0.1",
          "Step size of the agents in round 0. Tables, regression and fine-tuning have their own defaults, from 0.01 to 0.5",
          Settings::learningRate);

  public static final Setting<Double> LEARNING_RATE_DECAY =
      addDependent(
          "training.learning-rate-decay",
          FRACTION,
          "0.980227",
          "Multiplies the learning rate after each round. By default, the rate falls to 0.005 if"
              + " the network starts with a convolution or ramps, and is otherwise constant. For"
              + " images, it falls by at most 2 % per round",
          Settings::learningRateDecay);

  public static final Setting<Double> MAX_GRADIENT_NORM =
      addDependent(
          "training.max-gradient-norm",
          number("a number of at least 0", x -> x >= 0),
          "2",
          "Agents clip the gradient of each step to this Euclidean norm; 0: off. It is off by default for tables with the algorithm fedavg, and does not apply to .npz models or with privacy.epsilon",
          _ -> Network.UNCLIPPED);
  public static final Setting<Double> WEIGHT_DECAY =
      addFixed(
          "training.weight-decay",
          number("a number from 0 to 1", x -> x >= 0 && x <= 1),
          0.0,
          "Weights shrink by this times the step size per step, at most by a tenth per round;"
              + " --data chooses it for tables");

  public static final Setting<Boolean> CLASS_WEIGHTS =
      addDependent(
          "training.class-weights",
          BOOLEAN,
          "false",
          "Whether samples of rare classes count more; by default if data.shares are uneven",
          DataSettings::areUneven);

  public static final Setting<Double> RANGE =
      addDependent(
          "privacy.range",
          ABOVE_ZERO,
          "16 times training.learning-rate. The factor is 4 with the algorithm fedavg-table, and 1000 with privacy.epsilon. An .npz model without noise gets 4, or 64 if its arrays have no names",
          "Largest change of a weight in a round; larger ones are clipped. In 16 bits it shrinks with the learning rate, except for an .npz model",
          Settings::range);

  public static final Setting<UpdateWeights> UPDATE_WEIGHTS =
      addFixed(
          "training.weights",
          choice(UpdateWeights.values()),
          UpdateWeights.EQUAL,
          "Whether all agents count the same in a round, or by their number of samples");

  public static final Setting<ServerOptimiser> SERVER_OPTIMISER =
      addDependent(
          "training.server-optimiser",
          choice(ServerOptimiser.values()),
          "momentum",
          "How the server moves the model: plain adds the mean of a round's updates, while momentum and adam also use earlier rounds. Tables and .npz models get plain, and so do private runs whose first layer is linear. Runs with noise get adam",
          _ -> ServerOptimiser.PLAIN);

  public static final Setting<Double> SERVER_LEARNING_RATE =
      addDependent(
          "training.server-learning-rate",
          ABOVE_ZERO,
          "1",
          "Step size of the server. The default is 1.5 for most tables, 0.03 with adam, and 0.005 to 0.05 with noise",
          Settings::serverLearningRate);

  public static final Setting<Double> SERVER_MOMENTUM =
      addDependent(
          "training.server-momentum",
          BELOW_ONE,
          "0.8",
          "Share of the earlier updates that the optimiser momentum carries into the next round. More momentum fits the samples sooner, so sums reveal more about them; private runs therefore get 0.5",
          Settings::serverMomentum);
  public static final Setting<Integer> EVALUATE_EVERY =
      addFixed(
          "evaluation.every",
          atLeast(1),
          5,
          "Rounds between two evaluations; the last round is always evaluated");

  public static final Setting<EvaluationMode> EVALUATION_MODE =
      addDependent(
          "evaluation.mode",
          choice(EvaluationMode.values()),
          "central; federated with an .npz model",
          "Who evaluates: the pruning service on a test set, or every agent on its own"
              + " hold-out",
          run ->
              run.getPrivacy() != null || ImportedNetwork.hasLayers(run)
                  ? EvaluationMode.CENTRAL
                  : EvaluationMode.FEDERATED);

  public static final Setting<Integer> EVALUATION_PATIENCE =
      addDependent(
          "evaluation.patience",
          atLeast(0),
          "15, or a fifth of the rounds; 0 if you change rounds, or give privacy.epsilon",
          "The run finishes early when neither score nor loss on test data has improved for this many rounds; 0: never",
          _ -> 0);

  public static final Setting<Long> MAX_PARAMETER_BYTES =
      addOptional(
          "pruning.max-parameter-bytes",
          SettingType.<Long>of("at least 0", Long::valueOf, n -> n >= 0, String::valueOf),
          "none",
          "The part of max-size that is left for parameters");

  public static final Setting<String> POLICY =
      add(
          Setting.optional(
                  "pruning.policy",
                  SettingType.text("a policy that 'coppice policies' lists"),
                  "none, or shrink for photos. A size chooses probe, magnitude, units or shrink (docs/policies.md)",
                  "How the mask changes; none is federated averaging (FedAvg)")
              .otherwise(_ -> RunDefinition.NO_PRUNING)
              .alwaysShown());

  public static final Setting<Integer> RECONFIGURE_EVERY =
      addFixed(
          "pruning.reconfigure-every",
          atLeast(1),
          25,
          "Rounds between two mask decisions of prunefl. With the policy units, 1 prunes in the first three rounds, and other values have no effect");

  public static final Setting<Double> MAX_DECREASE =
      addFixed(
          "pruning.max-decrease",
          BELOW_ONE,
          0.3,
          "Share of a layer's weights that a decision in round 0 may remove; measured costs may double it, up to 0.5");

  public static final Setting<Double> HALF_LIFE =
      addFixed(
          "pruning.half-life", ABOVE_ZERO, 10_000.0, "Rounds after which that share has halved");

  public static final Setting<Double> MAX_DENSITY =
      addOptional(
          "pruning.max-density",
          FRACTION,
          "none",
          "Highest density that regrowing weights may reach");

  public static final Setting<Double> DENSITY =
      add(
          Setting.optional(
                  "pruning.density",
                  FRACTION,
                  "none",
                  "Share of the weights that pruning aims to keep, such as 0.3. The policy probe takes 0.1 by default. With prunefl, the limit on the density moves from pruning.max-density to this value by the last round")
              .in("pruning.targetDensity"));

  public static final Setting<Double> START_DENSITY =
      addOptional(
          "pruning.start-density",
          FRACTION,
          "a third of pruning.density with probe",
          "Share of the weights that are left before round 0. With the policy none, this gives a fixed sparse mask");
  public static final Setting<Double> SHARE =
      add(
          Setting.optional(
                  "pruning.share",
                  number("a number above 0 and below 1", x -> x > 0 && x < 1),
                  "0.5",
                  "Share of the network's cost that units leaves without a size limit")
              .in("pruning.targetCost"));

  public static final Setting<Boolean> KEEPS_LAYERS =
      addFixed(
          "pruning.keeps-layers",
          BOOLEAN,
          false,
          "Whether units keeps an output of each layer whose outputs are joined with those of others");

  public static final Setting<ImportanceRounds> IMPORTANCE_ROUNDS =
      addFixed(
          "pruning.importance",
          choice(ImportanceRounds.values()),
          ImportanceRounds.LAST_ROUND,
          "Rounds whose gradients a decision of prunefl uses");

  public static final Setting<String> COST =
      add(
          Setting.of(
                  "cost",
                  Costs.TYPE,
                  "paper",
                  "Cost model of a round: how much time pruning a weight saves")
              .alwaysShown());

  public static final Setting<TensorEncoding> DELTA_ENCODING =
      addDependent(
          "encoding.delta",
          DELTA_ENCODINGS,
          "bfloat16; int32 in a private run",
          "Encoding of updates if encoding.bits is 0",
          run -> run.getPrivacy() == null ? TensorEncoding.BFLOAT16 : TensorEncoding.INT32);

  public static final Setting<TensorEncoding> AGGREGATE_ENCODING =
      addDependent(
          "encoding.aggregate",
          SIGNED_ENCODING,
          "encoding.delta; float32 in a private run",
          "Encoding of aggregates if encoding.bits is 0",
          run -> run.getPrivacy() == null ? run.getEncoding().getDelta() : TensorEncoding.FLOAT32);

  public static final Setting<Integer> BITS =
      addDependent(
          "encoding.bits",
          choice(Map.of("0", 0, "8", 8)),
          "8; 0 with float32, privacy.epsilon, or an .npz model whose arrays have no names",
          "Quantises updates and aggregates to so many bits, private updates to 16; 0: off",
          _ -> 0);

  public static final Setting<TensorEncoding> IMPORTANCE_ENCODING =
      addDependent(
          "encoding.importance",
          choice(
              TensorEncoding.FLOAT32,
              TensorEncoding.BFLOAT16,
              TensorEncoding.UFLOAT8,
              TensorEncoding.INT32,
              TensorEncoding.INT64),
          "ufloat8 for prunefl with 8 bits, else encoding.delta; int64 in a private run",
          "Encoding of importance from agents",
          run -> run.getPrivacy() == null ? run.getEncoding().getDelta() : TensorEncoding.INT64);

  public static final Setting<LongSums> LONG_SUMS =
      addDependent(
          "training.long-sums",
          choice(LongSums.values()),
          "take",
          "Whether to skip a round's sum if its norm is far above the earlier ones, as after a poisoned update; skip-later accepts the first sum, and may accept the first under a new mask (docs/log-format.md). Private runs skip by default",
          Settings::defaultLongSums);

  public static final Setting<Integer> CHECKPOINT_EVERY =
      addFixed(
          "checkpoint-every",
          atLeast(1),
          50,
          "Rounds between two checkpoints besides those at new masks");

  public static final Setting<Integer> SHARD_VALUES =
      addFixed(
          "shard-values",
          whole("a whole number from 1 to 4000000", 1, 4_000_000),
          65_536,
          "Values per shard. Runs with many agents get smaller shards, so that several aggregators sum them");

  /** All settings that a definition stores, including those that only the planner sets. */
  public static final List<Setting<?>> STORED = List.copyOf(DECLARED);

  /** The settings that users can set. */
  public static final List<Setting<?>> ALL =
      STORED.stream()
          .filter(
              setting ->
                  !List.of(
                          WIDTHS,
                          GIVEN_WIDTHS,
                          NORMALISED,
                          SHARE,
                          NOISELESS_TRAINING,
                          MAX_PARAMETER_BYTES)
                      .contains(setting))
          .toList();

  private Settings() {}

  /**
   * Private runs skip sums with an implausibly large norm. They accept the first sum if its norm
   * cannot be predicted: with noise, with a network's own batch normalisation, or with an imported
   * network.
   */
  private static LongSums defaultLongSums(TrainingRun run) {
    if (run.getPrivacy() == null || RunDefinition.hasExactSums(run)) {
      return LongSums.TAKE;
    }
    boolean isKnown =
        !RunDefinition.hasDifferentialPrivacy(run)
            && ImportedNetwork.isBuiltIn(run)
            && has(
                run,
                network ->
                    AddedNormalisation.remove(network.stack()).layout().tensors().stream()
                        .allMatch(t -> t.role().learned()));
    return isKnown ? LongSums.SKIP : LongSums.SKIP_LATER;
  }

  private static String defaultNetwork(TrainingRun run) {
    return DataSettings.haveRamps(run)
        ? Architecture.TABULAR
        : DataSettings.rows(run).isPresent() ? "mlp" : "lenet5";
  }

  private static double learningRate(TrainingRun run) {
    if (!DataSettings.hasTarget(run) || NETWORK.is(run, Architecture.CONV1D)) {
      return 0.1;
    }
    return DataSettings.haveRamps(run) ? 0.05 : 0.01;
  }

  /** Private runs get less, because with 0.8 their sums reveal clearly more (docs/privacy.md). */
  private static double serverMomentum(TrainingRun run) {
    if (run.getTraining().getServerOptimiser() != ServerOptimiser.MOMENTUM) {
      return 0;
    }
    return run.getPrivacy() == null ? 0.8 : 0.5;
  }

  private static double serverLearningRate(TrainingRun run) {
    if (RunDefinition.hasDifferentialPrivacy(run)) {
      // Noise calls for small steps, and for smaller ones in networks with wider layers.
      return isTabular(run) ? 0.02 : 0.007;
    }
    // A plain rate must stay below 2. At 2, the model would oscillate forever around an optimum
    // that agents reach within one round.
    return switch (run.getTraining().getServerOptimiser()) {
      case ADAM -> 0.03;
      case MOMENTUM -> 1;
      case PLAIN -> DataSettings.haveRamps(run) ? 1.5 : 1;
    };
  }

  /** Whether a run has the network {@link Architecture#TABULAR}. */
  public static boolean isTabular(TrainingRun run) {
    return isBuiltIn(run, Architecture.TABULAR);
  }

  /** Whether a run has one of the networks that take {@link #WIDTH}. */
  public static boolean hasWidth(TrainingRun run) {
    return isTabular(run) || isBuiltIn(run, Architecture.SHALLOW) || isSlim(run);
  }

  /** Whether a run has the network {@link Architecture#SLIM}. */
  public static boolean isSlim(TrainingRun run) {
    return isBuiltIn(run, Architecture.SLIM);
  }

  private static boolean isBuiltIn(TrainingRun run, String network) {
    return ImportedNetwork.isBuiltIn(run) && NETWORK.is(run, network);
  }

  /** The neurons in each hidden layer, if the definition states them. */
  public static Optional<Integer> neuronsPerLayer(TrainingRun run) {
    return Optional.ofNullable(run.getArchitecture().getWidth()).filter(_ -> !isSlim(run));
  }

  private static Integer defaultWidth(TrainingRun run) {
    if (isSlim(run)) {
      return Architecture.SLIM_WIDTH;
    }
    return isTabular(run) ? Architecture.TABULAR_WIDTH : null;
  }

  /** Only the planner sets widths, so nothing is parsed. */
  private static SettingType<List<Integer>> widths() {
    return SettingType.of(
        "numbers from 1 to 1000000",
        _ -> null,
        widths -> widths.stream().allMatch(width -> width >= 1 && width <= 1_000_000),
        Object::toString);
  }

  /**
   * Whether a run may quantise its updates. That needs settings that allow {@link #BITS}, and named
   * tensors, because unnamed arrays may hold anything.
   */
  public static boolean canQuantise(TrainingRun run) {
    return !hasUnnamedArrays(run) && DefinitionRules.againstBits(run).isEmpty();
  }

  /** Whether the model is a plain list of arrays, which {@code numpy.savez} has numbered. */
  private static boolean hasUnnamedArrays(TrainingRun run) {
    return run.getModel() != null
        && run.getModel().getTensors().stream().allMatch(t -> t.getLayer().matches("arr_\\d+"));
  }

  private static double range(TrainingRun run) {
    if (RunDefinition.allowsOwnLoops(run)) {
      return hasUnnamedArrays(run) ? UNNAMED_RANGE : OWN_LOOP_RANGE;
    }
    return (RunDefinition.hasDifferentialPrivacy(run) ? RECORDS_RANGE : DEFAULT_RANGE)
        * run.getTraining().getLearningRate();
  }

  /**
   * Lets the learning rate fall towards 0.005, because small last steps keep agents with different
   * data from drifting apart.
   */
  private static double learningRateDecay(TrainingRun run) {
    double share = Math.min(1, 0.005 / run.getTraining().getLearningRate());
    double decay =
        beginsWithConvolution(run) || DataSettings.haveRamps(run)
            ? Math.pow(share, 1.0 / run.getRounds())
            : 1;
    if (has(run, network -> network.height() > 1)) {
      decay = Math.max(decay, FASTEST_IMAGE_DECAY);
    }
    return Math.round(decay * 1e6) / 1e6;
  }

  private static <T> Setting<T> addFixed(
      String key, SettingType<T> type, T byDefault, String about) {
    return add(Setting.of(key, type, byDefault, about));
  }

  private static <T> Setting<T> addOptional(
      String key, SettingType<T> type, String byDefault, String about) {
    return add(Setting.optional(key, type, byDefault, about));
  }

  private static <T> Setting<T> addDependent(
      String key,
      SettingType<T> type,
      String byDefault,
      String about,
      Function<TrainingRun, T> fallback) {
    return add(Setting.optional(key, type, byDefault, about).otherwise(fallback));
  }

  private static <T> Setting<T> add(Setting<T> setting) {
    DECLARED.add(setting);
    return setting;
  }

  /** The type of a switch that adds a whole group of settings to a definition, or removes it. */
  private static SettingType<Boolean> group(Function<TrainingRun, ?> group) {
    return SettingType.<Boolean>of("true or false", BOOLEAN.parser(), String::valueOf)
        .storedAs((isOn, run) -> isOn ? group.apply(run) : Optional.empty(), _ -> "true");
  }

  /** The sorted names in a text such as {@code [b, a]}. */
  private static List<String> names(String text) {
    return Arrays.stream(text.replaceAll("[\\[\\]]", "").split("[,\\s]+")).sorted().toList();
  }

  private static int quorum(TrainingRun run) {
    int all = withData(run);
    boolean mayLackSome =
        RunDefinition.hasDifferentialPrivacy(run) && !run.getPrivacy().getNoiselessTraining();
    int needed = mayLackSome ? Math.ceilDiv(2 * all, 3) : all;
    return Math.max(MIN_PARTNERS, needed);
  }

  private static Long patience(TrainingRun run) {
    if (run.getPrivacy() == null || run.getPrivacy().getQuorum() >= withData(run)) {
      return null;
    }
    // With noise, giving up on a partner can cost a round.
    return RunDefinition.hasDifferentialPrivacy(run) ? 5 * MINUTE_MILLIS : MINUTE_MILLIS;
  }

  private static int withData(TrainingRun run) {
    return (int) partners(run).stream().filter(Role.PARTNER::includes).count();
  }

  private static List<String> partners(TrainingRun run) {
    return run.getPrivacy() == null || run.getPrivacy().getPartners() == null
        ? List.of()
        : run.getPrivacy().getPartners().stream().map(Partner::getName).toList();
  }

  private static SettingType<String> algorithms() {
    return SettingType.of(
        "one of " + String.join(", ", Algorithm.all().stream().map(Algorithm::name).toList()),
        text -> text,
        name -> Algorithm.find(name).isPresent(),
        String::valueOf);
  }

  private static boolean choosesNetwork(TrainingRun run) {
    return run.getModel() == null && Algorithm.of(run).trainsNetwork();
  }

  /**
   * Requires the name of a built-in network only if the run imports none, because imported networks
   * have their own names.
   */
  private static SettingType<String> networks() {
    return SettingType.<String>of(
            "one of " + String.join(", ", Architecture.networks()) + ", " + MobileNet.NAME,
            text -> text,
            name -> !name.isBlank(),
            name -> name)
        .suiting((name, run) -> !choosesNetwork(run) || Architecture.networks().contains(name));
  }

  public static Optional<Setting<?>> find(String key) {
    return ALL.stream().filter(setting -> setting.key().equals(key)).findFirst();
  }

  private static List<Integer> shape(String text) {
    List<Integer> shape =
        Arrays.stream(text.replaceAll("[\\[\\]]", "").split("[,x]"))
            .map(number -> Integer.valueOf(number.strip()))
            .toList();
    return shape.size() == 3 && shape.stream().allMatch(n -> n >= 1 && n <= 65_536) ? shape : null;
  }

  private static boolean fitsNetwork(List<Integer> shape, TrainingRun run) {
    if (choosesNetwork(run)) {
      // Throws an exception that says why if the network does not fit.
      new Architecture(
          run.getArchitecture().getNetwork(), shape.get(0), shape.get(1), shape.get(2), 2);
    }
    return true;
  }

  /** Number of agents that a round asks. */
  public static int asked(Participation participation) {
    return Objects.requireNonNullElse(
        participation.getParticipants(), participation.getExpectedAgents());
  }

  private static Integer participants(Number wanted, TrainingRun run) {
    int agents = run.getParticipation().getExpectedAgents();
    double count = wanted instanceof Double share ? Math.ceil(share * agents) : wanted.intValue();
    return count <= agents ? (Integer) (int) count : null;
  }

  /**
   * Whether the first layer shares its weights across many positions of a sample. A linear first
   * layer does not, and dividing a neuron's weight update by its bias update exposes any sample
   * that dominates it. Faster training exposes more samples, because the model soon fits all the
   * others. So such networks get fewer local steps by default, and no momentum in private runs.
   */
  public static boolean beginsWithConvolution(TrainingRun run) {
    return has(run, network -> network.outputPositions()[0] > 1);
  }

  /** Whether Coppice knows the network's layers, and the network passes a test. */
  private static boolean has(TrainingRun run, Predicate<Architecture> test) {
    try {
      return ImportedNetwork.hasLayers(run) && test.test(TrainingPlan.architecture(run));
    } catch (IllegalArgumentException e) {
      return false; // other rules say what is wrong with the network
    }
  }
}
