package io.coppice.run.settings;

import static io.coppice.run.settings.SettingType.atLeast;
import static io.coppice.run.settings.SettingType.choice;
import static io.coppice.run.settings.SettingType.custom;
import static io.coppice.run.settings.SettingType.duration;
import static io.coppice.run.settings.SettingType.number;
import static io.coppice.run.settings.SettingType.whole;

import io.coppice.learning.nn.Architecture;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.run.Algorithm;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.InitialPruning;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.Loss;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.Regrow;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateWeights;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * All settings of a run, in the order in which they are read: a default may depend on earlier
 * settings. Files, options, the example file, descriptions, checks and the table in
 * docs/settings.md all use this list.
 */
public final class Settings {

  private static final SettingType ABOVE_ZERO = number("a number above 0", x -> x > 0);
  private static final SettingType FRACTION =
      number("a number above 0 and at most 1", x -> x > 0 && x <= 1);
  private static final SettingType SIGNED_ENCODING =
      choice(TensorEncoding.FLOAT32, TensorEncoding.BFLOAT16, TensorEncoding.INT64);
  private static final SettingType DELTA_ENCODING =
      choice(
          TensorEncoding.FLOAT32,
          TensorEncoding.BFLOAT16,
          TensorEncoding.INT32,
          TensorEncoding.INT64);

  /** Largest change of a parameter in a round / learning rate. No gradient causes more. */
  private static final double USUAL_RANGE = 16;

  /** With differential privacy, an update is a sum over all records. */
  private static final double RECORDS_RANGE = 1000;

  public static final String ALGORITHM = "algorithm";
  public static final String FILE = "model.file";
  public static final String NETWORK = "model.network";
  public static final String BITS = "encoding.bits";
  public static final String EPSILON = "privacy.epsilon";
  public static final String STATISTICS_EPSILON = "privacy.statistics-epsilon";
  public static final String PATIENCE = "privacy.patience";
  public static final String LONG_SUMS = "training.long-sums";

  /**
   * The sum of two partners' updates tells each of them the other's. Readers ignore definitions
   * with a lower quorum, so agents and keepers need no limit of their own.
   */
  public static final int MIN_PARTNERS = 3;

  private static final String PRUNEFL = "prunefl";

  private static final Stream<Setting> FIRST =
      Stream.of(
          Setting.optional(
              ALGORITHM,
              algorithms(),
              "fedavg; dpsgd or dpsgd-table with privacy.epsilon; solve with a pretrained network",
              "What the run computes (docs/algorithms.md)"),
          Setting.of(
              "seed",
              whole("a whole number", Long.MIN_VALUE, Long.MAX_VALUE),
              "0",
              "Seed of all random choices, such as initial weights and batches"),
          Setting.of("rounds", atLeast(1), "150", "Number of rounds")
              .otherwise(run -> String.valueOf(Algorithm.of(run).rounds(run).orElse(150)))
              .alwaysShown());

