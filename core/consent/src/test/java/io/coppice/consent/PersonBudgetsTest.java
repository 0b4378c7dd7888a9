package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.learning.training.LocalTrainer;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.AgentData;
import io.coppice.run.ClientWork;
import io.coppice.run.Device;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The budget of each person, checked against the test's own books. */
@Tag("slow")
class PersonBudgetsTest {

  private static final String QUARTER = "privacy.epsilon=3.5";

  private Clinic clinic;

  /** The square of mu that each row of the export has really spent. */
  private final Map<Integer, Double> spent = new HashMap<>();

  private int[] exported = IntStream.range(0, 200).toArray();

  @BeforeEach
  void join(@TempDir Path directory) throws IOException {
    clinic = new Clinic(directory, "identifier: patient");
  }

  private void export(IntStream people, int correction) throws IOException {
    exported = people.toArray();
    clinic.export(IntStream.of(exported), correction);
  }

  /** The people who add something to a run's sums. */
  private Set<Integer> used(TrainingPlan run, String... ended) {
    clinic.decide(run, ended).enforce();
    AgentData own =
        clinic
            .data()
            .chooser()
            .samplesFor(run)
            .choosing(all -> clinic.consent().withinBudgets(run, all))
            .preprocess(run);
    List<Dataset> parts = Stream.concat(Stream.of(own.train()), own.holdOut().stream()).toList();
    assertThat(parts.stream().mapToInt(Dataset::size).sum())
        .as("all are computed")
        .isEqualTo(exported.length);
    return parts.stream()
        .flatMap(
            data ->
                IntStream.range(0, data.size())
                    .filter(data::isKnown)
                    .mapToObj(i -> exported[data.position(i)]))
        .collect(Collectors.toSet());
  }

  private ConsentDecision send(TrainingPlan run, int round, int keeperKey) {
    KeeperKeys key = new KeeperKeys(ByteBuffer.allocate(4).putInt(0, keeperKey), null, null);
    var keepers = run.keepers().stream().collect(Collectors.toMap(name -> name, _ -> key));
    return clinic.consent().decide(run, new RunFacts.Update(round, keepers));
  }

  private Set<Integer> train(TrainingPlan run) {
    Set<Integer> people = used(run);
    send(run, 0, 1).enforce();
    assertThat(used(run)).as("after a restart").isEqualTo(people);
    send(run, run.lastRound(), 1).enforce();
    double cost = GaussianAccountant.muSquared(run.definition().getPrivacy().getEpsilon());
    people.forEach(person -> spent.merge(person, cost, Double::sum));
    assertThat(spent.values()).allMatch(all -> all <= GaussianAccountant.muSquared(8) * 1.000001);
    return people;
  }

  @Test
  void twelveMonthsNeedNoAnswerAndExceedNobodysBudget() throws IOException {
    for (int month = 0; month <= 12; month++) {
      boolean isAway = month >= 2 && month < 9; // person 7 is erased, and comes back
      export(IntStream.range(0, 4000 + 500 * month).filter(i -> i != 7 || !isAway), month);
      Set<Integer> people = train(clinic.run("month-" + month, QUARTER));
      assertThat(people.contains(7)).isEqualTo(Set.of(0, 1, 9, 10).contains(month));
      assertThat(people.stream().filter(i -> i != 7))
          .hasSize(month < 4 ? 3999 + 500 * month : 2000);
    }
    assertThat(clinic.said)
        .contains(
            "Run month-12 uses 2,000 of your 10,000 people, because the others have spent their privacy budget. The operator is not told.");
    assertThat(clinic.consent().noiseTerms(Set.of(), true).spent()).isZero();
  }

  @Test
  void histogramsCountOnlyThoseWhoCanAlsoAffordTheTraining() throws Exception {
    train(clinic.run("most", "privacy.epsilon=7.5"));
    assertThat(counted(clinic.histograms("none-left", QUARTER))).isZero();
    export(IntStream.range(0, 230), 0);
    assertThat(counted(clinic.histograms("thirty", QUARTER))).isEqualTo(30);
  }

