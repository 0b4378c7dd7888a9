package io.coppice.planner;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.planner.PruningDefaults.COST;
import static io.coppice.planner.PruningDefaults.POLICY;

import io.coppice.common.Diagnostic;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.model.Mask;
import io.coppice.learning.nn.Architecture;
import io.coppice.run.Algorithm;
import io.coppice.run.RunDefinition;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.PruneFl;
import io.coppice.run.policy.Surgeon;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.Setting;
import io.coppice.run.settings.Settings;
import io.coppice.run.user.UserError;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.RunView;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.Collections;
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
 * Finds the run to continue from, and takes over its settings. The <em>series</em> of a run is that
 * run and all that continue from it, directly or not. Lists of runs have the oldest first.
 */
public final class Continuation {

  private static final String LAST = "last";
  private static final String PRIVACY = "privacy";
  private static final String MEMBERS =
      "agents\\.(expected|quorum|trusted-keys)|privacy\\.(partners|keepers|quorum)";

  /** Settings that are not taken over if the user changes another one. */
  private static final Map<String, String> DEPENDS =
      Map.of(
          "encoding\\..*|evaluation.mode|agents.participants|training.(weights|clip)|cost",
          PRIVACY,
          "agents.quorum|agents.participants",
          "agents.expected",
          "privacy.keepers",
          "privacy.partners",
          "training.server-learning-rate",
          "training.server-optimiser",
          "cost",
          "training.local-steps");

  private Continuation() {}

  /**
   * The runs from which any series would continue, or an unfinished run does. A skipped run begins
   * no series.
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
   * The run that {@code --from} means. The new run takes over its settings.
   *
   * @param name an id, {@code last}, or {@code last:} and an id
   * @param taken what an earlier call of the same command has chosen
   * @throws UserError if there is none, or its series has an unfinished run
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

  /** The run that gives the model: {@code last} skips a run that has only made it worse. */
  public static RunView source(String name, List<RunView> all, RunView found) {
    return withBestModel(found, among(name, all));
  }

  private static RunView withBestModel(RunView view, List<RunView> among) {
    Assessment.Level level = Assessment.of(view).level();
    boolean isInVain =
        level == Assessment.Level.USELESS
            || level == Assessment.Level.DOUBTFUL
            || (level == Assessment.Level.WORSE
                && view.bestRound().filter(best -> best.round() < 0).isPresent());
    Optional<String> before = view.run().continuesFrom().map(EarlierRound::getRun);
    return among.stream()
        .filter(other -> isInVain && before.equals(Optional.of(other.run().id())))
        .filter(other -> !other.isArchived())
        .filter(other -> Assessment.of(other).level() != Assessment.Level.USELESS)
        .findFirst()
        .orElse(view);
  }

  /** Whether {@code --from} leaves the choice of the run to Coppice. */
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
   * A copy of a draft with the settings of an earlier run as defaults.
   *
   * @param inCoalition whether a coalition names the partners of private runs
   * @throws IllegalArgumentException if the draft would ruin the model
   */
  public static RunDraft settings(RunDraft draft, RunDefinition earlier, boolean inCoalition) {
    TrainingRun run = earlier.definition();
    checkArgument(
        !Algorithm.of(run).solvesHead() || draft.algorithm().isEmpty() || draft.solves(),
        "gradient steps would ruin its solved head");
    RunDraft next = draft.orElse(PRIVACY, String.valueOf(earlier.isPrivate()));
    String policy = policy(draft, run);
    List<String> dropped = new ArrayList<>(List.of("model.(file|classes)|pruning.initial.*"));
    dropped.add(Settings.STATISTICS_EPSILON);
    if (inCoalition && next.isPrivate()) {
      dropped.add(MEMBERS);
    }
    if (!policy.equals(run.getPruning().getPolicy()) || hasDensity(draft)) {
      dropped.addAll(MaskPolicy.SPECIAL_SETTINGS);
    }
    if (isCut(run) && !policy.equals(UnitPruning.NAME)) {
      dropped.add(PruningDefaults.EVERY); // it means something else to other policies
    }
    if (draft.text("rounds").or(() -> draft.text("evaluation.mode")).isPresent()) {
      dropped.add(RunDraft.PATIENCE);
    }
    boolean hasDifferentialPrivacy =
        draft.text(Settings.EPSILON).isPresent()
            ? draft.hasDifferentialPrivacy()
            : earlier.hasDifferentialPrivacy() && next.isPrivate();
    if (hasDifferentialPrivacy != earlier.hasDifferentialPrivacy()) {
      dropped.add(
          "training\\.(?!class-weights).*|privacy.(range|epsilon|patience|quorum)|encoding.bits");
      if (NoiseDefaults.areIn(run)) {
        dropped.add(Settings.ALGORITHM);
      }
      dropped.add(RunDraft.PATIENCE);
    }
    if (!isCut(run) && FineTuning.isIn(run)) {
      dropped.addAll(FineTuning.DEFAULTS.keySet());
    }
    DEPENDS.forEach(
        (keys, other) -> {
          String before = Settings.find(other).orElseThrow().text(run).orElse("false");
          if (!draft.text(other).orElse(before).equals(before)) {
            dropped.add(keys);
          }
        });
    for (Setting setting : Settings.ALL) {
      // Defaults are derived again: the decay of 150 rounds does not suit 20.
      String usual = String.valueOf(setting.fallback().apply(run)).replaceFirst("\\.0$", "");
      boolean isChosen =
          setting.key().startsWith("model.") || !setting.text(run).orElse(usual).equals(usual);
      if (isChosen && dropped.stream().noneMatch(setting.key()::matches)) {
        next = next.orValue(setting.key(), setting.value(run).orElseThrow());
      }
    }
    if (hasDifferentialPrivacy) {
      next = NoiseDefaults.continuing(next, earlier);
    }
    // With the same seed, every run would draw the same batches and new units.
    return next.orElse("seed", String.valueOf(run.getSeed() + 1))
        .orElse(POLICY, policy)
        .orElse("pruning.initial", "false");
  }

