package io.coppice.planner;

import io.coppice.common.Figures;
import io.coppice.data.DataSpec;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.TrainingRun;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** Writes settings for people: an example file, the table in the docs, and descriptions of runs. */
public final class SettingsText {

  private SettingsText() {}

  /** An example file with every setting, its meaning and its default. */
  public static String example() {
    StringBuilder file =
        new StringBuilder(
            """
            # A run on a Coppice cluster. Every setting is here, as a comment with its default. Set what you want to change.
            # To check this file:  coppice run start --file run.yaml --dry-run

            # run: mnist-1   # The run's id, %s. Default: made from date and time
            """
                .formatted(LogKeys.NAME_WORDS));
    String group = "";
    for (Setting<?> setting : Settings.ALL) {
      String path = setting.key().substring(0, setting.key().lastIndexOf('.') + 1);
      if (!path.equals(group)) {
        group = path;
        file.append(path.isEmpty() ? "\n" : "\n# " + path.substring(0, path.length() - 1) + "\n");
      }
      file.append(
          "%-42s # %s. %s\n"
              .formatted(
                  "# " + setting.key() + ": " + setting.byDefault(),
                  setting.about(),
                  setting.type().words()));
    }
    return file.toString();
  }

  /**
   * What a run trains and how it prunes, in two lines; none for a run without a network.
   *
   * @param pruningHint from the run's {@link Plan}; it replaces the second line
   */
  public static List<String> summary(TrainingPlan run, Optional<String> pruningHint) {
    if (!run.algorithm().trainsNetwork()) {
      return List.of();
    }
    TrainingRun own = run.definition();
    DataSpec data = run.dataSpec();
    String task =
        data.columns().isEmpty()
            // with unknown layers, only the user's training script knows the classes
            ? data.classes().isEmpty() || !run.hasLayers()
                ? ""
                : ", to tell " + data.classes().size() + " classes apart"
            : ", to predict '%s' from %s"
                .formatted(
                    data.label().orElse("label"), Figures.count(data.columns().size(), "column"));
    int agents = own.getParticipation().getExpectedAgents();
    return List.of(
        "%s %s the network %s (%s) for %s%s%s."
            .formatted(
                Figures.count(agents, "agent"),
                agents == 1 ? "trains" : "train",
                own.getArchitecture().getNetwork(),
                Settings.neuronsPerLayer(own)
                    .map(width -> width + " neurons per layer")
                    .orElseGet(() -> Figures.count(run.layout().size(), "parameter")),
                own.getEvaluation().getPatience() > 0 ? "up to " : "",
                Figures.count(own.getRounds(), "round"),
                task),
        pruningHint
            .or(() -> MaskPolicy.find(own).map(policy -> policy.describe(run)))
            .orElse("The pruning policy is " + own.getPruning().getPolicy() + "."));
  }

  /**
   * Returns a line of text for each group of settings, such as {@code training}. It lists the most
   * important settings, and those that differ from their defaults.
   */
  public static Map<String, String> description(TrainingRun run) {
    Map<String, String> lines = new LinkedHashMap<>();
    for (Setting<?> setting : Settings.ALL) {
      int dot = setting.key().indexOf('.');
      String group = dot < 0 ? "run" : setting.key().substring(0, dot);
      Optional<String> text = setting.text(run);
      if (text.isPresent() && (Defaults.isChanged(setting, run) || setting.isAlwaysShown())) {
        String phrase = phrase(setting.key().substring(dot + 1), text.get());
        lines.merge(group, phrase, (before, more) -> before + ", " + more);
      }
    }
    return lines;
  }

  private static String phrase(String key, String text) {
    return switch (key) {
      case "label" -> "predicts '" + text + "'";
      case "cost" -> "cost model '" + text + "'";
      case "columns", "trusted-keys" -> text.replaceFirst("^(\\d+) \\w+$", "$1 " + key);
      case "file" -> "initial weights in " + text;
      default -> key + " " + text;
    };
  }

  /**
   * The first setting that differs, such as {@code rounds 2, not 3}; empty if both define the same
   * run.
   */
  public static Optional<String> difference(TrainingRun stored, TrainingRun wanted) {
    boolean isSameData =
        TrainingPlan.of(stored, 0).dataSpec().equals(TrainingPlan.of(wanted, 0).dataSpec());
    return Settings.ALL.stream()
        .filter(setting -> !isSameData || !setting.isIn("data"))
        .filter(setting -> !isSame(setting.value(stored), setting.value(wanted)))
        .map(setting -> difference(setting, text(setting, stored), text(setting, wanted)))
        .findFirst();
  }

  private static String difference(Setting<?> setting, String one, String other) {
    return one.equals(other)
        ? "another " + setting.key()
        : setting.key() + " " + one + ", not " + other;
  }

  private static String text(Setting<?> setting, TrainingRun run) {
    return setting.text(run).orElse("none");
  }

  /**
   * Compares two values. Nested groups such as {@code privacy} count as equal if both are present,
   * because their settings are compared one by one.
   */
  private static boolean isSame(Optional<Object> one, Optional<Object> other) {
    return Objects.equals(one, other) || (isGroup(one) && isGroup(other));
  }

  private static boolean isGroup(Optional<Object> value) {
    return value.filter(v -> v instanceof Privacy).isPresent();
  }
}