  private long counted(TrainingPlan run) throws InterruptedException {
    clinic.decide(run).enforce();
    AgentData own =
        clinic
            .data()
            .chooser()
            .samplesFor(run)
            .choosing(all -> clinic.consent().withinBudgets(run, all));
    AgentData data = run.algorithm().prepare(run, own, _ -> {});
    assertThat(data.train().size()).as("all are computed").isEqualTo(exported.length);
    Device device =
        new Device() {
          @Override
          public <V> V compute(Supplier<V> work) {
            return work.get();
          }

          @Override
          public <V> V train(TrainingPlan trained, Function<LocalTrainer, V> work) {
            throw new AssertionError("histograms need no trainer");
          }
        };
    RunModel first =
        new RunModel(-1, new MaskPublished(), Weights.full(run.layout(), run.initialParameters()));
    try (ClientWork work = run.algorithm().client(run, "agent", data, device)) {
      long[] sum = work.compute(first, null).orElseThrow().values().longs();
      // A person adds to three histograms: of the column, of the label, and of people.
      return Math.round(Arrays.stream(sum).sum() / (3.0 * TableHistograms.PERSON));
    }
  }

  @Test
  void oneQuestionCoversHistogramsAndTheirTraining() throws IOException {
    clinic.options("");
    train(clinic.run("first", "privacy.epsilon=7.5"));
    TrainingPlan histograms = clinic.histograms("second-statistics", QUARTER);
    assertThat(clinic.decide(histograms)).isInstanceOf(ConsentDecision.Ask.class);
    clinic.home.rememberLimit(
        clinic.consent().state().runs().neededLimit(histograms).orElseThrow());
    clinic.decide(histograms).enforce();
    send(histograms, 0, 1).enforce();
    TrainingRun training = clinic.plan(Clinic.given(QUARTER)).definition();
    assertThat(clinic.decide(clinic.define("second", training)))
        .isInstanceOf(ConsentDecision.Join.class);
  }

  @Test
  void aGuessedColumnKeepsOneBudgetForAll() throws IOException {
    for (String options : List.of("", "together: patient")) {
      clinic.options(options);
      train(clinic.run("a" + options.length(), QUARTER));
      train(clinic.run("b" + options.length(), QUARTER));
    }
    export(IntStream.range(200, 400), 0);
    assertThat(clinic.decide(clinic.run("fifth", QUARTER))).isInstanceOf(ConsentDecision.Ask.class);
    clinic.options("identifier: patient");
    assertThat(clinic.decide(clinic.run("fifth", QUARTER)))
        .as("nobody knows who was in the earlier runs")
        .isInstanceOf(ConsentDecision.Ask.class);
  }

  @Test
  void rowsWithoutAnIdentifierStayOut() throws IOException {
    export(IntStream.range(-3, 200), 0);
    assertThat(train(clinic.run("r", QUARTER))).hasSize(200).allMatch(person -> person >= 0);
    assertThat(clinic.said).anyMatch(line -> line.contains("3 samples without an identifier"));
  }

  @Test
  void aLostFileOrADroppedDeclarationRenewsNoBudget() throws IOException {
    train(clinic.run("all", "privacy.epsilon=8"));
    try (Stream<Path> files = Files.list(clinic.home.directory())) {
      Files.delete(files.filter(file -> file.toString().contains(".people")).findAny().get());
    }
    TrainingPlan more = clinic.run("more", QUARTER);
    assertThat(used(more)).isEmpty();
    clinic.options("");
    assertThat(used(more)).isEmpty();
    assertThat(clinic.decide(clinic.run("other", QUARTER))).isInstanceOf(ConsentDecision.Ask.class);
  }

  @Test
  void anOperatorCanNeitherReplayARunNorContinueAnEndedOne() throws IOException {
    TrainingPlan first = clinic.run("first", "privacy.epsilon=8");
    train(first);
    export(IntStream.range(0, 300), 0);
    TrainingPlan second = clinic.run("second", "privacy.epsilon=8");
    assertThat(used(second)).hasSize(100);
    assertThat(send(first, 0, 2).objection()).as("other keys of the keepers").isPresent();

    TrainingPlan third = clinic.run("third", "privacy.epsilon=8");
    assertThat(used(third)).as("two runs at once").isEmpty();
    assertThat(used(third, "second")).as("an unused run is refunded").hasSize(100);
    assertThat(send(second, 0, 1).objection()).isPresent();
  }

  @Test
  void renewedPseudonymsGetAWarning() throws IOException {
    train(clinic.run("first", QUARTER));
    export(IntStream.range(1000, 1200), 0);
    used(clinic.run("second", QUARTER));
    assertThat(clinic.said).anyMatch(line -> line.startsWith("Warning: no patient in your data"));
  }
}
