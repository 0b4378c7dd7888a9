package io.coppice.run.policy;

import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.model.Mask;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.TrainingRun;
import java.util.Comparator;
import java.util.List;
import java.util.ServiceLoader;

/**
 * Changes the mask during a run (docs/algorithms.md shows how to add a policy). Implementations are
 * registered for {@link ServiceLoader}. All runs and threads share one instance.
 */
public interface MaskPolicy {

  /** The policy's name in a run definition. */
  String name();

  /** What it does, in half a line for 'coppice policies'. */
  String summary();

  /**
   * Prefixes of settings that only some policies use. A run refuses those that its policy does not
   * use.
   */
  List<Setting<?>> SPECIAL_SETTINGS =
      List.of(Settings.DENSITY, Settings.MAX_DENSITY, Settings.INITIAL_PRUNING);

  /** The {@link #SPECIAL_SETTINGS} that the policy uses. */
  default List<Setting<?>> settings() {
    return needsDensity() ? List.of(Settings.DENSITY) : List.of();
  }

  /** Whether a setting is only for other policies. */
  default boolean ignores(Setting<?> setting) {
    return SPECIAL_SETTINGS.stream()
        .anyMatch(special -> setting.isIn(special.key()) && !settings().contains(special));
  }

  /**
   * Whether the policy prunes to {@code pruning.density}. A comparison passes on that of PruneFL.
   */
  default boolean needsDensity() {
    return false;
  }

  /**
   * Checks the settings that the policy uses.
   *
   * @param run the definition without {@link #schedule}; each value by itself has been checked
   * @throws IllegalArgumentException with one sentence: the wrong setting, and what is allowed
   */
  default void check(TrainingRun run) {}

  /**
   * The rounds after which the policy decides, and the uploads that it needs.
   *
   * @param run has passed {@link #check}
   */
  DecisionSchedule schedule(TrainingRun run);

  /**
   * The last round after which the policy works towards the size that the user wants. {@code
   * evaluation.patience} does not end a run before; -1 if it may end at any time.
   *
   * @param run has passed {@link #check}
   */
  default int lastPruning(TrainingRun run) {
    return schedule(run).getLast();
  }

  /**
   * The mask that the run starts from. By default, it has all weights but those that an imported
   * model has lost already.
   *
   * @param parameters the initial model in layout order
   */
  default Mask initialMask(TrainingPlan run, float[] parameters) {
    return ImportedNetwork.mask(run, parameters);
  }

  /** Starts the decisions of a run. */
  Decider begin(TrainingPlan run);

  /** All policies, by name. */
  static List<MaskPolicy> all() {
    return Policies.ALL;
  }

  /**
   * @throws IllegalArgumentException if there is none; the message lists all
   */
  static MaskPolicy named(String name) {
    return all().stream()
        .filter(policy -> policy.name().equals(name))
        .findFirst()
        .orElseThrow(
            () ->
                illegal(
                    "There is no pruning policy '%s'; choose from %s.",
                    name, String.join(", ", all().stream().map(MaskPolicy::name).toList())));
  }

  /** The registered policies, loaded once. */
  final class Policies {
    private static final List<MaskPolicy> ALL =
        ServiceLoader.load(MaskPolicy.class, MaskPolicy.class.getClassLoader()).stream()
            .map(ServiceLoader.Provider::get)
            .sorted(Comparator.comparing(MaskPolicy::name))
            .toList();

    private Policies() {}
  }
}