  private static final Stream<Setting> OTHERS =
      Stream.of(
          Setting.optional(
                  "model.file",
                  ModelFile.KIND,
                  "none",
                  "Your own network, with its initial weights")
              .in("model"),
          Setting.of(
                  "model.network",
                  ModelFile.asInFile(networks(), ModelFile::network),
                  "lenet5; mobilenet for photos in --data, tabular for tables with ramps, mlp for others",
                  "The network to train")
              .in("architecture.network")
              .alwaysShown()
              .otherwise(
                  run ->
                      ModelFile.network(run)
                          .orElse(run.getModel() != null ? "custom" : usualNetwork(run))),
          Setting.of(
                  "model.input",
                  ModelFile.asInFile(
                      custom(
                              "channels, height and width, such as [1, 28, 28]",
                              Settings::shape,
                              Object::toString)
                          .needing("model.network"),
                      ModelFile::input),
                  "[1, 28, 28]; from data.columns or data.pictures",
                  "Shape of an image")
              .in("architecture.inputShape")
              .otherwise(
                  run ->
                      ModelFile.input(run).or(() -> DataSettings.input(run)).orElse("[1, 28, 28]")),
          Setting.of(
                  "model.classes",
                  ModelFile.asInFile(
                      whole("a whole number of at least 1", 1, Integer.MAX_VALUE),
                      ModelFile::classes),
                  "10; from data.classes; 1 with data.target",
                  "Number of classes, at least 2; 1 to predict a number")
              .in("architecture.classes")
              .otherwise(
                  run -> ModelFile.classes(run).or(() -> DataSettings.classes(run)).orElse("10")),
          Setting.of(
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
                          .orElse(DataSettings.hasTarget(run) ? "squared-error" : "softmax")),
          Setting.of(
                  "agents.expected",
                  atLeast(1),
                  "10",
                  "Round 0 opens when this many agents have joined")
              .in("participation.expectedAgents")
              .alwaysShown(),
          Setting.optional(
                  "agents.participants",
                  custom(
                          "a number of agents, or a fraction such as 0.1",
                          Settings::participants,
                          String::valueOf)
                      .needing("agents.expected"),
                  "all",
                  "Agents that each round asks; every round draws them again")
              .in("participation.participants"),
          Setting.of(
                  "agents.quorum",
                  atLeast(1),
                  "half of those asked",
                  "Updates that a round needs to close")
              .in("participation.quorum")
              .otherwise(run -> String.valueOf((asked(run.getParticipation()) + 1) / 2)),
          Setting.of(
                  "agents.deadline",
                  duration(),
                  "1m",
                  "After this time, a round closes without stragglers if it has its quorum")
              .in("participation.deadlineMillis"),
          Setting.optional(
                  "agents.trusted-keys",
                  TrustedKeys.KIND,
                  "anybody may join",
                  "The only agents that may take part, each with its public key")
              .in("trustedKeys"),
          Setting.of(
                  "privacy",
                  group(Privacy::new),
                  "true with 'run start'",
                  "Whether nobody can read a single agent's update")
              .otherwise(run -> "false"),
          Setting.optional(
              "privacy.partners",
              TrustedKeys.PARTNERS,
              "none",
              "Organisations that take part with their agents"),
          Setting.of(
                  "privacy.keepers",
                  custom(
                      "names of partners, such as [a, b, c]",
                      (text, _) -> names(text),
                      Settings::list),
                  "all partners",
                  "Partners that run a keeper; an update stays secret as long as one is honest")
              .otherwise(run -> partners(run).isEmpty() ? null : list(partners(run))),
          Setting.optional(
              EPSILON,
              number("a number from 0.1 to 10", x -> x >= 0.1 && x <= 10).orNone(),
              "none",
              "Noise protects single records (differential privacy): 8 is usual, 1 is strict"),
          Setting.optional(
              STATISTICS_EPSILON,
              number("a number from 0.1 to 10", x -> x >= 0.1 && x <= 10),
              "set with --data",
              "The part of your epsilon that histograms have spent; privacy.epsilon keeps the rest"),
          Setting.of(
                  "privacy.quorum",
                  atLeast(MIN_PARTNERS),
                  "all partners; two thirds with privacy.epsilon",
                  "Partners whose agents must contribute to a round")
              .otherwise(Settings::quorum),
          Setting.of(
                  PATIENCE,
                  duration().orNone(),
                  "5m with privacy.epsilon and at least four partners",
                  "After this time, a quorum continues without the other partners")
              .in("privacy.patienceMillis")
              .otherwise(Settings::patience),
          Setting.of(
                  "training.local-steps",
                  atLeast(1),
                  "20",
                  "SGD steps of an agent in a round; by default 5 if the first layer is linear or"
                      + " unknown")
              .otherwise(run -> beginsWithConvolution(run) ? "20" : "5"),
          Setting.of("training.batch", atLeast(1), "20", "Samples per step")
              .in("training.batchSize"),
          Setting.of(
                  "training.learning-rate",
                  ABOVE_ZERO,
                  "0.1",
                  "Step size in round 0; by default 0.01 with data.target (0.05 with ramps), 0.02 for fine-tuning")
              .otherwise(
                  run ->
                      !DataSettings.hasTarget(run)
                          ? "0.1"
                          : DataSettings.haveRamps(run) ? "0.05" : "0.01"),
          Setting.of(
                  "training.learning-rate-decay",
                  FRACTION,
                  "0.980227",
                  "Factor on the step size from one round to the next; by default steps shrink to 0.005,"
                      + " or stay as they are if the first layer is linear or unknown, and there are no ramps")
              .otherwise(Settings::learningRateDecay),
          Setting.of(
              "training.weight-decay",
              number("a number from 0 to 1", x -> x >= 0 && x <= 1),
              "0",
              "Weights shrink by this times the step size per step, at most by a tenth per round;"
                  + " --data chooses it for tables"),
          Setting.of(
                  "training.class-weights",
                  choice(Map.of("true", true, "false", false)),
                  "false",
                  "Whether samples of rare classes count more; by default if data.shares are uneven")
              .otherwise(run -> String.valueOf(DataSettings.areUneven(run))),
          Setting.of(
                  "privacy.range",
                  ABOVE_ZERO,
                  "16 x training.learning-rate; 1000 x with privacy.epsilon",
                  "Largest change of a parameter in a round; larger ones are clipped. In 16 bits it shrinks with the learning rate")
              .otherwise(
                  run ->
                      String.valueOf(
                          (RunDefinition.hasDifferentialPrivacy(run) ? RECORDS_RANGE : USUAL_RANGE)
                              * run.getTraining().getLearningRate())),
          Setting.of(
              "training.weights",
              choice(UpdateWeights.values()),
              "equal",
              "Whether all agents count the same in a round, or by their number of samples"),
          Setting.of(
                  "training.server-optimiser",
                  choice(ServerOptimiser.values()),
                  "adam",
                  "How the server moves the model: plain adds the mean of a round's updates, the"
                      + " others also use earlier rounds; by default plain if the first layer is"
                      + " linear or unknown")
              .otherwise(run -> beginsWithConvolution(run) ? "adam" : "plain"),
          Setting.of(
                  "training.server-learning-rate",
                  ABOVE_ZERO,
                  "0.03",
                  "Step size of the server; by default 1 without adam (plain with ramps: 1.5), 0.01"
                      + " for fine-tuning, 0.007 with dpsgd (tabular: 0.02)")
              .otherwise(Settings::serverLearningRate),
          Setting.of(
              "evaluation.every",
              atLeast(1),
              "5",
              "Rounds between two evaluations; the last round is always evaluated"),
          Setting.of(
                  "evaluation.mode",
                  choice(EvaluationMode.values()),
                  "central; federated with an .npz model",
                  "Who evaluates: the pruning service on a test set, or every agent on its own"
                      + " hold-out")
              .otherwise(
                  run ->
                      run.getPrivacy() != null || ImportedNetwork.isComputable(run)
                          ? "central"
                          : "federated"),
          Setting.of(
                  "evaluation.patience",
                  atLeast(0),
                  "15, or a fifth of the rounds; 0 if you give rounds or privacy.epsilon",
                  "The run finishes early when neither score nor loss on test data has improved for this many rounds; 0: never")
              .otherwise(_ -> "0"),
          Setting.of(
                  "pruning.policy",
                  custom(
                      "a policy that 'coppice policies' lists",
                      (text, run) -> text,
                      String::valueOf),
                  "prunefl; units in a private run, and for a table without --rounds (docs/policies.md)",
                  "How the mask changes; none is federated averaging (FedAvg)")
              .otherwise(_ -> PRUNEFL)
              .alwaysShown(),
          Setting.of(
              "pruning.reconfigure-every",
              atLeast(1),
              "25",
              "Rounds between two mask decisions of prunefl; units cuts at once with 1, and ignores other values"),
          Setting.of(
              "pruning.max-decrease",
              number("a number from 0 to below 1", x -> x >= 0 && x < 1),
              "0.3",
              "Share of a layer's weights that a decision in round 0 may remove"),
          Setting.of(
              "pruning.half-life", ABOVE_ZERO, "10000", "Rounds after which that share has halved"),
          Setting.optional(
              "pruning.max-density",
              FRACTION,
              "none",
              "Highest density that regrowing weights may reach"),
          Setting.optional(
                  "pruning.density",
                  FRACTION,
                  "none; 0.6 with surgeon",
                  "Density that the policy aims for; with prunefl, max-density moves there by the"
                      + " last round")
              .in("pruning.targetDensity")
              .otherwise(run -> run.getPruning().getPolicy().equals("surgeon") ? "0.6" : null),
          Setting.of(
                  "pruning.target-cost",
                  number("a number above 0 and below 1", x -> x > 0 && x < 1),
                  "0.2 with --pruning units; 0.25 or 0.5 where units is the default",
                  "Cost of the final network as a share of the full one's: 0.2 is five times"
                      + " cheaper")
              .otherwise(run -> run.getPruning().getPolicy().equals("units") ? "0.2" : null),
          Setting.of(
              "pruning.regrow",
              choice(Regrow.values()),
              "last-value",
              "Where a regrown weight starts"),
          Setting.of(
              "pruning.importance",
              choice(ImportanceRounds.values()),
              "every-round",
              "Rounds whose gradients a decision uses"),
          Setting.of(
                  "pruning.initial",
                  group(InitialPruning::new),
                  "true with prunefl in an open run, but not with data.target, or a pruned or .npz model",
                  "Whether one agent prunes the model on its own data before round 0")
              .in("initialPruning")
              .otherwise(
                  run ->
                      String.valueOf(
                          run.getPrivacy() == null
                              && !DataSettings.hasTarget(run)
                              && ImportedNetwork.isComputable(run)
                              && ImportedNetwork.density(run) == 1
                              && run.getPruning().getPolicy().equals(PRUNEFL))),
          initial("samples", atLeast(1), "100 batches", "Number of samples that it trains on")
              .otherwise(run -> String.valueOf(100L * run.getTraining().getBatchSize())),
          initial(
              "max-rounds", atLeast(1), "200", "Maximum number of local rounds, of ten steps each"),
          initial(
                  "evaluate-every",
                  atLeast(1),
                  "evaluation.every",
                  "Local rounds between two tests of the training accuracy, until it prunes")
              .otherwise(run -> String.valueOf(run.getEvaluation().getEvery())),
          initial(
                  "decide-every",
                  atLeast(1),
                  "pruning.reconfigure-every; at most 5 with over a million weights",
                  "Local rounds between two decisions")
              .otherwise(Settings::decideEvery),
          initial(
                  "start-accuracy",
                  number("a number from 0 to 1", x -> x >= 0 && x <= 1),
                  "1.5 / model.classes",
                  "Training accuracy at which it starts to prune; unless 0, it must also clearly beat guessing")
              .otherwise(
                  run -> String.valueOf(Math.min(1, 1.5 / run.getArchitecture().getClasses()))),
          initial(
              "stable-tolerance",
              number("a number of at least 0", x -> x >= 0),
              "0.1",
              "A decision is stable if it changes the density by at most this share"),
          initial(
              "stable-decisions",
              atLeast(1),
              "5",
              "It ends after this many stable decisions in a row"),
          initial("deadline", duration(), "1h", "Another agent is asked after this time")
              .in("initialPruning.deadlineMillis"),
          Setting.of(
                  "cost",
                  Costs.KIND,
                  "paper",
                  "Cost model of a round: how much time pruning a weight saves")
              .alwaysShown(),
          Setting.of(
                  "encoding.delta",
                  DELTA_ENCODING,
                  "bfloat16; int32 in a private run",
                  "Encoding of updates if encoding.bits is 0")
              .otherwise(run -> run.getPrivacy() == null ? "bfloat16" : "int32"),
          Setting.of(
                  "encoding.aggregate",
                  SIGNED_ENCODING,
                  "encoding.delta; float32 in a private run",
                  "Encoding of aggregates if encoding.bits is 0")
              .otherwise(
                  run ->
                      run.getPrivacy() == null
                          ? SettingType.word(run.getEncoding().getDelta())
                          : "float32"),
          Setting.of(
                  BITS,
                  choice(Map.of("0", 0, "4", 4, "8", 8)),
                  "8; 0 with another encoding, privacy.epsilon, batch norm, or an .npz model",
                  "Quantises updates and aggregates to so many bits, private updates to 16; 0: off")
              .otherwise(Settings::bits),
          Setting.of(
                  "encoding.importance",
                  choice(
                      TensorEncoding.FLOAT32,
                      TensorEncoding.BFLOAT16,
                      TensorEncoding.UFLOAT8,
                      TensorEncoding.SPARSE_UFLOAT8,
                      TensorEncoding.INT32,
                      TensorEncoding.INT64),
                  "encoding.delta; int64 in a private run",
                  "Encoding of importance from agents")
              .otherwise(
                  run ->
                      run.getPrivacy() == null
                          ? SettingType.word(run.getEncoding().getDelta())
                          : "int64"),
          Setting.optional(
                  "encoding.importance-share",
                  FRACTION,
                  "all",
                  "Share of the importance that agents send, the largest first; for sparse-ufloat8")
              .in("pruning.importanceShare"),
          Setting.of(
              "training.clip",
              choice(Map.of("true", true, "false", false)),
              "false",
              "Whether an open run shortens updates to the median length of their round"),
          Setting.of(
                  LONG_SUMS,
                  choice(LongSums.values()),
                  "take",
                  "Whether a sum that is far longer than those before is skipped; skip-later trusts the"
                      + " first under each mask. Private runs skip by default")
              .otherwise(Settings::usualLongSums),
          Setting.of(
              "checkpoint-every",
              atLeast(1),
              "50",
              "Rounds between two checkpoints besides those at new masks"),
          Setting.of(
              "shard-values",
              whole("a whole number from 1 to 4000000", 1, 4_000_000),
              "65536",
              "Values per shard"));

