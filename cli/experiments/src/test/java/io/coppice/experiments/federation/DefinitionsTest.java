package io.coppice.experiments.federation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.model.Mask;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.planner.Continuation;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.NoiseDefaults;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.planner.SettingsText;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.Algorithm;
import io.coppice.run.LogData;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Pins the definitions that users get by default. After changing a default on purpose, renew the
 * file with {@code -Dcoppice.write-docs}, and check that only the cases that you meant have
 * changed.
 */
class DefinitionsTest {

  private static final Path CASES =
      Repository.file("cli/experiments/src/test/resources/definitions.txt");
  private static final EarlierRound FROM = new EarlierRound("draft", 0, ByteBuffer.allocate(32));
  private static final KeyPair KEY = Signatures.newKeyPair();

  /** Each setting tries those of these values that its type accepts. */
  private static final List<String> OTHER_VALUES =
      List.of(
          "0.3",
          "16",
          "true",
          "false",
          "10s",
          "adam",
          "plain",
          "float32",
          "bfloat16",
          "federated",
          "last-round",
          "samples",
          "take",
          "measured",
          "paper:femnist",
          "bce");

  @TempDir private static Path directory;

  @BeforeAll
  static void writeData() throws IOException {
    table("small", 450, 2, 3, "");
    table("large", 2400, 2, 10, "");
    table("many-sites", 1500, 2, 12, "");
    table("two-sites", 450, 2, 2, "");
    table("four-classes", 1200, 4, 3, "");
    table("twelve-classes", 1200, 12, 3, "");
    table("number", 1200, 500, 3, "predict: number");
    table("windows", 1200, 2, 3, "window: 4");
    Files.copy(
        Repository.file("core/data/src/test/resources/data/cases/one-hot/x.npz"),
        directory.resolve("rows.npz"));
    images("images", 32);
    images("photos", 64);
  }

  private static void images(String name, int side) throws IOException {
    Random random = new Random(1);
    for (int i = 0; i < 60; i++) {
      BufferedImage image = new BufferedImage(side, side, BufferedImage.TYPE_INT_RGB);
      image.setRGB(0, 0, side, side, random.ints(side * side).toArray(), 0, side);
      Path folder =
          Files.createDirectories(directory.resolve(name + "/kind-" + "abc".charAt(i % 3)));
      ImageIO.write(image, "png", folder.resolve(i + ".png").toFile());
    }
  }

  private static void table(String name, int rows, int labels, int sites, String options)
      throws IOException {
    Random random = new Random(1);
    StringBuilder text = new StringBuilder("weight,work,site,label\n");
    for (int i = 0; i < rows; i++) {
      text.append(
          "%s,%s,%s,%s\n"
              .formatted(
                  random.nextInt(9000) / 100.0,
                  "xyz".charAt(random.nextInt(3)),
                  (char) ('a' + i % sites),
                  Math.min(random.nextInt(labels), random.nextInt(labels))));
    }
    Path folder = Files.createDirectories(directory.resolve(name));
    Files.writeString(folder.resolve("data.yaml"), options);
    Files.writeString(folder.resolve("table.csv"), text);
  }

  @Test
  @Tag("slow")
  void defaultsAreAsRecorded() throws IOException {
    List<String> lines =
        Files.readAllLines(CASES).stream()
            .map(line -> line.startsWith("#") ? line : replayed(line.split(" => ")[0]))
            .toList();
    if (System.getProperty("coppice.write-docs") != null) {
      Files.write(CASES, lines);
    }
    assertThat(lines).containsExactlyElementsOf(Files.readAllLines(CASES));
  }

  private static String replayed(String line) {
    List<TrainingRun> runs = new ArrayList<>();
    replay(line, runs);
    return line + " => " + String.join(", ", runs.stream().map(DefinitionsTest::summary).toList());
  }

