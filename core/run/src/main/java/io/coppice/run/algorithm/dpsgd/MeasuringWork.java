package io.coppice.run.algorithm.dpsgd;

import io.coppice.data.Dataset;
import io.coppice.data.Target;
import io.coppice.learning.training.CappedError;
import io.coppice.learning.training.Scores;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.AgentData;
import io.coppice.run.ClientUpdate;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.Values;
import io.coppice.run.algorithm.dpsgd.Measurement.Sum;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * An agent's part of a {@link Measurement}. A held-out record adds its error, and a training record
 * adds its residual. Either vector has a norm of at most 1, like a clipped gradient, so the round
 * costs the same privacy budget as a training round.
 */
final class MeasuringWork {

  /**
   * A record's two errors, of the model and of the guessing baseline, are divided by this before
   * they are clipped to norm 1.
   */
  private static final double ERROR_LENGTH = 2;

  private static final double MAX_GUESSING_ERROR = 1.5;
  private static final double MAX_GAIN = 4;

  /** The largest {@link #errorUnit}. At this value, the score is about five times less precise. */
  private static final double MAX_ERROR_UNIT = 16;

  /**
   * If a target's mean is within this many standard deviations of 0, it is taken for a centred
   * quantity, not an amount such as a cost.
   */
  private static final double MIN_MEAN_OF_AMOUNTS = 0.05;

  /** The largest error, which a NaN prediction also gets. */
  private static final double ERROR_CAP = 1e6;

  /**
   * The fixed-point value of 1. Sums are integers, because in a sum of floats one record could
   * change how the others are rounded.
   */
  private static final double ONE = 0x1p30;

  private final TrainingPlan run;
  private final RunModel model;
  private final Map<Sum, Long> sums = new EnumMap<>(Sum.class);

  private MeasuringWork(TrainingPlan run, RunModel model) {
    this.run = run;
    this.model = model;
  }

  static ClientUpdate measure(TrainingPlan run, RunModel model, AgentData data) {
    long start = System.nanoTime();
    MeasuringWork work = new MeasuringWork(run, model);
    if (TableDpSgd.validatesIn(run, model.nextRound())) {
      data.holdOut().ifPresent(work::addErrors);
    }
    if (TableDpSgd.calibratesIn(run, model.nextRound())) {
      work.addResiduals(data.train());
    }
    return ClientUpdate.of(model, new Values.Mean(work.copies()), ClientUpdate.secondsSince(start));
  }

  private void addErrors(Dataset heldOut) {
    CappedError capped = new CappedError(run.architecture(), run.loss(), ERROR_CAP);
    double[] errors = capped.of(model.weights(), heldOut);
    double[] guessing = capped.ofGuessing(run.dataSpec().shares(), run.classWeights(), heldOut);
    double unit = run.dataSpec().target().map(MeasuringWork::errorUnit).orElse(1.0);
    for (int i = 0; i < errors.length; i++) {
      errors[i] /= unit;
      guessing[i] /= unit;
      // Capping both errors separately would hide what the model gains on rare, large targets. So
      // their difference is scaled down instead, with a wider limit.
      double baseline = Math.min(guessing[i], MAX_GUESSING_ERROR);
      double gain = (guessing[i] - errors[i]) * Math.min(1, MAX_GAIN / guessing[i]);
      add(
          Map.of(
              Sum.ERROR,
              Math.max(0, baseline - gain) / ERROR_LENGTH,
              Sum.GUESSING_ERROR,
              baseline / ERROR_LENGTH));
    }
  }

  /**
   * The divisor of all errors, which widens the caps for targets whose standard deviation exceeds
   * their mean, such as costs. A few people account for most of such a total, so narrow caps would
   * favour a model that predicts far too little.
   */
  private static double errorUnit(Target target) {
    double mean = Math.abs(target.mean()) / target.deviation();
    return mean < MIN_MEAN_OF_AMOUNTS ? 1 : Math.clamp(1 / (mean * mean), 1, MAX_ERROR_UNIT);
  }

  private void addResiduals(Dataset data) {
    float[] outputs =
        new Scores(data, run.architecture(), run.loss(), List.of()).outputs(model.weights());
    BiasCorrection correction = new BiasCorrection(run);
    for (int[] samples : data.records()) {
      int[] known = IntStream.of(samples).filter(data::isKnown).toArray();
      add(correction.ofRecord(mean(known, i -> outputs[i]), mean(known, data::targetValue)));
    }
  }

  private static double mean(int[] samples, IntToDoubleFunction value) {
    return IntStream.of(samples).mapToDouble(value).average().orElse(Double.NaN);
  }

  /**
   * Clips a record's vector to norm 1, and adds it to the sums. A vector that is not finite, as for
   * a record without a label, adds nothing.
   */
  private void add(Map<Sum, Double> record) {
    double length = length(record.values());
    if (Double.isFinite(length)) {
      record.forEach(
          (sum, value) -> sums.merge(sum, (long) (ONE * value / Math.max(1, length)), Long::sum));
    }
  }

  private static double length(Collection<? extends Number> vector) {
    return Math.sqrt(vector.stream().mapToDouble(value -> Math.pow(value.doubleValue(), 2)).sum());
  }

  /**
   * Spreads each sum over its copies, and scales them to the round's sensitivity. If they would
   * exceed {@code privacy.range}, all shrink by one factor, which keeps their ratios. That
   * projection onto a ball cannot raise the sensitivity. Rounding can, by one unit per value, so
   * the scale leaves room for it.
   */
  private float[] copies() {
    double ofRecord =
        Math.max(
            0,
            GaussianAccountant.sensitivity(run, model.nextRound())
                - Math.ceil(Math.sqrt(Measurement.VALUES)));
    double range = run.definition().getPrivacy().getRange() / FixedPoint.deltaUnit(run);
    double scale =
        Math.min(ofRecord / ONE / Math.sqrt(Measurement.COPIES), range / length(sums.values()));
    long[] numbers =
        Stream.of(Sum.values())
            .flatMap(
                sum -> Collections.nCopies(Measurement.COPIES, sums.getOrDefault(sum, 0L)).stream())
            .mapToLong(sum -> Math.round(scale * sum))
            .toArray();
    return FixedPoint.withinRange(run, numbers, _ -> {});
  }
}
