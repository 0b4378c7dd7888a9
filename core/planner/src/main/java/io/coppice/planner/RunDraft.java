package io.coppice.planner;

import static io.coppice.planner.PruningDefaults.COST;
import static io.coppice.planner.PruningDefaults.POLICY;
import static io.coppice.run.settings.Settings.FILE;
import static io.coppice.run.settings.Settings.NETWORK;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.coppice.common.NearMiss;
import io.coppice.common.PlainText;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.onnx.Backbone;
import io.coppice.learning.statistics.StatisticsQuery;
import io.coppice.run.Algorithm;
import io.coppice.run.Choice;
import io.coppice.run.LogData;
import io.coppice.run.RunDefinition;
import io.coppice.run.algorithm.solve.Solve;
import io.coppice.run.algorithm.statistics.Statistics;
import io.coppice.run.model.InitialModel;
import io.coppice.run.policy.Inheritance;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.PruneFl;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.privacy.Voucher;
import io.coppice.run.settings.DefinitionValidator;
import io.coppice.run.settings.ModelFile;
import io.coppice.run.settings.Setting;
import io.coppice.run.settings.Settings;
import io.coppice.run.user.UserError;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.Encodings;
import io.coppice.schemas.Evaluation;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Participation;
import io.coppice.schemas.PruningPolicy;
import io.coppice.schemas.SignatureRule;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedRecords;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Stream;

/**
 * The settings that a user gave in a file and in options. {@link #complete} adds the defaults and
 * makes the definition, or reports all mistakes at once.
 */
public final class RunDraft {

  static {
    TrustedRecords.register();
  }

  /** Unknown settings that are named; nobody reads thousands. */
  private static final int MAX_PROBLEMS = 20;

  private static final String RUN = "run";
  private static final String DATA = "data.";

  private static final String TRUSTED_KEYS = "agents.trusted-keys";
  private static final String PRIVACY = "privacy";
  static final String PATIENCE = "evaluation.patience";

  /**
   * @param place start of messages about it, such as the line in a file
   * @param name the setting as the user wrote it
   */
  private record Given(JsonNode value, String place, String name) {
    String text() {
      return RunFile.text(value);
    }
  }

  private final Map<String, Given> given = new LinkedHashMap<>();
  private final Map<String, String> defaults = new LinkedHashMap<>();
  private final Map<String, Object> inherited = new LinkedHashMap<>();
  private final List<String> problems = new ArrayList<>();

  /** What the data suggests. */
  private DataSpec proposed = DataSpec.ofClasses(List.of());

  /** Whether the run continues an earlier one, with the same classes. */
  private boolean keepsTask;

  /** Files that were read. Copies share them, because large networks take time. */
  private Map<Path, Backbone> backbones = new HashMap<>();

  private boolean isOnlyChecked;

  public RunDraft() {}

  private RunDraft(RunDraft other) {
    given.putAll(other.given);
    defaults.putAll(other.defaults);
    inherited.putAll(other.inherited);
    problems.addAll(other.problems);
    proposed = other.proposed;
    keepsTask = other.keepsTask;
    backbones = other.backbones;
    isOnlyChecked = other.isOnlyChecked;
  }

  /**
   * Adds the settings of a YAML or JSON file.
   *
   * @throws UserError if it cannot be read
   */
  public RunDraft file(Path file) {
    return file(RunFile.read(file), file);
  }

  RunDraft file(String text, Path file) {
    RunFile.parse(text, file, problems)
        .forEach((key, value) -> set(key, new Given(value.json(), value.place(), key)));
    return this;
  }

  /**
   * Adds a setting from {@code --set}.
   *
   * @param assignment such as {@code training.batch=20}
   */
  public RunDraft set(String assignment) {
    int equals = assignment.indexOf('=');
    if (equals < 1) {
      throw UserError.badInput(
          "--set is '" + assignment + "'; it must be KEY=VALUE, such as training.batch=20.");
    }
    String key = assignment.substring(0, equals).strip();
    set(key, new Given(RunFile.value(assignment.substring(equals + 1).strip()), "--set: ", key));
    return this;
  }

  /** Adds a setting that has its own option, such as {@code --rounds}. */
  public RunDraft option(String option, String key, String text) {
    set(key, new Given(TextNode.valueOf(text), "", option));
    return this;
  }

