package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.coppice.common.model.Mask;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.planner.Facts;
import io.coppice.planner.Overrides;
import io.coppice.planner.RunPlanner;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.Footprint;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.SmallMnist;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Pins what a first consent covers, and checks that the planner's defaults lie within that. */
class RecipeTest {

  private static final String NPZ = "model.file=../planner/src/test/resources/";
  private static final String ONNX = "model.file=../learning/src/test/resources/onnx/";
  private static final String COLUMNS =
      " data.columns=[{\"name\":\"x\",\"kind\":\"number\"},{\"name\":\"y\",\"kind\":\"number\"}]";
  private static final String RAMPS =
      " data.columns=[{\"name\":\"x\",\"kind\":\"number\",\"ramps\":{\"knots\":[0,1,2],\"means\":[0.7,0.3],\"deviation\":1}}]";
  private static final String TABLE = "algorithm=fedavg-table data.classes=[a,b]" + RAMPS;
  private static final String NUMBER = " data.target.mean=1 data.target.deviation=2";

  private static TrainingPlan define(String settings, Facts facts) {
    Overrides given = new Overrides();
    Stream.of(settings.split(" ")).filter(setting -> !setting.isEmpty()).forEach(given::set);
    return TrainingPlan.of(RunPlanner.plan(given, facts).definition(), 0);
  }

  private static TrainingPlan define(String settings) {
    return define(settings, Clinic.COALITION);
  }

  private static TrainingPlan after(TrainingPlan earlier, List<String> classes, String settings) {
    EarlierRound from = new EarlierRound(earlier.id(), 0, ByteBuffer.allocate(32));
    Mask mask = Mask.full(earlier.layout());
    return define(
        settings, Clinic.COALITION.with(new Facts.Previous(earlier, earlier, from, mask, classes)));
  }

  /**
   * Owners have agreed to these limits. Change the file only together with a line in the changelog
   * that tells them what their consent now covers.
   */
  @Test
  void theLimitsStayAsOwnersHaveAgreedToThem() throws IOException {
    // The limits depend on these settings, so no default may choose them.
    String steps = " rounds=40 training.batch=40 training.learning-rate=0.2 pruning.policy=none";
    String plain = steps + " training.server-optimiser=plain";
    String images = "model.network=lenet5" + steps + " training.server-optimiser=momentum";
    List<String> usual = limits(define(images));
    List<String> lines = new ArrayList<>(List.of("# Images"));
    lines.addAll(usual);
    for (String[] kind :
        new String[][] {
          {"Many rounds", images.replace("rounds=40", "rounds=400")},
          {"Fewer units", images.replace("=none", "=units")},
          {"A large network", images.replace("=none", "=units").replace("lenet5", "conv2")},
          {"A sparse start", images.replace("=none", "=probe pruning.density=0.3")},
          {"Adam", images.replace("=momentum", "=adam")},
          {"Tiny images", "model.network=mlp model.input=[1,8,8]" + plain},
          {"Uneven classes", "data.classes=[a,b] data.shares=[0.7,0.3] " + images},
          {"Time series", "model.network=conv1d model.input=[2,1,20]" + COLUMNS + plain},
          {"A table", TABLE + plain},
          {"A table with large batches", TABLE + plain.replace("batch=40", "batch=100")},
          {"A table with fewer units", TABLE + plain.replace("=none", "=units")},
          {"A number from a table", "algorithm=fedavg-table" + RAMPS + NUMBER + plain},
          {"A number by fedavg", "algorithm=fedavg model.network=tabular" + RAMPS + NUMBER + plain},
          {"A number without ramps", "model.network=mlp" + COLUMNS + NUMBER + plain},
          {"Fine-tuning", ONNX + "resnet8.onnx" + plain.replace("0.2", "0.02")},
          {"A solved head", ONNX + "resnet8.onnx algorithm=solve pruning.policy=none"},
          {"An own loop", NPZ + "gru.npz" + plain},
          {"An own convolutional loop", NPZ + "convolutional.npz" + plain}
        }) {
      lines.add("\n# " + kind[0] + ", where they differ from images");
      limits(define(kind[1])).stream().filter(line -> !usual.contains(line)).forEach(lines::add);
    }
    lines.add("\n# All runs");
    lines.add("a table's defaults: " + Recipe.TABLE_LIMITS);
    lines.add("runs: %d in %d days".formatted(RunConsent.BURST_RUNS, RunConsent.BURST_DAYS));
    lines.add("fewest people: " + DisclosureLimits.MIN_SAMPLES);
    lines.add("epsilon, unless the owner has named a limit: " + NoiseTerms.DEFAULT_LIMIT);
    lines.add("\n# Exempt from a question of their own");
    lines.addAll(ExemptSettings.LIST.lines().toList());

    assertThat(Files.write(Path.of("target/consent-limits.txt"), lines))
        .hasSameTextualContentAs(Path.of("src/test/resources/consent-limits.txt"));
  }

