package io.coppice.planner;

import static io.coppice.run.settings.Settings.AGENTS;
import static io.coppice.run.settings.Settings.AGENT_QUORUM;
import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.DEADLINE;
import static io.coppice.run.settings.Settings.EPSILON;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.KEEPERS;
import static io.coppice.run.settings.Settings.PARTNERS;
import static io.coppice.run.settings.Settings.PARTNER_PATIENCE;
import static io.coppice.run.settings.Settings.PARTNER_QUORUM;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.PRIVACY;
import static io.coppice.run.settings.Settings.SEED;
import static io.coppice.run.settings.Settings.SHARD_VALUES;
import static io.coppice.run.settings.Settings.TRUSTED_KEYS;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.run.Algorithm;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.statistics.Histograms;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.MaskPolicy.Removal;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The mutable state of a run while the steps of the {@link RunPlanner} choose its settings. If a
 * setting has values from several sources, the order of {@link Plan.Origin} decides.
 *
 * <p>Steps should depend on a setting's value, and not on whether the user gave it. Otherwise
 * explicitly setting a default value would change the run.
 */
final class RunDraft {

  private static final Set<Setting<?>> SHARED_WITH_STATISTICS =
      Set.of(
          SEED,
          AGENTS,
          AGENT_QUORUM,
          DEADLINE,
          TRUSTED_KEYS,
          PRIVACY,
          PARTNERS,
          KEEPERS,
          EPSILON,
          PARTNER_QUORUM,
          PARTNER_PATIENCE,
          SHARD_VALUES);

  private final Facts facts;
  private final Map<Setting<?>, Choice<?>> chosen = new HashMap<>();

  /** The values inherited from the run that this one continues. */
  private final Map<Setting<?>, Object> inherited = new HashMap<>();

  private final List<Diagnostic> diagnostics = new ArrayList<>();
  private Overrides given;
  private DataSpec proposed = DataSpec.ofClasses(List.of());
  private Optional<ModelDefinition> model = Optional.empty();
  private Optional<Weights> weights = Optional.empty();
  private Optional<Pretrained.NewHead> newHead = Optional.empty();
  private Optional<RunDraft> statistics = Optional.empty();

  RunDraft(Overrides given, Facts facts) {
    given.check();
    this.given = given;
    this.facts = facts;
  }

  Overrides given() {
    return given;
  }

  Facts facts() {
    return facts;
  }

  /** Sets a default. It replaces that of an earlier step, but never the user's value. */
  <T> void choose(Setting<T> setting, T value, String reason) {
    choose(new Choice<>(setting, value, reason));
  }

  void choose(Choice<?> choice) {
    chosen.put(choice.setting(), choice);
  }

  /**
   * Sets a value that overrides even the user's, such as the part of the user's epsilon that is
   * left for training.
   */
  <T> void derive(Setting<T> setting, T value, String reason) {
    given = given.only(other -> !other.equals(setting));
    choose(setting, value, reason);
  }

  /** Returns a setting to its general default, even if the user has given a value. */
  void reset(Setting<?> setting) {
    given = given.only(other -> !other.equals(setting));
    forget(setting);
  }

  void forget(Setting<?> setting) {
    chosen.remove(setting);
  }

  void inherit(Setting<?> setting, TrainingRun earlier) {
    setting.value(earlier).ifPresent(content -> inherited.put(setting, content));
  }

  /** Whether the user or a step has set a value, including the explicit value {@code none}. */
  boolean isDecided(Setting<?> setting) {
    return given.has(setting) || chosen.containsKey(setting);
  }

  /** The value that the user or a step has set. */
  <T> Optional<T> get(Setting<T> setting) {
    return given.has(setting) ? given.get(setting) : chosen(setting);
  }

  /** The value that a step has set, even if the user's replaces it. */
  <T> Optional<T> chosen(Setting<T> setting) {
    return find(setting, chosen.values()).map(Choice::value);
  }

  /** Whether a value is inherited from an earlier run, even if another one overrides it. */
  boolean inherits(Setting<?> setting) {
    return inherited.containsKey(setting);
  }

  /**
   * Whether the user has given a value other than the planned one.
   *
   * @param run a definition that is filled in at least up to this setting
   */
  <T> boolean isChanged(Setting<T> setting, TrainingRun run) {
    if (!given.has(setting)) {
      return false;
    }
    if (inherits(setting) && chosen(setting).isEmpty()) {
      return !setting.value(run).equals(Optional.of(inherited.get(setting)));
    }
    return !setting.is(run, chosen(setting).orElseGet(() -> defaultValue(setting, run)));
  }

  /**
   * The default of the algorithm, of the policy, or else the general one; null leaves the field
   * unset.
   */
  <T> T defaultValue(Setting<T> setting, TrainingRun run) {
    return ofAlgorithm(setting).map(Choice::value).orElseGet(() -> Defaults.of(setting, run));
  }

  <T> boolean is(Setting<T> setting, T value) {
    return get(setting).equals(Optional.of(value));
  }

  <T> Optional<Choice<T>> ofAlgorithm(Setting<T> setting) {
    return find(setting, algorithm().defaults());
  }

