package io.coppice.run.algorithm;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.model.ParameterLayout;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.protocol.RefusedException;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.run.AgentData;
import io.coppice.run.Algorithm;
import io.coppice.run.Choice;
import io.coppice.run.ClientUpdate;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.Problems;
import io.coppice.run.RunModel;
import io.coppice.run.ServerStep;
import io.coppice.run.TrainingPlan;
import io.coppice.run.UpdateLimits;
import io.coppice.run.Values;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * The base of algorithms that add integer vectors exactly over all agents, such as counts. The
 * state keeps the total of each round, and later rounds may depend on earlier totals.
 */
public abstract class SumAlgorithm implements Algorithm {

  /**
   * The largest absolute value that an agent may send. The sum of 4,096 agents then fits into 62
   * bits.
   */
  public static final long LARGEST_VALUE = 1L << 50;

  /**
   * The state is an array of floats, so each 64-bit total is split into three parts of 22 bits. A
   * float holds such a part exactly.
   */
  private static final int PART_BITS = 22;

  private static final int PARTS = 3;

  /**
   * A larger sensitivity would need noise that is drawn too coarsely to hide the lowest bits of a
   * sum.
   */
  private static final double LARGEST_SENSITIVITY = 0x1p24;

  /** Clips slightly below the limit, so that rounding cannot exceed it. */
  private static final double MARGIN = 1 - 1e-6;

  /**
   * The number of values in an update, for each round; each is at least 1. The result for a
   * definition must never change, or old logs would no longer verify.
   */
  public abstract List<Integer> lengths(TrainingRun run);

  /**
   * Computes what some samples add to a round's total. No absolute value may exceed {@link
   * #LARGEST_VALUE}.
   *
   * @param data all samples of an agent; with differential privacy, those of one privacy unit, such
   *     as a person
   * @param earlier the totals of all earlier rounds
   */
  public abstract long[] sum(TrainingPlan run, Dataset data, List<long[]> earlier);

  /**
   * Returns the function that computes the {@link #sum} of one privacy unit. Override it to do
   * setup once per round, instead of once per unit.
   */
  protected Function<Dataset, long[]> sumOfUnit(TrainingPlan run, List<long[]> earlier) {
    return unit -> sum(run, unit, earlier);
  }

  /** The indexes of the samples of each privacy unit. */
  protected int[][] units(TrainingPlan run, Dataset data) {
    return data.records();
  }

  /** Describes the result for the user, from the totals of all rounds. */
  public abstract String describe(TrainingPlan run, List<long[]> totals);

  /**
   * The norm to which each privacy unit's {@link #sum} is clipped under differential privacy, at
   * most 2^24. The default is infinite, so that runs with {@code privacy.epsilon} are refused.
   */
  protected double sensitivity(TrainingRun run) {
    return Double.POSITIVE_INFINITY;
  }

  @Override
  public List<Choice<?>> defaults() {
    return List.of(
        new Choice<>(Settings.NETWORK, "none", "nothing is trained"),
        new Choice<>(Settings.EVALUATION_MODE, EvaluationMode.CENTRAL, "agents evaluate nothing"),
        new Choice<>(Settings.DELTA_ENCODING, TensorEncoding.INT64, "sums are exact"),
        new Choice<>(Settings.AGGREGATE_ENCODING, TensorEncoding.INT64, "sums are exact"));
  }

  @Override
  public final OptionalInt rounds(TrainingRun run) {
    return OptionalInt.of(lengths(run).size());
  }

  @Override
  public final boolean trainsNetwork() {
    return false;
  }

  @Override
  public final ParameterLayout layout(TrainingRun run) {
    ParameterLayout.Builder layout = ParameterLayout.builder();
    List<Integer> lengths = lengths(run);
    long all = lengths.stream().mapToLong(length -> length).sum();
    checkArgument(
        Collections.min(lengths) >= 1 && all <= Integer.MAX_VALUE / PARTS,
        "Algorithm %s cannot add %s values; check data.columns.",
        name(),
        lengths);
    for (int round = 0; round < lengths.size(); round++) {
      layout.bias("total" + round, PARTS * lengths.get(round));
    }
    return layout.build();
  }

  @Override
  public final float[] initialState(TrainingPlan run) {
    return new float[run.layout().size()];
  }

  @Override
  public void check(TrainingPlan run, Problems problems) {
    TrainingRun definition = run.definition();
    int rounds = lengths(definition).size();
    problems.expect(
        definition.getRounds() == rounds,
        Settings.ROUNDS,
        "rounds is %d; with algorithm %s it must be %d.",
        definition.getRounds(),
        name(),
        rounds);
    problems.expect(
        run.hasExactSums(),
        Settings.AGGREGATE_ENCODING,
        "Algorithm %s needs int64; leave the encodings out.",
        name());
    boolean prunes =
        IntStream.range(0, rounds).anyMatch(run::newMaskAfter)
            || !run.prunesNothing()
            || run.fleetQuantile().isPresent();
    boolean trains =
        definition.getModel() != null
            || run.momentsPerParameter() > 0
            || definition.getEvaluation().getMode() != EvaluationMode.CENTRAL;
    problems.expect(
        !prunes && !trains,
        Settings.ALGORITHM,
        "Algorithm %s has no network; leave out model, training, evaluation, pruning and cost.",
        name());
  }

