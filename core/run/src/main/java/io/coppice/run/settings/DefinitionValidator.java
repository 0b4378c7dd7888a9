package io.coppice.run.settings;

import static io.coppice.schemas.DecisionUpload.NOTHING;

import io.coppice.data.DataSpec;
import io.coppice.engine.Network;
import io.coppice.engine.model.ParameterLayout;
import io.coppice.run.Algorithm;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.LogData;
import io.coppice.run.Problem;
import io.coppice.run.RunDefinition;
import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.run.ledger.ShardValues;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Encodings;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.InitialPruning;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Loss;
import io.coppice.schemas.Participation;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.UpdateWeights;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Checks whether a definition is valid. Writers and readers use the same rules, so all of them
 * agree. Pruning policies check their own settings.
 */
public final class DefinitionValidator {

  public static final int MIN_KEEPERS = 2;
  public static final int MAX_KEEPERS = 10;

  private final TrainingRun run;
  private final List<Problem> problems = new ArrayList<>();

  /** Adam moves each parameter by about this much per round. */
  private static final double LARGEST_ADAM_RATE = 0.1;

  private DefinitionValidator(TrainingRun run) {
    this.run = run;
  }

  /** All problems of a definition; empty if it is valid. */
  public static List<Problem> problems(TrainingRun run) {
    DefinitionValidator rules = new DefinitionValidator(run);
    Settings.STORED.forEach(rules::range);
    if (rules.problems.isEmpty()) {
      rules.agents();
      rules.trustedKeys();
      rules.serverOptimiser();
      rules.initialPruning();
      rules.uploads();
      rules.target();
      rules.encodings();
      new PrivacyRules(run, rules::expect).check();
      rules.patience();
      rules.link();
    }
    if (rules.problems.isEmpty()) {
      rules.network();
    }
    if (rules.problems.isEmpty()) {
      rules.data();
    }
    if (rules.problems.isEmpty()) {
      rules.algorithm();
    }
    return rules.problems;
  }

  /** The first problem, in one sentence. */
  public static Optional<String> fault(TrainingRun run) {
    return problems(run).stream().map(Problem::sentence).findFirst();
  }

  /**
   * What could show single people, in a valid definition. The operator defines runs, so every agent
   * and keeper checks this, too. The audit does not.
   */
  public static List<Problem> refusals(TrainingRun run) {
    DefinitionValidator rules = new DefinitionValidator(run);
    if (run.getPrivacy() != null && !RunDefinition.hasDifferentialPrivacy(run)) {
      rules.expect(
          run.getParticipation().getParticipants() == null,
          Settings.PARTICIPANTS,
          "A private run asks all agents in every round, or two sums could show what one agent adds;"
              + " leave agents.participants out.");
      Algorithm.of(run).refuse(run, rules::expect);
    }
    return rules.problems;
  }

  /** The first of the {@link #refusals}, in one sentence. */
  public static Optional<String> refusal(TrainingRun run) {
    return refusals(run).stream().map(Problem::sentence).findFirst();
  }

  private void algorithm() {
    RunDefinition defined = RunDefinition.of(run, 0);
    Algorithm algorithm = defined.algorithm();
    expect(
        !run.getTraining().getClip()
            || (!defined.isPrivate()
                && !defined.hasExactSums()
                && run.getTraining().getWeights() == UpdateWeights.EQUAL),
        Settings.CLIP,
        "training.clip needs an open run that averages updates with equal weights; leave it out.");
    expect(
        !defined.hasDifferentialPrivacy() || Double.isFinite(defined.limits(0).sensitivity()),
        Settings.EPSILON,
        "Algorithm %s does not limit what one person adds, so it cannot have privacy.epsilon.",
        algorithm.name());
    expect(
        Settings.isTabular(run) || run.getArchitecture().getWidth() == null,
        Settings.WIDTH,
        "model.width is only for the network tabular; leave it out.");
    expect(
        !defined.countsRawValues() || !defined.isPrivate() || defined.hasDifferentialPrivacy(),
        Settings.EPSILON,
        "In a private run, algorithm %s needs privacy.epsilon, such as 2.",
        algorithm.name());
    algorithm.check(defined, this::expect);
    int bits = run.getEncoding().getBits();
    againstBits(run, defined.layout())
        .ifPresent(
            reason ->
                expect(
                    bits == 0,
                    Settings.BITS,
                    "encoding.bits is %d; it must be 0 %s.",
                    bits,
                    reason));
  }

  /** Why a run cannot be quantised, as the end of a sentence. */
  static Optional<String> againstBits(TrainingRun run, ParameterLayout layout) {
    Encodings encoding = run.getEncoding();
    if (RunDefinition.hasDifferentialPrivacy(run) || RunDefinition.hasExactSums(run)) {
      return Optional.of("with privacy.epsilon or exact sums");
    }
    if (layout.tensors().stream().anyMatch(tensor -> !tensor.role().learned())) {
      return Optional.of("with batch norm, because rounding could make a variance negative");
    }
    boolean isUsual =
        encoding.getDelta() != TensorEncoding.FLOAT32
            && encoding.getAggregate()
                == (run.getPrivacy() == null ? TensorEncoding.BFLOAT16 : TensorEncoding.FLOAT32);
    return isUsual
        ? Optional.empty()
        : Optional.of("if you choose encoding.delta or encoding.aggregate");
  }

