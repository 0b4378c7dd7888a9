package io.coppice.run;

import io.coppice.common.encoding.ZeroRuns;
import io.coppice.protocol.LogTensors;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;

/**
 * The bytes of the vectors that travel in one round, or in several rounds together. All estimates
 * of traffic build on this class. It leaves out signatures, the ledger and checkpoints.
 *
 * @param delta the change of the model that one agent sends
 * @param upload the importance and validation sums that one agent sends with its delta
 * @param aggregate the sum of all deltas, which every agent reads
 * @param uploadSum the sum of all uploads
 * @param mask the new mask, if one follows the round
 */
public record RoundTraffic(
    double delta, double upload, double aggregate, double uploadSum, double mask) {

  public static final RoundTraffic NONE = new RoundTraffic(0, 0, 0, 0, 0);

  /** The traffic of a round in which so many parameters are active. */
  public static RoundTraffic of(TrainingPlan run, int round, int activeParameters) {
    return of(
        run,
        run.deltaValues(round, activeParameters),
        run.uploadValues(round),
        run.newMaskAfter(round)
            ? maskBytes(
                run,
                (activeParameters - run.layout().fixedSize())
                    / Math.max(1.0, run.layout().prunableSize()))
            : 0);
  }

  /** The traffic of the same round if nothing were pruned, so without importance and masks. */
  public static RoundTraffic unpruned(TrainingPlan run, int round) {
    return of(
        run,
        run.deltaValues(round, run.layout().size()),
        run.updateRules().getValidationValues(),
        0);
  }

  private static RoundTraffic of(TrainingPlan run, int deltaValues, int uploadValues, double mask) {
    return new RoundTraffic(
        run.deltaBytes(deltaValues),
        uploadValues * bytesPerValue(run.encoding(ShardKind.IMPORTANCE)),
        run.aggregateBytes(deltaValues),
        uploadValues * bytesPerValue(run.aggregateEncoding(ShardKind.IMPORTANCE)),
        mask);
  }

  /** The bytes that one active parameter adds to a round: up in a delta, down in the aggregate. */
  static double bytesPerParameter(TrainingPlan run) {
    return bytesPerValue(run.encoding(ShardKind.DELTA))
        + bytesPerValue(run.aggregateEncoding(ShardKind.DELTA));
  }

  /** The bytes of the importance that one agent uploads for one pruning decision. */
  public static double importanceBytes(TrainingPlan run) {
    return run.importanceValues() * bytesPerValue(run.encoding(ShardKind.IMPORTANCE));
  }

  /** The bytes of a mask of this density: at most one bit per prunable weight. */
  public static double maskBytes(TrainingPlan run, double density) {
    return run.layout().prunableSize() * Math.min(1 / 8.0, density * ZeroRuns.bytesPerRun(density));
  }

  /** The bytes of a model's active parameters in float32, at a density. */
  public static double modelBytes(TrainingPlan run, double density) {
    return Float.BYTES * (density * run.layout().prunableSize() + run.layout().fixedSize());
  }

  /** The bytes of imported initial weights. If they are pruned, they come with their mask. */
  public static double initialBytes(TrainingPlan run, double density) {
    return modelBytes(run, density) + (density < 1 ? maskBytes(run, density) : 0);
  }

  private static double bytesPerValue(TensorEncoding encoding) {
    return LogTensors.encoding(encoding).bytesPerValue();
  }

  /** All that one agent sends. A keeper of a private run sends as much. */
  public double update() {
    return delta + upload;
  }

  /**
   * What a keeper reads to check its share of the sums, on average: the updates except the two that
   * its own partner has sent, as agent and as keeper.
   *
   * @param agents the number of agents that send an update
   */
  public double readByKeeper(TrainingPlan run, double agents) {
    int keepers = run.keepers().size();
    return (agents + keepers - 2) * update() / (run.hasReceipts() ? keepers : 1);
  }

  /** Returns this traffic, plus so many times another. */
  public RoundTraffic plus(double times, RoundTraffic other) {
    return new RoundTraffic(
        delta + times * other.delta,
        upload + times * other.upload,
        aggregate + times * other.aggregate,
        uploadSum + times * other.uploadSum,
        mask + times * other.mask);
  }
}
