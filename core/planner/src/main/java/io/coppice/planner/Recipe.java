package io.coppice.planner;

import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.LONG_SUMS;
import static io.coppice.run.settings.Settings.LOSS;
import static io.coppice.run.settings.Settings.NETWORK;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.RANGE;
import static io.coppice.run.settings.Settings.ROUNDS;
import static java.util.stream.Collectors.joining;

import io.coppice.data.DataKind;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.Notation;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.engine.nn.Architecture;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.fedavg.TableFedAvg;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Compares a run's training settings (its "recipe") with Coppice's defaults. Without differential
 * privacy, settings such as network, batch size and learning rate decide how much the aggregated
 * updates reveal. A data owner must therefore approve non-default values.
 */
public final class Recipe {

  /** The limits of a table's default recipe, as text for the consent form. */
  public static final String TABLE_LIMITS =
      "up to %d neurons per layer, a learning rate of up to %s, and up to %d rounds"
          .formatted(
              Architecture.TABULAR_WIDTH,
              TableFedAvg.MAX_LEARNING_RATE,
              TrainingDefaults.DEFAULT_ROUNDS);

  private static final String RAMPS = "data.columns.ramps";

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
    FINE_BINS
  }

  private Recipe() {}

  /**
   * Returns the settings that differ from the defaults for this kind of data, as a map from key to
   * value.
   *
   * @param run a run with secure aggregation and without differential privacy
   */
  public static Map<String, String> deviations(TrainingPlan run) {

    TrainingRun definition = run.definition();
    List<Choice<?>> chosen = choices(run);
    Map<String, String> found = new LinkedHashMap<>();
    for (Setting<?> setting : Settings.STORED) {
      Optional<String> value = setting.text(definition);
      if (value.isPresent() && includes(setting) && !usual(run, setting, chosen).isMet()) {
        found.put(setting.key(), value.get());
      }
    }
    found.putAll(fineRamps(run.dataSpec()));
    return found;
  }

  /** Returns the risks of a run's deviations; none for a run with differential privacy. */
  public static List<Risk> risks(TrainingPlan run) {
    Set<String> keys = run.hasDifferentialPrivacy() ? Set.of() : deviations(run).keySet();
    List<Risk> risks = new ArrayList<>();
    if (keys.contains(NETWORK.key()) || keys.contains(Settings.WIDTH.key())) {
      risks.add(Risk.OTHER_NETWORK);
    }
    if (!keys.isEmpty()) {
      risks.addAll(TrainingDefaults.risks(run));
    }
    if (keys.contains(RAMPS)) {
      risks.add(Risk.FINE_BINS);
    }
    TrainingRun definition = run.definition();
    if (keys.contains(Settings.SERVER_OPTIMISER.key())
        ? definition.getTraining().getServerOptimiser() != ServerOptimiser.PLAIN
        : keys.contains(Settings.SERVER_MOMENTUM.key())
            && definition.getTraining().getServerMomentum()
                > Defaults.of(Settings.SERVER_MOMENTUM, definition)) {
      risks.add(Risk.MOMENTUM);
    }
    return risks;
  }

  /**
   * Describes the default of a deviating setting for the owner, such as {@code 30 or 50}.
   *
   * @param key one of {@link #deviations}
   */
  public static String usual(TrainingPlan run, String key) {
    List<Choice<?>> choices = choices(run);
    if (key.startsWith("pruning.")
        && !key.equals(POLICY.key())
        && !usual(run, POLICY, choices).isMet()) {
      return "unset"; // the defaults of another policy were never agreed
    }
    return Settings.STORED.stream()
        .filter(setting -> setting.key().equals(key))
        .findAny()
        .map(setting -> usual(run, setting, choices).text())
        .orElse("fewer"); // for RAMPS, which is not a setting
  }

  /**
   * Says in a few words what a deviating setting is, such as {@code Samples per step}.
   *
   * @param key one of {@link #deviations}
   */
  public static String meaning(String key) {
    return Settings.STORED.stream()
        .filter(setting -> setting.key().equals(key))
        .findAny()
        .map(setting -> setting.about().split("[;:.] | \\(|, such as ", 2)[0])
        .orElse("Most bins into which a numeric column is divided");
  }

  /** Returns each deviation as a text for the owner, such as {@code training.batch 5000}. */
  public static List<String> texts(Map<String, String> deviations) {
    return deviations.entrySet().stream()
        .map(entry -> entry.getKey() + " " + brief(entry.getValue()))
        .toList();
  }

  /** Shortens a computed number, such as a density, to four digits. Other values stay. */
  public static String brief(String value) {
    return value.matches("\\d+\\.\\d{12,}") ? Notation.plain(Double.parseDouble(value), 4) : value;
  }

  /**
   * Reports a piecewise-linear encoding with unusually many bins. Each bin has its own weights, so
   * finer bins reveal sums over smaller groups of people.
   */
  private static Map<String, String> fineRamps(DataSpec spec) {
    int[] ramps =
        spec.columns().stream()
            .flatMap(
                column -> column instanceof Feature.Number n ? n.ramps().stream() : Stream.of())
            .mapToInt(encoding -> encoding.means().size())
            .toArray();
    int most = Arrays.stream(ramps).max().orElse(0);
    // Allow twice the usual number of bins, because the default encoding adds bin edges at frequent
    // values.
    return most > 0 && most > 2 * PiecewiseLinearEncoding.mostRamps(Long.MAX_VALUE, ramps.length)
        ? Map.of(RAMPS, String.valueOf(most))
        : Map.of();
  }

  /**
   * The values that the planner may choose for this kind of run, instead of the general defaults in
   * {@link Settings}. A setting may have several.
   */
  private static List<Choice<?>> choices(TrainingPlan run) {
    TrainingRun definition = run.definition();
    List<Choice<?>> choices = new ArrayList<>(run.algorithm().defaults());
    Stream.of("fedavg", TrainingPlan.TABLE_ALGORITHM, "solve")
        // Only the owners of tables have agreed to the defaults of the table's algorithm.
        .filter(
            name -> run.dataKind() == DataKind.TABLE || !name.equals(TrainingPlan.TABLE_ALGORITHM))
        .forEach(name -> choices.add(new Choice<>(ALGORITHM, name, "")));
    choices.addAll(PolicyChoice.usual(run));
    if (FineTuning.isIn(definition)) {
      choices.add(FineTuning.RATE);
    }
    return choices;
  }

  /**
   * The values of a setting that need no approval.
   *
   * @param isMet whether the run has one of them
   */
  record Usual(String text, boolean isMet) {

    static final Usual ANY = new Usual("any value", true);

    static Usual oneOf(Collection<?> values, Object value) {
      String text = values.stream().map(String::valueOf).distinct().collect(joining(", "));
      return new Usual(text.replaceFirst("(.*), ", "$1 or "), values.contains(value));
    }

    static Usual atMost(Number limit, Number value) {
      return new Usual("at most " + limit, value.doubleValue() <= limit.doubleValue());
    }

    static <T> Usual byDefault(Setting<T> setting, TrainingRun run) {
      return new Usual(
          Optional.ofNullable(Defaults.of(setting, run))
              .map(setting.type().writer())
              .orElse("unset"),
          !Defaults.isChanged(setting, run));
    }

    Usual or(Usual other) {
      boolean isNamed = List.of(text.split(",? ")).contains(other.text);
      return new Usual(isNamed ? text : text + ", or " + other.text, isMet || other.isMet);
    }
  }

  private static Usual usual(TrainingPlan run, Setting<?> setting, List<Choice<?>> choices) {
    TrainingRun definition = run.definition();
    if (setting.equals(NETWORK) && !ImportedNetwork.isBuiltIn(definition)) {
      return Usual.ANY; // owners approve an imported network by its weights instead
    }
    if (setting.equals(Settings.MAX_PARAMETER_BYTES)) {
      return Usual.ANY; // a smaller network reveals less
    }
    if (setting.equals(Settings.WIDTH)) {
      return Usual.atMost(Architecture.TABULAR_WIDTH, definition.getArchitecture().getWidth());
    }
    if (setting.isIn("training") && run.algorithm().solvesHead()) {
      return Usual.ANY; // a closed-form fit ignores these settings
    }
    List<String> chosen =
        choices.stream()
            .filter(choice -> choice.setting().equals(setting))
            .map(Choice::text)
            .toList();
    if (!chosen.isEmpty()) {
      return Usual.oneOf(chosen, setting.text(definition).orElse(""));
    }
    return run.algorithm().solvesHead()
        ? Usual.byDefault(setting, definition)
        : TrainingDefaults.usual(run, setting);
  }

  private static boolean includes(Setting<?> setting) {
    return Set.of(ALGORITHM, ROUNDS, NETWORK, Settings.WIDTH, LOSS, RANGE).contains(setting)
        || (setting.isIn("training") && !setting.equals(LONG_SUMS))
        || setting.isIn("pruning")
        || setting.isIn("encoding");
  }
}
