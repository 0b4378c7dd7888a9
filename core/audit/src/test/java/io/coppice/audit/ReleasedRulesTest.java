package io.coppice.audit;

import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import io.coppice.testing.PinnedLines;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import org.apache.avro.Schema;
import org.apache.avro.specific.SpecificData;
import org.junit.jupiter.api.Test;

/**
 * Pins which values of each setting are valid. A narrower range would void stored runs. With a
 * wider one, older audits would reject honest runs.
 */
class ReleasedRulesTest {

  /** An open run, a private one, and one with noise. */
  private static final List<String> RUNS = List.of("fedavg-open", "fedavg-table", "dpsgd-table");

  @Test
  void everyValueThatWasValidStaysValid() throws IOException {
    TrustedRecords.register();
    List<String> lines = new ArrayList<>();
    for (Setting<?> setting : Settings.STORED) {
      type(setting)
          .map(type -> valid(type, setting.type().field().allows()))
          .ifPresent(valid -> valid.forEach(text -> lines.add(setting + " " + text)));
    }
    for (String name : RUNS) {
      TrainingRun run = stored(name);
      for (Setting<?> setting : Settings.STORED) {
        type(setting)
            .map(type -> valid(type, value -> isValid(run, setting, value), setting.value(run)))
            .ifPresent(all -> all.forEach(text -> lines.add(setting + " " + text + " in " + name)));
      }
    }
    new PinnedLines("core/audit/src/test/resources/released-ranges.txt").checkKept(lines);
  }

  private static TrainingRun stored(String name) {
    try (BundleEvidence bundle =
        BundleEvidence.open(Repository.file("core/audit/src/test/resources/bundles/" + name))) {
      return bundle.find(Optional.empty()).orElseThrow().definition();
    }
  }

  /** Whether all readers accept a run with this value. */
  private static boolean isValid(TrainingRun run, Setting<?> setting, Object value) {
    TrainingRun changed = RecordCopies.of(run);
    return setting.set(changed, value)
        && DefinitionValidator.problems(changed).isEmpty()
        && DefinitionRules.fault(TrainingPlan.withUpdateRules(changed)).isEmpty();
  }

  /** The type of a setting's field; empty if the setting has several fields. */
  private static Optional<Schema> type(Setting<?> setting) {
    Schema type = TrainingRun.getClassSchema();
    for (String name : setting.field().split("\\.", -1)) {
      if (type.getField(name) == null) {
        return Optional.empty();
      }
      type = type.getField(name).schema();
      type = type.isUnion() ? type.getTypes().getLast() : type;
    }
    return Optional.of(type);
  }

  private static List<String> valid(Schema type, Predicate<Object> allows) {
    return valid(type, allows, Optional.empty());
  }

  /**
   * Each valid symbol, or the interval of valid numbers.
   *
   * @param known a value that is valid
   */
  private static List<String> valid(Schema type, Predicate<Object> allows, Optional<Object> known) {
    return switch (type.getType()) {
      case ENUM ->
          type.getEnumSymbols().stream()
              .filter(symbol -> allows.test(SpecificData.get().createEnum(symbol, type)))
              .toList();
      case BOOLEAN -> List.of(false, true).stream().filter(allows).map(String::valueOf).toList();
      case INT -> interval(n -> (int) n, Integer.MAX_VALUE, allows, starts(known, 0, 1, 8, 64));
      case LONG -> interval(n -> n, Long.MAX_VALUE, allows, starts(known, 1, 60_000));
      case DOUBLE ->
          interval(
              n -> Math.copySign(Double.longBitsToDouble(Math.abs(n)), n),
              Double.doubleToLongBits(Double.MAX_VALUE),
              allows,
              starts(
                  known.map(value -> Double.doubleToLongBits((Double) value)),
                  Double.doubleToLongBits(0.5),
                  Double.doubleToLongBits(2)));
      default -> List.of();
    };
  }

  private static List<Long> starts(Optional<Object> known, long... others) {
    List<Long> starts = new ArrayList<>();
    known.ifPresent(value -> starts.add(((Number) value).longValue()));
    for (long other : others) {
      starts.add(other);
    }
    return starts;
  }

  /**
   * Bisects from the first valid start towards both ends.
   *
   * @param value maps the numbers from {@code -most} to {@code most} to ascending values
   */
  private static List<String> interval(
      LongFunction<Object> value, long most, Predicate<Object> allows, List<Long> starts) {
    return starts.stream()
        .filter(start -> allows.test(value.apply(start)))
        .limit(1)
        .map(
            start ->
                "from %s to %s"
                    .formatted(edge(value, allows, start, -most), edge(value, allows, start, most)))
        .toList();
  }

  private static Object edge(
      LongFunction<Object> value, Predicate<Object> allows, long start, long end) {
    long valid = start;
    for (long probe = end, invalid = end; probe != valid; ) {
      if (allows.test(value.apply(probe))) {
        valid = probe;
      } else {
        invalid = probe;
      }
      long middle = (valid & invalid) + ((valid ^ invalid) >> 1); // their sum may overflow
      probe = middle == invalid ? valid : middle;
    }
    return value.apply(valid);
  }
}
