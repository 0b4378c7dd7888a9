package io.coppice.consent;

import io.coppice.data.DataKind;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/**
 * Finds settings that open a timing side channel, which differential privacy does not cover. A
 * malicious run could scale one person's values to subnormal floats, which are slow to compute
 * with. The agent's response time would then reveal that person, especially with a large network.
 *
 * <p>The checks look only at settings, because a refusal that depended on the data would itself
 * leak information.
 */
final class TimingRisks {

  private static final Set<String> NETWORKS_FOR_ROWS = Set.of("logistic", "shallow", "tabular");
  private static final Set<String> OTHER_NETWORKS =
      Set.of("conv1d", "lenet5", "medium", "mlp", "slim", "tiny");

  /**
   * The smallest non-zero input magnitude that is accepted. It is far above the subnormal range,
   * yet admits a centred column whose mean is non-zero only through rounding.
   */
  private static final double MIN_INPUT = 1e-22;

  /**
   * The largest usual standardised input. Beyond it, float32 cannot resolve one standard deviation.
   */
  private static final double MAX_INPUT = 1e7;

  private static final double MAX_FACTOR = 1e15;

  /**
   * The smallest accepted server learning rate. Privacy noise keeps weights at about the size of
   * one step or above, so only tiny steps risk subnormal values. The limit also applies without
   * weight decay, because biases start at zero.
   */
  private static final double MIN_SERVER_RATE = 1e-7;

  private TimingRisks() {}

  /**
   * Returns the keys of the settings that pose a timing risk; empty if the run has no known layers,
   * as when it only collects statistics.
   *
   * @param continuesAgreed whether the run verifiably inherits its network and scaling from a run
   *     that the data owner consented to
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
    if (width != null && width > RecipeLimits.WIDTH) {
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
