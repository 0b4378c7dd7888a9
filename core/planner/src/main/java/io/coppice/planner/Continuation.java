package io.coppice.planner;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.AGENT_QUORUM;
import static io.coppice.run.settings.Settings.AGGREGATE_ENCODING;
import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.BITS;
import static io.coppice.run.settings.Settings.CALIBRATION_ROUNDS;
import static io.coppice.run.settings.Settings.CLASSES;
import static io.coppice.run.settings.Settings.CLASS_WEIGHTS;
import static io.coppice.run.settings.Settings.COST;
import static io.coppice.run.settings.Settings.DELTA_ENCODING;
import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.EPSILON;
import static io.coppice.run.settings.Settings.EVALUATION_MODE;
import static io.coppice.run.settings.Settings.EVALUATION_PATIENCE;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.IMPORTANCE_ENCODING;
import static io.coppice.run.settings.Settings.KEEPERS;
import static io.coppice.run.settings.Settings.LEARNING_RATE;
import static io.coppice.run.settings.Settings.LEARNING_RATE_DECAY;
import static io.coppice.run.settings.Settings.LOCAL_STEPS;
import static io.coppice.run.settings.Settings.MAX_DENSITY;
import static io.coppice.run.settings.Settings.MAX_TRAFFIC;
import static io.coppice.run.settings.Settings.PARTICIPANTS;
import static io.coppice.run.settings.Settings.PARTNERS;
import static io.coppice.run.settings.Settings.PARTNER_PATIENCE;
import static io.coppice.run.settings.Settings.PARTNER_QUORUM;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.RANGE;
import static io.coppice.run.settings.Settings.RECONFIGURE_EVERY;
import static io.coppice.run.settings.Settings.ROUNDS;
import static io.coppice.run.settings.Settings.SEED;
import static io.coppice.run.settings.Settings.SERVER_LEARNING_RATE;
import static io.coppice.run.settings.Settings.SERVER_MOMENTUM;
import static io.coppice.run.settings.Settings.SERVER_OPTIMISER;
import static io.coppice.run.settings.Settings.SHARE;
import static io.coppice.run.settings.Settings.START_DENSITY;
import static io.coppice.run.settings.Settings.STATISTICS_EPSILON;
import static io.coppice.run.settings.Settings.TRUSTED_KEYS;
import static io.coppice.run.settings.Settings.UPDATE_WEIGHTS;
import static io.coppice.run.settings.Settings.VALIDATION_ROUNDS;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Mask;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.engine.nn.Architecture;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.Algorithm;
import io.coppice.run.Setting;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.MaskPolicy.Removal;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RunView;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Plans retraining with {@code --from}: finds the earlier run, and inherits its model and settings.
 * The <em>series</em> of a run is that run and all that continue from it, directly or not. Lists of
 * runs have the oldest first.
 */
public final class Continuation {

  private static final String LAST = "last";

  private static final List<Setting<?>> MEMBERS =
      List.of(AGENTS, AGENT_QUORUM, TRUSTED_KEYS, PARTNERS, KEEPERS, PARTNER_QUORUM);

  /** Settings that are not inherited if secure aggregation is switched on or off. */
  private static final List<Setting<?>> OF_PRIVACY =
      List.of(
          DELTA_ENCODING,
          AGGREGATE_ENCODING,
          BITS,
          IMPORTANCE_ENCODING,
          EVALUATION_MODE,
          PARTICIPANTS,
          UPDATE_WEIGHTS,
          COST);

  /** If the user changes a setting, those that depend on it are not inherited. */
  private static final Map<Setting<?>, List<Setting<?>>> DEPENDENTS =
      Map.of(
          AGENTS,
          List.of(AGENT_QUORUM, PARTICIPANTS),
          PARTNERS,
          List.of(KEEPERS),
          SERVER_OPTIMISER,
          List.of(SERVER_LEARNING_RATE, SERVER_MOMENTUM),
          LOCAL_STEPS,
          List.of(COST));

  private Continuation() {}

  /**
   * Returns the ids of the runs whose models are still needed: an unfinished run continues from
   * them, or {@code --from last} would pick them within a series. A run that {@link #source} skips
   * for its bad model does not count as a series of its own.
   */
  public static Set<String> needed(List<RunView> all) {
    Set<String> needed = new TreeSet<>();
    for (RunView view : all) {
      List<RunView> series = series(view, all);
      newest(series)
          .map(last -> withBestModel(last, series))
          .filter(
              kept ->
                  !kept.equals(view) || series.size() > 1 || withBestModel(view, all).equals(view))
          .ifPresent(kept -> needed.add(kept.run().id()));
      if (view.finished().isEmpty()) {
        view.run().continuesFrom().ifPresent(from -> needed.add(from.getRun()));
      }
    }
    return needed;
  }

