package io.coppice.data.partition;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.random.GammaSampler;
import io.coppice.common.random.SplitMix64;
import io.coppice.data.Dataset;
import java.util.Arrays;
import java.util.List;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * Label skew: divides each class in proportions from a symmetric Dirichlet distribution over the
 * agents (Hsu, Qi, Brown: Measuring the Effects of Non-Identical Data Distribution for Federated
 * Visual Classification, 2019, in the class-wise form of Li et al.: Federated Learning on Non-IID
 * Data Silos, 2022). With a small alpha an agent sees few classes, with a large one all agents see
 * about the same. The draw is repeated until every agent has at least {@code least} samples.
 */
record DirichletPartitioner(double alpha, int least) implements Partitioner {

  private static final int ATTEMPTS = 10_000;

  DirichletPartitioner {
    checkArgument(
        alpha > 0 && alpha < Double.POSITIVE_INFINITY,
        "The alpha of a dirichlet partition is %s; it must be above 0.",
        alpha);
  }

  DirichletPartitioner(double alpha) {
    this(alpha, 10);
  }

  @Override
  public Partitioner withAtLeast(int samples) {
    return new DirichletPartitioner(alpha, samples);
  }

  @Override
  public int[][] split(Dataset data, int agents, long seed) {
    Partitioners.checkAgents(data, agents);
    if ((long) least * agents <= data.size()) {
      List<List<int[]>> classes = Partitioners.byClass(data);
      for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
        int[][] shares = draw(classes, agents, new SplitMix64(SplitMix64.seed(seed, attempt)));
        if (Arrays.stream(shares).allMatch(share -> share.length >= least)) {
          return shares;
        }
      }
    }
    throw illegal(
        "dirichlet:%s cannot give each of %d agents at least %d of %d samples: use a larger"
            + " alpha or fewer agents.",
        alpha, agents, least, data.size());
  }

  private int[][] draw(List<List<int[]>> classes, int agents, SplitMix64 random) {
    IntStream.Builder[] shares = new IntStream.Builder[agents];
    Arrays.setAll(shares, a -> IntStream.builder());
    for (List<int[]> groups : classes) {
      int[] order = random.permutation(groups.size());
      double[] proportions = proportions(agents, random);
      double cumulated = 0;
      int from = 0;
      for (int a = 0; a < agents; a++) {
        cumulated += proportions[a];
        int to = (int) ((a == agents - 1 ? 1 : Math.min(1, cumulated)) * order.length);
        Partitioners.samples(groups, order, from, to).forEach(shares[a]);
        from = to;
      }
    }
    return Arrays.stream(shares)
        .map(share -> share.build().sorted().toArray())
        .toArray(int[][]::new);
  }

  /**
   * A draw from the Dirichlet distribution: gamma variates over their sum. Uses logarithms, because
   * the variates underflow for a small alpha.
   */
  private double[] proportions(int agents, SplitMix64 random) {
    double[] logs = DoubleStream.generate(() -> logGamma(random)).limit(agents).toArray();
    double highest = Arrays.stream(logs).max().orElseThrow();
    double[] variates = Arrays.stream(logs).map(log -> StrictMath.exp(log - highest)).toArray();
    double sum = Arrays.stream(variates).reduce(0, Double::sum);
    return Arrays.stream(variates).map(variate -> variate / sum).toArray();
  }

  /**
   * The logarithm of a gamma variate of shape alpha: one of shape alpha + 1, times U^(1 / alpha)
   * (Marsaglia and Tsang, 2000).
   */
  private double logGamma(SplitMix64 random) {
    double gamma = GammaSampler.next(alpha + 1, random);
    double power = StrictMath.log(1 - random.nextDouble()) / alpha;
    return StrictMath.log(gamma) + power;
  }
}
