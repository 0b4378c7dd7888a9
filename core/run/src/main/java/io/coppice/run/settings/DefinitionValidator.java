package io.coppice.run.settings;

import static io.coppice.schemas.DecisionUpload.NOTHING;

import io.coppice.data.DataSpec;
import io.coppice.data.ImageFormat;
import io.coppice.engine.Network;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.Algorithm;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.LogData;
import io.coppice.run.NetworkShape;
import io.coppice.run.Problem;
import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.Loss;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRules;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import org.apache.avro.Schema;

/**
 * Checks whether this version of Coppice can run a definition. It applies the protocol's {@link
 * DefinitionRules}, and the rules of network, data and algorithm. Pruning policies check their own
 * settings.
 */
public final class DefinitionValidator {

  private final TrainingRun run;
  private final List<Problem> problems = new ArrayList<>();

  /**
   * The largest server learning rate with Adam, which moves each parameter by about that rate per
   * round.
   */
  private static final double LARGEST_ADAM_RATE = 0.1;

  /** Nothing else limits the classes of an .npz network, and every reader lists their names. */
  private static final int MAX_CLASSES = 1_000_000;

  private DefinitionValidator(TrainingRun run) {
    this.run = run;
  }

  /** All problems of a definition's settings; empty if they are valid. */
  public static List<Problem> problems(TrainingRun run) {
    DefinitionValidator rules = new DefinitionValidator(run);
    Settings.STORED.forEach(rules::range);
    if (rules.problems.isEmpty()) {
      DefinitionRules.checkSettings(run, rules::expectByKey);
      rules.serverOptimiser();
      rules.uploads();
      rules.target();
      rules.measuring();
      rules.patience();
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
    if (rules.problems.isEmpty()) {
      DefinitionRules.checkUpdates(TrainingPlan.of(run, 0), rules::expectByKey);
    }
    return rules.problems;
  }

  /**
   * The first problem of a definition from the log. Besides {@link #problems}, this checks the
   * lengths and limits that the definition states for updates.
   */
  public static Optional<String> fault(TrainingRun run) {
    return problems(run).stream().map(Problem::sentence).findFirst().or(() -> misstatement(run));
  }

  /**
   * Compares the stated lengths and limits of updates with those of the algorithm. The aggregator
   * trusts the stated ones, and a false sensitivity would promise too much privacy.
   */
  private static Optional<String> misstatement(TrainingRun run) {
    UpdateRules stated = run.getUpdates();
    if (stated == null) {
      return DefinitionRules.fault(run);
    }
    UpdateRules computed = TrainingPlan.of(run, 0).updateRules();
    return computed.getSchema().getFields().stream()
        .map(Schema.Field::name)
        .filter(field -> !Objects.equals(stated.get(field), computed.get(field)))
        .findFirst()
        .map(
            field ->
                field.equals("tensors")
                    ? "updates.tensors differ from those of algorithm and network."
                    : "updates.%s is %.60s, but algorithm and network give %.60s."
                        .formatted(field, stated.get(field), computed.get(field)));
  }

  private void measuring() {
    Privacy privacy = run.getPrivacy();
    expect(
        privacy == null
            || "dpsgd-table".equals(run.getAlgorithm())
            || (privacy.getValidationRounds() == 0 && privacy.getCalibrationRounds() == 0),
        Settings.VALIDATION_ROUNDS,
        "privacy.validation-rounds and privacy.calibration-rounds need a table and privacy.epsilon; leave them out.");
  }

  private void expectByKey(boolean holds, String key, String sentence, Object... arguments) {
    if (!holds) {
      expect(false, Settings.find(key).orElseThrow(), sentence, arguments);
    }
  }

  /**
   * The settings of a valid definition that could expose individuals. The operator defines runs and
   * is not trusted, so every agent and keeper checks this, too. The audit does not.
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
    TrainingPlan defined = TrainingPlan.of(run, 0);
    Algorithm algorithm = defined.algorithm();

    expect(
        Settings.hasWidth(run) || run.getArchitecture().getWidth() == null,
        Settings.WIDTH,
        "model.width is only for the networks slim, tabular and shallow; leave it out.");
    shape(defined);
    expect(
        !defined.countsRawValues() || !defined.isPrivate() || defined.hasDifferentialPrivacy(),
        Settings.EPSILON,
        "In a private run, algorithm %s needs privacy.epsilon, such as 2.",
        algorithm.name());
    expect(
        !defined.startsSparse() || (algorithm.trainsNetwork() && !defined.hasExactSums()),
        Settings.START_DENSITY,
        "Algorithm %s cannot start sparse; leave pruning.start-density out.",
        algorithm.name());
    algorithm.check(defined, this::expect);
  }

  private void shape(TrainingPlan defined) {
    var own = run.getArchitecture();
    boolean isBuiltIn = defined.hasLayers() && ImportedNetwork.isBuiltIn(run);
    expect(
        isBuiltIn || (own.getWidths() == null && !own.getNormalised()),
        Settings.WIDTHS,
        "model.widths and model.normalised are only for built-in networks.");
    expect(
        own.getGivenWidths() == null || (defined.hasLayers() && !isBuiltIn && fitsGraph()),
        Settings.GIVEN_WIDTHS,
        "model.given-widths must fit the layers of an ONNX file.");
    expect(
        run.getModel() == null
            || run.getModel().getGraph() == null
            || (!defined.hasLayers() && hasValidGraph()),
        Settings.FILE,
        "model.graph is only for a script's network, and must have its weights.");
  }

  private boolean hasValidGraph() {
    try {
      var _ = TrainingPlan.graph(run);
      return true;
    } catch (IllegalArgumentException | ArithmeticException _) {
      return false;
    }
  }

  private boolean fitsGraph() {
    try {
      return NetworkShape.given(run).isPresent();
    } catch (IllegalArgumentException | ArithmeticException _) {
      return false;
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
    expect(
        run.getTraining().getServerOptimiser() == ServerOptimiser.MOMENTUM
            || run.getTraining().getServerMomentum() == 0,
        Settings.SERVER_MOMENTUM,
        "training.server-momentum needs training.server-optimiser momentum; leave it out.");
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
      TrainingPlan.of(run, 0);
      int classes = run.getArchitecture().getClasses();
      expect(
          classes <= MAX_CLASSES,
          Settings.CLASSES,
          "model.classes is %d; it must be at most %d.",
          classes,
          MAX_CLASSES);
    } catch (IllegalArgumentException e) {
      problems.add(new Problem(Settings.INPUT, "model: " + e.getMessage()));
    }
  }

  /** Checks a regression run: it must have one output, and no setting that needs classes. */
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
    ImageFormat format = data.pictures().orElse(ImageFormat.DEFAULT);
    expect(
        format.size().isEmpty() || DataSettings.input(run).equals(Optional.of(input)),
        DataSettings.PICTURE_SIZE,
        "data.pictures.size is %s in %s, but model.input is %s; leave one of them out.",
        format.size(),
        SettingType.word(format.colours()),
        input);
  }
}
