package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.ImageFit;
import io.coppice.data.ImageFormat;
import io.coppice.data.PixelScaling;
import io.coppice.data.table.schema.SchemaDifference;
import io.coppice.engine.nn.LayerSpec;
import io.coppice.learning.training.ClippedGradientSum;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.protocol.RefusedException;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Instant;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What an operator sees of a partner, from its file to its sum. */
class PreprocessingConsentTest {

  private static final String HEADER = "patient_id,lab,dose,work,note,email,label";
  private static final String LAB = "{name: lab, kind: number, mean: 50, deviation: 30}";
  private static final String USUAL =
      "{label: label, classes: [ill, well], columns: ["
          + LAB
          + ", {name: work, kind: category, values: [clerk, nurse]}]}";
  private static final List<String> CELLS =
      List.of(
          "",
          "0",
          "85",
          "007",
          "12.5",
          "1e38",
          "-1e38",
          "<2",
          "2024-03-17",
          "yes",
          "mayor",
          "clerk",
          "ill",
          "well",
          "480031",
          "x".repeat(300));
  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final Set<Partner> PARTNERS =
      LocalPartners.NAMES.stream()
          .map(name -> new Partner(name, Signatures.encode(KEY.getPublic())))
          .collect(Collectors.toSet());

  @TempDir private Path directory;
  private final List<String> said = new ArrayList<>();

  private static List<String> rows(int people, int ill) {
    return IntStream.range(0, people)
        .mapToObj(
            i ->
                "%d,%d.5,0,%s,,,%s"
                    .formatted(
                        1000 + i, i, i % 3 == 0 ? "nurse" : "clerk", i < ill ? "ill" : "well"))
        .toList();
  }

  private PartnerHome home(String name) {
    return new PartnerHome("partner-a", directory.resolve(name));
  }

  private record Site(ConsentPolicy consent, LocalDataSource data) {}

  private Site partner(String name, List<String> rows) throws IOException {
    Files.createDirectories(home(name).directory());
    home(name).rememberLimit("8");
    home(name).rememberNoise(false);
    home(name).remember(PartnerFiles.ANY_RECIPE, true); // RunConsentTest covers those questions
    Path file =
        Files.write(
            directory.resolve(name + ".csv"),
            Stream.concat(Stream.of(HEADER), rows.stream()).toList());
    ConsentPolicy consent = new ConsentPolicy(home(name));

    consent.remember(PartnerSets.Word.YES, PARTNERS);
    return new Site(
        consent, new LocalDataSource(home(name), file, note -> said.add(note.toString())));
  }

  @Test
  void theOwnerReadsOfALeakOnceTheLabelIsKnown() throws IOException {
    String rows = "1,yes,ill\n2,no,well\n".repeat(20);
    Files.createDirectories(home("a").directory());
    home("a").rememberLimit("8");
    Path file = Files.writeString(directory.resolve("a.csv"), "dose,ward,label\n" + rows);
    var _ = new LocalDataSource(home("a"), file, note -> said.add(note.toString()));
    assertThat(said).anyMatch(line -> line.matches("Warning: .*leakage.*dose.*"));

    said.clear();
    Files.writeString(file, "dose,ward,outcome\n" + rows);
    LocalDataSource unlabelled =
        new LocalDataSource(home("a"), file, note -> said.add(note.toString()));
    assertThat(said).noneMatch(line -> line.contains("leakage"));
    var _ =
        unlabelled
            .chooser()
            .samplesFor(
                run(
                    "{label: outcome, classes: [ill, well], columns: [{kind: number, name: dose, mean: 1.5, deviation: 0.5}]}"));
    assertThat(said).anyMatch(line -> line.matches("Warning: Run .*leakage.*just dose.*"));
  }

  private TrainingPlan run(String data, String privacy) throws IOException {
    Path file =
        Files.writeString(
            directory.resolve("run.yaml"), "model: {network: logistic}\ndata: " + data);
    return TrainingPlan.of(
        LocalPartners.join(
                new Overrides().file(file).set(privacy).set("agents.expected=3"), _ -> KEY)
            .complete()
            .build(),
        0);
  }

  private TrainingPlan run(String data) throws IOException {
    return run(data, "privacy=true");
  }

  private static ConsentDecision decide(
      Site site, TrainingPlan run, Optional<TrainingPlan> statistics) {
    return site.consent.decide(
        run,
        new RunFacts.Data(
            RunFacts.Start.UNCHECKED,
            Optional.of(site.data.schema()),
            statistics,
            Set.of(),
            false,
            0,
            LocalDate.EPOCH));
  }

