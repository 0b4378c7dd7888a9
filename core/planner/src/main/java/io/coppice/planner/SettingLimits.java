package io.coppice.planner;

import io.coppice.run.Setting;
import io.coppice.run.settings.Settings;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The largest numbers that a user may give for a new run. They are not part of a setting's type,
 * because stored runs with larger numbers must stay valid.
 */
final class SettingLimits {

  private static final Pattern NUMBER =
      Pattern.compile("(?i)(\\+?\\d++(?:\\.\\d*+)?(?:e[-+]?\\d++)?) ?([kMG]?)B?");

  private static final Map<String, Double> PREFIXES = Map.of("", 1.0, "k", 1e3, "m", 1e6, "g", 1e9);

  private static final Map<Long, List<Setting<?>>> LIMITS =
      Map.of(
          1_000_000L,
          List.of(
              Settings.ROUNDS,
              Settings.CLASSES,
              Settings.AGENTS,
              Settings.PARTICIPANTS,
              Settings.AGENT_QUORUM,
              Settings.PARTNER_QUORUM,
              Settings.VALIDATION_ROUNDS,
              Settings.CALIBRATION_ROUNDS,
              Settings.LOCAL_STEPS,
              Settings.BATCH,
              Settings.LEARNING_RATE,
              Settings.SERVER_LEARNING_RATE,
              Settings.EVALUATE_EVERY,
              Settings.EVALUATION_PATIENCE,
              Settings.RECONFIGURE_EVERY,
              Settings.CHECKPOINT_EVERY),
          1_000_000_000_000_000L,
          List.of(
              Settings.MAX_SIZE,
              Settings.MAX_MACS,
              Settings.MAX_TRAFFIC,
              Settings.MAX_GRADIENT_NORM,
              Settings.HALF_LIFE),
          Long.MAX_VALUE,
          List.of(Settings.SEED));

  private SettingLimits() {}

  /** The limit that a value exceeds, if it is a number and does. */
  static Optional<Long> exceeded(Setting<?> setting, String text) {
    Matcher number = NUMBER.matcher(text);
    if (!number.matches()) {
      return Optional.empty();
    }
    double value =
        Double.parseDouble(number.group(1))
            * PREFIXES.get(number.group(2).toLowerCase(Locale.ROOT));
    return LIMITS.entrySet().stream()
        .filter(limit -> limit.getValue().contains(setting))
        .map(Map.Entry::getKey)
        .filter(most -> value > most.doubleValue())
        .findAny();
  }
}
