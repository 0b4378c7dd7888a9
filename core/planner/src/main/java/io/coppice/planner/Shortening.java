package io.coppice.planner;

import io.coppice.common.Figures;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.NetworkSize;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.onnx.Backbone;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.run.SizeLimit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Brings a pretrained network near a size limit before round 0, by dropping its last blocks and by
 * lowering its resolution. A cut of channels does the rest. docs/results.md has the measurements
 * behind this rule; the definition holds only the resulting graph, so the rule may change.
 */
final class Shortening {

  /** Below this side in pixels, a lower resolution loses more accuracy than a deeper cut. */
  private static final int SMALL_SIDE = 64;

  /**
   * From this side on, the late blocks have maps that are large enough to help. Down to it, a lower
   * resolution is as accurate as a cut, and costs partners far less.
   */
  private static final int LARGE_SIDE = 96;

  private static final int SMALLEST_SIDE = 32;
  private static final int SIDE_STEP = 8;

  /** The share of the multiplications that the kept blocks hold, for small and for large sides. */
  private static final double SHALLOW = 0.6;

  private static final double DEEP = 0.85;

  /**
   * Between those sides, the resolution falls until the cut can keep this share of the
   * multiplications.
   */
  private static final double MILD_CUT = 0.5;

  /** Blocks go, and small sides shrink further, until the cut can keep this share. */
  private static final double HARD_CUT = 0.25;

  /** Upper estimates of the bytes in a model's file that are not weights. */
  private static final int OTHER_BYTES = 4000;

  private static final int OTHER_BYTES_PER_TENSOR = 400;

  /**
   * A network to start from.
   *
   * @param blocks how many it keeps
   * @param layers those of the network with its new head
   */
  record Start(Backbone network, int blocks, LayerStack layers) {}

  private final int classes;
  private final SizeLimit limit;
  private final boolean mayCut;
  private final Start whole;

  /** The network up to each block's end, at the file's resolution. */
  private final List<Start> ends = new ArrayList<>();

  /**
   * @param mayCut false if the network must fit as it starts
   */
  Shortening(Backbone file, int classes, SizeLimit limit, boolean mayCut) {
    this.classes = classes;
    this.limit = limit;
    this.mayCut = mayCut;
    file.shortened().forEach(network -> ends.add(start(network, ends.size() + 1)));
    this.whole = start(file, ends.size());
  }

  private Start start(Backbone network, int blocks) {
    return new Start(network, blocks, network.withHead(classes).architecture().stack());
  }

  /**
   * Returns the best start, or else the smallest. It is empty if the network has no blocks.
   *
   * @param mayResize whether the images can have another size than the file states
   */
  Optional<Start> choose(boolean mayResize) {
    if (ends.isEmpty()) {
      return Optional.empty();
    }
    Start last = whole;
    for (Start start : (Iterable<Start>) candidates(mayResize)::iterator) {
      if (suits(start, mayResize)) {
        return Optional.of(start);
      }
      last = start;
    }
    return Optional.of(last);
  }

  /** First the resolution falls. At the lowest one, further blocks go. */
  private Stream<Start> candidates(boolean mayResize) {
    int own = whole.network.side();
    IntStream lower =
        IntStream.iterate(
            (own - 1) / SIDE_STEP * SIDE_STEP,
            side -> mayResize && side >= SMALLEST_SIDE,
            side -> side - SIDE_STEP);
    List<Start> starts =
        IntStream.concat(IntStream.of(own), lower)
            .boxed()
            .flatMap(side -> at(side, depth(side)).stream())
            .toList();
    Start lowest = starts.getLast();
    return Stream.concat(
        starts.stream(),
        IntStream.iterate(lowest.blocks - 1, blocks -> blocks > 0, blocks -> blocks - 1)
            .boxed()
            .flatMap(blocks -> at(lowest.network.side(), blocks).stream()));
  }

  private Optional<Start> at(int side, int blocks) {
    return ends.get(blocks - 1).network.withSide(side).map(network -> start(network, blocks));
  }

  /**
   * The blocks to keep at a resolution. They are fewer if even a hard cut would leave too many
   * bytes, or if the head would be too wide: one with more inputs than can be cut would multiply
   * the traffic.
   */
  private int depth(int side) {
    double rise = Math.clamp((side - SMALL_SIDE) / (double) (LARGE_SIDE - SMALL_SIDE), 0, 1);
    double wanted = (SHALLOW + rise * (DEEP - SHALLOW)) * ends.getLast().layers.multiplications();
    int blocks = 1;
    while (ends.get(blocks - 1).layers.multiplications() < wanted) {
      blocks++;
    }
    while (blocks > 1 && isTooLarge(ends.get(blocks - 1).layers)) {
      blocks--;
    }
    return blocks;
  }

  private boolean isTooLarge(LayerStack layers) {
    return layers.parameterised().getLast().input().size() > CuttableChannels.WIDEST
        || !fits(layers, mayCut ? HARD_CUT : 1, 0)
        || !fits(smallest(layers), 1, 0);
  }

  private boolean suits(Start start, boolean mayResize) {
    int side = mayResize ? start.network.side() : 0;
    // A gate makes channels hard to estimate from each other, so a cut costs more accuracy there.
    boolean avoidsCut = side > (hasGate(start.layers.layers()) ? SMALL_SIDE : LARGE_SIDE);
    double share = !mayCut || avoidsCut ? 1 : side > SMALL_SIDE ? MILD_CUT : HARD_CUT;
    return fits(start.layers, 0, share) && fits(smallest(start.layers), 1, 1);
  }

  private static boolean hasGate(List<LayerSpec> layers) {
    return layers.stream()
        .anyMatch(
            layer ->
                layer instanceof LayerSpec.Gated
                    || (layer instanceof LayerSpec.Branching block
                        && block.branches().stream().anyMatch(Shortening::hasGate)));
  }

  private LayerStack smallest(LayerStack layers) {
    return mayCut ? new CuttableChannels(layers, Scope.ALL).smallest() : layers;
  }

  /** Whether these shares of a network's bytes and multiplications are within the limit. */
  private boolean fits(LayerStack layers, double bytes, double multiplications) {
    NetworkSize size = NetworkSize.of(layers);
    long other = OTHER_BYTES + (long) OTHER_BYTES_PER_TENSOR * layers.layout().tensors().size();
    return (bytes == 0 || bytes * size.bytes() + other <= limit.maxBytes())
        && multiplications * size.multiplications() <= limit.maxMacs();
  }

  /** Tells the user what a start has lost. */
  String describe(Start start) {
    Shape before = whole.layers.input();
    Shape after = start.layers.input();
    int all = whole.layers.layout().prunable().size() - 1;
    int dropped = all + 1 - start.layers.layout().prunable().size();
    return "To fit %s, the network %s%s. That leaves %s of its %s multiplications, and %s of its %s parameters."
        .formatted(
            limit.options(),
            dropped > 0
                ? "drops its last %d of %d layers, which never travel".formatted(dropped, all)
                : "keeps all its layers",
            after.equals(before)
                ? ""
                : ", and takes images of %d x %d pixels instead of %d x %d"
                    .formatted(after.width(), after.height(), before.width(), before.height()),
            Figures.count(start.layers.multiplications()),
            Figures.count(whole.layers.multiplications()),
            Figures.count(start.layers.layout().size()),
            Figures.count(whole.layers.layout().size()));
  }
}
