package io.coppice.partner.models;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.common.model.Weights;
import io.coppice.consent.PartnerHome;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Labels;
import io.coppice.data.Samples;
import io.coppice.data.Target;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.Predictions;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.run.Footprint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The data have x from 0 to 199, and class b from 100 on. Each model has its own threshold. */
class ModelChoiceTest {

  @TempDir private Path directory;
  private final List<String> told = new ArrayList<>();
  private IntFunction<String> labels = x -> x < 100 ? "a" : "b";
  private IntUnaryOperator feature = x -> x;
  private boolean hasTestData = true;
  private int rows = 200;
  private int testRows = Integer.MAX_VALUE;

  private ModelStore store() {
    return new ModelStore(new PartnerHome("a", directory));
  }

  private static ModelCard model(String run, List<String> classes, float... parameters) {
    Architecture network = new Architecture("logistic", 1, 1, 1, classes.size());
    DataSpec data =
        DataSpec.ofTable(
            Optional.of("label"),
            classes,
            List.of(new Feature.Number("x", 0, 1, OptionalDouble.empty())));
    return ModelCard.of(
        new TrainedModel(
            run,
            0,
            0,
            network,
            Loss.SOFTMAX_CROSS_ENTROPY,
            data,
            Weights.full(network.layout(), parameters),
            "",
            List.of()));
  }

  private static ModelCard model(String run, int threshold) {
    return model(run, List.of("a", "b"), 0, 1, 0, 0.5f - threshold);
  }

  private static ModelCard tested(ModelCard card) {
    card.json().putObject("public");
    return card;
  }

  /** Returns the current model. The first letter of a run names its series. */
  private String offer(ModelCard card) throws IOException {
    choice(card.model().run().substring(0, 1)).offer(card);
    return store().current();
  }

  private ModelChoice choice(String series) throws IOException {
    Path file =
        Files.writeString(
            directory.resolve("own.csv"),
            IntStream.range(0, rows)
                .mapToObj(x -> feature.applyAsInt(x) + "," + labels.apply(x))
                .collect(Collectors.joining("\n", "x,label\n", "\n")));
    Dataset all = Datasets.open(file, Split.TEST);
    return new ModelChoice(
        store(),
        series,
        all,
        all.where(i -> i < testRows),
        hasTestData,
        note -> told.add(note.toString()));
  }

  @Test
  void eachModelPredictsTheDataOnce() throws IOException {
    AtomicInteger reads = new AtomicInteger();
    Samples counted =
        (x, target, offset) -> {
          reads.incrementAndGet();

          target[offset] = x;
        };
    int[] classes = IntStream.range(0, 200).map(x -> x / 100).toArray();
    Dataset data =
        new Dataset(new Dataset.Shape(1, 1, 1, 2), counted, Labels.numbered("", classes, 2));
    Function<ModelCard, ModelCard> unnamed =
        card ->
            ModelCard.of(
                new TrainedModel(
                    card.model().run(),
                    0,
                    0,
                    card.model().architecture(),
                    card.model().loss(),
                    DataSpec.ofClasses(List.of("0", "1")),
                    card.model().weights(),
                    "",
                    List.of()));
    ModelChoice choice = new ModelChoice(store(), "s", data, data, false, _ -> {});
    ModelCard first = unnamed.apply(model("s1", 150)); // biased, so that all checks run
    reads.set(0);
    var _ = new Predictions(first.model(), data);
    int once = reads.getAndSet(0);

    choice.offer(first);
    assertThat(reads.getAndSet(0))
        .as("a prediction, and the search for equal rows")
        .isEqualTo(2 * once);
    choice.offer(unnamed.apply(model("s2", 140)));
    assertThat(reads).as("this model, and the one in use").hasValue(2 * once);
    assertThat(store().current()).isEqualTo("s2");
  }

  @Test
  void neitherALargeLossNorManySmallOnesGetThrough() throws IOException {
    offer(model("s1", 100));
    assertThat(offer(tested(model("s2", List.of("a", "b"), 0, -1, 0, 100)))).isEqualTo("s1");
    assertThat(offer(model("s3", 103))).isEqualTo("s3");
    assertThat(offer(model("s4", 106))).isEqualTo("s3");
    assertThat(told.getLast()).contains("accuracy 0.9700, and s1 has", "accuracy 1.0000. To");
  }