  /**
   * {@code encoding} is short for {@code encoding.delta}, which the other encodings follow by
   * default.
   */
  private void set(String key, Given value) {
    if (key.equals("encoding")) {
      set("encoding.delta", value);
    } else if (key.equals(RUN) || Settings.find(key).isPresent()) {
      given.remove(key);
      given.put(key, value);
    } else if (problems.size() < MAX_PROBLEMS) {
      List<String> keys = Settings.ALL.stream().map(Setting::key).toList();
      List<String> group = keys.stream().filter(found -> found.startsWith(key + ".")).toList();
      problems.add(
          value.place()
              + (group.isEmpty()
                  ? unknown(key, keys)
                  : key + " is a group of settings: " + String.join(", ", group) + "."));
    }
  }

  private static String unknown(String key, List<String> keys) {
    return "There is no setting "
        + key
        + NearMiss.of(key, keys)
            .map(meant -> ": did you mean " + meant + "?")
            .orElse("; 'coppice run example' lists them.");
  }

  /** A copy with another default, such as the image shape of the data set. */
  public RunDraft orElse(String key, String text) {
    RunDraft draft = new RunDraft(this);
    draft.defaults.put(key, text);
    return draft;
  }

  /** A copy with a default that is read already. Those of {@link #orElse} count more. */
  RunDraft orValue(String key, Object value) {
    RunDraft draft = new RunDraft(this);
    draft.inherited.put(key, value);
    return draft;
  }

  /** A copy that continues an earlier run, with the same classes. */
  RunDraft keepingTask() {
    RunDraft draft = new RunDraft(this);
    draft.keepsTask = true;
    return draft;
  }

  /** A copy to check data with, never to run. Weights that would be downloaded are zeros. */
  public RunDraft onlyChecked() {
    RunDraft draft = new RunDraft(this);
    draft.isOnlyChecked = true;
    return draft;
  }

  boolean isOnlyChecked() {
    return isOnlyChecked;
  }

  /** A copy that prepares data like this, but for what the user gives. */
  public RunDraft preparing(DataSpec spec) {
    RunDraft draft = new RunDraft(this);
    draft.proposed = spec;
    return draft;
  }

  /** What the user gives for one part of the group data, such as images; nothing if it is wrong. */
  DataSpec data(String part) {
    try {
      return DataSpec.read(with(part, JsonNodeFactory.instance.objectNode()));
    } catch (IllegalArgumentException e) {
      return DataSpec.ofClasses(List.of()); // complete() reports it
    }
  }

  /** How the run prepares its data; nothing if that is wrong. */
  DataSpec data() {
    return readData(new ArrayList<>());
  }

  /** Adds what the user gives for one part of the group data. */
  private ObjectNode with(String part, ObjectNode data) {
    given.forEach(
        (key, value) -> {
          String[] path = key.split("\\.");
          if (key.startsWith(DATA) && path[1].equals(part)) {
            ObjectNode group = path.length == 2 ? data : data.withObjectProperty(part);
            group.set(path[path.length - 1], value.value());
          }
        });
    return data;
  }

  /** A run of statistics with the same agents and partners. */
  public RunDraft statistics(StatisticsQuery query) {
    return summing(Statistics.NAME, query.spec());
  }

  /** A run of an algorithm without a network, with the same agents and partners. */
  RunDraft summing(String algorithm, DataSpec spec) {
    RunDraft draft = preparing(spec);
    Stream.of(draft.given.keySet(), draft.defaults.keySet(), draft.inherited.keySet())
        .forEach(
            keys ->
                keys.removeIf(
                    key ->
                        !key.matches(
                            "agents\\.(?!participants).*|privacy(?!.range|.statistics).*|seed|.*shard.*")));
    return draft.set(Settings.ALGORITHM + "=" + algorithm);
  }

  /** A copy of an open run, without the settings of a private one. */
  public RunDraft open() {
    RunDraft draft = new RunDraft(this);
    draft.given.keySet().removeIf(key -> key.startsWith(PRIVACY));
    draft.defaults.put(PRIVACY, "false");
    draft.inherited.remove(Settings.EPSILON);
    if (hasDifferentialPrivacy()) {
      draft.given.remove(Settings.ALGORITHM);
      draft.defaults.remove(Settings.ALGORITHM);
    }
    return draft;
  }

