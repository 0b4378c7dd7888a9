package io.coppice.planner;

import static io.coppice.run.settings.Settings.ALGORITHM;
import static io.coppice.run.settings.Settings.DELTA_ENCODING;
import static io.coppice.run.settings.Settings.EPSILON;
import static io.coppice.run.settings.Settings.IMPORTANCE_ENCODING;
import static io.coppice.run.settings.Settings.POLICY;
import static io.coppice.run.settings.Settings.PRIVACY;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.coppice.common.NearMiss;
import io.coppice.common.PlainText;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.learning.onnx.Backbone;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.Algorithm;
import io.coppice.run.Setting;
import io.coppice.run.SizeLimit;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.TrainingRun;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The settings that a user gave in a file and in options. Text is parsed here, once. Mistakes are
 * collected, so that the planner reports them together.
 */
public final class Overrides {

  /** The most unknown settings that an error message lists. */
  private static final int MAX_PROBLEMS = 20;

  /**
   * The run file's key that says whether its preprocessing comes from real rows or from public
   * knowledge. It is not stored in the run's definition.
   */
  private static final String ORIGIN = "data.origin";

  /**
   * An unparsed value, and where the user wrote it.
   *
   * @param place the prefix for error messages, such as the file name and line
   * @param name the setting as the user wrote it
   */
  record Source(JsonNode json, String place, String name) {
    String refusal(String allowed) {
      return "%s%s is %s; it must be %s.".formatted(place, name, RunFile.text(json), allowed);
    }

    String tooLarge(long most) {
      return "%s%s is %s, which is too large; it must be at most %d."
          .formatted(place, name, RunFile.text(json), most);
    }
  }

  /**
   * The result of parsing a value.
   *
   * @param value the parsed value; empty if the user wrote {@code none} or an invalid value
   */
  private record Given(Source source, Optional<?> value, Optional<String> mistake) {}

  private final Map<Setting<?>, Given> given = new LinkedHashMap<>();
  private final List<String> problems = new ArrayList<>();
  private Optional<Source> runId = Optional.empty();

  private Optional<Path> fileFromRows = Optional.empty();

  /**
   * Caches the network files. Copies of this object share it, because large networks load slowly.
   */
  private Map<Path, Backbone> backbones = new HashMap<>();

  /**
   * Adds the settings of a YAML or JSON file.
   *
   * @throws UserError if it cannot be read
   */
  public Overrides file(Path file) {
    return file(RunFile.read(file), file);
  }

  Overrides file(String text, Path file) {
    Map<String, Source> values = RunFile.parse(text, file, problems);
    Source origin = values.remove(ORIGIN);
    if (origin != null) {
      switch (RunFile.text(origin.json())) {
        case "rows" -> fileFromRows = Optional.of(file);
        case "public" -> {}
        default -> problems.add(origin.refusal("rows or public"));
      }
    }
    values.forEach(this::set);
    return this;
  }

  /**
   * Adds a setting from {@code --set}.
   *
   * @param assignment the key and value, such as {@code training.batch=20}
   */
  public Overrides set(String assignment) {
    int equals = assignment.indexOf('=');
    if (equals < 1) {
      throw UserError.badInput(
          "--set is '" + assignment + "'; it must be KEY=VALUE, such as training.batch=20.");
    }
    String key = assignment.substring(0, equals).strip();
    set(key, new Source(RunFile.value(assignment.substring(equals + 1).strip()), "--set: ", key));
    return this;
  }

  /** Adds a setting that has its own option, such as {@code --rounds}. */
  public Overrides option(String option, Setting<?> setting, String text) {
    set(setting.key(), new Source(TextNode.valueOf(text), "", option));
    return this;
  }

  /** Adds the id from {@code --run}. */
  public Overrides runId(String id) {
    set("run", new Source(TextNode.valueOf(id), "", "--run"));
    return this;
  }

  /**
   * Parses and stores one value. The key {@code encoding} is short for {@code encoding.delta},
   * which the other encodings follow by default.
   */
  private void set(String key, Source source) {
    Optional<Setting<?>> setting =
        key.equals("encoding") ? Optional.of(DELTA_ENCODING) : Settings.find(key);
    if (key.equals("run")) {
      runId = Optional.of(source);
    } else if (setting.isPresent()) {
      given.put(setting.get(), parse(setting.get(), source));
    } else if (problems.size() < MAX_PROBLEMS) {
      problems.add(source.place() + unknown(key));
    }
  }

  private static Given parse(Setting<?> setting, Source source) {
    String text = RunFile.text(source.json());
    String mistake = source.refusal(setting.type().words());
    if (setting.type().allowsNone() && text.equals("none")) {
      return new Given(source, Optional.empty(), Optional.empty());
    }
    Optional<Long> most = SettingLimits.exceeded(setting, text);
    if (most.isPresent()) {
      return new Given(source, Optional.empty(), most.map(source::tooLarge));
    }
    Optional<?> value = Optional.empty();
    try {
      value = Optional.ofNullable(setting.type().parser().apply(text));
    } catch (NumberFormatException _) {
      // The default message lists the allowed values.
    } catch (IllegalArgumentException | IllegalStateException e) {
      mistake = source.place() + setting + ": " + e.getMessage();
    }
    return new Given(source, value, value.isEmpty() ? Optional.of(mistake) : Optional.empty());
  }

