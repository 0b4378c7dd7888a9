package io.coppice.learning.training;

import static io.coppice.common.Numbers.median;

import io.coppice.learning.aggregation.WeightedSum;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.model.Mask;
import io.coppice.learning.nn.Architecture;
import io.coppice.learning.nn.Loss;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * How much each agent's updates help. The benefit of an update is how much higher the loss on a
 * test set would be without it. It is below 0 if the model would have been better.
 *
 * <p>Leaves one update out of a round's mean at a time. Later rounds stay as they were.
 */
public final class AgentBenefits implements AutoCloseable {

  /**
   * An update.
   *
   * @param delta for the active parameters, in layout order
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Update(float[] delta, long weight) {}

  /**
   * An agent's place in the ranking.
   *
   * @param rounds in which it contributed
   * @param benefit mean over these rounds
   * @param standsOut whether its data probably hurt the model
   */
  public record Place(String agent, int rounds, double benefit, boolean standsOut) {}

  /** Fewer rounds prove nothing. */
  private static final int MIN_ROUNDS = 5;

  /** Standard errors below 0 from which harm is not a matter of luck. */
  private static final double CERTAIN = 3;

  /** Times the usual distance from the median from which an agent differs from all others. */
  private static final double FAR = 4;

  private final Evaluator evaluator;
  private final Dataset test;
  private final Map<String, List<Double>> benefits = new TreeMap<>();

  public AgentBenefits(Architecture architecture, Loss loss, Dataset test) {
    this.evaluator = new Evaluator(architecture, loss, test.size());
    this.test = test;
  }

  /**
   * Adds a round. One of a single update says nothing.
   *
   * @param before all parameters before the round, in layout order
   * @param updates by agent
   */
  public void add(float[] before, Mask mask, Map<String, Update> updates) {
    if (updates.size() < 2) {
      return;
    }
    WeightedSum sum = new WeightedSum(mask.activeParameters());
    updates.values().forEach(update -> sum.add(update.delta, update.weight));
    long total = updates.values().stream().mapToLong(Update::weight).sum();
    double loss = loss(before, mask, sum, total);
    updates.forEach(
        (agent, update) -> {
          sum.add(update.delta, -update.weight);
          double without = loss(before, mask, sum, total - update.weight);
          sum.add(update.delta, update.weight);
          benefits.computeIfAbsent(agent, _ -> new ArrayList<>()).add(without - loss);
        });
  }

  private double loss(float[] before, Mask mask, WeightedSum sum, long weight) {
    float[] after = before.clone();
    mask.scatterAdd(sum.dividedBy(weight), after);
    return evaluator.evaluate(after, mask, test).meanLoss();
  }

  /**
   * All agents, the least helpful first. An agent stands out if it harms in round after round, and
   * lies far from the others. Agents whose data merely differ do not.
   */
  public List<Place> ranking() {
    if (benefits.isEmpty()) {
      return List.of();
    }
    double[] means = benefits.values().stream().mapToDouble(AgentBenefits::mean).toArray();
    double median = median(means);
    double usualDistance =
        median(Arrays.stream(means).map(mean -> Math.abs(mean - median)).toArray());
    return benefits.entrySet().stream()
        .map(
            agent -> {
              List<Double> ofRounds = agent.getValue();
              double mean = mean(ofRounds);
              boolean standsOut =
                  ofRounds.size() >= MIN_ROUNDS
                      && mean < -CERTAIN * standardError(ofRounds)
                      && median - mean > FAR * usualDistance;
              return new Place(agent.getKey(), ofRounds.size(), mean, standsOut);
            })
        .sorted(Comparator.comparingDouble(Place::benefit))
        .toList();
  }

  private static double mean(List<Double> values) {
    return values.stream().mapToDouble(Double::doubleValue).average().orElseThrow();
  }

  private static double standardError(List<Double> values) {
    double mean = mean(values);
    double squares = values.stream().mapToDouble(value -> (value - mean) * (value - mean)).sum();
    return Math.sqrt(squares / (values.size() - 1) / values.size());
  }

  @Override
  public void close() {
    evaluator.close();
  }
}