  /** Whether the run is private, as far as this draft says. */
  public boolean isPrivate() {
    String byDefault = hasDifferentialPrivacy() ? "true" : defaults.getOrDefault(PRIVACY, "false");
    return text(PRIVACY).orElse(byDefault).equals("true");
  }

  /** Whether the run has {@code privacy.epsilon}. */
  public boolean hasDifferentialPrivacy() {
    return text(Settings.EPSILON)
        .map(text -> !text.equals("none"))
        .orElse(inherited.containsKey(Settings.EPSILON));
  }

  /** The algorithm that the user, the network or an earlier run has chosen. */
  public Optional<String> algorithm() {
    return chosen(Settings.ALGORITHM)
        .or(() -> Optional.ofNullable((String) inherited.get(Settings.ALGORITHM)))
        .or(() -> Optional.of(Solve.NAME).filter(_ -> hasNewHead() || Pretrained.isSolved(this)));
  }

  /** False if the user has chosen an algorithm without a network, such as statistics. */
  public boolean trainsNetwork() {
    return text(Settings.ALGORITHM)
        .flatMap(Algorithm::find)
        .map(Algorithm::trainsNetwork)
        .orElse(true);
  }

  /** Whether the run solves a head instead of training. */
  public boolean solves() {
    return algorithm().equals(Optional.of(Solve.NAME));
  }

  /** The settings that follow from the algorithm, because nothing else decides them. */
  public List<Choice> algorithmChoices() {
    Algorithm algorithm =
        algorithm()
            .flatMap(Algorithm::find)
            .orElseGet(() -> Algorithm.byDefault(hasDifferentialPrivacy()));
    Optional<Choice> whole =
        solves() && Pretrained.staysWhole(this)
            ? Optional.of(
                new Choice(
                    POLICY,
                    RunDefinition.NO_PRUNING,
                    "the network has no channels to spare, so it stays whole"))
            : Optional.empty();
    return algorithm.defaults().stream()
        .map(choice -> whole.filter(other -> other.key().equals(choice.key())).orElse(choice))
        .filter(choice -> !given.containsKey(choice.key()))
        .filter(
            choice -> !defaults.containsKey(choice.key()) && !inherited.containsKey(choice.key()))
        .toList();
  }

  /**
   * The settings of pruning and early stopping that follow from the others.
   *
   * @param run has all settings before {@code evaluation.patience}
   */
  List<Choice> lateChoices(TrainingRun run) {
    if (!trainsNetwork() || solves() || (hasDifferentialPrivacy() && !NoiseDefaults.areIn(run))) {
      return List.of();
    }
    List<Choice> choices = new ArrayList<>();
    // Small data get few rounds and no initial pruning. Then PruneFL would save next to nothing.
    boolean isShort =
        text("rounds").isEmpty()
            && run.getRounds() < PruningDefaults.PRUNEFL_ROUNDS
            && chosen("pruning.initial").equals(Optional.of("false"));
    if ((isPrivate() || isShort) && chosen(POLICY).isEmpty() && !asksForPruneFl()) {
      choices.addAll(PruningDefaults.of(run));
      if (given.containsKey(COST)) { // also where the default would not cut
        choices.set(0, new Choice(POLICY, UnitPruning.NAME, "you have set " + COST));
      }
    }
    if (text("rounds").isEmpty() && !continues() && !hasDifferentialPrivacy()) {
      TrainingDefaults.patience(run).ifPresent(choices::add);
    }
    choices.removeIf(choice -> chosen(choice.key()).isPresent());
    return choices;
  }

  /** Settings such as {@code --density} need no {@code --pruning prunefl}. */
  private boolean asksForPruneFl() {
    return text(COST).isEmpty()
        && given.keySet().stream()
            .filter(key -> key.matches("pruning\\..*|encoding.importance.*|cost"))
            .anyMatch(key -> !given.get(key).text().equals("false"));
  }

  /** A copy with another policy, without the settings that only the old policy uses. */
  public RunDraft withPolicy(String name) {
    RunDraft draft = new RunDraft(this);
    draft.given.put(POLICY, new Given(TextNode.valueOf(name), "", "--policies"));
    MaskPolicy policy = policy(name, new ArrayList<>());
    draft.given.keySet().removeIf(key -> isForeign(policy, key));
    if (!name.equals(PruneFl.NAME)) {
      draft.given.keySet().removeIf(key -> key.startsWith("encoding.importance"));
    }
    return draft;
  }