  private static List<String> limits(TrainingPlan run) {
    RecipeLimits limits = new RecipeLimits(run);
    return Stream.concat(
            limits.all().entrySet().stream()
                .map(one -> one.getKey() + ": " + one.getValue().text()),
            Stream.of(RecipeLimits.RAMPS + ": at most " + limits.mostRamps()))
        .toList();
  }

  /** If a default counted as a deviation, owners would be asked about every honest run. */
  private static void assertNoDeviation(TrainingPlan run) {
    assertThat(Recipe.deviations(run)).isEmpty();
    if (!run.prunesNothing() && SizeLimit.of(run.definition()).isSet()) {
      return; // it would have to train, because only its pruned model fits the limit
    }
    assertThat(Recipe.deviations(after(run, List.of(), ""))).isEmpty();
    // A model that fills its file's limit must be cut to make room for a new class.
    boolean isFull =
        run.hasLayers()
            && Footprint.of(run.definition(), run.architecture()).bytes()
                > 0.9 * SizeLimit.of(run.definition()).maxBytes();
    if (run.dataSpec().target().isEmpty() && run.definition().getModel() == null && !isFull) {
      assertThat(Recipe.deviations(after(run, List.of("new-class"), ""))).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "model.input=[3,32,32]",
        "model.network=mlp model.input=[1,8,8]",
        "max-size=20kB",
        "max-size=5kB",
        "max-macs=100k",
        "model.network=lenet5 max-size=50kB",
        "privacy.epsilon=3",
        "privacy.epsilon=3 pruning.density=0.3",
        NPZ + "convolutional.npz",
        NPZ + "gru.npz",
        ONNX + "resnet8.onnx",
        ONNX + "resnet8.onnx algorithm=solve",
        TABLE + " rounds=50 training.local-steps=20 model.width=8",
        TABLE + " rounds=50 training.local-steps=20 pruning.policy=units"
      })
  void theDefaultsLieWithinTheLimits(String settings) {
    assertNoDeviation(define(settings));
  }

  private static Facts table(Path directory, int rows, int labels, String options)
      throws IOException {
    Files.writeString(directory.resolve("data.yaml"), options);
    Stream<String> lines =
        IntStream.range(0, rows)
            .mapToObj(
                i ->
                    "%d.5,%s,%d"
                        .formatted(37 * i % 101, "xyz".charAt(i % 3), i * i % 401 % labels));
    Path file = directory.resolve("t.csv");
    return with(Files.write(file, Stream.concat(Stream.of("a,b,label"), lines).toList()));
  }

  private static Facts with(Path path) {
    Dataset data = Datasets.open(path, Split.TRAIN).labelled();
    return Clinic.COALITION.with(new Facts.Data(data, data.spec()));
  }

  @ParameterizedTest
  @CsvSource({
    "90, 2, '', ''",
    "150, 3, '', ''",
    "999, 8, '', ''",
    "3000, 12, '', ''",
    "20000, 12, '', ''",
    "2000, 2, '', max-macs=500",
    "400, 400, predict: number, ''",
    "3000, 400, predict: number, ''",
    "400, 2, window: 4, ''",
    "2000, 2, window: 20, max-macs=8k"
  })
  void soDoThoseForTablesOfAnySize(
      int rows, int labels, String options, String settings, @TempDir Path directory)
      throws IOException {
    assertNoDeviation(
        define("privacy.epsilon=none " + settings, table(directory, rows, labels, options)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "max-macs=150k"})
  void soDoThoseForFewImages(String settings, @TempDir Path directory) throws IOException {
    assertNoDeviation(define(settings, with(SmallMnist.write(directory, 200, 20))));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "model.network=mlp | model.network",
        "model.network=mlp model.input=[3,8,512] | model.network",
        "rounds=8 max-traffic=3MB | pruning.policy pruning.density",
        NPZ + "convolutional.npz rounds=20 training.local-steps=100 | training.local-steps",
        TABLE + " rounds=50 training.local-steps=20 model.width=65 | model.width"
      })
  void otherValuesDeviate(String settings, String keys) {
    assertThat(Recipe.deviations(define(settings))).containsOnlyKeys(keys.split(" "));
  }

  @Test
  void soDoAShareThatThePlannerWouldNotChooseAndFineBins() {
    TrainingRun changed = TrainingRun.newBuilder(define("").definition()).build();
    changed.getPruning().setTargetCost(0.9);
    assertThat(Recipe.deviations(TrainingPlan.of(changed, 0))).containsOnlyKeys("pruning.share");

    String column =
        "data.columns=[{name: age, kind: number, ramps: {knots: %s, means: %s, deviation: 9}}]"
            .formatted(
                IntStream.rangeClosed(0, 100).boxed().toList(), Collections.nCopies(100, 0.5));
    TrainingRun binned =
        RunPlanner.plan(Clinic.given("data.classes=[a, b]", column), Clinic.COALITION).definition();
    assertThat(Recipe.deviations(TrainingPlan.of(binned, 0)))
        .containsEntry("data.columns.ramps", "100");
  }