  @SuppressWarnings("unchecked") // a choice has the type of its setting
  private static <T> Optional<Choice<T>> find(Setting<T> setting, Collection<Choice<?>> choices) {
    return choices.stream()
        .filter(choice -> choice.setting().equals(setting))
        .map(choice -> (Choice<T>) choice)
        .findFirst();
  }

  /**
   * Returns an inherited value or the initial model, which already have the form that a {@link
   * TrainingRun} stores. It is empty for all other values.
   */
  Optional<Object> content(Setting<?> setting) {
    return setting.equals(FILE)
        ? model.map(Object.class::cast)
        : Optional.ofNullable(isDecided(setting) ? null : inherited.get(setting));
  }

  void startFrom(ModelDefinition network) {
    model = Optional.ofNullable(network);
  }

  /** The initial weights of a network from a file. Do not change them. */
  Optional<Weights> weights() {
    weights = weights.or(() -> Pretrained.weights(this));
    return weights;
  }

  /** The network with its new head, if {@link Pretrained#hasNewHead} is true. */
  Pretrained.NewHead newHead() {
    newHead = newHead.or(() -> Optional.of(Pretrained.newHead(this)));
    return newHead.orElseThrow();
  }

  /** Replaces the weights of the file, and their digests in the definition. */
  void replaceWeights(Weights others) {
    model.orElseThrow().setTensors(ImportedNetwork.toLog(others).getTensors());
    weights = Optional.of(others);
  }

  /** Replaces the network of the file by another one, with its own weights. */
  void replaceNetwork(OnnxNetwork network, Weights initial) {
    startFrom(ImportedNetwork.toLog(network, initial));
    weights = Optional.of(initial);
  }

  /** Sets the default preprocessing. The user's {@code data.*} settings override parts of it. */
  void propose(DataSpec spec) {
    proposed = spec;
  }

  DataSpec proposed() {
    return proposed;
  }

  DataSpec data() {
    return given.appliedTo(proposed);
  }

  boolean isPrivate() {
    return is(PRIVACY, true);
  }

  boolean hasDifferentialPrivacy() {
    return get(EPSILON).isPresent();
  }

  Algorithm algorithm() {
    return get(ALGORITHM)
        .or(() -> content(ALGORITHM).map(String.class::cast))
        .flatMap(Algorithm::find)
        .orElseGet(() -> Algorithm.byDefault(hasDifferentialPrivacy()));
  }

  /** The pruning policy that the user or a step has set. */
  Optional<MaskPolicy> policy() {
    return get(POLICY).map(MaskPolicy::named);
  }

  /** Whether that policy removes whole neurons and channels during training. */
  boolean cutsUnits() {
    return policy().filter(policy -> policy.removes() == Removal.UNITS).isPresent();
  }

  /** Whether the run fits only the last layer, in closed form instead of by gradient descent. */
  boolean solves() {
    return algorithm().solvesHead();
  }

  /**
   * Whether the run uses {@code fedavg-table}, in which agents score the model on held-out rows in
   * each round.
   */
  boolean validatesEachRound() {
    return algorithm().name().equals(TrainingPlan.TABLE_ALGORITHM);
  }

  boolean continues() {
    return facts.previous().isPresent();
  }

  void tell(Diagnostic diagnostic) {
    diagnostics.add(diagnostic);
  }

  List<Diagnostic> diagnostics() {
    return List.copyOf(diagnostics);
  }

  /**
   * Plans a preceding run that collects column histograms from the same agents, and returns its
   * draft.
   */
  RunDraft askFirst(DataSpec schema) {
    RunDraft first = new RunDraft(given.only(SHARED_WITH_STATISTICS::contains), facts);
    chosen.values().stream()
        .filter(choice -> SHARED_WITH_STATISTICS.contains(choice.setting()))
        .forEach(first::choose);
    first.choose(ALGORITHM, Histograms.NAME, "the preprocessing needs statistics");
    first.propose(schema);
    statistics = Optional.of(first);
    return first;
  }

  Optional<RunDraft> statistics() {
    return statistics;
  }

  /** Why a setting has its value in the finished definition; empty if it has none. */
  Optional<Plan.Reason> reason(Setting<?> setting, TrainingRun run) {
    if (!given.has(setting) && chosen.containsKey(setting)) {
      Choice<?> choice = chosen.get(setting);
      return Optional.of(
          new Plan.Reason(setting, choice.text(), Plan.Origin.PLANNER, choice.reason()));
    }
    return setting.text(run).map(value -> reason(setting, value));
  }

  private Plan.Reason reason(Setting<?> setting, String value) {
    if (given.has(setting)) {
      return new Plan.Reason(setting, value, Plan.Origin.USER, "you have set it");
    }
    if (continues() && content(setting).isPresent()) {
      return new Plan.Reason(setting, value, Plan.Origin.EARLIER_RUN, "as in the earlier run");
    }
    String why =
        setting.isIn("data") && facts.data().isPresent()
            ? "it follows from the data"
            : "the default is " + setting.byDefault();
    return ofAlgorithm(setting)
        .map(choice -> new Plan.Reason(setting, value, Plan.Origin.ALGORITHM, choice.reason()))
        .orElse(new Plan.Reason(setting, value, Plan.Origin.DEFAULT, why));
  }
}