  private void encodings() {
    TensorEncoding delta = run.getEncoding().getDelta();
    TensorEncoding importance = run.getEncoding().getImportance();
    if (RunDefinition.hasExactSums(run)) {
      expect(
          delta == TensorEncoding.INT64,
          Settings.DELTA_ENCODING,
          "An aggregate in int64 needs updates in int64; leave the encodings out.");
    } else if (run.getPrivacy() == null) {
      expect(
          !ShardValues.isBlinded(delta) && !ShardValues.isBlinded(importance),
          Settings.DELTA_ENCODING,
          "int32 and int64 are for private runs; leave the encodings out.");
    } else {
      expect(
          delta == TensorEncoding.INT32 && importance == TensorEncoding.INT64,
          Settings.DELTA_ENCODING,
          "A private run needs whole numbers; leave encoding.delta and encoding.importance out.");
    }
  }

  private void range(Setting<?> setting) {
    Optional<Object> value = setting.value(run);
    expect(
        value.isEmpty() || setting.type().field().allows().test(value.get()),
        setting,
        "%s is %s; it must be %s.",
        setting.key(),
        value.orElse(""),
        setting.type().words());
  }

  private void expect(boolean holds, Setting<?> setting, String sentence, Object... arguments) {
    if (!holds) {
      problems.add(new Problem(setting, String.format(Locale.ROOT, sentence, arguments)));
    }
  }

  private void agents() {
    Participation agents = run.getParticipation();
    int asked = Settings.asked(agents);
    expect(
        asked >= 1 && asked <= agents.getExpectedAgents(),
        Settings.PARTICIPANTS,
        "agents.participants is %d; it must be from 1 to agents.expected, %d.",
        asked,
        agents.getExpectedAgents());
    expect(
        agents.getQuorum() <= asked,
        Settings.AGENT_QUORUM,
        "agents.quorum is %d; it must be at most %s, %d.",
        agents.getQuorum(),
        agents.getParticipants() == null ? Settings.AGENTS : Settings.PARTICIPANTS,
        asked);
  }

  private void link() {
    EarlierRound from = run.getModel() == null ? null : run.getModel().getFrom();
    expect(
        from == null || LogKeys.isName(from.getRun()),
        Settings.FILE,
        "model.from.run must be a run id: %s.",
        LogKeys.NAME_WORDS);
  }

  private void patience() {
    expect(
        run.getEvaluation().getPatience() == 0
            || run.getEvaluation().getMode() == EvaluationMode.CENTRAL,
        Settings.EVALUATION_PATIENCE,
        "evaluation.patience needs evaluation.mode central: only the pruning service can finish the"
            + " run.");
  }

  private void serverOptimiser() {
    double rate = run.getTraining().getServerLearningRate();
    expect(
        run.getTraining().getServerOptimiser() != ServerOptimiser.ADAM || rate <= LARGEST_ADAM_RATE,
        Settings.SERVER_LEARNING_RATE,
        "training.server-learning-rate is %s; with adam it must be at most %s; for larger ones, set"
            + " training.server-optimiser to plain.",
        rate,
        LARGEST_ADAM_RATE);
  }

  private void trustedKeys() {
    List<TrustedKey> keys = run.getTrustedKeys();
    if (keys == null) {
      return;
    }
    Setting<?> key = Settings.TRUSTED_KEYS;
    expect(
        keys.size() >= run.getParticipation().getExpectedAgents(),
        key,
        "%s has keys for %d agents; it must have at least agents.expected, %d.",
        key,
        keys.size(),
        run.getParticipation().getExpectedAgents());
    String previous = "";
    for (TrustedKey trusted : keys) {
      expect(
          LogKeys.isName(trusted.getAgentId())
              && trusted.getAgentId().compareTo(previous) > 0
              && Signatures.isKey(trusted.getPublicKey()),
          key,
          "%s: agents must be in ascending order, each with an Ed25519 key in DER; %s is not.",
          key,
          trusted.getAgentId());
      previous = trusted.getAgentId();
    }
  }

  private void initialPruning() {
    InitialPruning initial = run.getInitialPruning();
    int batch = run.getTraining().getBatchSize();
    expect(
        initial == null || initial.getSamples() % batch == 0,
        Settings.INITIAL_SAMPLES,
        "pruning.initial.samples is %s; it must be a multiple of training.batch, %d.",
        initial == null ? "" : initial.getSamples(),
        batch);
    expect(
        initial == null
            || (initial.getEvaluateEvery() >= 1
                && initial.getStableDecisions() >= 1
                && initial.getStartAccuracy() >= 0
                && initial.getStartAccuracy() <= 1
                && initial.getStableTolerance() >= 0
                && Double.isFinite(initial.getStableTolerance())),
        Settings.INITIAL_PRUNING,
        "pruning.initial has a value out of range: %s.",
        initial);
  }

