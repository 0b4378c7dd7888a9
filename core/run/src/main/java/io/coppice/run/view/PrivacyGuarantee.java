package io.coppice.run.view;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * What differential privacy promises about a run and its model, in plain words. A model keeps what
 * it learnt in the earlier runs that it continues, so their privacy costs count, too.
 *
 * @param muSquared the privacy cost of all those runs, as mu squared of Gaussian differential
 *     privacy; 0 if the run has no differential privacy
 * @param limits sentences on what the promise covers
 */
public record PrivacyGuarantee(double muSquared, List<String> limits) {

  /**
   * The most characters for a list of run ids, because a model's file reserves limited room for
   * these sentences.
   */
  private static final int NAMED = 200;

  /** What a reader must know about a run that has only secure aggregation. */
  public static String withoutNoise(TrainingPlan run) {
    return "Secure aggregation hides each partner's update, but this run has no differential privacy:"
        + " readers of the log may rebuild %s from the sums.".formatted(exposed(run.definition()));
  }

  /** What readers may rebuild, as a plural noun. A run does not know what a script's data are. */
  public static String exposed(TrainingRun run) {
    return run.getModel() == null || ImportedNetwork.hasLayers(run)
        ? TrainingPlan.dataKind(run).exposed()
        : "samples";
  }

  /**
   * Sums the privacy costs of a run and of the runs that it continues.
   *
   * @param all the runs of the log; called only for a run with differential privacy that continues
   *     another one
   */
  public static PrivacyGuarantee of(TrainingPlan run, Supplier<List<TrainingPlan>> all) {
    if (!run.hasDifferentialPrivacy()) {
      return new PrivacyGuarantee(0, List.of());
    }
    Map<String, TrainingPlan> others = new HashMap<>();
    run.continuesFrom().ifPresent(_ -> all.get().forEach(plan -> others.put(plan.id(), plan)));
    List<String> limits = new ArrayList<>();
    List<String> counted = new ArrayList<>();
    List<String> bare = new ArrayList<>();
    double muSquared = 0;
    boolean hasHistograms = false;
    for (TrainingPlan one = run; one != null; ) {
      (one.hasDifferentialPrivacy() ? counted : bare).addFirst(one.id());
      muSquared +=
          one.hasDifferentialPrivacy() ? GaussianAccountant.muSquared(one.definition()) : 0;
      hasHistograms |=
          one.isPrivate() && one.definition().getPrivacy().getStatisticsEpsilon() != null;
      var from = one.continuesFrom();
      if (from.isEmpty() && one.definition().getModel() != null) {
        limits.add("Records that the first weights were trained on are not protected.");
      } else if (from.isPresent() && !others.containsKey(from.get().getRun())) {
        limits.add(
            "The earlier run %s is not counted, because it is not in this log."
                .formatted(from.get().getRun()));
      }
      one = from.map(earlier -> others.remove(earlier.getRun())).orElse(null);
    }
    if (hasHistograms) {
      limits.addFirst("This includes the statistics before training.");
    }
    if (counted.size() > 1) {
      limits.addFirst("This holds for these runs together: " + Figures.brief(counted, NAMED) + ".");
    }
    if (!bare.isEmpty()) {
      limits.addFirst("Records of " + Figures.brief(bare, NAMED) + " are not protected.");
    }
    limits.add(
        "Not covered: other runs on the same records, test data, and "
            + (hasHistograms || run.countsRawValues()
                ? "any real rows that supplied the categories and value ranges."
                : "the means, categories and class shares in the definition."));
    return new PrivacyGuarantee(muSquared, limits);
  }

  /** Warns that the bundle of a run without differential privacy can reveal training data. */
  public static Optional<Diagnostic> bundleWarning(TrainingPlan run, Path bundle) {
    return run.hasDifferentialPrivacy()
        ? Optional.empty()
        : Optional.of(
            Diagnostic.warning(
                "bundle-reveals-data",
                "%s can reveal %s of the training data, because the run has no differential privacy. Guard it like the data themselves.",
                bundle,
                exposed(run.definition())));
  }

  /** The guarantee as sentences about the run; empty without differential privacy. */
  public List<String> promise() {
    return lines("Single records are protected (epsilon %s, delta 1e-5).");
  }

  /** The guarantee as sentences about the trained model; empty without differential privacy. */
  public List<String> ofModel() {
    return lines(
        "Trained with differential privacy for single records: epsilon %s, delta 1e-5, provided that"
            + " one keeper was honest.");
  }

  private List<String> lines(String start) {
    String first =
        start.formatted(GaussianAccountant.epsilonText(muSquared))
            + " An attacker who knows all other data, and guesses whether a record was used, is right at most "
            + GaussianAccountant.rightGuessesText(muSquared)
            + " of the time (chance: 50 %).";
    return muSquared == 0 ? List.of() : Stream.concat(Stream.of(first), limits.stream()).toList();
  }
}