  /** The text that the user gave for a setting. */
  public Optional<String> text(String key) {
    return Optional.ofNullable(given.get(key)).map(Given::text);
  }

  /** The text that the user gave, or else the one from {@link #orElse}. */
  Optional<String> chosen(String key) {
    return text(key).or(() -> Optional.ofNullable(defaults.get(key)));
  }

  /** Whether the network comes from an earlier run. */
  boolean continues() {
    return inherited.containsKey(FILE);
  }

  Backbone backbone(Path file) {
    return backbones.computeIfAbsent(file, Backbone::read);
  }

  /**
   * Whether Coppice puts a new head on a pretrained network. That depends on the data, so ask the
   * result of {@link DataDefaults#of}. Downloads nothing.
   */
  public boolean hasNewHead() {
    return Pretrained.isMobileNet(this) || Pretrained.unfitFile(this).isPresent();
  }

  /** What a person should know about a {@linkplain #hasNewHead new head}, in sentences. */
  public Optional<String> aboutNetwork() {
    return Stream.of(Pretrained.note(this), Pretrained.wholeLayers(this))
        .flatMap(Optional::stream)
        .reduce((one, more) -> one + " " + more);
  }

  /** The run id that the user gave. */
  public Optional<String> runId() {
    return text(RUN);
  }

  /**
   * Makes the definition, without id and time.
   *
   * @throws UserError with one line per mistake
   */
  public TrainingRun.Builder complete() {
    return complete(Optional.empty());
  }

  /** Makes the definition of a run whose policy may take something over from a finished run. */
  public TrainingRun.Builder complete(Optional<Inheritance.Source> source) {
    List<String> found = new ArrayList<>(problems);
    TrainingRun run = read(found);
    runId()
        .filter(id -> !LogKeys.isName(id))
        .ifPresent(id -> found.add(start(RUN) + refusal(RUN, LogKeys.NAME_WORDS)));
    MaskPolicy policy = policy(run.getPruning().getPolicy(), found);
    if (policy != null) {
      given.keySet().stream()
          .filter(key -> isForeign(policy, key) && !given.get(key).text().equals("false"))
          .forEach(
              key ->
                  found.add(
                      "%spruning.policy %s does not use %s."
                          .formatted(start(key), policy.name(), key)));
    }
    checkSteps(found);
    if (found.isEmpty()) {
      Settings.completeScaling(run);
      schedule(run, policy, source, found);
    }
    if (found.isEmpty()) {
      DefinitionValidator.problems(run)
          .forEach(problem -> found.add(start(problem.key()) + problem.sentence()));
    }
    if (found.isEmpty()) {
      DefinitionValidator.refusals(run)
          .forEach(problem -> found.add(start(problem.key()) + problem.sentence()));
    }
    if (found.isEmpty() && run.getPrivacy() != null) {
      // Readers leave this out: they read definitions often, and keepers check every voucher.
      Voucher.fault(run, LocalDate.now(ZoneOffset.UTC))
          .ifPresent(fault -> found.add(start(TRUSTED_KEYS) + TRUSTED_KEYS + ": " + fault));
    }
    if (!found.isEmpty()) {
      found.replaceAll(PlainText::line);
      throw UserError.badInput(String.join(System.lineSeparator(), found));
    }
    return TrainingRun.newBuilder(run);
  }

  /**
   * The initial weights of the definition, as records for a number of partitions. None if it has
   * one of Coppice's own networks.
   */
  public IntFunction<List<CheckpointShard>> weights(TrainingRun run) {
    Optional<float[]> initial =
        hasNewHead()
            ? Optional.of(ModelFile.parameters(Pretrained.network(this)))
            : text(FILE).map(file -> ModelFile.parameters(Path.of(file)));
    return initial
        .<IntFunction<List<CheckpointShard>>>map(
            parameters ->
                partitions -> InitialModel.toLog(RunDefinition.of(run, 0), parameters, partitions))
        .orElse(partitions -> List.of());
  }