  public static final List<Setting> ALL =
      Stream.of(FIRST, DataSettings.all(), OTHERS).flatMap(settings -> settings).toList();

  private static final Map<String, Setting> BY_KEY =
      ALL.stream().collect(Collectors.toMap(Setting::key, setting -> setting));

  private Settings() {}

  /** Nobody knows how long the first sum is with noise, running statistics or a foreign network. */
  private static String usualLongSums(TrainingRun run) {
    if (run.getPrivacy() == null || RunDefinition.hasExactSums(run)) {
      return "take";
    }
    boolean isKnown =
        !RunDefinition.hasDifferentialPrivacy(run)
            && ImportedNetwork.isBuiltIn(run)
            && has(
                run,
                network -> network.layout().tensors().stream().allMatch(t -> t.role().learned()));
    return isKnown ? "skip" : "skip-later";
  }

  private static String usualNetwork(TrainingRun run) {
    return DataSettings.haveRamps(run)
        ? "tabular"
        : DataSettings.rows(run).isPresent() ? "mlp" : "lenet5";
  }

  private static String serverLearningRate(TrainingRun run) {
    if (RunDefinition.hasDifferentialPrivacy(run)) {
      // Small steps suit noise, and the more so the wider the layers are.
      return run.getArchitecture().getNetwork().equals("tabular") ? "0.02" : "0.007";
    }
    // At 2, the model would swing forever around an optimum that agents reach within a round.
    return switch (run.getTraining().getServerOptimiser()) {
      case ADAM -> "0.03";
      case MOMENTUM -> "1";
      case PLAIN -> DataSettings.haveRamps(run) ? "1.5" : "1";
    };
  }