  private static List<RunView> series(RunView first, List<RunView> all) {
    Map<String, RunView> series = new LinkedHashMap<>(Map.of(first.run().id(), first));
    for (RunView view : all) {
      if (view.run()
          .continuesFrom()
          .filter(from -> series.containsKey(from.getRun()))
          .isPresent()) {
        series.put(view.run().id(), view);
      }
    }
    return List.copyOf(series.values());
  }

  /** The newest finished run that has a model. */
  public static Optional<RunView> newest(List<RunView> runs) {
    return runs.reversed().stream()
        .filter(view -> view.run().algorithm().trainsNetwork())
        .filter(view -> view.finished().isPresent() && view.lastClosedRound() >= 0)
        .findFirst();
  }

  /**
   * Resolves {@code --from} to the run whose settings are inherited.
   *
   * @param name a run id, {@code last} for the newest finished run, or {@code last:ID} for the
   *     newest finished run in the series of that id
   * @param taken the id of the run that an earlier attempt of this command chose, so that a retry
   *     stays in the same series
   * @throws UserError if no run matches, or {@code last} refers to a series with an unfinished run
   */
  public static RunView find(String name, List<RunView> all, Optional<String> taken) {
    List<RunView> among = among(name, all);
    if (!isLast(name)) {
      return among.getFirst();
    }
    return among.stream()
        .filter(view -> taken.equals(Optional.of(view.run().id())))
        .findFirst()
        .flatMap(same -> newest(series(same, among)))
        .orElseGet(() -> last(among));
  }

  /**
   * Returns the run that supplies the initial weights, normally {@code found}. With {@code --from
   * last}, its predecessor is preferred if its {@link Assessment} is useless or doubtful, or if it
   * only made the model worse.
   */
  public static RunView source(String name, List<RunView> all, RunView found) {
    return withBestModel(found, among(name, all));
  }

  private static RunView withBestModel(RunView view, List<RunView> among) {
    Assessment.Level level = Assessment.of(view).level();
    boolean isInVain =
        level == Assessment.Level.USELESS
            || level == Assessment.Level.DOUBTFUL
            || (level == Assessment.Level.WORSE
                && ResultChoice.of(view).best().filter(best -> best.round() < 0).isPresent());
    Optional<String> before = view.run().continuesFrom().map(EarlierRound::getRun);
    return among.stream()
        .filter(other -> isInVain && before.equals(Optional.of(other.run().id())))
        .filter(other -> !other.isArchived())
        .filter(other -> Assessment.of(other).level() != Assessment.Level.USELESS)
        .findFirst()
        .orElse(view);
  }

  /**
   * Whether the value of {@code --from} is {@code last} or {@code last:ID}, and not a plain run id.
   */
  public static boolean isLast(String name) {
    return name.equals(LAST) || name.startsWith(LAST + ":");
  }

  private static List<RunView> among(String name, List<RunView> all) {
    if (!isLast(name)) {
      return List.of(named(name, all));
    }
    return name.equals(LAST) ? all : series(named(name.substring(LAST.length() + 1), all), all);
  }

  private static RunView last(List<RunView> among) {
    Optional<RunView> last = newest(among);
    among.stream()
        .map(first -> series(first, among))
        .filter(series -> last.isEmpty() || series.contains(last.get()))
        .flatMap(List::stream)
        .filter(view -> view.finished().isEmpty() && view.run().algorithm().trainsNetwork())
        .findFirst()
        .ifPresent(
            open -> {
              throw UserError.failed(
                  "Run %1$s is not finished: wait for it, or end it with 'coppice run finish %1$s'.",
                  open.run().id());
            });
    return last.orElseThrow(
        () -> UserError.failed("There is no model to continue from: start without --from."));
  }

  /** The run with an id. Throws a {@link UserError} if there is none. */
  public static RunView named(String id, List<RunView> all) {
    return all.stream()
        .filter(view -> view.run().id().equals(id))
        .findFirst()
        .orElseThrow(
            () -> UserError.badInput("The log has no run %s; 'coppice run list' shows all.", id));
  }

  /**
   * Inherits the settings and network of the series that a draft continues, if any.
   *
   * @throws UserError if the user's settings would ruin the model
   */
  static void inherit(RunDraft draft) {
    if (!draft.continues()) {
      return;
    }
    if (draft.given().has(FILE)) {
      throw UserError.badInput("--from and model.file both give the network: leave one out.");
    }
    Facts.Previous previous = draft.facts().previous().orElseThrow();
    try {
      inheritSettings(draft, previous.latest());
      inheritNetwork(draft, previous);
    } catch (IllegalArgumentException e) {
      throw previous.misfit(e);
    }
  }

