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
 * What a run computes: agents send vectors, the log adds them, and every reader applies the sum to
 * a flat state. docs/algorithms.md shows how to write one.
 *
 * <p>Implementations are registered for {@link ServiceLoader}. All runs and threads share one
 * instance. The audit repeats {@link #layout}, {@link #check}, {@link #lastLengths}, {@link
 * #limits} and {@link #server}, so their results must never change.
 */
public interface Algorithm {

  /** Its name in a definition. */
  String name();

  /** What its sums show. There is no default, so that no algorithm misses a protection. */
  Disclosure disclosure();

  /** Defaults that replace the usual ones. */
  default List<Choice<?>> defaults() {
    return List.of();
  }

  /**
   * Defaults that depend on earlier settings, each as {@code SETTING.otherwise(run -> ...)}. The
   * run is complete only up to that setting.
   */
  default List<Setting<?>> dependentDefaults() {
    return List.of();
  }

  /** The number of rounds, if the algorithm decides it. Only data and policy are defined yet. */
  default OptionalInt rounds(TrainingRun run) {
    return OptionalInt.empty();
  }

  /** Whether the state is a network, which can be pruned, evaluated and exported. */
  boolean trainsNetwork();

  /** Whether it computes only the head of a pretrained network, without gradient steps. */
  default boolean solvesHead() {
    return false;
  }

  /** The mu squared of the training that a run with noise prepares; 0 if it prepares none. */
  default double muSquaredOfTraining(TrainingPlan run) {
    return 0;
  }

  /** Whether class weights shift the logits as theory says, so that offsets can undo them. */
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

  /** Finds what makes a definition invalid. All readers ignore such a run. */
  default void check(TrainingPlan run, Problems problems) {}

  /**
   * Finds what could show single people in a private run without differential privacy. Partners
   * refuse such a run. The audit does not, so these rules may become stricter.
   */
  default void refuse(TrainingRun run, Problems problems) {}

  /**
   * The length of the delta in each of the last rounds. Before them, it has the active parameters.
   */
  default List<Integer> lastLengths(TrainingPlan run) {
    return List.of();
  }

  /** How many validation sums end the upload of each round. */
  default int validationValues() {
    return 0;
  }

  /** Whether the state after a round is worth an evaluation; -1 stands for the initial one. */
  default boolean predictsAfter(TrainingPlan run, int round) {
    return trainsNetwork();
  }

  /** How large the updates may be. */
  UpdateLimits limits(TrainingPlan run);

  /**
   * An agent's data as {@link #client} may see them.
   *
   * @param checkPeople gets their number, in a private run without differential privacy
   * @throws DataFormatException if they do not fit the run
   * @throws RefusedException if sums could show them
   */
  default AgentData prepare(TrainingPlan run, AgentData data, IntConsumer checkPeople) {
    return data.preprocess(run, checkPeople);
  }

  /** Starts what an agent computes from its prepared data. The caller closes it. */
  ClientWork client(TrainingPlan run, String agentId, AgentData data, Device device);

  /** Starts what a reader does with the aggregates. */
  ServerStep server(TrainingPlan run);

  /** Whether a run finds the preprocessing for the training run with an id. */
  default boolean precedes(TrainingPlan run, String training) {
    return false;
  }

  /** What a user of a model must know about it, in sentences. */
  default List<Diagnostic> remarks(TrainingPlan run, TrainedModel model) {
    return List.of();
  }

  /**
   * What lets a model answer "unknown", still without a limit; empty if it cannot.
   *
   * @param sum the aggregate of the model's round
   */
  default Optional<NoveltyDetector> noveltyDetector(
      TrainingPlan run, TrainedModel model, long[] sum) {
    return Optional.empty();
  }

  /** The result for people; empty if it is a network, which is exported instead. */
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

  /** The algorithm with a name. */
  static Optional<Algorithm> find(String name) {
    return Optional.ofNullable(Registered.BY_NAME.get(name));
  }

  /** All algorithms, by name. */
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
