package io.coppice.consent;

import io.coppice.data.DataKind;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.engine.nn.Architecture;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * Finds settings that open a timing side channel, which differential privacy does not cover. A run
 * could turn one person's values into subnormal floats, which are slow, and a large network
 * multiplies the delay. The checks ignore the data, because the operator sees who objects.
 */
final class TimingRisks {

  private static final Set<String> NETWORKS_FOR_ROWS = Set.of("logistic", "shallow", "tabular");
  private static final Set<String> OTHER_NETWORKS = Set.of("mlp", "lenet5", "tiny");

  /**
   * The smallest usual non-zero input: far above the subnormal floats, but below the rounding error
   * of a centred column's mean.
   */
  private static final double MIN_INPUT = 1e-22;

  /**
   * The largest usual standardised input. Beyond it, float32 cannot resolve one standard deviation.
   */
  private static final double MAX_INPUT = 1e7;

  private static final double MAX_FACTOR = 1e15;

  /**
   * A lower server learning rate risks subnormal values, because privacy noise keeps weights at
   * about the size of one step. That holds with or without weight decay, since biases start at
   * zero.
   */
  private static final double MIN_SERVER_RATE = 1e-7;

  private TimingRisks() {}

  /**
   * The keys of a run's unusual settings; none for statistics.
   *
   * @param continuesAgreed whether it provably has the network and scaling of an agreed run
   */
  static List<String> settings(TrainingPlan run, boolean continuesAgreed) {
    List<String> keys = new ArrayList<>();
    if (!run.hasLayers()) {
      return keys;
    }
    DataSpec spec = run.dataSpec();
    if (!spec.shares().stream().allMatch(share -> share * MAX_FACTOR >= 1)) {
      keys.add("data.shares");
    }
    if (run.definition().getTraining().getServerLearningRate() < MIN_SERVER_RATE) {
      keys.add("training.server-learning-rate");
    }
    if (continuesAgreed) {
      return keys;
    }
    if (ImportedNetwork.isBuiltIn(run.definition()) && !hasUsualNetwork(run)) {
      keys.add("model.network");
    }
    Integer width = run.definition().getArchitecture().getWidth();
    if (width != null && width > Architecture.TABULAR_WIDTH) {
      keys.add("model.width");
    }
    if (!spec.columns().stream().allMatch(TimingRisks::isUsual)) {
      keys.add("data.columns");
    }
    if (!IntStream.range(0, spec.means().size())
        .allMatch(c -> isUsual(spec.means().get(c), Math.abs(spec.deviations().get(c))))) {
      keys.add("data.deviations");
    }
    if (!spec.target().stream().allMatch(target -> isUsual(target.mean(), target.deviation()))) {
      keys.add("data.target");
    }
    return keys;
  }

  private static boolean hasUsualNetwork(TrainingPlan run) {
    String network = run.definition().getArchitecture().getNetwork();
    return NETWORKS_FOR_ROWS.contains(network)
        || (run.dataKind() != DataKind.TABLE && OTHER_NETWORKS.contains(network));
  }

  private static boolean isUsual(Feature column) {
    return !(column instanceof Feature.Number number)
        || ((number.ramps().filter(ramps -> !ramps.linear()).isPresent()
                || isUsual(number.mean(), number.deviation()))
            && number.encoding().stream().allMatch(TimingRisks::isUsual));
  }

  private static boolean isUsual(Feature.Input input) {
    return input.divisor() <= MAX_FACTOR
        && DoubleStream.of(input.of(0), input.offset(), input.missing())
            .allMatch(TimingRisks::isUsualInput);
  }

  private static boolean isUsual(double mean, double deviation) {
    return Math.max(deviation, 1 / deviation) <= MAX_FACTOR && isUsualInput(mean / deviation);
  }

  private static boolean isUsualInput(double value) {
    return value == 0 || (Math.abs(value) >= MIN_INPUT && Math.abs(value) <= MAX_INPUT);
  }
}
