package io.coppice.run;

import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.ParameterLayout;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.solve.NoveltyDetector;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.RunDefinition;
import io.coppice.schemas.TrainingRun;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.ServiceLoader;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;

/**
 * Defines what a run computes. In each round, agents send vectors, and the aggregator adds them.
 * Every reader of the log then applies the sum to the run's <em>state</em>, a flat array such as a
 * network's parameters. docs/algorithms.md shows how to write an algorithm.
 *
 * <p>Implementations are registered for {@link ServiceLoader}. All runs and threads share one
 * instance. The audit repeats {@link #layout}, {@link #check}, {@link #lastLengths}, {@link
 * #limits} and {@link #server}, so their results must never change.
 */
public interface Algorithm {

  /** The value of the setting {@code algorithm} that selects this algorithm. */
  String name();

  /**
   * What the published sums reveal about the data. This method has no default, so that a new
   * algorithm cannot miss a protection by accident.
   */
  Disclosure disclosure();

  /** Default values of settings that replace the general ones in runs of this algorithm. */
  default List<Choice<?>> defaults() {
    return List.of();
  }

  /**
   * Defaults that replace the general ones, each as {@code SETTING.otherwise(run -> ...)}. In that
   * function, {@code run} has values only for the settings that are declared before {@code
   * SETTING}.
   */
  default List<Setting<?>> dependentDefaults() {
    return List.of();
  }

  /**
   * The number of rounds, if the algorithm decides it. When this is called, the definition has only
   * its data settings and its pruning policy.
   */
  default OptionalInt rounds(TrainingRun run) {
    return OptionalInt.empty();
  }

  /** Whether the state is a network, which can be pruned, evaluated and exported. */
  boolean trainsNetwork();

  /** Whether it computes only the head of a pretrained network, without gradient steps. */
  default boolean solvesHead() {
    return false;
  }

  /**
   * The privacy cost of the training run that this run prepares, as mu squared of Gaussian
   * differential privacy. It is 0 if the run prepares no training with differential privacy.
   */
  default double muSquaredOfTraining(TrainingPlan run) {
    return 0;
  }

  /**
   * Whether training with class weights adds each weight's logarithm to its class's logit, as
   * theory predicts. Only then can constant offsets correct the predicted probabilities.
   */
  default boolean followsClassWeights() {
    return true;
  }

  /**
   * The tensors of the state.
   *
   * @throws IllegalArgumentException if the definition describes none
   */
  ParameterLayout layout(TrainingRun run);

  /** The state before the first round, in layout order, unless the run imports one. */
  float[] initialState(TrainingPlan run);

  /**
   * Adds to {@code problems} whatever makes a definition invalid. All readers of the log ignore an
   * invalid run.
   */
  default void check(TrainingPlan run, Problems problems) {}

  /**
   * Adds to {@code problems} the settings that could expose individuals in a private run without
   * differential privacy. Partners refuse such a run. The audit does not apply these rules, so
   * later versions may make them stricter.
   */
  default void refuse(TrainingRun run, Problems problems) {}

  /**
   * The number of values in an update, for each of the run's last rounds. In all earlier rounds, an
   * update has one value per active parameter.
   */
  default List<Integer> lastLengths(TrainingPlan run) {
    return List.of();
  }

  /**
   * How many validation statistics, such as errors on held-out rows, an agent sends with each
   * update.
   */
  default int validationValues() {
    return 0;
  }

  /**
   * Whether the state after a round is a usable model, and so worth evaluating. Round -1 stands for
   * the initial state.
   */
  default boolean predictsAfter(TrainingPlan run, int round) {
    return trainsNetwork();
  }

  /** How large the updates may be. */
  UpdateLimits limits(TrainingPlan run);

  /**
   * Converts an agent's raw data to those that {@link #client} gets.
   *
   * @param checkPeople is called with the number of people in the training data, and may throw to
   *     refuse the run. Only private runs without differential privacy call it
   * @throws io.coppice.common.user.DataFormatException if the data do not fit the run
   * @throws RefusedException if the run's sums could expose single samples
   */
  default AgentData prepare(TrainingPlan run, AgentData data, IntConsumer checkPeople) {
    return data.preprocess(run, checkPeople);
  }

  /**
   * Creates the agent's side of the algorithm, on data from {@link #prepare}. The caller closes it.
   */
  ClientWork client(TrainingPlan run, String agentId, AgentData data, Device device);

  /**
   * Creates the server's side of the algorithm, which every reader of the log uses to apply the
   * aggregates.
   */
  ServerStep server(TrainingPlan run);

  /**
   * Whether {@code run} gathers the statistics that define the preprocessing of a training run.
   *
   * @param training the id of the training run
   */
  default boolean precedes(TrainingPlan run, String training) {
    return false;
  }

  /** Warnings for the users of a trained model, such as classes that it never predicts. */
  default List<Diagnostic> remarks(TrainingPlan run, TrainedModel model) {
    return List.of();
  }

  /**
   * Builds the detector with which a model predicts "unknown" for unfamiliar inputs. Its threshold
   * is not set yet. Empty if the algorithm offers no detector.
   *
   * @param sum the aggregate of the model's round
   */
  default Optional<NoveltyDetector> noveltyDetector(
      TrainingPlan run, TrainedModel model, long[] sum) {
    return Optional.empty();
  }

  /**
   * The run's result as text for the user; empty if the result is a network, which is exported
   * instead.
   */
  default Optional<String> outcome(TrainingPlan run, RunModel last) {
    return Optional.empty();
  }

  /**
   * The algorithm of a definition.
   *
   * @throws IllegalArgumentException if this program does not have it
   */
  static Algorithm of(TrainingRun run) {
    String name = run.getAlgorithm();
    return name == null
        ? byDefault(RunDefinition.hasDifferentialPrivacy(run))
        : find(name).orElseThrow(() -> illegal("This version has no algorithm '%s'.", name));
  }

  /** The algorithm of a definition that names none. */
  static Algorithm byDefault(boolean hasDifferentialPrivacy) {
    return find(hasDifferentialPrivacy ? "dpsgd" : "fedavg").orElseThrow();
  }

  static Optional<Algorithm> find(String name) {
    return Optional.ofNullable(Registered.BY_NAME.get(name));
  }

  /** All registered algorithms, sorted by name. */
  static List<Algorithm> all() {
    return Registered.ALL;
  }

  /** The registered algorithms, loaded once. */
  final class Registered {
    private static final List<Algorithm> ALL =
        ServiceLoader.load(Algorithm.class, Algorithm.class.getClassLoader()).stream()
            .map(ServiceLoader.Provider::get)
            .sorted(Comparator.comparing(Algorithm::name))
            .toList();
    private static final Map<String, Algorithm> BY_NAME =
        ALL.stream()
            .collect(
                Collectors.toMap(Algorithm::name, algorithm -> algorithm, (first, _) -> first));

    private Registered() {}
  }
}