  private static void inheritSettings(RunDraft draft, TrainingPlan earlier) {
    TrainingRun run = earlier.definition();
    checkArgument(
        !earlier.algorithm().solvesHead() || !draft.given().has(ALGORITHM) || draft.solves(),
        "gradient steps would ruin its solved head");
    draft.choose(SEED, run.getSeed() + 1, "each run of a series draws other batches");
    draft.choose(POLICY, policy(draft, run), "the run continues a series");
    Set<Setting<?>> dropped = dropped(draft, run);
    // Apart from the model's settings, inherit only non-default values. Defaults are derived again
    // because, for example, a learning rate decay for 150 rounds does not suit 20.
    Settings.STORED.stream()
        .filter(setting -> setting.isIn("model") || Settings.ALL.contains(setting))
        .filter(setting -> !dropped.contains(setting))
        .filter(setting -> setting.isIn("model") || Defaults.isChanged(setting, run))
        .forEach(setting -> draft.inherit(setting, run));
    if (draft.hasDifferentialPrivacy()) {
      NoiseDefaults.continuing(draft, earlier);
    }
  }

  /** The settings of an earlier run that do not suit the draft. */
  private static Set<Setting<?>> dropped(RunDraft draft, TrainingRun run) {
    Set<Setting<?>> dropped =
        new HashSet<>(
            List.of(
                EPSILON,
                STATISTICS_EPSILON,
                VALIDATION_ROUNDS,
                CALIBRATION_ROUNDS,
                START_DENSITY,
                MAX_TRAFFIC));
    if (draft.facts().members().isPresent() && draft.isPrivate()) {
      dropped.addAll(MEMBERS);
    }
    if (draft.facts().members().isPresent()) {
      dropped.addAll(CoalitionDefaults.derivedDeadlines(run));
    }
    if (!draft.is(POLICY, run.getPruning().getPolicy())
        || changes(draft, run, DENSITY, MAX_DENSITY)
        || draft.given().has(MAX_TRAFFIC)) {
      dropped.addAll(MaskPolicy.SPECIAL_SETTINGS);
    }
    if (Algorithm.of(run).solvesHead()) {
      dropped.add(ROUNDS); // they follow from what is left to cut
    }
    if (isCut(run) && !draft.cutsUnits()) {
      dropped.add(RECONFIGURE_EVERY); // other policies interpret this interval differently
    }
    if (changes(draft, run, ROUNDS, EVALUATION_MODE)) {
      dropped.add(EVALUATION_PATIENCE);
    }
    if (draft.hasDifferentialPrivacy() != RunDefinition.hasDifferentialPrivacy(run)) {
      Settings.ALL.stream()
          .filter(setting -> setting.isIn("training") && !setting.equals(CLASS_WEIGHTS))
          .forEach(dropped::add);
      dropped.add(Settings.NORMALISED);
      dropped.addAll(List.of(RANGE, PARTNER_PATIENCE, PARTNER_QUORUM, BITS, EVALUATION_PATIENCE));
      if (NoiseDefaults.areIn(run)) {
        dropped.add(ALGORITHM);
      }
    }
    if (TrainingPlan.validatesEachRound(run) && !TableDefaults.continues(draft)) {
      dropped.add(ALGORITHM);
    }
    if (!isCut(run) && FineTuning.isIn(run)) {
      dropped.add(LEARNING_RATE);
    }
    // Compare the outcome instead of the user's setting, because an epsilon also enables secure
    // aggregation.
    if (draft.isPrivate() != (run.getPrivacy() != null)) {
      dropped.addAll(OF_PRIVACY);
    }
    DEPENDENTS.forEach(
        (setting, dependents) -> {
          if (changes(draft, run, setting)) {
            dropped.addAll(dependents);
          }
        });
    return dropped;
  }

  private static boolean changes(RunDraft draft, TrainingRun earlier, Setting<?>... settings) {
    return Stream.of(settings).anyMatch(setting -> draft.given().differs(setting, earlier));
  }