  /** Other algorithms, and scripts with networks of their own, may send values of any scale. */
  private static String bits(TrainingRun run) {
    boolean suits =
        Algorithm.of(run).name().equals(Algorithm.byDefault(false).name())
            && has(
                run, network -> DefinitionValidator.againstBits(run, network.layout()).isEmpty());
    return suits ? "8" : "0";
  }

  /** The last steps are small, so that agents with different data agree. */
  private static String learningRateDecay(TrainingRun run) {
    double share = Math.min(1, 0.005 / run.getTraining().getLearningRate());
    double decay =
        beginsWithConvolution(run) || DataSettings.haveRamps(run)
            ? Math.pow(share, 1.0 / run.getRounds())
            : 1;
    return String.valueOf(Math.round(decay * 1e6) / 1e6);
  }

  /** All agents wait for the one that prunes, and the steps of a large network take long. */
  private static String decideEvery(TrainingRun run) {
    int every = run.getPruning().getReconfigureEvery();
    boolean isLarge = has(run, network -> network.layout().prunableSize() > 1_000_000);
    return String.valueOf(isLarge ? Math.min(every, 5) : every);
  }

  private static Setting initial(String name, SettingType kind, String byDefault, String about) {
    String field = Setting.of(name, kind, byDefault, about).field();
    return Setting.of("pruning.initial." + name, kind, byDefault, about)
        .in("initialPruning." + field);
  }