  private void uploads() {
    DecisionSchedule decisions = run.getPruning().getDecisions();
    boolean gathers = decisions != null && decisions.getUpload() != NOTHING;
    if (decisions != null) {
      expect(
          decisions.getFirst() >= 0 && decisions.getEvery() >= 1,
          Settings.POLICY,
          "The first mask decision is after round %d, and they are %d rounds apart; it must be at"
              + " least 0 and 1.",
          decisions.getFirst(),
          decisions.getEvery());
    }
    long samples = (long) run.getTraining().getLocalSteps() * run.getTraining().getBatchSize();
    int most = gathers ? Network.MAX_GRADIENT_SAMPLES : Integer.MAX_VALUE;
    expect(
        samples <= most,
        Settings.LOCAL_STEPS,
        "training.local-steps times training.batch is %d; it must be at most %d%s.",
        samples,
        most,
        gathers
            ? " where pruning.policy " + run.getPruning().getPolicy() + " gathers gradients"
            : "");
  }

  private void network() {
    int dimensions = run.getArchitecture().getInputShape().size();
    if (dimensions != 3) {
      expect(
          false,
          Settings.INPUT,
          "model.input has %d numbers; it must have channels, height and width.",
          dimensions);
      return;
    }
    try {
      RunDefinition.of(run, 0);
      expect(
          run.getInitialPruning() == null || ImportedNetwork.density(run) == 1,
          Settings.INITIAL_PRUNING,
          "Initial pruning starts with all weights, but model.file is pruned already; leave"
              + " pruning.initial out.");
    } catch (IllegalArgumentException e) {
      problems.add(new Problem(Settings.INPUT, "model: " + e.getMessage()));
    }
  }

  /** A run that predicts a number has one output, and none of what needs classes. */
  private void target() {
    boolean hasTarget = DataSettings.hasTarget(run);
    DataDefinition data = run.getData();
    Double deviation = data == null ? null : data.getTargetDeviation();
    expect(
        hasTarget ? deviation != null && deviation > 0 : deviation == null,
        DataSettings.TARGET_DEVIATION,
        "data.target needs a mean, and a deviation above 0.");
    if (hasTarget && !ImportedNetwork.isBuiltIn(run)) {
      expect(
          false,
          Settings.FILE,
          "A network from a file cannot predict a number; choose one with model.network.");
      return;
    }
    expect(
        hasTarget == (run.getArchitecture().getClasses() == 1),
        Settings.CLASSES,
        hasTarget
            ? "With data.target the model has one output; leave model.classes out."
            : "model.classes is 1; it must be at least 2, or data.target must describe the number"
                + " to predict.");
    expect(
        hasTarget == (run.getLoss() == Loss.SQUARED_ERROR),
        Settings.LOSS,
        hasTarget
            ? "With data.target the loss is squared-error; leave model.loss out."
            : "squared-error is for numbers (data.target); choose softmax or bce.");
    expect(
        !hasTarget || run.getInitialPruning() == null,
        Settings.INITIAL_PRUNING,
        "Initial pruning waits for an accuracy, and predicted numbers have none; leave"
            + " pruning.initial out.");
    expect(
        !run.getTraining().getClassWeights() || (data != null && !data.getShares().isEmpty()),
        Settings.CLASS_WEIGHTS,
        "training.class-weights needs data.shares: how frequent each class is, such as [0.9, 0.1]."
            + " --data finds them.");
  }

  private void data() {
    DataSpec data;
    try {
      data = LogData.read(run);
    } catch (IllegalArgumentException e) {
      problems.add(new Problem(DataSettings.CLASS_NAMES, "data: " + e.getMessage()));
      return;
    }
    int classes = run.getArchitecture().getClasses();
    List<Integer> input = run.getArchitecture().getInputShape();
    expect(
        data.outputs() == classes,
        DataSettings.CLASS_NAMES,
        "data.classes has %d names; it must have model.classes, %d.",
        data.outputs(),
        classes);
    expect(
        data.columns().isEmpty() || (input.get(1) == 1 && data.inputs() == input.getFirst()),
        DataSettings.COLUMNS,
        "data.columns becomes %d inputs of height 1, but model.input is %s; %s.",
        data.inputs(),
        input,
        data.withoutRamps().inputs() == input.getFirst() && DataSettings.haveRamps(run)
            ? "remove the ramps of the columns"
            : "leave model.input out");
    expect(
        data.means().isEmpty() || data.means().size() == input.getFirst(),
        DataSettings.MEANS,
        "data.means has %d values; it must have one for each channel of model.input, %d.",
        data.means().size(),
        input.getFirst());
    data.pictures()
        .filter(format -> !format.size().isEmpty())
        .ifPresent(
            format ->
                expect(
                    DataSettings.input(run).equals(Optional.of(input)),
                    DataSettings.PICTURE_SIZE,
                    "data.pictures.size is %s in %s, but model.input is %s; leave one of them out.",
                    format.size(),
                    SettingType.word(format.colours()),
                    input));
  }
}
