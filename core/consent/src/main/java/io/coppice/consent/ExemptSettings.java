package io.coppice.consent;

import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Digests;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericEnumSymbol;
import org.apache.avro.generic.IndexedRecord;
import org.apache.avro.specific.SpecificData;

/**
 * The parts of a run's definition that need no question merely for being used, because other rules
 * of consent check them, or because they reveal nothing. The owner is asked about any other field
 * that is not at its schema default, and about any other policy, algorithm or enum symbol.
 */
final class ExemptSettings {

  /**
   * Each line has the path of a record, and then some of its fields. A field with {@code =} is
   * exempt only with these values, and an enum must have them. An addition widens every stored
   * consent; {@code consent-limits.txt} pins the list.
   */
  static final String LIST =
      """
      : runId createdAt seed rounds maxSize maxTraffic maxMacs shardValues checkpointEvery earlierError
      : algorithm=dpsgd|dpsgd-table|fedavg|fedavg-table|histograms|solve
      : loss=bce-with-logits|softmax-cross-entropy|squared-error
      architecture: network inputShape classes width widths givenWidths normalised
      training: localSteps batchSize learningRate learningRateDecay maxGradientNorm weightDecay
      training: serverLearningRate serverMomentum classWeights serverOptimiser=momentum|adam
      training: longSums=skip|skip-later
      participation: expectedAgents quorum deadlineMillis participants
      pruning: policy=magnitude|none|probe|shrink|surgeon|units importance=last-round
      pruning: reconfigureEvery maxDecrease halfLife maxDensity targetDensity startDensity targetCost
      pruning: maxParameterBytes keepsLayers
      pruning.decisions: first every last upload=nothing
      evaluation: every patience mode=central
      cost: name fixedSeconds communicationSecondsPerWeight computationSecondsPerWeight fleetQuantile
      encoding: bits delta=int32|int64 aggregate=float32|bfloat16|int64
      encoding: importance=float32|bfloat16|ufloat8|int32|int64
      trustedKeys: agentId publicKey partner voucher vouchedUntil
      privacy: keepers quorum range epsilon statisticsEpsilon noiselessTraining patienceMillis
      privacy: validationRounds calibrationRounds announcement
      privacy.partners: name publicKey
      model: onnx builtIn graph
      model.tensors: layer shape prunable sha256 pruned role=weight|bias|running-mean|running-variance
      model.from: run round digest
      model.frozen: name sha256
      model.warmStart: samples localRounds seconds estimatedSeconds
      data: classes means deviations label shares ignored leftOut labelGaps interval
      data: pictureSize pictureColours=grey pictureFit=pad|stretch targetMean targetDeviation targetUnit
      data.columns: name kind=number|category mean deviation fill values gaps declared gapWords range unit
      data.columns.ramps: knots means deviation marksMissing linear
      updates: lastLengths validationValues=0|4 maxWeight harmlessNorm sensitivity perLearningRate coolsDown
      updates.tensors: layer shape prunable role=weight|bias|running-mean|running-variance
      """;

  /** The exempt values by path; none stands for any value. */
  private static final Map<String, List<String>> EXEMPT = parse();

  private ExemptSettings() {}

  private static Map<String, List<String>> parse() {
    Map<String, List<String>> exempt = new HashMap<>();
    for (String line : LIST.lines().toList()) {
      List<String> words = List.of(line.split(":? "));
      exempt.put(words.getFirst(), List.of());
      for (String field : words.subList(1, words.size())) {
        List<String> parts = List.of(field.split("[=|]"));
        exempt.put(path(words.getFirst(), parts.getFirst()), parts.subList(1, parts.size()));
      }
    }
    return exempt;
  }

  /** The values in a definition that are not exempt, by their setting's key, or else by path. */
  static Map<String, String> unlisted(IndexedRecord definition) {
    Map<String, String> found = new LinkedHashMap<>();
    visit("", definition, found);
    return found;
  }

  private static void visit(String path, Object value, Map<String, String> found) {
    if (value instanceof Collection<?> items && !items.isEmpty()) {
      items.forEach(item -> visit(path, item, found));
      return;
    }
    if (!isExempt(path, value)) {
      found.merge(key(path), text(value), (one, next) -> one + ", " + next);
    }
    if (value instanceof IndexedRecord record) {
      for (Schema.Field field : record.getSchema().getFields()) {
        Object content = record.get(field.pos());
        if (!field.hasDefaultValue()
            || !Objects.equals(content, SpecificData.get().getDefaultValue(field))) {
          visit(path(path, field.name()), content, found);
        }
      }
    }
  }

  private static boolean isExempt(String path, Object value) {
    List<String> values = EXEMPT.get(path);
    return values != null
        && (values.isEmpty()
            ? !(value instanceof GenericEnumSymbol)
            : values.contains(text(value)));
  }

  /** A record's fields are listed one by one, so that its text stays when it gets another one. */
  private static String text(Object value) {
    return switch (value) {
      case null -> RecipeLimits.UNSET;
      case IndexedRecord _ -> "set";
      case GenericEnumSymbol<?> symbol -> SettingType.word(symbol);
      case ByteBuffer bytes -> Digests.hex(bytes);
      default -> value.toString();
    };
  }

  private static String path(String record, String field) {
    return record.isEmpty() ? field : record + "." + field;
  }

  private static String key(String path) {
    return Settings.STORED.stream()
        .filter(setting -> setting.field().equals(path))
        .map(Setting::key)
        .findAny()
        .orElse(path);
  }
}