  @Test
  void aModelThatExceedsALowerSizeLimitGoesAlthoughItIsBetter() throws IOException {
    ModelCard roomy = model("a2", 106);
    roomy.json().put("maxSize", 1_000_000);
    ModelCard tight = model("a3", 106);
    tight.json().put("maxSize", Footprint.of(tight.model()).bytes());

    String first = offer(model("a1-whose-long-name-fills-the-file", 100));

    assertThat(offer(roomy)).isEqualTo(first);
    assertThat(offer(tight)).isEqualTo("a3");
    assertThat(told)
        .anyMatch(line -> line.matches("Warning: .* does not fit --max-size .*although.*"));
  }

  @Test
  void aLowerSizeLimitLetsNoBiasedModelIn() throws IOException {
    ModelCard biased = model("a2", 150);
    biased.json().put("maxSize", Footprint.of(biased.model()).bytes());

    String first = offer(model("a1-whose-long-name-fills-the-file", 100));

    assertThat(offer(biased)).isEqualTo(first);
    assertThat(told.getLast()).contains("more biased");
    assertThat(store().bestBeyond("a", biased.sizeLimit())).contains(first);
  }

  @Test
  void aRareClassCountsAsMuchAsAFrequentOne() throws IOException {
    labels = x -> x < 190 ? "a" : "b";
    offer(model("s1", 175));
    assertThat(offer(model("s2", 999))).isEqualTo("s1");
  }

  @Test
  void swappedLabelsLetNoModelInThatGetsThemWrong() throws IOException {
    labels = x -> x < 100 ? "b" : "a";
    choice("s").offer(defined(tested(model("s1", 130))));

    assertThat(store().hasCurrent()).isFalse();
    assertThat(told.getFirst())
        .startsWith("Warning: Are your labels swapped?")
        .contains("'classes: {a: b, b: a}'");
    assertThat(told.get(1)).contains("look swapped");
    store().use("s1");
    assertThat(offer(tested(model("s2", 100)))).isEqualTo("s1");
    assertThat(offer(tested(model("s3", List.of("a", "b"), 0, -1, 0, 99.5f)))).isEqualTo("s3");
  }

  @Test
  void aFirstModelThatGuessesNeedsItsOwnerAndTaintsNothing(@TempDir Path shared)
      throws IOException {
    useCosts();
    store().shareIn(Optional.of(shared), false);
    choice("s").offer(defined(costs("s1", 1300)));

    assertThat(store().hasCurrent()).isFalse();
    assertThat(shared).isEmptyDirectory();
    assertThat(told.getLast())
        .contains("s1 is no better than guessing on your data: R² -15.", "model use s1");
    assertThat(store().verdict("s1").holdsBack()).isTrue();
    assertThat(offer(costs("s2", 100))).isEqualTo("s2");
    assertThat(store().before("s2")).isEmpty();

    store().use("s1");
    assertThat(store().current()).isEqualTo("s1");
    assertThat(store().verdict("s1").holdsBack()).isFalse();
    assertThat(shared.resolve("model.onnx.card.json")).content().doesNotContain("guessing");
    assertThat(offer(costs("s3", 100))).isEqualTo("s3");
  }