  /** Adds all runs of a case, and returns the facts of the last one. */
  private static Facts replay(String line, List<TrainingRun> runs) {
    String[] cells = line.split(" \\| ");
    String[] who = cells[0].split(" ");
    Path data = directory.resolve(cells[1]);
    Overrides given = given(cells[2]);
    if (!who[0].equals("start")) {
      Map<String, Purpose> purposes =
          Map.of("demo", Purpose.EXPERIMENT, "compare", Purpose.COMPARISON, "check", Purpose.CHECK);
      LocalData local = local(data, who[1], given, purposes.get(who[0]));
      local.plan().statistics().ifPresent(runs::add);
      runs.add(local.plan().definition());
      return local.facts();
    }
    int partners = Integer.parseInt(who[1]);
    NoiseTerms.Need need = NoiseTerms.Need.valueOf(who[2]);
    Facts facts = start(data, partners, need, given, runs);
    for (int next = 3; next < cells.length; next++) {
      TrainingPlan earlier = TrainingPlan.of(runs.getLast(), 0);
      facts =
          coalition(partners, need)
              .with(
                  new Facts.Previous(
                      earlier, earlier, FROM, Mask.full(earlier.layout()), List.of()));
      runs.add(RunPlanner.plan(given(cells[next]), facts).definition());
    }
    return facts;
  }

  /** Each kind of data and run. A check plans photos without downloading MobileNet. */
  static Stream<String> kinds() {
    return """
    demo iid | small | -
    demo by:site | large | privacy=true
    demo iid | number | -
    demo iid | windows | -
    demo iid | images | -
    demo iid | small | model.network=mlp
    demo iid | small | max-macs=500
    start 3 OPTIONAL | images | max-size=4kB
    compare iid | small | pruning.policy=prunefl
    check iid | photos | -
    start 3 OPTIONAL | twelve-classes | -
    start 3 OPTIONAL | small | - | -
    start 3 OPTIONAL | small | pruning.policy=units | -
    start 3 OPTIONAL | small | privacy=false | privacy.epsilon=3
    start 4 REQUIRED | small | -
    start 4 REQUIRED | large | -
    start 4 REQUIRED | number | -
    start 4 REQUIRED | large | - | -
    start 4 REQUIRED | windows | -
    start 3 OPTIONAL | images | -
    start 3 OPTIONAL | images | - | -
    start 3 OPTIONAL | none | privacy=false
    start 4 OPTIONAL | none | privacy.epsilon=8 model.network=conv2
    start 3 OPTIONAL | none | model.file=ONNX/mlp_table.onnx
    start 3 OPTIONAL | images | model.file=ONNX/resnet8_trained.onnx
    start 3 OPTIONAL | images | model.file=ONNX/resnet8_trained.onnx | -
    """
        .lines();
  }

  /** The protocol itself knows the name of the policy none, so that one cannot be renamed. */
  static Stream<String> policies() {
    return MaskPolicy.all().stream()
        .map(MaskPolicy::name)
        .filter(
            name ->
                !name.equals(RunDefinition.NO_PRUNING) && !name.startsWith(RenamedPolicy.PREFIX));
  }