  private TrainingRun read(List<String> found) {
    TrainingRun run = new TrainingRun();
    run.setRunId("draft");
    run.setCreatedAt(Instant.EPOCH);
    run.setSignatures(SignatureRule.REQUIRED);
    run.setArchitecture(new Architecture());
    run.setTraining(new LocalTraining());
    run.setParticipation(new Participation());
    run.setPruning(new PruningPolicy());
    run.setEvaluation(new Evaluation());
    run.setEncoding(new Encodings());
    DataSpec data = readData(found);
    // Columns that were written by hand, or by an earlier version, have no ramps.
    boolean wantsRamps =
        given.containsKey("data.columns") && "tabular".equals(chosen(NETWORK).orElse(""));
    run.setData(LogData.write(wantsRamps ? data.bounded() : data));
    Map<String, String> chosen = new HashMap<>(defaults);
    algorithmChoices().forEach(choice -> chosen.put(choice.key(), choice.value()));
    chosen.put(PRIVACY, String.valueOf(isPrivate()));
    if (given.containsKey("encoding.delta") || given.containsKey("encoding.aggregate")) {
      chosen.put(Settings.BITS, "0");
    }
    algorithm().ifPresent(name -> chosen.put(Settings.ALGORITHM, name));
    run.getPruning().setPolicy(text(POLICY).orElse(chosen.get(POLICY))); // rounds may depend on it
    Set<String> read = new HashSet<>();
    for (Setting setting : Settings.ALL) {
      if (setting.key().startsWith(DATA)) {
        continue;
      }
      if (setting.key().equals(FILE) && hasNewHead()) {
        if (!found.isEmpty()) {
          break; // nothing is downloaded for a draft with mistakes
        }
        run.setModel(UserError.reading("--model", () -> ModelFile.toLog(Pretrained.network(this))));
        read.add(FILE);
        continue;
      }
      if (setting.key().equals(PATIENCE) && found.isEmpty()) {
        try {
          lateChoices(run).forEach(choice -> chosen.put(choice.key(), choice.value()));
        } catch (IllegalArgumentException e) {
          // The network does not fit its data. The rules say why.
        }
      }
      Given value = given.get(setting.key());
      if ((value == null && !found.isEmpty()) || !read.containsAll(setting.kind().needs())) {
        continue; // it may depend on what is wrong
      }
      if (value == null
          && !chosen.containsKey(setting.key())
          && inherited.containsKey(setting.key())) {
        setting.set(run, inherited.get(setting.key()));
        read.add(setting.key());
        continue;
      }
      String text =
          value != null
              ? value.text()
              : chosen.containsKey(setting.key())
                  ? chosen.get(setting.key())
                  : fallback(setting, run);
      Optional<String> problem =
          text == null ? Optional.empty() : read(setting, text, run, found.isEmpty());
      problem.ifPresentOrElse(
          what -> found.add(start(setting.key()) + what), () -> read.add(setting.key()));
    }
    return run;
  }

  private String fallback(Setting setting, TrainingRun run) {
    return FineTuning.DEFAULTS.containsKey(setting.key()) && fineTunes(run)
        ? FineTuning.DEFAULTS.get(setting.key())
        : setting.fallback().apply(run);
  }

  /** A model that gets new classes or is cut has much to learn, and keeps the usual steps. */
  private boolean fineTunes(TrainingRun run) {
    boolean isChosen =
        Stream.of(given.keySet(), defaults.keySet(), inherited.keySet())
            .flatMap(Set::stream)
            .anyMatch(FineTuning.DEFAULTS::containsKey);
    boolean isCut =
        UnitPruning.NAME.equals(text(POLICY).orElse(defaults.get(POLICY)))
            || Continuation.hasDensity(this);
    return !isChosen
        && !isCut
        && !solves()
        && FineTuning.suits(run)
        && (keepsTask || FineTuning.isExported(run));
  }

  private DataSpec readData(List<String> found) {
    Map<String, String> places = new LinkedHashMap<>();
    given.forEach(
        (key, value) -> {
          if (key.startsWith(DATA)) {
            places.putIfAbsent(key.split("\\.")[1], value.place());
          }
        });
    ObjectNode data = proposed.toJson();
    if (places.containsKey("target")) {
      data.remove(List.of("classes", "shares"));
    } else if (places.containsKey("classes")) {
      data.remove("target");
    }
    places.keySet().forEach(part -> with(part, data));
    try {
      return DataSpec.read(data);
    } catch (IllegalArgumentException all) {
      int before = found.size();
      places.forEach(
          (part, place) -> {
            try {
              DataSpec.read(with(part, JsonNodeFactory.instance.objectNode()));
            } catch (IllegalArgumentException e) {
              found.add(place + "data: " + e.getMessage());
            }
          });
      if (found.size() == before) { // each part is right, but they contradict each other
        found.add(places.values().iterator().next() + "data: " + all.getMessage());
      }
      return DataSpec.ofClasses(List.of());
    }
  }

