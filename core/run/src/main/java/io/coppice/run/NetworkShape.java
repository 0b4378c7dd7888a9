package io.coppice.run;

import static io.coppice.common.Preconditions.checkArgument;
import static java.util.stream.Collectors.joining;

import io.coppice.common.Figures;
import io.coppice.engine.nn.AddedNormalisation;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.pruning.Widths;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** Reads the shape of a network from a definition, and what it has lost before round 0. */
public final class NetworkShape {

  private NetworkShape() {}

  /** A built-in network, with the widths and the normalisation that a definition states. */
  static Architecture builtIn(TrainingRun run) {
    Architecture named = named(run);
    LayerStack stack = named.stack();
    List<Integer> widths = run.getArchitecture().getWidths();
    if (widths != null) {
      List<Integer> given = Widths.of(stack);
      // Owners agree to a network by its name, so a definition must not widen it.
      checkArgument(
          widths.size() == given.size()
              && IntStream.range(0, given.size()).allMatch(i -> widths.get(i) <= given.get(i)),
          "The widths of network %s are at most %s, not %s.",
          named.network(),
          given,
          widths);
      stack = Widths.with(stack, widths);
    }
    return new Architecture(
        named.network(),
        run.getArchitecture().getNormalised() ? AddedNormalisation.add(stack) : stack,
        null);
  }

  private static Architecture named(TrainingRun run) {
    var own = run.getArchitecture();
    List<Integer> input = own.getInputShape();
    Architecture network =
        new Architecture(
            own.getNetwork(), input.get(0), input.get(1), input.get(2), own.getClasses());
    return own.getWidth() == null ? network : network.withHiddenWidth(own.getWidth());
  }

  /**
   * The layers that the user gave; empty unless they were narrowed.
   *
   * @throws IllegalArgumentException if the definition's given widths do not fit its graph
   */
  public static Optional<LayerStack> given(TrainingRun run) {
    if (run.getArchitecture().getWidths() != null) {
      return Optional.of(named(run).stack());
    }
    return Optional.ofNullable(run.getArchitecture().getGivenWidths())
        .map(widths -> Widths.with(TrainingPlan.architecture(run).stack(), widths));
  }

  /** Says what a network has lost before round 0; empty if it was not narrowed. */
  public static Optional<String> narrowing(TrainingRun run) {
    return given(run).map(given -> narrowing(given, TrainingPlan.architecture(run).stack()));
  }

  private static String narrowing(LayerStack given, LayerStack narrow) {
    NetworkSize before = NetworkSize.of(given);
    NetworkSize after = NetworkSize.of(narrow);
    return "To fit the size limit, the untrained network was narrowed from the widths %s to %s. It needs %s multiplications instead of %s, and %s of weights instead of %s.%s"
        .formatted(
            text(given),
            text(narrow),
            Figures.count(after.multiplications()),
            Figures.count(before.multiplications()),
            Figures.bytes(after.bytes()),
            Figures.bytes(before.bytes()),
            AddedNormalisation.having(narrow).isEmpty()
                ? ""
                : " It trains with added batch normalisation, which the export folds away.");
  }

  private static String text(LayerStack network) {
    return Widths.of(network).stream().map(String::valueOf).collect(joining(", ", "[", "]"));
  }
}
