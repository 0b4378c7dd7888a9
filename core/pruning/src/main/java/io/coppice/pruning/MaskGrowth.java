package io.coppice.pruning;

import io.coppice.common.model.ParameterTensor;
import io.coppice.pruning.PruneFlDecision.StopReason;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * The second half of a {@link PruneFlDecision}: adds candidates, the highest importance per second
 * first, as long as the next one is strictly above the ratio of all that is kept.
 */
/*
 * The authors' code sorts all candidates and takes them greedily. That ends at the largest ratio
 * that any set of candidates reaches. Dinkelbach's iteration (On Nonlinear Fractional Programming,
 * 1967) approaches this ratio from below in a few linear passes over fewer and fewer candidates.
 * Candidates clearly below it are dropped. Those clearly above it are taken in any order, if the
 * density limit allows all of them. Only the few in between are sorted and taken greedily.
 */
final class MaskGrowth {

  /**
   * Relative distance from the ratio that is clearly below or above it. A sum of 10^7 doubles is
   * off by at most 10^-9.
   */
  private static final double MARGIN = 1e-8;

  private final List<LayerCandidates> layers = new ArrayList<>();
  private final List<BitSet> keep;
  private double numerator;
  private double denominator;

  /**
   * Finds the candidates that may be taken.
   *
   * @param keep the active weights of every prunable layer; growth sets bits in them
   * @param importance of all parameters, in layout order
   * @param numerator importance of what is kept
   * @param denominator seconds of a round with what is kept
   */
  MaskGrowth(
      List<BitSet> keep,
      List<ParameterTensor> tensors,
      float[] importance,
      CostModel cost,
      double numerator,
      double denominator) {
    this.keep = keep;
    this.numerator = numerator;
    this.denominator = denominator;
    double ratio = ratio() * (1 - MARGIN);

    for (int l = 0; l < keep.size(); l++) {
      layers.add(
          new LayerCandidates(
              keep.get(l), tensors.get(l), importance, cost.secondsPerWeight(l), ratio));
    }
    narrow();
  }

  private void narrow() {
    int before;
    int left = size();
    do {
      before = left;
      double ratio = ratioWithAll() * (1 - MARGIN);
      layers.forEach(layer -> layer.dropUpTo(ratio));
      left = size();
    } while (left < before);
  }

  private int size() {
    return layers.stream().mapToInt(LayerCandidates::size).sum();
  }

  private double ratioWithAll() {
    double importance = numerator;
    double seconds = denominator;
    for (LayerCandidates layer : layers) {
      importance += layer.importance();
      seconds += layer.size() * layer.secondsPerWeight();
    }
    return importance / seconds;
  }

  /**
   * Activates candidates as long as they raise the importance per second.
   *
   * @param limit growth stops once more weights than this are active
   */
  StopReason run(long limit) {
    long active = keep.stream().mapToLong(BitSet::cardinality).sum();
    int open = layers.stream().mapToInt(LayerCandidates::total).sum();
    if (active + size() <= limit) {
      int taken = takeCertain();
      active += taken;
      open -= taken;
    }
    layers.forEach(LayerCandidates::sort);
    double[] rates = layers.stream().mapToDouble(LayerCandidates::nextRate).toArray();
    while (open > 0) {
      int best = 0;
      for (int l = 1; l < rates.length; l++) {
        if (rates[l] > rates[best]) {
          best = l;
        }
      }
      if (!(rates[best] > ratio())) {
        return StopReason.THRESHOLD;
      }
      if (active > limit) {
        return StopReason.MAX_DENSITY;
      }
      LayerCandidates layer = layers.get(best);
      numerator += rates[best] * layer.secondsPerWeight();
      denominator += layer.secondsPerWeight();
      keep.get(best).set(layer.take());
      rates[best] = layer.nextRate();
      active++;
      open--;
    }
    return StopReason.EXHAUSTED;
  }

  /**
   * Takes the candidates that are above the final ratio despite any rounding, and returns their
   * number.
   */
  private int takeCertain() {
    double ratio = ratioWithAll() * (1 + MARGIN);
    int before = size();
    for (int l = 0; l < layers.size(); l++) {
      LayerCandidates layer = layers.get(l);
      int of = layer.size();
      numerator += layer.takeAbove(ratio, keep.get(l));
      denominator += (of - layer.size()) * layer.secondsPerWeight();
    }
    return before - size();
  }

  /** Importance per second of what is kept. */
  double ratio() {
    return numerator / denominator;
  }
}
