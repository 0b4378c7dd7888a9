package io.coppice.planner;

import io.coppice.learning.data.DataSpec;
import io.coppice.learning.data.Feature;
import io.coppice.learning.data.PiecewiseLinearEncoding;
import io.coppice.run.Choice;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.RunDefinition;
import io.coppice.run.settings.Setting;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.TrainingRun;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The settings that decide how much the sums of a run without noise reveal: network, steps, batch,
 * rates, rounds, pruning and encoding. An owner is asked unless they are Coppice's defaults.
 */
public final class Recipe {

  private static final String KEYS =
      "algorithm|rounds|model\\.(network|loss)|privacy\\.range"
          + "|(training(?!\\.long-sums)|pruning(?!\\.initial)|encoding)\\..*";

  private Recipe() {}

  /**
   * The settings that {@code run start} would not choose by itself for such data, each as a text
   * like {@code training.batch 5000}. None for statistics, which have no settings.
   *
   * @param run private, and without differential privacy
   */
  public static List<String> deviations(RunDefinition run) {
    if (run.countsRawValues()) {
      return List.of();
    }
    TrainingRun definition = run.definition();
    List<Choice> chosen = choices(run);
    List<String> found = new ArrayList<>();
    for (Setting setting : Settings.ALL) {
      Optional<String> value = setting.text(definition).filter(_ -> setting.key().matches(KEYS));
      if (value.isPresent() && !isDefault(run, setting, value.get(), chosen)) {
        found.add(setting.key() + " " + value.get());
      }
    }
    found.addAll(fineRamps(run.dataSpec()));
    return found;
  }

  /** Each ramp gets weights of its own, so finer ones split a sum into smaller groups of people. */
  private static List<String> fineRamps(DataSpec spec) {
    int[] ramps =
        spec.columns().stream()
            .flatMap(
                column -> column instanceof Feature.Number n ? n.ramps().stream() : Stream.of())
            .mapToInt(encoding -> encoding.means().size())
            .toArray();
    int most = Arrays.stream(ramps).max().orElse(0);
    // Frequent values get knots of their own, so the defaults may exceed their limit a little.
    return most > 0 && most > 2 * PiecewiseLinearEncoding.mostRamps(Long.MAX_VALUE, ramps.length)
        ? List.of("data.columns with " + most + " ramps")
        : List.of();
  }

  /** The defaults that replace those of {@link Settings}. A setting may have several. */
  private static List<Choice> choices(RunDefinition run) {
    TrainingRun definition = run.definition();
    List<Choice> choices = new ArrayList<>(run.algorithm().defaults());
    Stream.of("fedavg", "solve")
        .forEach(name -> choices.add(new Choice(Settings.ALGORITHM, name, "")));
    if (run.continuesFrom().isPresent() || run.algorithm().solvesHead()) {
      choices.add(new Choice(PruningDefaults.POLICY, RunDefinition.NO_PRUNING, ""));
    } else if (run.algorithm().trainsNetwork()) {
      choices.addAll(PruningDefaults.of(definition));
    }
    if (FineTuning.isIn(definition)) {
      FineTuning.DEFAULTS.forEach((key, value) -> choices.add(new Choice(key, value, "")));
    }
    return choices;
  }

  private static boolean isDefault(
      RunDefinition run, Setting setting, String value, List<Choice> choices) {
    String key = setting.key();
    if (key.equals(Settings.NETWORK) && !ImportedNetwork.isBuiltIn(run.definition())) {
      return true; // owners decide about its weights instead
    }
    if (key.startsWith("training.") && run.algorithm().solvesHead()) {
      return true; // it takes no steps
    }
    List<String> chosen =
        choices.stream().filter(choice -> choice.key().equals(key)).map(Choice::value).toList();
    if (!chosen.isEmpty()) {
      return chosen.stream().anyMatch(one -> areEqual(one, value));
    }
    boolean isFallback = areEqual(setting.fallback().apply(run.definition()), value);
    return run.algorithm().solvesHead()
        ? isFallback
        : TrainingDefaults.mayChoose(run, key, value, isFallback);
  }

  private static boolean areEqual(String one, String other) {
    try {
      return one != null && new BigDecimal(one).compareTo(new BigDecimal(other)) == 0;
    } catch (NumberFormatException e) {
      return one.equals(other);
    }
  }
}