  /** Whether a definition has a group of settings. */
  private static SettingType group(Supplier<?> group) {
    return new SettingType(
        "true or false",
        (text, run) ->
            Map.of("true", Optional.of(group.get()), "false", Optional.empty()).get(text),
        value -> true,
        value -> "true");
  }

  /** The sorted names in a text such as {@code [b, a]}. */
  public static List<String> names(String text) {
    return Arrays.stream(text.replaceAll("[\\[\\]]", "").split("[,\\s]+")).sorted().toList();
  }

  private static String list(Object names) {
    return String.join(", ", ((List<?>) names).stream().map(String::valueOf).toList());
  }

  private static String quorum(TrainingRun run) {
    int all = partners(run).size();
    int needed = RunDefinition.hasDifferentialPrivacy(run) ? Math.ceilDiv(2 * all, 3) : all;
    return String.valueOf(Math.max(MIN_PARTNERS, needed));
  }

  private static String patience(TrainingRun run) {
    boolean hasSpare =
        RunDefinition.hasDifferentialPrivacy(run)
            && run.getPrivacy().getQuorum() < partners(run).size();
    return hasSpare ? "5m" : null;
  }

  private static List<String> partners(TrainingRun run) {
    return run.getPrivacy() == null || run.getPrivacy().getPartners() == null
        ? List.of()
        : run.getPrivacy().getPartners().stream().map(Partner::getName).toList();
  }

