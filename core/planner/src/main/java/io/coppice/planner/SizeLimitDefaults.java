package io.coppice.planner;

import static io.coppice.run.settings.Settings.MAX_PARAMETER_BYTES;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.SHARE;
import static io.coppice.run.settings.Settings.WIDTH;

import io.coppice.common.user.UserError;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.protocol.RunDefinition;
import io.coppice.pruning.Obstacle;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import io.coppice.pruning.Widths;
import io.coppice.run.Footprint;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.MaskPolicy.Smallest;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Loss;
import io.coppice.schemas.TrainingRun;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Makes the model fit a {@link SizeLimit}, the limits on its file size and multiplications. A
 * network that is still too large after the {@link Narrowing} must lose whole neurons or channels
 * while it trains.
 */
final class SizeLimitDefaults {

  private SizeLimitDefaults() {}

  static void choose(RunDraft draft) {
    if (!SizeLimit.of(new DefinitionBuilder(draft).before(Settings.FILE)).isSet()) {
      return;
    }
    draft.forget(SHARE);
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);
    try {
      Architecture network = TrainingPlan.architecture(run);
      if (run.getMaxSize() != null && !Narrowing.fitsByWidth(draft, run)) {
        long room = Math.max(0, run.getMaxSize() - overhead(run, network));
        run.getPruning().setMaxParameterBytes(room);
        draft.choose(MAX_PARAMETER_BYTES, room, "the rest of the file is not weights");
      }
    } catch (IllegalArgumentException _) {
      // The network's layers are unknown, or do not fit the data. Validation reports that later.
    }
  }

  /**
   * Whether the network exceeds a size limit, and pruning whole neurons or channels is the remedy.
   *
   * @param run a definition that is filled in up to the policy
   */
  static boolean needsCut(RunDraft draft, TrainingRun run) {
    if (!SizeLimit.of(run).isSet() || Narrowing.fitsByWidth(draft, run) || Narrowing.isIn(draft)) {
      return false;
    }
    Architecture network = TrainingPlan.graph(run);
    return !SizeLimit.ofNetwork(run).holds(start(draft, network))
        && !(draft.solves()
            && new CuttableChannels(network.stack(), Scope.ALL).readers().isEmpty());
  }

  /** Whether a network with a solved head fits the user's limit, before the draft has its model. */
  static boolean holdsSolved(RunDraft draft, Architecture network) {
    SizeLimit limit = draft.given().sizeLimit();
    if (limit.maxBytes() == SizeLimit.UNLIMITED) {
      return network.stack().multiplications() <= limit.maxMacs();
    }
    TrainingRun run = new DefinitionBuilder(draft).before(Settings.FILE);
    run.setLoss(Loss.SOFTMAX_CROSS_ENTROPY);
    run.getArchitecture().setClasses(network.classes());
    run.getArchitecture()
        .setInputShape(List.of(network.channels(), network.height(), network.width()));
    DataSettings.completeScaling(run);
    return limit.holds(Footprint.of(run, network));
  }

  /** The bytes of a model's file that are not weights, so that pruning cannot save them. */
  private static long overhead(TrainingRun run, Architecture network) {
    return Footprint.of(run, network).bytes() - NetworkSize.of(network.stack()).bytes();
  }

  /**
   * The layers that the run starts with: a whole new network, or what earlier runs have left
   * unpruned.
   */
  private static LayerStack start(RunDraft draft, Architecture network) {
    if (!draft.continues()) {
      return network.stack();
    }
    Facts.Previous previous = draft.facts().previous().orElseThrow();
    LayerStack earlier = previous.source().graph().stack();
    BitSet active =
        new UnitMasks(Units.of(earlier), previous.source().layout()).active(previous.mask());
    Units units = Units.of(network.stack());
    active.set(Units.of(earlier).count(), units.count()); // keep the outputs of new classes
    return units.compact(active, network.stack());
  }

  /**
   * Refuses a run whose model cannot meet the device's limits, even with the most pruning.
   *
   * @param run a definition that has passed the general validation
   */
  static void check(RunDraft draft, TrainingRun run) {
    SizeLimit sizeLimit = SizeLimit.of(run);

    // A demo is planned again after it has collected histograms, which can change the model's size.
    // The check can wait until then, unless the histograms cost privacy budget.
    boolean isEarly =
        awaitsStatistics(draft)
            && draft.facts().simulation().isPresent()
            && !draft.hasDifferentialPrivacy();
    if (!sizeLimit.isSet() || isEarly) {
      return;
    }
    boolean hasLayers = ImportedNetwork.hasLayers(run);
    if (!hasLayers && run.getMaxSize() != null) {
      throw UserError.badInput(
          "--max-size needs a network that Coppice computes: a built-in one, or an ONNX file. For a script's network, give --max-macs.");
    }
    if (!ImportedNetwork.hasGraph(run)) {
      throw UserError.badInput(
          "%s needs a network whose layers Coppice knows: a built-in one, an ONNX file, or a file of coppice.save with an example=.",
          sizeLimit.options());
    }
    Architecture network = TrainingPlan.graph(run);
    MaskPolicy policy = MaskPolicy.of(run);
    Optional<Smallest> smallest = policy.smallest(network);
    LayerStack least =
        smallest
            .map(Smallest::network)
            .orElseGet(
                () ->
                    POLICY.is(run, RunDefinition.NO_PRUNING)
                        ? start(draft, network)
                        : network.stack());
    long bytes = (hasLayers ? overhead(run, network) : 0) + NetworkSize.of(least).bytes();
    Footprint needed = new Footprint(bytes, least.multiplications());
    if (!sizeLimit.holds(needed)) {
      throw UserError.badInput(
          "The model cannot fit %s; the smallest size limit that it can meet is %s.%s%s",
          sizeLimit.options(),
          sizeLimit.raisedTo(needed).options(),
          uncuttable(
              Narrowing.isIn(draft)
                  ? new Widths(least, 1).obstacles()
                  : smallest.map(Smallest::obstacles).orElse(Map.of())),
          remedy(draft, run, policy.name(), smallest.isPresent() || Narrowing.isIn(draft)));
    }
  }

  private static String uncuttable(Map<String, Obstacle> obstacles) {
    return Obstacle.explain(obstacles).stream().map(" "::concat).collect(Collectors.joining());
  }

  private static String remedy(
      RunDraft draft, TrainingRun run, String policy, boolean promisesSize) {
    if (!promisesSize && !Narrowing.fitsByWidth(draft, run) && draft.given().has(POLICY)) {
      return " Policy %s cannot promise a size, so leave --pruning out.".formatted(policy);
    }
    if (draft.solves() && draft.given().has(POLICY) && !MaskPolicy.cutsAllChannels(policy)) {
      return " Without --pruning, it can be smaller.";
    }
    if (Narrowing.fitsByWidth(draft, run) && draft.given().has(WIDTH)) {
      return " A narrower network may fit, so leave model.width out.";
    }
    if (draft.continues()) {
      return " A smaller one needs a fresh start, without --from.";
    }
    return awaitsStatistics(draft) ? " The partners' statistics may still change that." : "";
  }

  private static boolean awaitsStatistics(RunDraft draft) {
    return draft.statistics().isPresent() && draft.facts().histograms().isEmpty();
  }
}