  @Tag("slow")
  @ParameterizedTest
  @MethodSource("policies")
  void aPolicyUnderAnotherNameGetsTheSameDefinitionForecastAndText(String policy) {
    String renamed = MaskPolicy.named(RenamedPolicy.PREFIX + policy).name();
    String options = MaskPolicy.named(policy).needsDensity() ? " pruning.density=0.1" : "";
    List<String> cases =
        """
        demo iid | small | POLICY
        demo iid | images | POLICY
        compare iid | small | POLICY
        check iid | photos | POLICY
        check iid | photos | POLICY max-size=1kB
        start 3 OPTIONAL | none | POLICY privacy=false
        start 3 OPTIONAL | none | POLICY rounds=5
        start 3 OPTIONAL | none | POLICY rounds=50
        start 3 OPTIONAL | none | POLICY max-size=30kB
        start 3 OPTIONAL | none | POLICY max-size=1kB
        start 3 OPTIONAL | none | POLICY model.file=ONNX/resnet8.onnx
        start 3 OPTIONAL | none | POLICY model.file=NPZ
        start 3 OPTIONAL | small | POLICY max-macs=500
        start 3 OPTIONAL | images | POLICY pruning.share=0.4 | -
        start 3 OPTIONAL | images | - | POLICY
        start 4 REQUIRED | large | POLICY
        """
            .lines()
            .map(line -> line.replace("POLICY", "pruning.policy=%1$s" + options))
            .toList();

    List<String> expected = cases.stream().map(line -> outcome(line.formatted(policy))).toList();

    assertThat(expected).anyMatch(outcome -> outcome.contains("RunCosts"));
    for (int i = 0; i < cases.size(); i++) {
      assertThat(outcome(cases.get(i).formatted(renamed)).replace(RenamedPolicy.PREFIX, ""))
          .as(cases.get(i))
          .isEqualTo(expected.get(i));
    }
  }

  /**
   * Describes the last run of a case, or its refusal: definition, forecast, texts, the rest after
   * an interruption, and the settings that a comparison keeps for its policy.
   */
  private static String outcome(String line) {
    try {
      Plan plan = RunPlanner.plan(lastGiven(line), replay(line, new ArrayList<>()));
      TrainingPlan run = TrainingPlan.of(plan.definition(), 0);
      List<Object> parts =
          new ArrayList<>(
              List.of(
                  withoutKeys(plan.definition()),
                  RunCosts.least(run, run.lastRound() + 1, 3),
                  RunCosts.most(run),
                  SettingsText.summary(run, Optional.empty()),
                  SettingsText.description(plan.definition()),
                  plan.diagnostics()));
      Overrides rest = Continuation.rest(run, 1, parts::add);
      Overrides compared =
          given("max-size=30kB cost=measured encoding.importance=float32")
              .withPolicy(plan.definition().getPruning().getPolicy());
      parts.addAll(
          List.of(
              rest.get(Settings.POLICY),
              rest.get(Settings.ROUNDS),
              Settings.ALL.stream().filter(compared::has).toList()));
      return parts.toString();
    } catch (UserError e) {
      return e.getMessage();
    }
  }

  private static Overrides lastGiven(String line) {
    return given(line.substring(line.lastIndexOf('|') + 2));
  }

  @Tag("variants")
  @ParameterizedTest
  @MethodSource("kinds")
  void aSettingWithItsPlannedValueChangesNothing(String kind) {
    Facts facts = replay(kind, new ArrayList<>());
    TrainingRun planned = RunPlanner.plan(lastGiven(kind), facts).definition();
    List<String> changes = new ArrayList<>();

    for (Setting<?> setting : Settings.ALL) {
      try {
        Overrides given = withPlanned(lastGiven(kind), setting, planned);
        TrainingRun run = RunPlanner.plan(given, facts).definition();
        if (!run.equals(planned)) {
          changes.add(setting + " gives " + SettingsText.difference(run, planned));
        }
      } catch (UserError e) {
        changes.add(setting + " is refused: " + e.getMessage());
      }
    }

    assertThat(changes).as(kind).isEmpty();
  }

