package io.coppice.consent;

import static io.coppice.run.settings.Settings.POLICY;

import io.coppice.common.PlainText;
import io.coppice.data.Notation;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Compares a run's training settings (its "recipe") with what an owner's first consent covers.
 * Without differential privacy, settings such as network, batch size and learning rate decide how
 * much the aggregated updates reveal, so they have {@link RecipeLimits}. In every private run,
 * whatever {@link ExemptSettings} does not list needs consent, too.
 */
public final class Recipe {

  /** The limits of a table's default recipe, as text for the consent form. */
  public static final String TABLE_LIMITS =
      "up to %d neurons per layer, a learning rate of up to %s, and up to %d rounds"
          .formatted(RecipeLimits.WIDTH, RecipeLimits.TABLE_RATE, RecipeLimits.TABLE_ROUNDS);

  /** A deviation with which our attacks learned more from the sums (docs/privacy.md). */
  public enum Risk {
    /** The network is wider than the default, or is another one, which may be wider. */
    OTHER_NETWORK,
    LARGE_BATCH,
    FEW_STEPS,
    LONG_TRAINING,
    /** The server carries more of the earlier updates into each round. */
    MOMENTUM,
    /** A numeric column has unusually many bins, each with its own weights. */
    FINE_BINS,
    /** A pretrained network is cut and refitted from sums over more of its layers. */
    MORE_LAYERS,
    /** No attack was tried, because the setting, policy or algorithm is newer than the consent. */
    UNASSESSED
  }

  private Recipe() {}

  /**
   * Returns the settings that an owner's first consent does not cover, as a map from key to value.
   * Answers are stored with these texts, so they must not change.
   *
   * @param run a run with secure aggregation
   */
  public static Map<String, String> deviations(TrainingPlan run) {
    Map<String, String> found = new LinkedHashMap<>();
    if (!run.hasDifferentialPrivacy()) {
      found.putAll(new RecipeLimits(run).exceeded());
    }
    ExemptSettings.unlisted(run.definition()).forEach(found::putIfAbsent);
    return found;
  }

  /**
   * Returns the deviations of a retraining, apart from values that it inherits and that needed no
   * consent in the earlier run. After a default has changed, {@code --from} inherits the old one.
   *
   * @param deviated the deviations that were stored when the earlier run was allowed
   */
  /*
   * Limits depend on other settings. The algorithm solve ignores all training settings, long rounds
   * are covered only if they are few, and a learning rate only with its batch size. So nothing is
   * inherited if those change. Pruning is never inherited, because it is covered only once.
   */
  static Map<String, String> deviations(
      TrainingPlan run, TrainingPlan earlier, Map<String, String> deviated) {
    TrainingRun now = run.definition();
    TrainingRun before = earlier.definition();
    Map<String, String> found = deviations(run);
    if (run.algorithm().name().equals(earlier.algorithm().name())
        && now.getRounds() <= before.getRounds()
        && now.getTraining().getBatchSize() == before.getTraining().getBatchSize()) {
      Map<String, String> unlisted = ExemptSettings.unlisted(now);
      for (Setting<?> setting : new RecipeLimits(run).all().keySet()) {
        if (!setting.isIn("pruning")
            && !deviated.containsKey(setting.key())
            && !unlisted.containsKey(setting.key())
            && setting.text(now).equals(setting.text(before))) {
          found.remove(setting.key());
        }
      }
    }
    return found;
  }

  /** Returns the risks of a run's deviations. */
  public static List<Risk> risks(TrainingPlan run) {
    List<Risk> risks =
        new ArrayList<>(run.hasDifferentialPrivacy() ? List.of() : new RecipeLimits(run).risks());
    if (!ExemptSettings.unlisted(run.definition()).isEmpty()) {
      risks.add(Risk.UNASSESSED);
    }
    return risks;
  }

  /**
   * Describes the covered values of a deviating setting for the owner, such as {@code 30 or 50}.
   *
   * @param key one of {@link #deviations}
   */
  public static String usual(TrainingPlan run, String key) {
    if (key.equals(RecipeLimits.RAMPS)) {
      return "fewer";
    } else if (key.equals(RecipeLimits.SUMS)) {
      return "those of the default photo model";
    }
    Map<Setting<?>, RecipeLimits.Usual> limits =
        run.hasDifferentialPrivacy() ? Map.of() : new RecipeLimits(run).all();
    return setting(key)
        .filter(limits::containsKey)
        // The settings of another policy were never agreed.
        .filter(own -> !own.isIn("pruning") || own.equals(POLICY) || limits.get(POLICY).isMet())
        .map(own -> limits.get(own).text())
        .orElse(RecipeLimits.UNSET);
  }

  /**
   * Says in a few words what a deviating setting is, such as {@code Samples per step}.
   *
   * @param key one of {@link #deviations}
   */
  public static String meaning(String key) {
    if (key.equals(RecipeLimits.SUMS)) {
      return "Layers whose values are summed";
    }
    return key.equals(RecipeLimits.RAMPS)
        ? "Most bins into which a numeric column is divided"
        : setting(key)
            .map(setting -> setting.about().split("[;:.] | \\(|, such as ", 2)[0])
            .orElse("A part of the run's definition");
  }

  private static Optional<Setting<?>> setting(String key) {
    return Settings.STORED.stream().filter(setting -> setting.key().equals(key)).findAny();
  }

  /** Returns each deviation as a text for the owner, such as {@code training.batch 5000}. */
  public static List<String> texts(Map<String, String> deviations) {
    return deviations.entrySet().stream()
        .map(entry -> entry.getKey() + " " + brief(entry.getValue()))
        .toList();
  }

  /** Shortens a computed number, such as a density, to four digits, and escapes other values. */
  public static String brief(String value) {
    return value.matches("\\d+\\.\\d{12,}")
        ? Notation.plain(Double.parseDouble(value), 4)
        : PlainText.line(value);
  }
}
