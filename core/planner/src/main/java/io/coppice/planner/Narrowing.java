package io.coppice.planner;

import static io.coppice.run.settings.Settings.GIVEN_WIDTHS;
import static io.coppice.run.settings.Settings.NORMALISED;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.WIDTH;
import static io.coppice.run.settings.Settings.WIDTHS;

import io.coppice.common.Numbers;
import io.coppice.common.model.Weights;
import io.coppice.engine.nn.AddedNormalisation;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.InitialParameters;
import io.coppice.engine.nn.KaimingUniform;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.learning.onnx.NormalisedGraph;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.pruning.Growth;
import io.coppice.pruning.Widths;
import io.coppice.run.Footprint;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.NetworkShape;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Narrows an untrained network before round 0, until it fits the size limit. No round then pays for
 * the large network. Without noise, a network for images also gets an {@link AddedNormalisation}.
 */
final class Narrowing {

  private static final String WIDEST = "no wider network fits the size limit";

  /** A network that uses this share of a limit gains little from the rest. */
  private static final double NEARLY_ALL = 0.9;

  private static final int MIN_NEURONS = 8;

  private Narrowing() {}

  static void choose(RunDraft draft) {
    if (draft.continues() || draft.solves() || !draft.given().trainsNetwork()) {
      return;
    }
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);
    if (Settings.isSlim(run) && !draft.hasDifferentialPrivacy()) {
      draft.choose(NORMALISED, true, "narrow layers learn better with it");
    }
    if (!SizeLimit.of(run).isSet() || draft.cutsUnits() || !ImportedNetwork.hasLayers(run)) {
      return;
    }
    try {
      Architecture given = TrainingPlan.architecture(run);
      if (fits(run, given.stack(), () -> given)) {
        return;
      } else if (fitsByWidth(draft, run)) {
        draft.choose(WIDTH, width(draft, run, given), WIDEST);
      } else if (isUntrained(draft, run)) {
        narrow(draft, run, given);
      }
    } catch (IllegalArgumentException _) {
      // The network does not fit its data, or its graph cannot be resized. Later steps report that.
    }
  }

  /** Whether this step has chosen the widths of all layers. No cut would leave less of them. */
  static boolean isIn(RunDraft draft) {
    return draft.isDecided(WIDTHS) || draft.isDecided(GIVEN_WIDTHS);
  }

  /** Whether the run has a new network whose one width follows the size limit. */
  static boolean fitsByWidth(RunDraft draft, TrainingRun run) {
    return run.getModel() == null && Settings.hasWidth(run) && !draft.cutsUnits();
  }

  private static int width(RunDraft draft, TrainingRun run, Architecture given) {
    int usual =
        draft
            .chosen(WIDTH)
            .or(() -> Optional.ofNullable(Defaults.of(WIDTH, run)))
            .orElse(Architecture.SHALLOW_WIDTH);
    int least =
        Settings.isSlim(run)
            ? Settings.MIN_WIDTH
            : Math.max(Settings.MIN_WIDTH, UnitPruning.minFeatures(given.classes()));
    return Numbers.largest(
        Math.min(least, usual),
        usual,
        width -> {
          Architecture network = given.withHiddenWidth(width);
          return fits(run, network.stack(), () -> network);
        });
  }

  /** Whether the initial weights hold nothing that narrowing would throw away. */
  static boolean isUntrained(RunDraft draft, TrainingRun run) {
    return run.getModel() == null
        || (InitialWeights.of(draft, run) != InitialWeights.TRAINED
            && !NetworkFile.isWarmStart(draft.given())
            && InitialWeights.areFresh(draft.weights().orElseThrow()));
  }

  private static void narrow(RunDraft draft, TrainingRun run, Architecture given) {
    boolean normalises = !draft.hasDifferentialPrivacy();
    LayerStack narrow = widest(run, given, normalises);
    if (Widths.of(narrow).equals(Widths.of(given.stack()))) {
      return;
    }
    if (given.onnx() == null) {
      draft.choose(WIDTHS, Widths.of(narrow), WIDEST);
      draft.choose(
          NORMALISED,
          normalises && !AddedNormalisation.lacking(narrow).isEmpty(),
          "narrow layers learn better with it");
    } else {
      Architecture network = resized(given, narrow, normalises);
      draft.replaceNetwork(OnnxNetwork.of(network.onnx()), drawn(network, run.getSeed()));
      draft.choose(GIVEN_WIDTHS, Widths.of(given.stack()), "those of the file");
    }
  }

  /** The widest layers that fit the run's size limit; if none do, the narrowest. */
  static LayerStack widest(TrainingRun run, Architecture given, boolean normalises) {
    Widths widths =
        new Widths(given.stack(), Math.max(MIN_NEURONS, UnitPruning.minFeatures(given.classes())));
    SizeLimit limit = SizeLimit.of(run);
    NetworkSize most =
        new NetworkSize(
            (long) (NEARLY_ALL * limit.maxBytes()), (long) (NEARLY_ALL * limit.maxMacs()));
    return widths.widest(
        layers -> fits(run, layers, () -> resized(given, layers, normalises)), most::holds);
  }

  private static Architecture resized(Architecture given, LayerStack layers, boolean normalises) {
    if (given.onnx() == null) {
      return new Architecture(
          given.network(), normalises ? AddedNormalisation.add(layers) : layers, null);
    }
    Architecture narrow = OnnxNetwork.of(given.onnx()).resized(layers.layout());
    return normalises ? NormalisedGraph.add(narrow) : narrow;
  }

  /**
   * @param network builds the whole network, which only a file near the limit needs
   */
  private static boolean fits(TrainingRun run, LayerStack layers, Supplier<Architecture> network) {
    SizeLimit limit = SizeLimit.of(run);
    return new NetworkSize(limit.maxBytes(), limit.maxMacs()).holds(layers)
        && (limit.maxBytes() == SizeLimit.UNLIMITED
            || limit.holds(Footprint.of(run, network.get())));
  }

  /** The file's own weights would be too small for layers with fewer inputs. */
  private static Weights drawn(Architecture network, long seed) {
    LayerStack layers =
        network
            .stack()
            .replaced(
                spec ->
                    List.of(
                        spec instanceof LayerSpec.Weighted own
                            ? own.with(own.bias(), KaimingUniform.LECUN)
                            : spec));
    float[] values = InitialParameters.of(new Architecture(network.network(), layers, null), seed);
    return Growth.marked(Weights.full(network.layout(), values));
  }

  /** What a new network has lost, and how it is pruned further. */
  static Optional<String> describe(RunDraft draft, TrainingRun run) {
    return NetworkShape.narrowing(run)
        .filter(_ -> !draft.continues())
        .map(
            text -> {
              TrainingPlan plan = TrainingPlan.of(run, 0);
              return plan.prunesNothing()
                  ? text
                  : text + System.lineSeparator() + MaskPolicy.of(run).describe(plan);
            });
  }
}
