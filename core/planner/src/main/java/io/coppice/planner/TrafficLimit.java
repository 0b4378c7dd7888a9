package io.coppice.planner;

import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.MAX_TRAFFIC;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.START_DENSITY;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.Numbers;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.user.UserError;
import io.coppice.protocol.Role;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.RoundTraffic;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.Probing;
import io.coppice.run.view.RunCosts;
import io.coppice.run.view.RunCosts.Traffic;
import io.coppice.schemas.TrainingRun;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.DoubleConsumer;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;

/** Plans a private run so that the forecast of each partner's traffic fits {@code max-traffic}. */
final class TrafficLimit {

  /** The limit is at least this multiple of the forecast, whose overheads are estimates. */
  private static final double MARGIN = 1.1;

  /** With fewer weights per layer on average, hardly any path leads through the network. */
  private static final double MIN_WEIGHTS_PER_LAYER = 200;

  private TrafficLimit() {}

  /**
   * Turns pruning off if the run fits without it. Otherwise it chooses the largest density that
   * fits. If nothing does, it leaves the cheapest run for {@link #check} to refuse.
   *
   * @param chooseDensity writes a density, and what depends on it, into the draft
   */
  static void fit(RunDraft draft, TrainingRun partial, DoubleConsumer chooseDensity) {
    if (draft.given().has(START_DENSITY)) {
      throw UserError.badInput(
          "A traffic limit chooses the densities; leave %s out, or give --density, too.",
          START_DENSITY);
    }
    long limit = draft.get(MAX_TRAFFIC).orElseThrow();
    String policy = draft.get(POLICY).orElseThrow();
    leaveUnpruned(draft);
    TrainingRun unpruned = new DefinitionBuilder(draft).build();
    double whole = need(draft, unpruned);
    double[] densities =
        densities(TrainingPlan.of(unpruned, 0).layout(), DensityDefaults.present(draft, partial));
    if (whole <= limit
        || densities.length == 0
        || unpruned.getRounds() < MaskPolicy.named(policy).minRounds()) {
      return;
    }
    draft.choose(POLICY, policy, "the unpruned run exceeds the traffic limit");
    int low =
        Numbers.largest(
            0,
            densities.length - 1,
            middle -> {
              chooseDensity.accept(densities[middle]);
              return need(draft, new DefinitionBuilder(draft).build()) <= limit;
            });
    chooseDensity.accept(densities[low]);
    if (need(draft, new DefinitionBuilder(draft).build()) > whole) {
      leaveUnpruned(draft); // the masks of a tiny network cost more than they save
    }
  }

  private static void leaveUnpruned(RunDraft draft) {
    draft.derive(POLICY, RunDefinition.NO_PRUNING, "the unpruned run fits the traffic limit");
    draft.forget(DENSITY);
    draft.forget(START_DENSITY);
  }

  /** The densities with two significant digits from 0.001 on, in ascending order. */
  private static double[] densities(ParameterLayout layout, double below) {
    double least = MIN_WEIGHTS_PER_LAYER * layout.prunable().size() / layout.prunableSize();
    return DoubleStream.of(10_000, 1000, 100)
        .flatMap(scale -> IntStream.range(10, 100).mapToDouble(digits -> digits / scale))
        .filter(density -> density >= least && density < below)
        .toArray();
  }

  /**
   * Tells the forecast of a run that has a limit.
   *
   * @throws UserError if it does not fit, with the smallest limit that would
   */
  static void check(RunDraft draft, TrainingRun run) {
    if (run.getMaxTraffic() == null) {
      return;
    }
    String name = draft.given().name(MAX_TRAFFIC);
    if (!draft.isPrivate()) {
      throw UserError.badInput("%s needs a private run; add --privacy, or use --density.", name);
    }
    String limit = MAX_TRAFFIC.text(run).orElseThrow();
    double need = need(draft, run);
    if (need > run.getMaxTraffic()) {
      long smallest = new BigDecimal(need, new MathContext(2, RoundingMode.UP)).longValue();
      throw UserError.badInput(
          "%s is %s; the smallest limit that this run can meet is %s. %s",
          name, limit, MAX_TRAFFIC.type().writer().apply(smallest), remedy(draft, run));
    }
    List<String> keepers = TrainingPlan.of(run, 0).keepers();
    draft.tell(
        Diagnostic.info(
            "%s will send and receive about %s, within the limit of %s. Outages and restarts add to that.",
            keepers.stream().anyMatch(Role.PARTNER::includes)
                ? "A partner with a keeper"
                : "Each partner",
            Figures.bytes(need / MARGIN),
            limit));
    if (!keepers.stream().allMatch(Role.PARTNER::includes)) {
      draft.tell(
          Diagnostic.info(
              "The limit does not apply to keepers without data. Each will send and receive up to %s.",
              Figures.bytes(forecast(draft, run, (costs, _) -> costs.keeper()))));
    }
  }

  private static String remedy(RunDraft draft, TrainingRun run) {
    if (draft.solves() || SizeLimit.of(run).isSet()) {
      return "A smaller --max-size may need less.";
    }
    if (draft.given().has(POLICY, DENSITY)) {
      return "Leave out --pruning and --density, so that the limit chooses them.";
    }
    int fewest = new Probing().minRounds();
    if (run.getRounds() < fewest) {
      return "From %d --rounds on, the network can be pruned.".formatted(fewest);
    }
    return MaskPolicy.of(run).needsDensity()
            && !draft.continues()
            && run.getPruning().getStartDensity() == null
        ? "The run starts with all weights. If they are untrained, --pruning probe needs less."
        : "A smaller network would need less, and so would fewer --rounds than %d%s."
            .formatted(
                run.getRounds(), draft.hasDifferentialPrivacy() ? "" : " with more --local-steps");
  }

  /** The smallest limit for a run, in bytes. */
  private static double need(RunDraft draft, TrainingRun run) {
    return MARGIN * forecast(draft, run, RunCosts::partner);
  }

  /** The bytes that one member transfers in a run and its statistics. */
  private static double forecast(
      RunDraft draft, TrainingRun run, BiFunction<RunCosts, TrainingPlan, Traffic> member) {
    TrainingPlan training = DensityDefaults.withPresentMask(draft, run);
    double bytes = member.apply(RunCosts.most(training), training).total();
    for (RunDraft first : draft.statistics().stream().toList()) {
      TrainingPlan statistics = TrainingPlan.of(new DefinitionBuilder(first).build(), 0);
      bytes += member.apply(RunCosts.most(statistics), statistics).total();
    }
    // The forecast assumes a sparse checkpoint of the earlier run, but prunefl leaves a dense one.
    bytes +=
        draft
            .facts()
            .previous()
            .map(Facts.Previous::source)
            .filter(TrainingPlan::keepsPrunedValues)
            .map(earlier -> RoundTraffic.modelBytes(earlier, 1))
            .orElse(0.0);
    return bytes;
  }
}