  /** Adds a definition's value, as a user would give it. */
  private static Overrides withPlanned(Overrides given, Setting<?> setting, TrainingRun run) {
    if (setting.equals(Settings.ALGORITHM)) {
      return given.set("algorithm=" + Algorithm.of(run).name());
    }
    if (setting.equals(Settings.FILE)) {
      return given; // it has no default
    }
    Optional<String> text = setting.text(run);
    if (text.isEmpty()) {
      boolean isGroup = setting.equals(Settings.PRIVACY);
      return isGroup || setting.type().allowsNone()
          ? given.set(setting + (isGroup ? "=false" : "=none"))
          : given;
    }
    if (setting.isIn("data")) {
      return withPlannedData(given, setting, run);
    }
    if (setting.equals(Settings.EPSILON) && run.getPrivacy().getStatisticsEpsilon() != null) {
      return given.with(Settings.EPSILON, NoiseDefaults.totalEpsilon(run));
    }
    if (setting.equals(Settings.TRUSTED_KEYS)) {
      return given.with(Settings.TRUSTED_KEYS, run.getTrustedKeys());
    }
    if (setting.equals(Settings.PARTNERS)) {
      return given.with(Settings.PARTNERS, run.getPrivacy().getPartners());
    }
    return given.set(setting + "=" + text.get());
  }

  private static Overrides withPlannedData(Overrides given, Setting<?> setting, TrainingRun run) {
    if (setting.equals(DataSettings.COLUMNS)
        && Settings.STATISTICS_EPSILON.value(run).isPresent()) {
      return given; // given columns replace the histograms, so training gets their epsilon, too
    }
    List<Setting<?>> together =
        Stream.<List<Setting<?>>>of(
                List.of(DataSettings.MEANS, DataSettings.DEVIATIONS),
                List.of(DataSettings.TARGET_MEAN, DataSettings.TARGET_DEVIATION))
            .filter(pair -> pair.contains(setting))
            .findFirst()
            .orElse(List.of(setting));
    JsonNode data = LogData.read(run).toJson();
    for (Setting<?> part : together) {
      JsonNode value = data.at(part.key().replaceFirst("data", "").replace('.', '/'));
      String text = value.isContainerNode() ? value.toString() : part.text(run).orElseThrow();
      given.set(part + "=" + text);
    }
    return given;
  }

  @Tag("variants")
  @ParameterizedTest
  @ValueSource(
      strings = {
        "demo iid | small | -",
        "demo iid | images | -",
        "check iid | photos | -",
        "start 3 OPTIONAL | number | -",
        "start 3 OPTIONAL | small | - | -",
        "start 3 OPTIONAL | images | - | -",
        "start 3 REQUIRED | large | -",
        "start 3 OPTIONAL | none | model.file=ONNX/mlp_table.onnx"
      })
  void anotherValueKeepsTheRecipeOrIsRefused(String kind) {
    Facts facts = replay(kind, new ArrayList<>());
    String recipe = recipe(RunPlanner.plan(lastGiven(kind), facts).definition());
    // These name the recipe, or the task and the privacy that it is for.
    Set<Setting<?>> choosing =
        Set.of(
            Settings.ALGORITHM,
            Settings.FILE,
            Settings.NETWORK,
            Settings.POLICY,
            Settings.MAX_SIZE,
            Settings.MAX_MACS,
            Settings.MAX_TRAFFIC,
            Settings.DENSITY,
            Settings.PRIVACY,
            Settings.EPSILON,
            DataSettings.TARGET_MEAN,
            DataSettings.TARGET_DEVIATION);
    List<String> changes = new ArrayList<>();

    for (Setting<?> setting : Settings.ALL) {
      for (String value : choosing.contains(setting) ? List.<String>of() : OTHER_VALUES) {
        try {
          Overrides given = lastGiven(kind).set(setting + "=" + value);
          String found = recipe(RunPlanner.plan(given, facts).definition());
          if (!found.equals(recipe)) {
            changes.add("%s=%s gives %s".formatted(setting, value, found));
          }
        } catch (UserError e) {
          assertThat(e.getMessage()).isNotBlank();
        }
      }
    }

    assertThat(changes).as("%s has %s", kind, recipe).isEmpty();
  }