  private static SettingType algorithms() {
    return new SettingType(
        "one of " + String.join(", ", Algorithm.all().stream().map(Algorithm::name).toList()),
        (text, run) -> text,
        name -> Algorithm.find((String) name).isPresent(),
        String::valueOf);
  }

  private static boolean choosesNetwork(TrainingRun run) {
    return run.getModel() == null && Algorithm.of(run).trainsNetwork();
  }

  /** Imported networks have other names. */
  private static SettingType networks() {
    return new SettingType(
        "one of " + String.join(", ", Architecture.networks()) + ", " + MobileNet.NAME,
        (text, run) -> !choosesNetwork(run) || Architecture.networks().contains(text) ? text : null,
        name -> !((String) name).isBlank(),
        String::valueOf);
  }

  /** Lets a definition say how its data are scaled, also if they are not. */
  public static void completeScaling(TrainingRun run) {
    DataSettings.completeScaling(run);
  }

  public static Optional<Setting> find(String key) {
    return Optional.ofNullable(BY_KEY.get(key));
  }

  private static List<Integer> shape(String text, TrainingRun run) {
    List<Integer> shape =
        Arrays.stream(text.replaceAll("[\\[\\]]", "").split("[,x]"))
            .map(number -> Integer.valueOf(number.strip()))
            .toList();
    if (shape.size() != 3 || shape.stream().anyMatch(n -> n < 1 || n > 65_536)) {
      return null;
    }
    if (choosesNetwork(run)) {
      // Throws an exception that says why if the network does not fit.
      new Architecture(
          run.getArchitecture().getNetwork(), shape.get(0), shape.get(1), shape.get(2), 2);
    }
    return shape;
  }

  /** Number of agents that a round asks. */
  static int asked(Participation participation) {
    return participation.getParticipants() == null
        ? participation.getExpectedAgents()
        : participation.getParticipants();
  }

  private static Long participants(String text, TrainingRun run) {
    int agents = run.getParticipation().getExpectedAgents();
    boolean fraction = text.contains(".");
    double wanted = Double.parseDouble(text);
    boolean allowed =
        wanted > 0 && wanted <= (fraction ? 1 : agents) && (fraction || wanted % 1 == 0);
    return allowed ? (Long) (long) Math.ceil(fraction ? wanted * agents : wanted) : null;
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
  private static boolean has(TrainingRun run, Predicate<Architecture> test) {
    try {
      return ImportedNetwork.isComputable(run) && test.test(RunDefinition.architecture(run));
    } catch (IllegalArgumentException e) {
      return false; // other rules say what is wrong with the network
    }
  }
}