  /**
   * The settings for the remaining rounds of an interrupted run without differential privacy. The
   * learning rate keeps falling, and pruning keeps its target.
   *
   * @param next the first round that the run has not completed
   * @param notes receives a message if too few rounds are left to prune
   */
  public static Overrides rest(TrainingPlan run, int next, Consumer<Diagnostic> notes) {
    TrainingRun definition = run.definition();
    int rounds = definition.getRounds() - next;
    Overrides rest =
        new Overrides()
            .with(EPSILON, null)
            .with(ROUNDS, rounds)
            .with(LEARNING_RATE, run.learningRate(next))
            .with(LEARNING_RATE_DECAY, definition.getTraining().getLearningRateDecay());

    if (run.allowsOwnLoops()) { // by default, fewer rounds would get more steps each
      rest = rest.with(LOCAL_STEPS, definition.getTraining().getLocalSteps());
    }
    if (run.decisions().count() == 0 || run.decisions().last() < next) {
      return rest.with(POLICY, RunDefinition.NO_PRUNING);
    }
    MaskPolicy policy = MaskPolicy.of(definition);
    if (policy.needsDensity() || SizeLimit.of(definition).isSet()) {
      // The user has asked for a size, so add rounds if the policy needs them to reach it.
      rest = rest.with(ROUNDS, Math.max(rounds, policy.minRounds()));
    } else if (rounds < policy.minRounds()) {
      notes.accept(
          Diagnostic.info(
              "The model keeps its present size, because too few rounds are left to prune."));
      return rest.with(POLICY, RunDefinition.NO_PRUNING);
    }
    if (policy.needsDensity()) {
      rest = rest.with(DENSITY, definition.getPruning().getTargetDensity());
    }
    return rest.with(POLICY, policy.name());
  }

  /**
   * Returns the pruning policy for retraining. The default is no pruning, so that the mask stays
   * fixed and the model neither shrinks in every run nor grows back. Structured pruning ({@code
   * units}) continues only once the user has asked for it in a retraining.
   */
  private static String policy(RunDraft draft, TrainingRun earlier) {

    boolean cuts =
        isCut(earlier)
            && !SizeLimit.of(earlier).isSet()
            && TrainingPlan.of(earlier, 0).continuesFrom().isPresent();
    return draft
        .given()
        .get(POLICY)
        .orElse(cuts ? earlier.getPruning().getPolicy() : RunDefinition.NO_PRUNING);
  }

  /**
   * Inherits network and preprocessing, and adds any new classes. The weights are only a
   * placeholder until the run starts.
   */
  private static void inheritNetwork(RunDraft draft, Facts.Previous previous) {
    TrainingPlan earlier = previous.source();
    DataSpec old = earlier.dataSpec();
    List<String> classes = draft.given().data("classes").classes();
    if (classes.isEmpty()) {
      classes =
          Stream.concat(old.classes().stream(), previous.classes().stream()).distinct().toList();
    }
    ContinuedModel.checkClasses(earlier, classes);
    List<Double> shares = new ArrayList<>(old.shares());
    while (!shares.isEmpty() && shares.size() < classes.size()) {
      shares.add(Collections.min(shares));
    }
    DataSpec spec = old.with(classes, shares);
    int outputs = spec.outputs();
    draft.propose(spec.areNumbered() && !earlier.hasLayers() ? spec.with(List.of(), shares) : spec);
    draft.choose(CLASSES, outputs, "those of the earlier run, and any new ones");
    ModelDefinition network =
        ContinuedModel.toLog(
            earlier,
            previous.link(),
            outputs,
            draft.hasDifferentialPrivacy(),
            layout -> Weights.zeros(Mask.empty(layout)));
    network.getTensors().forEach(tensor -> tensor.setPruned(0)); // its empty mask is a placeholder
    draft.startFrom(network);
    if (TableDefaults.continues(draft)) {
      TableDefaults.continuing(draft, outputs);
    }
    boolean cutsAgain =
        MaskPolicy.named(policy(draft, earlier.definition())).removes() == Removal.UNITS
            && earlier.hasLayers()
            && (isCut(earlier.definition())
                || UnitPruning.isCut(earlier.architecture(), previous.mask()));
    if (cutsAgain) {
      draft.choose(
          SHARE, targetCost(earlier, previous.mask(), outputs), "the series keeps its size");
    }
  }

  private static boolean isCut(TrainingRun run) {
    return MaskPolicy.removes(run, Removal.UNITS);
  }

  /**
   * Returns the pruning target as a fraction of the unpruned network's {@link UnitPruning#cost}.
   * The whole series keeps the size that its first run reached. Each run ends slightly below its
   * target, so using the latest size would shrink the model again and again.
   */
  private static double targetCost(TrainingPlan earlier, Mask mask, int classes) {
    Architecture network = earlier.architecture();
    Architecture wider = ContinuedModel.network(earlier, classes).orElseThrow();
    double full = UnitPruning.cost(network, Mask.full(network.layout()));
    double reached = Math.nextUp(UnitPruning.cost(network, mask) / full);
    double target =
        Objects.requireNonNullElse(earlier.definition().getPruning().getTargetCost(), reached);
    double share = earlier.continuesFrom().isEmpty() ? Math.min(reached, target) : target;
    return share * (full / UnitPruning.cost(wider, Mask.full(wider.layout())));
  }
}