  private static String recipe(TrainingRun run) {
    return String.join(
        "/",
        Algorithm.of(run).name(),
        run.getArchitecture().getNetwork(),
        run.getPruning().getPolicy());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          demo iid | small | training.server-optimiser=adam ; for adam, set algorithm=fedavg
          demo iid | small | agents.participants=2 ; leave agents.participants out, or set algorithm=fedavg
          demo iid | small | cost=measured ; does not use measured costs
          demo iid | images | max-size=4kB pruning.policy=units pruning.density=0.3 ; to fit the size limit; leave pruning.density out
          demo iid | images | pruning.max-density=0.3 ; or use --pruning prunefl
          start 3 OPTIONAL | small | max-size=1kB ; the smallest size limit that it can meet is --max-size
          check iid | photos | data.means=[1,1,1] data.deviations=[2,2,2] ; scales its pixels itself
          start 3 OPTIONAL | none | model.network=logistic pruning.policy=probe max-size=2kB ; leave --pruning out
          start 3 OPTIONAL | small | - | pruning.policy=none pruning.density=0.3 ; or use --pruning probe
          start 4 REQUIRED | small | training.server-optimiser=plain ; or set algorithm to dpsgd
          """)
  void aRecipeSaysWhatItCannotHonour(String line, String sentence) {
    assertThatThrownBy(() -> replay(line, new ArrayList<>()))
        .isInstanceOf(UserError.class)
        .hasMessageContaining(sentence);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          demo iid | small | model.network=mlp ; not-the-table-recipe
          demo iid | small | pruning.policy=units ; ''
          demo iid | small | algorithm=fedavg ; not-the-table-recipe
          compare iid | small | pruning.policy=none ; ''
          start 4 REQUIRED | large | model.network=mlp ; not-the-table-recipe
          start 3 OPTIONAL | small | - | pruning.policy=units ; ''
          demo iid | small | pruning.half-life=5 ; unused-setting
          demo iid | small | pruning.policy=none ; ''
          demo iid | windows | - ; ''
          start 3 OPTIONAL | small | pruning.policy=units | - ; ''
          """)
  void leavingTheRecipeOfTablesGivesAWarning(String line, String code) {
    Plan plan = RunPlanner.plan(lastGiven(line), replay(line, new ArrayList<>()));

    assertThat(plan.diagnostics().stream().filter(Diagnostic::isWarning).map(Diagnostic::code))
        .containsExactlyElementsOf(code.isEmpty() ? List.of() : List.of(code));
  }

  @ParameterizedTest
  @CsvSource({
    "-, FIRST_DEMO",
    "seed=7 rounds=50 training.batch=20 algorithm=fedavg privacy=false, FIRST_DEMO",
    "training.batch=10, BUNDLED_DEMO",
    "pruning.density=0.12, BUNDLED_DEMO",
    "privacy=true, BUNDLED_DEMO"
  })
  void theFirstDemoStaysShortWithItsOwnValues(String settings, Purpose purpose) {
    assertThat(Purpose.ofDemo(Purpose.showingPruning(given(settings)))).isEqualTo(purpose);
  }

  private static Overrides given(String settings) {
    Overrides given = new Overrides();
    Stream.of(settings.split(" "))
        .filter(setting -> !setting.equals("-"))
        .map(
            setting ->
                setting.replace(
                    "ONNX", Repository.file("core/learning/src/test/resources/onnx").toString()))
        .map(
            setting ->
                setting.replace(
                    "NPZ",
                    Repository.file("core/planner/src/test/resources/convolutional.npz")
                        .toString()))
        .forEach(given::set);
    return given;
  }

  /** Keys are random, so digests and comparisons leave them out. */
  private static TrainingRun withoutKeys(TrainingRun defined) {
    TrainingRun run = TrainingRun.newBuilder(defined).setTrustedKeys(null).build();
    if (run.getPrivacy() != null) {
      run.getPrivacy()
          .getPartners()
          .forEach(partner -> partner.setPublicKey(ByteBuffer.allocate(0)));
    }
    return run;
  }