  private Dataset samples(Site site, TrainingPlan run) {
    decide(site, run, Optional.empty()).enforce();
    return site.data.chooser().samplesFor(run).preprocess(run).train();
  }

  @Test
  void aColumnThatWasJustHiddenIsNotTakenFromTheEarlierData() throws Exception {
    Site site = partner("north", rows(100, 40));
    TrainingPlan run =
        run(
            "{label: label, classes: [ill, well], columns: [{kind: category, name: work, values: [clerk, nurse]}]}");
    Files.writeString(directory.resolve("data.yaml"), "ignore: [work]");
    assertThat(List.of(site.data.refresh(), site.data.refresh())).containsExactly(false, true);
    assertThat(site.data.chooser().samplesFor(run).train().features()).doesNotContain("work");
  }

  private String answer(Site data, TrainingPlan run) {
    try {
      samples(data, run);
      return "joins";
    } catch (RefusedException e) {
      return e.reason().orElseThrow().name();
    } catch (DataFormatException e) {
      return "DATA";
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          mean: 50        | mean: 51                    | mean 51.0
          deviation: 30   | deviation: 30, fill: 9       | values as 9.0
          clerk, nurse    | clerk, nurse, mayor         | mayor
          ill, well       | ill, well, rare             | rare
          label: label    | label: label, left-out: 0.2 | at most 0.2
          """)
  void everyChangeAfterTheFirstRunNeedsAYes(String before, String after, String shown)
      throws IOException {
    assertThat(answer(partner("a", rows(100, 30)), run(USUAL))).isEqualTo("joins");
    assertThat(said).contains("  label       label (ill, well)", "  not read    patient_id");
    Site restarted = partner("a", rows(100, 30));
    TrainingPlan other = run(USUAL.replace(before, after));

    assertThat(answer(restarted, other)).isEqualTo("UNANSWERED");
    assertThat(restarted.consent.state().preprocessing().changes(other))
        .singleElement()
        .asString()
        .contains(shown);
    Clinic.answerPreprocessing(restarted.consent, other, false);
    assertThat(answer(restarted, other)).isEqualTo("CONSENT");
    Clinic.answerPreprocessing(restarted.consent, other, true);
    assertThat(answer(restarted, other)).isEqualTo("joins");
    assertThat(answer(restarted, run(USUAL, "privacy.epsilon=1"))).isEqualTo("joins");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          name: work                      | name: Patient_ID        | UNANSWERED
          label: label                    | label: dose             | UNANSWERED
          ill, well                       | nobody, well            | UNANSWERED
          number, mean: 50, deviation: 30 | category, values: [7.5] | UNANSWERED
          name: work                      | name: missing           | DATA
          """)
  void aFirstRunMustMatchWhatWasShown(String before, String after, String answer)
      throws IOException {
    Site data = partner("a", rows(100, 30));
    assertThat(answer(data, run(USUAL.replace(before, after)))).isEqualTo(answer);
    assertThat(answer(data, run(USUAL))).isEqualTo("joins");
  }

  @Test
  void classesThatNoiseCoversNeedAYesWithoutIt() throws IOException {
    Site data = partner("a", rows(100, 30));
    String crafted = USUAL.replace("ill, well", "nobody, well");
    assertThat(answer(data, run(crafted, "privacy.epsilon=1"))).isEqualTo("joins");
    assertThat(answer(data, run(crafted))).isEqualTo("UNANSWERED");
    assertThat(new ConsentPolicy(home("a")).state().preprocessing().changes(run(crafted)))
        .contains("It leaves out your class ill.");
    Clinic.answerPreprocessing(new ConsentPolicy(home("a")), run(crafted), false);
    assertThat(answer(data, run(crafted, "privacy.epsilon=1"))).isEqualTo("joins");
  }

  @Test
  void evenAfterAYesTheLimitTellsNoShare() throws IOException {
    Site data = partner("a", rows(125, 31));
    for (String limit : List.of("0.247", "0.249")) {
      TrainingPlan run = run(USUAL.replace("[ill, well]", "[nobody, well], left-out: " + limit));
      Clinic.answerPreprocessing(new ConsentPolicy(home("a")), run, true);
      assertThat(answer(data, run)).isEqualTo("joins");
    }
  }

  private TrainingPlan statistics() throws IOException {
    return statistics(USUAL);
  }

  private TrainingPlan statistics(String schema) throws IOException {
    Path file =
        Files.writeString(directory.resolve("run.yaml"), "algorithm: histograms\ndata: " + schema);
    TrainingRun run =
        LocalPartners.join(
                new Overrides().file(file).set("privacy.epsilon=8").set("agents.expected=3"),
                _ -> KEY)
            .complete()
            .setCreatedAt(Instant.EPOCH)
            .build();
    run.getPrivacy().setNoiselessTraining(true);
    return TrainingPlan.of(run, 0);
  }

  /** Noise covers histograms that lack a frequent class, but nothing covers such a training. */
  @Test
  void histogramsCarryNoMissingClassIntoATrainingWithoutNoise() throws IOException {
    String lacking = USUAL.replace("ill, well", "nobody, well");
    Site site = partner("a", rows(100, 30));
    decide(site, statistics(lacking), Optional.empty()).enforce();

    assertThat(decide(site, run(lacking), Optional.of(statistics(lacking))))
        .isInstanceOf(ConsentDecision.Ask.class);
  }

  /** A partner that has joined statistics without a question. */
  private Site counted(List<String> rows) throws IOException {
    Site data = partner("a", rows);
    home("a").rememberLimit("none");
    home("a").rememberNoise(false);
    decide(data, statistics(), Optional.empty()).enforce();
    return data;
  }

  /** The answer if another partner has steered the statistics to a preprocessing. */
  private String steered(Site data, String preprocessing) throws IOException {
    decide(data, run(preprocessing), Optional.of(statistics()));
    return answer(data, run(preprocessing));
  }

  private static String withMean(int mean) {
    return USUAL.replace("mean: 50", "mean: " + mean);
  }

  @Test
  void repeatedStatisticsCoverOnePreprocessing() throws IOException {
    assertThat(steered(counted(rows(100, 30)), withMean(49))).isEqualTo("joins");
    Site restarted = counted(rows(100, 30));
    assertThat(steered(restarted, USUAL)).isEqualTo("UNANSWERED");
    assertThat(answer(restarted, run(withMean(51)))).isEqualTo("UNANSWERED");
    assertThat(steered(restarted, withMean(49))).isEqualTo("joins");
  }

  @Test
  void afterTheFirstPreprocessingOnlyAYesToStatisticsCoversAnother() throws IOException {
    Site data = counted(rows(100, 30));
    assertThat(answer(data, run(USUAL))).isEqualTo("joins");
    assertThat(steered(data, withMean(51))).isEqualTo("UNANSWERED");
    Clinic.answerPreprocessing(new ConsentPolicy(home("a")), statistics(), true);
    assertThat(steered(data, withMean(51))).as("an open question").isEqualTo("UNANSWERED");
    assertThat(steered(data, withMean(52))).isEqualTo("joins");
    assertThat(steered(data, withMean(53))).isEqualTo("UNANSWERED");
  }

  @Test
  void steeredStatisticsDropNoFrequentClassAndNotMostColumns() throws IOException {
    Site data =
        counted(
            rows(100, 30).stream().map(row -> row.replaceFirst(",0,(\\w+)", ",$1,$1")).toList());
    assertThat(steered(data, USUAL.replace("ill, well", "nobody, well"))).isEqualTo("UNANSWERED");
    assertThat(steered(data, USUAL.replace(LAB + ", ", ""))).isEqualTo("UNANSWERED");
    assertThat(steered(data, USUAL)).isEqualTo("joins");
  }

  @Test
  void noiseCoversEveryScalingButNoOtherColumn() throws IOException {
    Site data = partner("a", rows(100, 30));
    assertThat(answer(data, run(USUAL))).isEqualTo("joins");
    assertThat(answer(data, run(withMean(51), "privacy.epsilon=1"))).isEqualTo("joins");
    assertThat(answer(data, run(withMean(51)))).isEqualTo("UNANSWERED");
    assertThat(
            answer(data, run(USUAL.replace("name: work", "name: Patient_ID"), "privacy.epsilon=1")))
        .isEqualTo("UNANSWERED");
  }

  private static String any(List<String> choices, Random random) {
    return choices.get(random.nextInt(choices.size()));
  }

  private static String randomDefinition(Random random) {
    List<String> names = new ArrayList<>(List.of(HEADER.split(",")));
    String label = random.nextBoolean() ? "label" : any(names, random);
    names.remove(label);
    Collections.shuffle(names, random);
    Supplier<String> words =
        () -> "['%s', nobody]".formatted(any(CELLS.subList(1, CELLS.size() - 1), random));
    Supplier<String> scaling =
        () ->
            "mean: %s, deviation: %s"
                .formatted(
                    any(List.of("0", "85", "1e30"), random),
                    any(List.of("1", "30", "1e-40"), random));
    List<String> columns =
        names.stream()
            .limit(1 + random.nextInt(2))
            .map(
                name ->
                    "{name: %s, kind: %s}"
                        .formatted(
                            name,
                            random.nextBoolean()
                                ? "category, values: " + words.get()
                                : "number, fill: 1e9, " + scaling.get()))
            .toList();
    return "{label: %s, %s, left-out: %s, columns: %s}"
        .formatted(
            label,
            random.nextInt(3) == 0 ? "target: {" + scaling.get() + "}" : "classes: " + words.get(),
            random.nextInt(3) / 20.0,
            columns);
  }

  /** Odd cells in up to 300 rows, anywhere in the table. */
  private static List<String> withOneMorePerson(List<String> rows, Random random) {
    List<String> more = new ArrayList<>(rows);
    String name = any(List.of("480031", "12.5", "007", "Ann Lee"), random);
    for (int left = List.of(1, 1, 3, 300).get(random.nextInt(4)); left > 0; left--) {
      String cells =
          Stream.generate(() -> any(CELLS, random)).limit(5).collect(Collectors.joining(","));
      more.add(
          random.nextInt(more.size() + 1),
          name + "," + cells + "," + any(List.of("ill", "well", "mayor", "85", ""), random));
    }
    return more;
  }

  private static long[] sum(TrainingPlan run, Dataset data) {
    return ClippedGradientSum.of(
            new LocalTrainer(run.architecture(), run.loss(), 1),
            data,
            Weights.full(run.layout(), run.initialParameters()),
            1000)
        .numbers();
  }

  /** A property of random definitions and tables, before and after the owner's yes. */
  @Test
  @Tag("slow")
  void withEpsilonOneRecordChangesNothingButItsOwnPartOfTheSum() throws IOException {
    Set<String> answers = new HashSet<>();
    for (int seed = 0; seed < 400; seed++) {
      Random random = new Random(SplitMix64.seed(seed));
      List<String> rows = rows(48 + random.nextInt(5), random.nextInt(7));
      if (random.nextBoolean()) { // two visits each
        rows = Stream.concat(rows.stream(), rows.stream()).toList();
      }
      Site without = partner("without" + seed, rows);
      Site with = partner("with" + seed, withOneMorePerson(rows, random));
      String definition = randomDefinition(random);
      TrainingPlan run = run(definition, "privacy.epsilon=1");
      String what = "seed " + seed + ": " + definition;
      assertThat(answer(with, run)).as(what).isEqualTo(answer(without, run));
      answers.add(answer(with, run));
      Clinic.answerPreprocessing(new ConsentPolicy(home("with" + seed)), run, true);
      Clinic.answerPreprocessing(new ConsentPolicy(home("without" + seed)), run, true);
      assertThat(answer(with, run)).as(what).isEqualTo(answer(without, run));
      if (answer(with, run).equals("joins")) {
        assertThat(samples(without, run).size()).as("the work, " + what).isEqualTo(rows.size());
        long[] one = sum(run, samples(with, run));
        long[] other = sum(run, samples(without, run));
        assertThat(
                IntStream.range(0, one.length)
                    .mapToDouble(i -> Math.pow(one[i] - other[i], 2))
                    .sum())
            .as(what)
            .isLessThanOrEqualTo(1000 * 1000);
      }
    }
    assertThat(answers).contains("joins", "UNANSWERED");
  }

  @Test
  void theOwnerReadsWhichWordsARunLacks() throws IOException {
    samples(partner("a", rows(90, 45)), run(USUAL.replace("clerk, nurse", "Clerk, cook")));
    assertThat(said)
        .anyMatch(
            line ->
                line.contains(
                    "treated as 'other': nurse (30). If they mean one of Clerk, cook, write 'words: {work: {nurse: WORD}}'"));
  }

  @Test
  void aDamagedAnswerLeavesNoFirstDay() throws IOException {
    home("a").subdirectory("readings");
    home("a").write(PreprocessingConsent.file(run(USUAL)), "garbage");
    Site site = partner("a", rows(100, 30));
    assertThat(answer(site, run(withMean(51)))).isEqualTo("UNANSWERED");
    assertThat(answer(site, run(USUAL))).isEqualTo("CONSENT");
    assertThat(answer(site, run(withMean(52)))).isEqualTo("UNANSWERED");
  }

  @Test
  void aFreshYesToStatisticsCoversOnePreprocessingDespiteADamagedAnswer() throws IOException {
    home("a").subdirectory("readings");
    home("a").write(PreprocessingConsent.file(statistics()), "garbage");
    Clinic.answerPreprocessing(new ConsentPolicy(home("a")), statistics(), true);
    Site site = counted(rows(100, 30));

    assertThat(steered(site, USUAL)).isEqualTo("joins");
    assertThat(steered(site, withMean(51))).isEqualTo("UNANSWERED");
  }

  @ParameterizedTest
  @CsvSource({"first, no", "answer, x", "input, x"})
  void aWithdrawnOrDamagedAnswerIsANo(String word, String edited) throws IOException {
    Site site = partner("a", rows(100, 30));
    assertThat(answer(site, run(USUAL))).isEqualTo("joins");
    Path file = home("a").file(PreprocessingConsent.file(run(USUAL)));
    Files.writeString(file, Files.readString(file).replace(word, edited));
    assertThat(answer(site, run(USUAL))).isEqualTo("CONSENT");
    assertThat(answer(site, run(withMean(51), "privacy.epsilon=1"))).isNotEqualTo("joins");

    site.consent.renew();
    assertThat(answer(site, run(USUAL))).isEqualTo("CONSENT");
    assertThat(answer(site, run(withMean(52), "privacy.epsilon=1"))).isEqualTo("UNANSWERED");
    Clinic.answerPreprocessing(site.consent, run(USUAL), true);
    assertThat(answer(site, run(USUAL))).isEqualTo("joins");
  }

  @ParameterizedTest
  @CsvSource({"command", "one file", "first answer"})
  void aWithdrawalCoversAllThatWasAgreed(String way) throws IOException {
    Site site = partner("a", rows(100, 30));
    TrainingPlan begun = run(withMean(51), "privacy.epsilon=1");
    assertThat(List.of(answer(site, run(USUAL)), answer(site, begun))).containsOnly("joins");
    Path file = home("a").file(PreprocessingConsent.file(run(USUAL)));
    switch (way) {
      case "command" -> home("a").withdraw();
      case "one file" -> Files.writeString(file, Files.readString(file).replace("first", "no"));
      default -> home("a").remember(PartnerFiles.CONSENT, false);
    }

    for (TrainingPlan run : List.of(run(USUAL), begun, run(withMean(52), "privacy.epsilon=1"))) {
      assertThat(answer(site, run)).isEqualTo("CONSENT");
    }
    assertThat(site.consent.decide(begun, new RunFacts.Update(0, Map.of())).objection())
        .hasValueSatisfying(why -> assertThat(why.sentence()).contains("withdrawn"));
    assertThat(site.consent.decide(begun, RunFacts.Start.UNCHECKED).objection())
        .as("the keeper")
        .isEmpty();

    home("a").remember(PartnerFiles.CONSENT, true);
    site.consent.renew();
    assertThat(answer(site, begun)).isEqualTo("joins");
  }

  @Test
  void anAgreementAboutPhotosSurvivesARestart() {
    DataSpec photos =
        DataSpec.numbered(2)
            .scaledBy(PixelScaling.IMAGENET)
            .with(new ImageFormat(List.of(32, 48), ImageFormat.Colours.RGB, ImageFit.PAD));
    var preprocessing =
        new Agreement.Preprocessing(
            Agreement.Purpose.TRAINING,
            photos,
            List.of(3, 32, 48),
            List.of(new LayerSpec.Scaling(List.of(0.1f), List.of(-0.3f))));
    var consent =
        new PreprocessingConsent(
            Map.of(
                "ab",
                new Agreement(
                    Agreement.Answer.YES,
                    Optional.of(preprocessing),
                    List.of(new SchemaDifference.FewColumns(1)),
                    Optional.of("cd"),
                    false)));
    ConsentStore store = new ConsentStore(() -> Terms.TRIAL, Optional.of(home("a")));

    store.write(store.read(), store.read().with(consent));
    assertThat(store.read().preprocessing()).isEqualTo(consent);
  }
}