  @Override
  public final List<Integer> lastLengths(TrainingPlan run) {
    return lengths(run.definition());
  }

  private static int length(TrainingPlan run, int round) {
    return run.layout().tensors().get(round).size() / PARTS;
  }

  /** No update is rejected as an outlier, because a partner with many samples has large sums. */
  @Override
  public final UpdateLimits limits(TrainingPlan run) {
    double sensitivity = sensitivity(run.definition());
    return new UpdateLimits(
        1,
        Double.POSITIVE_INFINITY,
        sensitivity <= LARGEST_SENSITIVITY ? sensitivity : Double.POSITIVE_INFINITY,
        false);
  }

  @Override
  public final ClientWork client(TrainingPlan run, String agentId, AgentData data, Device device) {
    return (model, _) -> Optional.of(device.compute(() -> update(run, data.train(), model)));
  }

  private ClientUpdate update(TrainingPlan run, Dataset data, RunModel model) {
    long start = System.nanoTime();
    List<long[]> earlier = totals(run, model);
    long[] sum =
        run.hasDifferentialPrivacy() ? clippedSum(run, data, earlier) : sum(run, data, earlier);
    int length = length(run, model.nextRound());
    checkArgument(
        sum.length == length && isWithin(sum, LARGEST_VALUE),
        "Algorithm %s must give %d values of at most 2^50.",
        name(),
        length);
    return ClientUpdate.of(model, new Values.Sum(sum), ClientUpdate.secondsSince(start));
  }

  private long[] clippedSum(TrainingPlan run, Dataset data, List<long[]> earlier) {
    double most = MARGIN * sensitivity(run.definition());
    long[] sum = new long[length(run, earlier.size())];
    Function<Dataset, long[]> ofUnit = sumOfUnit(run, earlier);
    for (int[] samples : units(run, data)) {
      long[] own = ofUnit.apply(data.subset(samples));
      double norm = norm(own);
      double scale = data.isWithheld(samples[0]) ? 0 : norm > most ? most / norm : 1;
      for (int i = 0; i < sum.length; i++) {
        sum[i] += (long) (own[i] * scale); // truncates towards 0, so the norm never grows
      }
    }
    return sum;
  }

  private static double norm(long[] values) {
    double squares = 0;
    for (double value : values) {
      squares += value * value;
    }
    return Math.sqrt(squares);
  }

  private static boolean isWithin(long[] values, long size) {
    return Arrays.stream(values).allMatch(value -> value >= -size && value <= size);
  }

  @Override
  public final ServerStep server(TrainingPlan run) {
    return (round, total, before) -> {
      float[] after = before.values().clone();
      int next = run.layout().tensors().get(round).offset();
      for (long value : total.longs()) {
        for (int part = 0; part < PARTS; part++) {
          after[next++] = (float) ((value >>> (part * PART_BITS)) & ((1 << PART_BITS) - 1));
        }
      }
      return before.with(after);
    };
  }

  /**
   * Decodes the totals of all finished rounds from a state.
   *
   * @throws RefusedException if a total is out of range, because somebody has sent garbage
   */
  public static List<long[]> totals(TrainingPlan run, RunModel state) {
    List<long[]> totals = new ArrayList<>();
    int next = 0;
    for (int round = 0; round < state.nextRound(); round++) {
      long[] total = new long[length(run, round)];
      for (int i = 0; i < total.length; i++) {
        for (int part = 0; part < PARTS; part++) {
          total[i] |= (long) state.weights().values()[next++] << (part * PART_BITS);
        }
      }
      if (!isWithin(total, FixedPoint.EXACT.limit())) {
        throw new RefusedException(
            AbsenceReason.LOG,
            "The sum of round %d of run %s is out of range: an agent or a keeper has sent wrong numbers.",
            round,
            run.id());
      }
      totals.add(total);
    }
    return totals;
  }

  @Override
  public final Optional<String> outcome(TrainingPlan run, RunModel last) {
    if (last.round() < run.lastRound()) {
      throw UserError.failed(
          "Run %s has no result: it ended after %d of %d rounds.",
          run.id(), last.nextRound(), run.lastRound() + 1);
    }
    try {
      return Optional.of(describe(run, totals(run, last)));
    } catch (RefusedException e) {
      throw UserError.failed(e.getMessage());
    }
  }
}