  private static String summary(TrainingRun defined) {
    TrainingRun run = withoutKeys(defined);
    return "%s/%s %s"
        .formatted(
            Algorithm.of(run).name(),
            run.getPruning().getPolicy(),
            Digests.brief(ContentDigest.of(run)));
  }

  private static TableHistograms.Result histograms(Dataset own, int partners) {
    long rows = (long) partners * own.size();
    return new TableHistograms.Result(own.proposal(), rows, rows, 2, List.of());
  }

  private static Map<String, NoiseTerms> terms(NoiseTerms.Need need) {
    return Map.of("partner-a", new NoiseTerms(need, 8, 0, false, true, Set.of()));
  }

  private static LocalData local(Path data, String partition, Overrides given) {
    return local(data, partition, given, Purpose.EXPERIMENT);
  }

  private static LocalData local(Path data, String partition, Overrides given, Purpose purpose) {
    return new LocalData(
        new LocalData.Options(data, 1, Optional.of(partition), Optional.empty()), given, purpose);
  }

  private static Facts coalition(int partners, NoiseTerms.Need need) {
    Facts.Members local = LocalPartners.of(partners, _ -> KEY);
    return Facts.of(Purpose.OPERATOR)
        .with(new Facts.Members(local.partners(), local.agents(), List.of(), terms(need)));
  }

  private static Facts start(
      Path data, int partners, NoiseTerms.Need need, Overrides given, List<TrainingRun> runs) {
    Facts facts = coalition(partners, need);
    if (Files.exists(data)) {
      Dataset own = DataDefaults.shaped(Datasets.open(data, Split.TRAIN).labelled(), given);
      facts = facts.with(new Facts.Data(own, own.spec()));
      RunPlanner.plan(given, facts).statistics().ifPresent(runs::add);
      if (!runs.isEmpty()) {
        facts = facts.with(histograms(own, partners));
      }
    }
    runs.add(RunPlanner.plan(given, facts).definition());
    return facts;
  }

  @ParameterizedTest
  @CsvSource({"small, 3, 3", "large, 10, 10", "many-sites, 12, 3"})
  void aPrivateDemoHasThePrivacyOfACoalition(String data, int sites, int keepers) {
    Overrides given = given("privacy.epsilon=3.5");
    List<TrainingRun> real = new ArrayList<>();
    start(directory.resolve(data), sites, NoiseTerms.Need.REQUIRED, given, real);

    Plan demo = local(directory.resolve(data), "by:site", given).plan();

    assertThat(demo.definition().getPrivacy().getKeepers()).hasSize(keepers);
    assertThat(
            List.of(demo.statistics().orElseThrow().getPrivacy(), demo.definition().getPrivacy()))
        .usingRecursiveFieldByFieldElementComparatorIgnoringFields("partners", "range")
        .isEqualTo(real.stream().map(TrainingRun::getPrivacy).toList());
  }

  @Test
  void aDemoSaysWhatRunStartWouldRefuse() {
    LocalData data = local(directory.resolve("two-sites"), "by:site", given("privacy.epsilon=3.5"));
    data.take(histograms(data.test(), 2));
    Plan plan = data.plan();

    assertThat(data.share(plan.definition())).hasSize(3);
    assertThat(data.notes(plan))
        .extracting(Diagnostic::code)
        .contains("too-few-partners", "too-few-for-noise");
  }

  @Test
  void everyValueHasAReason() {
    Plan plan = local(directory.resolve("small"), "iid", given("seed=7")).plan();

    assertThat(plan.reasons())
        .extracting(Plan.Reason::setting)
        .containsAll(
            Settings.ALL.stream()
                .filter(setting -> setting.text(plan.definition()).isPresent())
                .toList());
    assertThat(plan.reasons())
        .filteredOn(reason -> reason.origin() == Plan.Origin.USER)
        .extracting(Plan.Reason::value)
        .containsExactly("7");
  }
}