  @Test
  void whatTheNextRunReadsDependsOnNeitherDecisionNorOverride() throws IOException {
    useCosts();
    choice("s").offer(defined(costs("s1", 1300)));
    choice("t").offer(costs("t1", 100));

    assertThat(store().hasOther("s", "s2")).isTrue();
    assertThat(store().hasOther("t", "t2")).isTrue();
    assertThat(store().hasOther("s", "s1")).isFalse();
    assertThat(store().hasOther("t", "t1")).isFalse();
    store().use("s1");
    assertThat(store().hasOther("s", "s1")).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "the same answer for all, 100, 0, 1, 200, false",
    "a good ranking but always the rare class, 180, 0.01, 5, 200, false",
    "a good ranking but never the rare class, 180, 0.01, -5, 200, true",
    "test data of one class give way to the training data, 100, 0, -1, 20, false",
    "the same for a good model, 100, 1, -99.5, 20, true"
  })
  void aFirstClassifierMustBeatGuessing(
      String story, int firstOfB, float weight, float bias, int tested, boolean isUsed)
      throws IOException {
    labels = x -> x < firstOfB ? "a" : "b";
    testRows = tested;
    choice("s").offer(model("s1", List.of("a", "b"), 0, weight, 0, bias));

    assertThat(store().hasCurrent()).as(story).isEqualTo(isUsed);
  }

  @Test
  void probabilitiesCountAlsoWithThreeClasses() throws IOException {
    labels = x -> x < 170 ? "a" : x % 2 == 0 ? "b" : "c";

    assertThat(offer(model("s1", List.of("a", "b", "c"), 0, 0.01f, 0.01f, 0, -5, -5)))
        .isEqualTo("s1");
  }

  @Test
  void withoutAnyScoreAModelIsCalledUntested() throws IOException {
    labels = x -> x < 197 ? "a" : "b";

    assertThat(offer(model("s1", 999))).isEqualTo("s1");
    offer(tested(model("s2", 999)));
    assertThat(told)
        .filteredOn(line -> line.contains("is untested"))
        .singleElement()
        .asString()
        .contains("s1");
  }

  @Test
  void aLowerSizeLimitLetsNoGuessingModelIn() throws IOException {
    ModelCard guessing = model("a2", List.of("a", "b"), 0, 0, 0, 0);
    guessing.json().put("maxSize", Footprint.of(guessing.model()).bytes());
    String first = offer(model("a1-whose-long-name-fills-the-file", 100));

    assertThat(offer(guessing)).isEqualTo(first);
  }

  @Test
  void theRunsOwnTestsHoldBackAFirstModel() throws IOException {
    ModelCard failed = model("s1", 100);
    failed.json().put("failedValidation", true);
    ModelCard useless = model("s2", 100);
    useless.suspect(Diagnostic.warning("run-useless", "It guesses."));
    choice("s").offer(failed);
    choice("s").offer(useless);

    assertThat(store().hasCurrent()).isFalse();
    assertThat(told.getLast()).contains("s2 is no better than guessing in its run's tests");
  }

  private static ModelCard defined(ModelCard card) {
    card.json().put("definition", card.model().run().substring(1).repeat(64));
    return card;
  }

  @Test
  void withoutTestDataAWorseBranchLosesByThePublicTest() throws IOException {
    hasTestData = false;
    ModelCard best = model("s1", 100);
    best.json().withObject("/public/accuracy").put("low", 0.9).put("high", 0.94);
    ModelCard worse = model("s2", 101);
    worse.json().withObject("/public/accuracy").put("low", 0.85).put("high", 0.89);
    offer(best);

    assertThat(offer(worse)).isEqualTo("s1");
    worse.json().putArray("lineage").add("s2").add("s1");
    assertThat(offer(worse)).as("it has beaten s1 on newer data").isEqualTo("s2.2");
  }

  @ParameterizedTest
  @CsvSource({
    "accuracy, 0.4, 0.55, false, s2",
    "accuracy, 0.3, 0.4, true, s2",
    "meanAbsoluteError, 0.7, 0.8, false, s1",
    "meanAbsoluteError, 0.3, 0.4, false, s2"
  })
  void aBranchLosesOnlyClearlyAndOwnTestDataComeFirst(
      String figure, double low, double high, boolean isUnseen, String current) throws IOException {
    hasTestData = isUnseen;
    ModelCard best = model("s1", 100);
    best.json().withObject("/public/" + figure).put("low", 0.5).put("high", 0.6);
    ModelCard branch = model("s2", 100);
    branch.json().withObject("/public/" + figure).put("low", low).put("high", high);
    offer(best);

    assertThat(offer(branch)).isEqualTo(current);
  }

  @Test
  void newClassesCountAndStay() throws IOException {
    offer(model("s1", 100));
    labels = x -> x < 100 ? "a" : x < 150 ? "b" : "c";
    assertThat(offer(model("s2", List.of("a", "b", "c"), 0, 1, 2, 0, -110, -260))).isEqualTo("s2");
    assertThat(offer(model("s3", 100))).isEqualTo("s2");
  }

  @Test
  void aSecondChoiceFromARunDoesNotUndoTheOwners() throws IOException {
    offer(model("s1", 110));
    offer(model("s2", 105));
    store().use("s1");

    assertThat(offer(model("s2", 100))).isEqualTo("s1");
    assertThat(told.getLast()).contains("you chose a model by hand", "model use s2.2");
    store().use("s2.2");
    store().retract("s", "s2");
    assertThat(store().baseOf("s")).contains("s2.2");

    assertThat(offer(model("s3", 100))).isEqualTo("s3");
    store().retract("s", "s3");
    assertThat(store().baseOf("s")).contains("s2.2");
  }

  @Test
  void onlyTheOwnerChangesTheSeries() throws IOException {
    offer(model("s1", 110));
    assertThat(offer(model("t1", 100))).isEqualTo("s1");
    assertThat(told.getLast()).contains("current model stays s1", "'coppice model use t1'");
    assertThat(store().otherSeries()).singleElement().asString().contains("use t1");
    store().use("t1");
    assertThat(offer(model("s2", 100))).isEqualTo("t1");
    assertThat(offer(model("t1", 100))).as("the same id after a restore").isEqualTo("t1.2");
    assertThat(store().before("t1.2")).containsExactly("t1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"current", "series/s"})
  void aCopyInPlaceOfALinkIsToldAndCanBeMended(String link) throws IOException {
    offer(model("s1", 110));
    Path copy = directory.resolve(link);
    Files.delete(copy);
    Files.createDirectory(copy);

    choice("s").offer(model("s2", 100));

    assertThat(told.getLast()).contains("is not your current model", copy + " must be a link");
    Files.delete(copy);
    store().use("s2");
    assertThat(store().current()).isEqualTo("s2");
  }

  @Test
  void aSeriesIsNoPath() throws IOException {
    offer(model("s1", 100));

    assertThatThrownBy(() -> choice("x/s").offer(model("s2", 999))).hasMessageContaining("x/s");
    assertThat(store().current()).isEqualTo("s1");
  }

  @Test
  void shiftedProbabilitiesNeedTheOwner() throws IOException {
    offer(withOffset("s1", 0.1));

    assertThat(offer(withOffset("s2", 0.1))).isEqualTo("s2");
    assertThat(offer(withOffset("s3", 2.3))).isEqualTo("s2");
    assertThat(told.getLast()).contains("shift its probabilities");
  }

  private static ModelCard withOffset(String run, double offset) {
    TrainedModel plain = model(run, 100).model();
    return ModelCard.of(
        new TrainedModel(
            run,
            0,
            0,
            plain.architecture(),
            plain.loss(),
            plain.data(),
            plain.weights(),
            "",
            List.of(0.0, offset)));
  }

  @Test
  void aSharedCopyFollowsTheCurrentModel(@TempDir Path shared) throws IOException {
    Path copy = shared.resolve("model.onnx");
    store().shareIn(Optional.of(shared), false);
    offer(model("s1", 110));
    offer(model("s2", 100));
    assertThat(copy).hasSameBinaryContentAs(store().file("s2"));
    assertThat(Files.getPosixFilePermissions(copy)).contains(PosixFilePermission.OTHERS_READ);

    store().use("s1");
    store().shareIn(Optional.empty(), false);
    store().use("s2");
    assertThat(copy).hasSameBinaryContentAs(store().file("s1"));
    assertThat(ModelCard.read(copy).warnings()).isEmpty();
  }

  @Test
  void aDamagedModelIsReplaced() throws IOException {
    offer(model("s1", 100));
    Files.writeString(store().file("s1"), "damaged");
    assertThat(offer(model("s2", 120))).isEqualTo("s2");
  }

  /** The weights of a model under another definition, as after one tiny step with noise. */
  private static ModelCard redefined(ModelCard card, Loss loss, DataSpec data, Double... offsets) {
    TrainedModel old = card.model();
    ModelCard changed =
        ModelCard.of(
            new TrainedModel(
                old.run(),
                0,
                0,
                old.architecture(),
                loss,
                data,
                old.weights(),
                "",
                List.of(offsets)));
    changed.json().put("differentialPrivacy", true);
    return changed;
  }

  private static ModelCard withShares(ModelCard card, Double... shares) {
    DataSpec data = card.model().data();
    Double[] offsets = Stream.of(shares).map(share -> -Math.log(share) / 2).toArray(Double[]::new);
    return redefined(
        card, card.model().loss(), data.with(data.classes(), List.of(shares)), offsets);
  }

  @Test
  void noiseDoesNotExcuseOtherClassShares() throws IOException {
    labels = x -> x < 186 ? "a" : "b";
    offer(withShares(model("s1", 186), 0.93, 0.07));
    ModelCard bare = model("s3", 186);

    assertThat(offer(withShares(model("s2", 186), 0.001, 0.999))).isEqualTo("s1");
    assertThat(offer(redefined(bare, bare.model().loss(), bare.model().data())))
        .as("without class weights")
        .isEqualTo("s1");
    assertThat(offer(withShares(model("s4", 186), 0.93, 0.07))).isEqualTo("s4");
  }

  private static ModelCard withoutOffsets(ModelCard card, Double... shares) {
    return redefined(card, card.model().loss(), withShares(card, shares).model().data());
  }

  @Test
  void offsetsStayAlsoWithNoise() throws IOException {
    offer(withShares(model("s1", 100), 0.8, 0.2));

    assertThat(offer(withoutOffsets(model("s2", 100), 0.8, 0.2))).isEqualTo("s1");
    assertThat(told.getLast()).contains("shift its probabilities");
  }

  @Test
  void aSuspectModelIsStoredButOnlyItsOwnerPutsItIntoUse() throws IOException {
    choice("s").offer(suspect("s1"));
    assertThat(store().hasCurrent()).isFalse();
    assertThat(told).contains("Warning: It is odd.");

    offer(model("s2", 110));
    assertThat(offer(suspect("s3"))).isEqualTo("s2");
    assertThat(told.getLast()).contains("s3 may be ruined", "model use s3");
    assertThat(store().verdict("s3").doubt()).isPresent();

    store().use("s3");
    assertThat(store().verdict("s3").doubt()).isEmpty();
    assertThat(store().verdict("s1").doubt()).isPresent();
  }

  private static ModelCard suspect(String run) {
    ModelCard card = defined(model(run, 100));
    card.suspect(Diagnostic.warning("long-mean", "It is odd."));
    return card;
  }

  @Test
  void aModelThatFailedValidationIsHeldBack() throws IOException {
    offer(model("s1", 100));
    ModelCard failed = model("s2", 100);
    failed.json().put("failedValidation", true);

    assertThat(offer(failed)).isEqualTo("s1");
    assertThat(told.getLast()).contains("has failed the partners' validation");
  }

  /** Every tenth row costs 1,000.5, and the others nearly nothing. The mean is 100. */
  private void useCosts() {
    labels = x -> String.valueOf((x % 10 == 0 ? 1000.5 : 0) + x / 1000.0);
    feature = x -> x % 10;
    rows = 1500;
  }

  /** Predicts this amount on average, and beats guessing unless that is far off. */
  private static ModelCard costs(String run, float amount) {
    Architecture network = new Architecture("logistic", 1, 1, 1, 1);
    DataSpec data = model(run, 0).model().data().predicting(new Target(100, 300, ""));
    float[] parameters = {-0.09f, (amount - 100) / 300 + 4.5f * 0.09f};
    return ModelCard.of(
        new TrainedModel(
            run,
            0,
            0,
            network,
            Loss.SQUARED_ERROR,
            data,
            Weights.full(network.layout(), parameters),
            "",
            List.of()));
  }

  /** Its absolute errors are far lower, because most people cost nothing. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aModelThatPredictsTooLittleNeverReplacesASoundOne(boolean isUnseen) throws IOException {
    hasTestData = isUnseen;
    useCosts();
    offer(costs("s1", 96));

    assertThat(offer(costs("s2", 41))).isEqualTo("s1");
    assertThat(told.getLast()).contains("its mean prediction is 41, where the truth is 101");
    assertThat(offer(costs("s3", 98))).isEqualTo("s3");
  }

  @Test
  void aBiasedFirstModelGetsAWarningAndDoesNotKeepASoundOneOut() throws IOException {
    useCosts();

    assertThat(offer(costs("s1", 41))).isEqualTo("s1");
    assertThat(told.getFirst()).startsWith("Warning: The common model of s1 is biased");
    assertThat(ModelCard.read(store().file("s1")).warnings())
        .extracting(Diagnostic::code)
        .contains("biased-model");
    assertThat(offer(costs("s2", 115))).isEqualTo("s2");
  }

  @ParameterizedTest
  @CsvSource({"1500, 20, 0", "60, 60, 0", "1500, 1500, -50"})
  void neitherFewRowsNorARefundHideABias(int all, int tested, double refund) throws IOException {
    useCosts();
    IntFunction<String> costs = labels;
    labels = x -> x == 1 ? String.valueOf(refund) : costs.apply(x);
    rows = all;
    testRows = tested;
    offer(costs("s1", 96));

    assertThat(offer(costs("s2", 41))).isEqualTo("s1");
  }

  @Test
  void aTotalThatIsOffGetsAWarningEachTime() throws IOException {
    useCosts();
    offer(costs("s1", 70));
    offer(costs("s2", 72));

    assertThat(told).filteredOn(line -> line.contains("is biased on your data")).hasSize(2);
  }

  @Test
  void aRestartStoresAModelOnce() throws IOException {
    offer(model("s1", 140));
    ModelCard common = model("s2", 120);
    common.json().put("seal", "abc");
    offer(common);

    assertThat(offer(common)).isEqualTo("s2");
    assertThat(store().before("s2")).containsExactly("s1");
  }

  @Test
  void smallStepsDoNotAddUpToABias() throws IOException {
    useCosts();
    for (int step = 0; step < 7; step++) {
      offer(costs("s" + step, 100 - 10 * step));
    }
    assertThat(store().current()).isEqualTo("s3");
  }

  @Test
  void aSiteWithHigherCostsThanTheOthersStillGetsNewModels() throws IOException {
    useCosts();
    offer(costs("s1", 60));

    assertThat(offer(costs("s2", 54))).isEqualTo("s2");
  }

  /** Both answer "a" everywhere, and their Brier scores differ by less than the margin. */
  @Test
  void aDoubledRiskNeverReplacesASoundOne() throws IOException {
    rows = 1500;
    labels = x -> x % 14 == 0 ? "b" : "a";
    feature = x -> x % 14;
    offer(model("s1", List.of("a", "b"), 0, -0.001f, 0, (float) Math.log(0.07 / 0.93)));

    assertThat(offer(model("s2", List.of("a", "b"), 0, -0.001f, 0, (float) Math.log(0.14 / 0.86))))
        .isEqualTo("s1");
    assertThat(told).anyMatch(line -> line.contains("s2 is clearly more biased"));
  }

  @Test
  void aNewClassDoesNotExcuseOtherClassShares() throws IOException {
    offer(withShares(model("s1", 100), 0.8, 0.2));
    Function<String, ModelCard> wider =
        run -> model(run, List.of("a", "b", "c"), 0, 1, 0, 0, -99.5f, -20);

    assertThat(offer(withShares(wider.apply("s2"), 0.2, 0.8, 0.2))).isEqualTo("s1");
    assertThat(offer(withShares(wider.apply("s3"), 0.8, 0.2, 1.0))).isEqualTo("s1");
    assertThat(offer(withShares(wider.apply("s4"), 0.8, 0.2, 0.2))).isEqualTo("s4");
  }

  /** None of these changes an answer on the partner's present data. */
  @Test
  void preprocessingLossAndTheOrderOfClassesStay() throws IOException {
    TrainedModel first = model("s1", 100).model();
    offer(ModelCard.of(first));
    DataSpec filled =
        first.data().withColumns(List.of(new Feature.Number("x", 0, 1, OptionalDouble.of(1e6))));

    assertThat(offer(redefined(model("s2", 100), first.loss(), filled))).isEqualTo("s1");
    assertThat(
            offer(
                redefined(
                    model("s3", List.of("a", "b"), -1, 1, 99.5f, -99.5f),
                    Loss.BCE_WITH_LOGITS,
                    first.data())))
        .isEqualTo("s1");
    assertThat(offer(model("s4", List.of("b", "a"), 1, 0, -99.5f, 0))).isEqualTo("s1");
  }

  /** A run with other class weights trains the shift in, and the next one restores the weights. */
  @Test
  void findingARareClassDoesNotExcuseMostlyWrongAnswers() throws IOException {
    labels = x -> x % 4 == 0 && x >= 160 ? "b" : "a";
    offer(model("s1", 190));
    assertThat(offer(model("s2", 60))).isEqualTo("s1");
  }

  /** Weight decay without learning does this. */
  @Test
  void rightAnswersDoNotExcuseUselessProbabilities() throws IOException {
    hasTestData = false;
    offer(model("s1", 100));
    assertThat(offer(tested(model("s2", List.of("a", "b"), 0, 0.001f, 0, -0.0995f))))
        .isEqualTo("s1");
    assertThat(offer(model("s3", List.of("a", "b"), 0, 0.5f, 0, -49.75f))).isEqualTo("s3");
  }

  @Test
  void idleRunsDoNotMakeThePartnerForgetAGoodModel() throws IOException {
    offer(model("s0", 100));
    for (int run = 1; run <= 14; run++) {
      offer(model("s" + run, 103));
    }
    assertThat(offer(model("s15", 106))).isEqualTo("s14");
  }
}