  private static String unknown(String key) {
    List<String> group =
        Settings.ALL.stream().filter(setting -> setting.isIn(key)).map(Setting::key).toList();
    if (!group.isEmpty()) {
      return key + " is a group of settings: " + String.join(", ", group) + ".";
    }
    return "There is no setting "
        + key
        + NearMiss.of(key, Settings.ALL.stream().map(Setting::key).toList())
            .map(meant -> ": did you mean " + meant + "?")
            .orElse("; 'coppice run example' lists them.");
  }

  /** Returns a copy with a value set as if the user had given it. Null means {@code none}. */
  public <T> Overrides with(Setting<T> setting, T value) {
    Overrides copy = only(_ -> true);
    String text = value == null ? "none" : setting.type().writer().apply(value);
    copy.given.put(
        setting,
        new Given(
            new Source(TextNode.valueOf(text), "", setting.key()),
            Optional.ofNullable(value),
            Optional.empty()));
    return copy;
  }

  /**
   * Returns a copy with another pruning policy, and without the settings that this policy does not
   * use.
   */
  public Overrides withPolicy(String name) {
    MaskPolicy policy = MaskPolicy.named(name);
    Set<Setting<?>> unused =
        new HashSet<>(List.of(IMPORTANCE_ENCODING, Settings.MAX_SIZE, Settings.MAX_MACS));
    get(Settings.COST)
        .filter(cost -> cost.startsWith("measured"))
        .ifPresent(_ -> unused.add(Settings.COST));
    policy.settings().forEach(unused::remove);
    if (name.equals(RunDefinition.NO_PRUNING)) {
      unused.addAll(List.of(Settings.START_DENSITY, Settings.MAX_TRAFFIC));
    }
    return only(setting -> !policy.ignores(setting) && !unused.contains(setting))
        .with(POLICY, name);
  }

  /**
   * A copy for secure aggregation without differential privacy, where each round needs all
   * partners.
   */
  public Overrides withoutNoise() {
    Set<Setting<?>> needNoise = Set.of(EPSILON, Settings.PARTNER_QUORUM, Settings.PARTNER_PATIENCE);
    return only(setting -> !needNoise.contains(setting)).with(PRIVACY, true);
  }

  /** Returns a copy in which a {@code KEY=VALUE} replaces what was given. */
  public Overrides replacing(String assignment) {
    return only(setting -> !assignment.startsWith(setting.key() + "=")).set(assignment);
  }

  Overrides only(Predicate<Setting<?>> isKept) {
    Overrides copy = new Overrides();
    copy.given.putAll(given);
    copy.given.keySet().removeIf(isKept.negate());
    copy.problems.addAll(problems);
    copy.runId = runId;
    copy.fileFromRows = fileFromRows;
    copy.backbones = backbones;
    return copy;
  }

  /** Whether the user gave at least one of these settings, even with the value {@code none}. */
  public boolean has(Setting<?>... settings) {
    return Stream.of(settings).anyMatch(given::containsKey);
  }

  /** Returns the user's value; empty if it is missing, {@code none} or invalid. */
  @SuppressWarnings("unchecked") // the value comes from this setting's parser
  public <T> Optional<T> get(Setting<T> setting) {
    return has(setting) ? (Optional<T>) given.get(setting).value() : Optional.empty();
  }

  /** Whether the user gave this setting a value that differs from the one in {@code run}. */
  <T> boolean differs(Setting<T> setting, TrainingRun run) {
    // A definition stores a disabled group of settings, such as privacy, as null instead of false.
    boolean isOff = get(setting).equals(Optional.of(false)) && setting.is(run, null);
    return has(setting) && !isOff && !setting.is(run, get(setting).orElse(null));
  }

  /** The given settings, without those that are switched off. */
  Stream<Setting<?>> enabled() {
    return given.keySet().stream().filter(setting -> !get(setting).equals(Optional.of(false)));
  }

  /**
   * Returns the run file if it has {@code data.origin: rows}, which means that its preprocessing
   * was computed from real data.
   */
  public Optional<Path> fileFromRows() {
    return fileFromRows;
  }

  /** The files that the user's values name, by the option or key. */
  public Map<String, Path> files() {
    Map<String, Path> files = new LinkedHashMap<>();
    given.forEach(
        (setting, value) ->
            setting
                .type()
                .fileIn(RunFile.text(value.source().json()))
                .ifPresent(file -> files.put(value.source().name(), file)));
    return files;
  }

  /** The run id that the user gave. */
  public Optional<String> runId() {
    return runId.map(source -> RunFile.text(source.json()));
  }