  @Test
  void aRetrainingMayKeepAValueThatWasCovered() {
    TrainingPlan first = define("model.network=lenet5");
    double range = first.definition().getPrivacy().getRange();
    // That is what --from inherits once the default has changed, while it lowers the learning rate.
    TrainingPlan next = after(first, List.of(), "privacy.range=" + range);

    assertThat(Recipe.deviations(next)).containsOnlyKeys("privacy.range");
    assertThat(Recipe.deviations(next, first, Recipe.deviations(first))).isEmpty();
  }

  @Test
  void butNoneThatOnlyItsOtherSettingsHaveLetThrough() {
    TrainingPlan few = define(NPZ + "convolutional.npz");
    TrainingPlan many = after(few, List.of(), "rounds=150 training.local-steps=100");
    assertThat(Recipe.deviations(many, few, Recipe.deviations(few)))
        .containsOnlyKeys("training.local-steps");

    TrainingPlan cut = define("model.network=lenet5 pruning.policy=units");
    TrainingPlan cutAgain = after(cut, List.of(), "pruning.policy=units");
    assertThat(Recipe.deviations(cutAgain, cut, Recipe.deviations(cut)))
        .containsKey("pruning.policy");

    TrainingPlan trained = define(ONNX + "resnet8.onnx rounds=1 training.batch=5000");
    TrainingRun solved =
        TrainingRun.newBuilder(define(ONNX + "resnet8.onnx algorithm=solve").definition()).build();
    solved.getTraining().setBatchSize(5000);
    TrainingPlan ignoring = TrainingPlan.of(solved, 0);
    assertThat(Recipe.deviations(ignoring)).isEmpty();
    assertThat(Recipe.deviations(trained, ignoring, Recipe.deviations(ignoring)))
        .containsOnlyKeys("training.batch");
  }

  @Test
  void oneQuestionCoversTheSumsOfTheCutAndOfTheRefit() {
    String solved = ONNX + "resnet8.onnx algorithm=solve pruning.policy=shrink";
    TrainingPlan refitted = define(solved + " max-macs=2M");
    TrainingPlan onlyCut = define(solved + " max-macs=2M rounds=2");

    assertThat(refitted.lastRound()).isGreaterThan(1);
    for (TrainingPlan run : List.of(refitted, onlyCut)) {
      assertThat(Recipe.deviations(run)).containsOnlyKeys("pruning.sums");
      assertThat(Recipe.risks(run)).containsExactly(Recipe.Risk.MORE_LAYERS);
    }
    assertThat(Recipe.deviations(define(solved))).as("the sums of surgeon").isEmpty();
  }

  @Test
  void aNewPolicyAlgorithmOrUploadIsNamed() {
    TrainingRun run = TrainingRun.newBuilder(define("privacy.epsilon=3").definition()).build();
    run.setAlgorithm("sketches");
    run.getPruning().setPolicy("lottery");
    run.getPruning().getDecisions().setUpload(DecisionUpload.IMPORTANCE);
    run.getUpdates().setValidationValues(9);

    assertThat(ExemptSettings.unlisted(run))
        .containsOnly(
            entry("algorithm", "sketches"),
            entry("pruning.policy", "lottery"),
            entry("pruning.decisions.upload", "importance"),
            entry("updates.validationValues", "9"));
  }

  @Test
  void aNewFieldOrSymbolIsNamedUnlessItIsTheSchemasDefault() {
    Schema later =
        new Schema.Parser()
            .parse(
                """
                {"type": "record", "name": "Later", "fields": [
                  {"name": "loss", "type": {"type": "enum", "name": "L", "symbols": ["SQUARED_ERROR", "HINGE"]}},
                  {"name": "smoothing", "type": "double", "default": 0.0},
                  {"name": "sketch", "default": null, "type": ["null", {"type": "record", "name": "S",
                    "fields": [{"name": "rows", "type": "int", "default": 1}]}]}]}
                """);
    Schema loss = later.getField("loss").schema();
    GenericData.Record run = new GenericData.Record(later);
    run.put("loss", new GenericData.EnumSymbol(loss, "SQUARED_ERROR"));
    run.put("smoothing", 0.0);
    assertThat(ExemptSettings.unlisted(run)).isEmpty();

    GenericData.Record sketch =
        new GenericData.Record(later.getField("sketch").schema().getTypes().getLast());
    sketch.put("rows", 1);
    run.put("loss", new GenericData.EnumSymbol(loss, "HINGE"));
    run.put("smoothing", 0.1);
    run.put("sketch", sketch);
    assertThat(ExemptSettings.unlisted(run))
        .containsOnly(
            entry("model.loss", "hinge"), entry("smoothing", "0.1"), entry("sketch", "set"));
  }
}