  /**
   * A draft for the remaining rounds of a run without noise. The learning rate keeps falling, and
   * pruning keeps its target.
   *
   * @param next the first round that the run has not closed
   * @param notes is told if pruning cannot continue
   */
  public static RunDraft rest(RunDefinition run, int next, Consumer<Diagnostic> notes) {
    TrainingRun definition = run.definition();
    int rounds = definition.getRounds() - next;
    RunDraft draft =
        new RunDraft()
            .set(Settings.EPSILON + "=none")
            .set("rounds=" + rounds)
            .set("training.learning-rate=" + run.learningRate(next))
            .set("training.learning-rate-decay=" + definition.getTraining().getLearningRateDecay());
    if (run.decisions().count() == 0 || run.decisions().last() < next) {
      return draft.set(POLICY + "=" + RunDefinition.NO_PRUNING);
    }
    if (rounds < UnitPruning.MIN_ROUNDS) {
      notes.accept(
          Diagnostic.info(
              "The model keeps its present size, because too few rounds are left to prune."));
      return draft.set(POLICY + "=" + RunDefinition.NO_PRUNING);
    }
    draft.set(POLICY + "=" + definition.getPruning().getPolicy());
    return isCut(definition)
        ? draft.set(COST + "=" + definition.getPruning().getTargetCost())
        : draft;
  }

  /**
   * Other policies than units would prune further in every run, so their masks stay fixed. So do
   * those that were cut by default: new units would undo the smaller updates.
   */
  private static String policy(RunDraft draft, TrainingRun earlier) {
    boolean cuts =
        draft.text(COST).isPresent() || (isCut(earlier) && !PruningDefaults.areIn(earlier));
    String usual = cuts ? UnitPruning.NAME : RunDefinition.NO_PRUNING;
    String further = Algorithm.of(earlier).solvesHead() ? Surgeon.NAME : PruneFl.NAME;
    return draft.text(POLICY).orElse(hasDensity(draft) ? further : usual);
  }

  static boolean hasDensity(RunDraft draft) {
    return draft.text("pruning.density").or(() -> draft.text("pruning.max-density")).isPresent();
  }

  /**
   * A copy of a draft with the network of an earlier run. Its weights are still 0.
   *
   * @param found classes in the newest data; unknown ones are added, unless the user names all
   * @throws IllegalArgumentException if the network cannot have these classes
   */
  public static RunDraft network(
      RunDraft draft, RunDefinition earlier, EarlierRound from, Mask mask, List<String> found) {
    DataSpec old = earlier.dataSpec();
    List<String> classes = draft.data("classes").classes();
    if (classes.isEmpty()) {
      classes = Stream.concat(old.classes().stream(), found.stream()).distinct().toList();
    }
    ContinuedModel.checkClasses(earlier, classes);
    List<Double> shares = new ArrayList<>(old.shares());
    while (!shares.isEmpty() && shares.size() < classes.size()) {
      shares.add(Collections.min(shares));
    }
    DataSpec spec = old.with(classes, shares);
    int outputs = spec.outputs();
    RunDraft next =
        draft
            .preparing(
                spec.areNumbered() && !earlier.isComputable() ? spec.with(List.of(), shares) : spec)
            .orValue("model.classes", outputs)
            .orValue(
                "model.file",
                ContinuedModel.toLog(earlier, from, outputs, layout -> new float[layout.size()]));
    if (classes.size() == old.classes().size()) {
      next = next.keepingTask();
    }
    boolean cutsAgain =
        policy(draft, earlier.definition()).equals(UnitPruning.NAME)
            && earlier.isComputable()
            && (isCut(earlier.definition()) || UnitPruning.isCut(earlier.architecture(), mask));
    return cutsAgain ? next.orValue(COST, targetCost(earlier, mask, outputs)) : next;
  }

  private static boolean isCut(TrainingRun run) {
    return run.getPruning().getPolicy().equals(UnitPruning.NAME);
  }

  /**
   * The cost that the first run of a series has reached. Later ones keep their target: each cut
   * ends a little below it, so the model would shrink forever.
   */
  private static double targetCost(RunDefinition earlier, Mask mask, int classes) {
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