  /** The user's limits on the model's size and multiplications; unlimited by default. */
  public SizeLimit sizeLimit() {
    return new SizeLimit(
        get(Settings.MAX_SIZE).orElse(SizeLimit.UNLIMITED),
        get(Settings.MAX_MACS).orElse(SizeLimit.UNLIMITED));
  }

  /** Whether the user gave a size: a density, a traffic limit or a size limit. */
  public boolean hasSize() {
    return get(Settings.DENSITY).isPresent()
        || get(Settings.MAX_TRAFFIC).isPresent()
        || sizeLimit().isSet();
  }

  /** Whether the user asks for secure aggregation. */
  public boolean isPrivate() {
    return get(PRIVACY).orElse(hasDifferentialPrivacy());
  }

  /** Whether the user gave an epsilon. */
  public boolean hasDifferentialPrivacy() {
    return get(EPSILON).isPresent();
  }

  /** False if the user has chosen an algorithm without a network, such as histograms. */
  public boolean trainsNetwork() {
    return get(ALGORITHM).flatMap(Algorithm::find).map(Algorithm::trainsNetwork).orElse(true);
  }

  /**
   * Plans a run from these settings and the defaults alone, without looking at data or
   * participants.
   *
   * @throws UserError with one line per mistake
   */
  public TrainingRun.Builder complete() {
    return TrainingRun.newBuilder(RunPlanner.plan(this, Facts.of(Purpose.EXPERIMENT)).definition());
  }

  /** Throws a {@link UserError} with one line for each key or value that cannot be read. */
  public void check() {
    List<String> found = new ArrayList<>(problems);
    Settings.ALL.stream()
        .filter(given::containsKey)
        .forEach(setting -> given.get(setting).mistake().ifPresent(found::add));
    try {
      get(POLICY).ifPresent(MaskPolicy::named);
    } catch (IllegalArgumentException e) {
      found.add(place(POLICY) + e.getMessage());
    }
    runId()
        .filter(id -> !LogKeys.isName(id))
        .ifPresent(_ -> found.add(runId.get().refusal(LogKeys.NAME_WORDS)));
    if (!found.isEmpty()) {
      throw error(found);
    }
  }

  static UserError error(List<String> mistakes) {
    return UserError.badInput(
        String.join(System.lineSeparator(), mistakes.stream().map(PlainText::line).toList()));
  }

  /** The start of a message about a setting, such as its line in a file. */
  String place(Setting<?> setting) {
    return has(setting) ? given.get(setting).source().place() : "";
  }

  /** A given setting as the user wrote it, such as {@code --batch}. */
  String name(Setting<?> setting) {
    return given.get(setting).source().name();
  }

  /** Returns the error message for an invalid value, which lists the allowed ones. */
  String refusal(Setting<?> setting) {
    return (has(setting)
            ? given.get(setting).source()
            : new Source(TextNode.valueOf("wrong"), "", setting.key()))
        .refusal(setting.type().words());
  }

  Backbone backbone(Path file) {
    return backbones.computeIfAbsent(file, Backbone::read);
  }

  /**
   * The user's settings under {@code data.PART}, such as {@code data.pictures}; an empty spec if
   * they are invalid.
   */
  DataSpec data(String part) {
    try {
      return DataSpec.read(add(part, JsonNodeFactory.instance.objectNode()));
    } catch (IllegalArgumentException e) {
      return DataSpec.ofClasses(List.of()); // appliedTo() reports the mistake later
    }
  }

  private ObjectNode add(String part, ObjectNode data) {
    given.forEach(
        (setting, value) -> {
          if (setting.isIn("data." + part)) {
            String[] path = setting.key().split("\\.");
            ObjectNode group = path.length == 2 ? data : data.withObjectProperty(part);
            group.set(path[path.length - 1], value.source().json());
          }
        });
    return data;
  }

  /**
   * Applies the user's {@code data.*} settings to a proposed preprocessing. Throws a {@link
   * UserError} if the result is invalid.
   */
  DataSpec appliedTo(DataSpec proposed) {
    Map<String, String> places = new LinkedHashMap<>();
    given.keySet().stream()
        .filter(setting -> setting.isIn("data"))
        .forEach(setting -> places.putIfAbsent(setting.key().split("\\.")[1], place(setting)));
    ObjectNode data = proposed.toJson();
    if (places.containsKey("target")) {
      data.remove(List.of("classes", "shares"));
    } else if (places.containsKey("classes")) {
      data.remove("target");
    }
    places.keySet().forEach(part -> add(part, data));
    try {
      return DataSpec.read(data);
    } catch (IllegalArgumentException all) {
      List<String> found = new ArrayList<>();
      places.forEach(
          (part, place) -> {
            try {
              DataSpec.read(add(part, JsonNodeFactory.instance.objectNode()));
            } catch (IllegalArgumentException e) {
              found.add(place + "data: " + e.getMessage());
            }
          });
      if (found.isEmpty()) { // each part is right, but they contradict each other
        found.add(places.values().iterator().next() + "data: " + all.getMessage());
      }
      throw error(found);
    }
  }
}