  /**
   * Sets a value, or returns what is wrong with it.
   *
   * @param complete whether all earlier settings were right
   */
  private Optional<String> read(Setting setting, String text, TrainingRun run, boolean complete) {
    try {
      Object value = setting.kind().reader().apply(text, run);
      Object plain = value instanceof Optional<?> optional ? optional.orElse(null) : value;
      if (value == null || (plain != null && !setting.kind().allows().test(plain))) {
        return Optional.of(refusal(setting.key(), setting.kind().words()));
      }
      boolean isSet = setting.set(run, plain);
      return isSet || plain == null || !complete || !given.containsKey(setting.key())
          ? Optional.empty()
          : Optional.of(
              setting.key()
                  + (setting.key().startsWith(PRIVACY)
                      ? " needs a private run, which has keepers; use --privacy."
                      : " has no effect: the run has no initial pruning."));
    } catch (NumberFormatException e) {
      return Optional.of(refusal(setting.key(), setting.kind().words()));
    } catch (IllegalArgumentException | IllegalStateException e) {
      return Optional.of(setting.key() + ": " + e.getMessage());
    }
  }

  private String refusal(String key, String allowed) {
    Given value = given.get(key);
    return String.format(
        "%s is %s; it must be %s.",
        value == null ? key : value.name(), value == null ? "wrong" : value.text(), allowed);
  }

  private String start(String key) {
    return given.containsKey(key) ? given.get(key).place() : "";
  }

  private MaskPolicy policy(String name, List<String> found) {
    try {
      return name == null ? null : MaskPolicy.named(name);
    } catch (IllegalArgumentException e) {
      found.add(start(POLICY) + e.getMessage());
      return null;
    }
  }

  private static boolean isForeign(MaskPolicy policy, String key) {
    return MaskPolicy.SPECIAL_SETTINGS.stream().anyMatch(key::startsWith)
        && policy.settings().stream().noneMatch(key::startsWith);
  }

  /** Gradient steps and a solved head rule each other out. */
  private void checkSteps(List<String> found) {
    if (solves()) {
      given.keySet().stream()
          .filter(key -> key.startsWith("training."))
          .findFirst()
          .ifPresent(
              key ->
                  found.add(
                      "%sAlgorithm solve takes no gradient steps; leave %s out. %s"
                          .formatted(start(key), given.get(key).name(), Solve.OTHERWISE)));
    } else if (Pretrained.isSolved(this) && !hasNewHead()) {
      found.add(
          start(Settings.ALGORITHM)
              + "Gradient steps would ruin the solved head of model.file; leave algorithm out.");
    }
  }

  /** Lets the policy check the settings and plan its decisions. */
  private void schedule(
      TrainingRun run, MaskPolicy policy, Optional<Inheritance.Source> source, List<String> found) {
    try {
      source.ifPresent(finished -> policy.inherits().apply(finished, run));
      policy.check(run);
      run.getPruning().setDecisions(policy.schedule(run));
      checkPatience(run, policy, found);
    } catch (IllegalArgumentException e) {
      found.add(start(POLICY) + "pruning.policy: " + e.getMessage());
    }
  }

  /** A run that is still pruning does not end early: its model would be too large. */
  private void checkPatience(TrainingRun run, MaskPolicy policy, List<String> found) {
    int patience = run.getEvaluation().getPatience();
    int left = run.getRounds() - 1 - policy.lastPruning(run);
    if (given.containsKey(PATIENCE) && patience > 0 && patience >= left) {
      String why =
          left > 1
              ? "; it must be less than the number of rounds after the last pruning, " + left
              : ", but with these settings policy %s prunes until the last round; leave it out"
                  .formatted(policy.name());
      found.add("%s%s is %d%s.".formatted(start(PATIENCE), PATIENCE, patience, why));
    }
  }
}
