package io.coppice.planner;

import static io.coppice.run.settings.Settings.MAX_PARAMETERS;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.SHARE;
import static io.coppice.run.settings.Settings.WIDEST;
import static io.coppice.run.settings.Settings.WIDTH;

import io.coppice.common.user.UserError;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.pruning.CompactStack;
import io.coppice.pruning.UnitMasks;
import io.coppice.pruning.Units;
import io.coppice.run.DeviceBudget;
import io.coppice.run.Footprint;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.run.policy.Surgeon;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.Settings;
import io.coppice.run.validation.RoundControl;
import io.coppice.schemas.TrainingRun;
import java.util.BitSet;

/**
 * Makes a run fit a {@link DeviceBudget}. A table gets the widths that fit. Any other network stays
 * dense if it fits, and otherwise loses whole units.
 */
final class BudgetDefaults {

  private BudgetDefaults() {}

  static void choose(RunDraft draft) {
    if (!DeviceBudget.of(new DefinitionBuilder(draft).before(Settings.FILE)).isSet()) {
      return;
    }
    draft.forget(SHARE);
    TrainingRun run = new DefinitionBuilder(draft).before(POLICY);
    try {
      Architecture network = RunDefinition.architecture(run);
      if (run.getMaxSize() != null) {
        long room = Math.max(0, run.getMaxSize() - overhead(run, network));
        run.getPruning().setMaxParameters(room / Float.BYTES);
        draft.choose(MAX_PARAMETERS, room / Float.BYTES, "the rest of the file is not weights");
      }
      if (draft.usesValidation()) {
        chooseWidths(draft, DeviceBudget.ofNetwork(run), network.stack());
      } else if (draft.solves()) {
        boolean fits = DeviceBudget.ofNetwork(run).holds(start(draft, network));
        boolean cuts = !fits && !new CuttableChannels(network.stack()).readers().isEmpty();
        draft.choose(
            POLICY,
            cuts ? Surgeon.NAME : RunDefinition.NO_PRUNING,
            fits ? "the network fits the budget" : "the network exceeds the budget");
      } else {
        PruningDefaults.take(draft, PruningDefaults.withinBudget(run, start(draft, network)));
      }
    } catch (IllegalArgumentException _) {
      // The network has no layers, or does not fit its data. A check will say so.
    }
  }

  /** The bytes of a file that no cut saves. */
  private static long overhead(TrainingRun run, Architecture network) {
    return Footprint.of(run, network).bytes() - (long) Float.BYTES * network.layout().size();
  }

  private static void chooseWidths(RunDraft draft, NetworkSize limits, LayerStack full) {
    int widest = RoundControl.MAX_WIDTH;
    while (widest > RoundControl.MIN_WIDTH && !limits.holds(ofWidth(full, widest))) {
      widest--;
    }
    String why = "no wider network fits the budget";
    draft.choose(WIDEST, widest, why);
    if (draft.chosen(WIDTH).orElse(0) > widest) {
      draft.choose(WIDTH, widest, why);
    }
  }

  private static LayerStack ofWidth(LayerStack full, int width) {
    return CompactStack.of(full, UnitMasks.ofWidth(full, width)).stack();
  }

  /** All of a new network, or the units that a series has left. */
  private static LayerStack start(RunDraft draft, Architecture network) {
    if (!draft.continues()) {
      return network.stack();
    }
    Facts.Previous previous = draft.facts().previous().orElseThrow();
    LayerStack earlier = previous.source().architecture().stack();
    BitSet active = new UnitMasks(Units.of(earlier), earlier.layout()).active(previous.mask());
    Units units = Units.of(network.stack());
    active.set(Units.of(earlier).count(), units.count()); // the outputs for new classes
    return units.compact(active, network.stack());
  }

  /**
   * Refuses a run whose result might not fit.
   *
   * @param run valid otherwise
   */
  static void check(RunDraft draft, TrainingRun run) {
    DeviceBudget budget = DeviceBudget.of(run);
    String policy = run.getPruning().getPolicy();
    // A demo plans again as soon as it has computed the statistics, which costs it nothing.
    boolean isEarly =
        awaitsStatistics(draft)
            && draft.facts().simulation().isPresent()
            && !draft.hasDifferentialPrivacy();
    if (!budget.isSet() || isEarly) {
      return;
    }
    if (!ImportedNetwork.hasLayers(run)) {
      throw UserError.badInput(
          "%s needs a network whose layers Coppice knows: a built-in one, or an ONNX file.",
          budget.options());
    }
    Architecture network = RunDefinition.architecture(run);
    boolean shrinks = draft.usesValidation() || policy.equals(UnitPruning.NAME);
    LayerStack least;
    if (draft.usesValidation()) {
      least = ofWidth(network.stack(), run.getPruning().getMaxWidth());
    } else if (policy.equals(Surgeon.NAME)) {
      least = new CuttableChannels(network.stack()).smallest();
    } else if (policy.equals(RunDefinition.NO_PRUNING)) {
      least = start(draft, network);
    } else {
      least = shrinks ? UnitPruning.least(network) : network.stack();
    }
    long bytes = overhead(run, network) + (long) Float.BYTES * least.layout().size();
    Footprint needed = new Footprint(bytes, least.multiplications());
    if (!budget.holds(needed)) {
      throw UserError.badInput(
          "The model cannot fit %s; the smallest budget that it can meet is %s.%s",
          budget.options(), budget.raisedTo(needed).options(), remedy(draft, policy, shrinks));
    }
  }

  private static String remedy(RunDraft draft, String policy, boolean shrinks) {
    if (!shrinks && !policy.equals(Surgeon.NAME) && draft.given().has(POLICY)) {
      return " Policy %s does not shrink a file, so leave --pruning out.".formatted(policy);
    }
    if (draft.continues()) {
      return " A smaller one needs a fresh start, without --from.";
    }
    return awaitsStatistics(draft) ? " The partners' statistics may still change that." : "";
  }

  private static boolean awaitsStatistics(RunDraft draft) {
    return draft.statistics().isPresent() && draft.facts().sums().isEmpty();
  }
}
