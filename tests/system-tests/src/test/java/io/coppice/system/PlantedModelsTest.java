package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.audit.Lineage;
import io.coppice.audit.Violation;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.common.model.Weights;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.models.ModelStore;
import io.coppice.partner.models.Provenance;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.ContinuedModel;
import io.coppice.run.model.InitialModel;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateShard;
import io.coppice.service.ClusterOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** An operator tries to plant its own weights, while an honest series must keep moving. */
@Tag("slow")
class PlantedModelsTest extends CoalitionStory {

  private static final String HEAD = "age,pressure,label";

  private static final String QUESTION = "Your response time could reveal a person";

  /** Like a good backdoor, it is too small for any test. */
  private static final float BACKDOOR = 1e-4f;

  /** The initial weights of handmade runs, by id. */
  private final Map<String, Weights> weights = new HashMap<>();

  /** The runs whose weights do not follow from the run that they name. */
  private final Set<String> forged = new HashSet<>();

  private EventLog log;
  private Machine north;

  /** Has no keeper in runs with noise. */
  private Machine west;

  /** Comes late, and never answers about epsilon. */
  private Machine south;

  /** Further runs copy its settings. */
  private TrainingRun template;

  private static List<String> patients(int site) {
    Random random = new Random(site);
    return IntStream.range(0, 100)
        .mapToObj(
            row ->
                String.format(
                    Locale.ROOT,
                    "%.2f,%.2f,%s",
                    random.nextGaussian(40 + row % 2 * 40, 4),
                    random.nextGaussian(120, 10),
                    row % 2 == 0 ? "well" : "ill"))
        .toList();
  }

  @Test
  void currentMovesOnlyAlongVerifiedLinks() throws Exception {
    write(operator.file("test.csv"), HEAD, patients(9));
    startHost();
    found(HEAD, PlantedModelsTest::patients, "north", "east", "west");
    north = List.copyOf(joins.keySet()).getFirst();
    west = List.copyOf(joins.keySet()).getLast();
    log =
        CommandLine.populateCommand(
                new ClusterOptions(),
                "--command-config=" + operator.file("coalition/cluster.properties"))
            .open();
    start(
        "--run first --model logistic --pruning none --rounds 3 --data "
            + operator.file("test.csv"));
    awaitEnd("first");
    template = run("first").definition();

    forgedSumsFailWithoutAKeeper();
    honestSeriesOutlivesItsArchive();
    noiseNeedsTheOwner();
    otherClassSharesAreOnlyStored();
    plantedWeightsAreOnlyStored();
    ownerMayAcceptAnUnverifiedModel();
  }

  private void forgedSumsFailWithoutAKeeper() throws InterruptedException {
    TrainingPlan run = run("first");
    for (int round : List.of(1, 2)) {
      try (KafkaEvidence evidence = new KafkaEvidence(log)) {
        MemoryEvidence copy = new MemoryEvidence(evidence, run);
        copy.all(Topic.UPDATES).stream()
            .filter(update -> ((UpdateShard) update.value()).getRound() < 2)
            .forEach(copy::remove);
        assertThat(withoutKeeper(copy, round))
            .isEqualTo(RunModels.after(round, log, run).orElseThrow().weights());

        AggregateShard sum = (AggregateShard) copy.all(Topic.AGGREGATES).get(round).value();
        sum.setValues(((AggregateShard) copy.all(Topic.AGGREGATES).getFirst().value()).getValues());
        sum.setDigest(ContentDigest.of(sum));
        assertThatThrownBy(() -> withoutKeeper(copy, round)).isInstanceOf(Violation.class);
      }
    }
  }

  private Weights withoutKeeper(MemoryEvidence evidence, int round) throws InterruptedException {
    return Lineage.replay(
            evidence, run("first"), round, Optional.empty(), Lineage.Updates.UNSIGNED, 1)
        .model()
        .weights();
  }

  private void honestSeriesOutlivesItsArchive() throws Exception {
    train(continuation("second", "first", 0));
    assertCurrent("second", north, west);
    command("run archive first --out", operator.file("archive"));
    Utils.delete(file(north, "origins").toFile()); // as after an upgrade

    operator.run("invite", "south");
    List<Machine.Command> founders = List.copyOf(joins.values());
    south = hospital("south", Map.of());
    write(south.file("patients.csv"), HEAD, patients(3));
    join(south);
    for (Machine.Command founder : founders) {
      founder.await("A new set of partners");
      founder.answer("yes");
    }
    joins.get(south).await("Ready.");
    start("--run third --from second --rounds 1");
    awaitChoices("third");
    assertCurrent("third", north, west, south);
    assertThat(card(south, "third")).content().contains("signatures of their keepers");
  }

  private void noiseNeedsTheOwner() throws Exception {
    home(south).rememberLimit("0.05");
    start(
        "--run noisy --from third --rounds 1 --set privacy.epsilon=0.1 --set privacy.quorum=3"
            + " --set agents.expected=3 --set privacy.keepers=east,north"
            + " --set training.server-learning-rate=0.000001");
    // South answers first, because the run ends as soon as west has joined it.
    for (Machine relying : List.of(south, west)) {
      joins.get(relying).await("together can read your updates");
      joins.get(relying).answer("yes");
    }
    awaitEnd("noisy");
    reboot(south); // otherwise it looks only hourly for the end of a run that it has refused
    awaitChoices("noisy");
    joins.remove(south).kill();
    template = run("noisy").definition();

    assertCurrent("noisy", north, west);
    assertCurrent("third", south);
    assertThat(card(south, "noisy")).content().contains("You have not agreed to run noisy");
  }

  private void otherClassSharesAreOnlyStored() throws Exception {
    TrainingRun shifted = continuation("shifted", "noisy", 0);
    shifted.getTraining().setClassWeights(true);
    shifted.getData().setShares(List.of(0.999, 0.001));
    train(shifted);
    assertCurrent("noisy", north, west);
    assertThat(joins.get(north).output())
        .contains("shifted has other class weights")
        .doesNotContain(QUESTION);
  }

  private void plantedWeightsAreOnlyStored() throws Exception {
    String differ = "Run planted cannot continue from run noisy";
    assertOnlyStored(continuation("planted", "noisy", BACKDOOR), differ);
    assertOnlyStored(continuation("laundered", "planted", 0), differ);
    assertThat(attempt("result laundered --out", operator.file("result")).err())
        .contains("NOT verified", differ);

    TrainingRun hidden = continuation("hidden", "noisy", BACKDOOR);
    hidden.getModel().setFrom(lastRound(run("first")));
    assertDoubted(hidden, "Run hidden cannot continue from run first");
    for (Machine partner : List.of(north, west)) {
      Utils.delete(file(partner, "verified-cache").toFile());
    }
    assertDoubted(hidden, "run first is archived");

    TrainingRun foreign = continuation("foreign", "noisy", BACKDOOR);
    foreign.getModel().setFrom(null);
    assertDoubted(foreign, "began with weights of the operator");

    TrainingRun orphan = continuation("orphan", "noisy", BACKDOOR);
    orphan.getModel().getFrom().setRun("x/first");
    assertThatThrownBy(() -> train(orphan)).hasMessageContaining("model.from.run must be a run id");
    orphan.getModel().getFrom().setRun("nowhere");
    assertDoubted(orphan, "which the log lacks");

    TrainingRun forgedRoot =
        TrainingRun.newBuilder(run("first").definition()).setSeed(4711).build();
    assertDoubted(forgedRoot, "not the run that began your series");

    foreign.setRunId("noisy"); // a verified id can return after a restore
    assertDoubted(foreign, "began with weights of the operator");
  }

  private void ownerMayAcceptAnUnverifiedModel() throws Exception {
    ModelStore store = new ModelStore(home(north));
    assertThat(card(north, "planted")).content().contains("NOT verified");

    store.use("planted");
    train(continuation("accepted", "laundered", 0));
    assertCurrent("accepted", north);
    assertCurrent("noisy", west);
  }

  private void assertDoubted(TrainingRun run, String why) throws InterruptedException {
    for (Machine partner : List.of(north, west)) {
      assertThat(new Provenance(home(partner), log).doubt(TrainingPlan.of(run, 0)).orElseThrow())
          .contains(why);
    }
  }

  private void assertOnlyStored(TrainingRun run, String why) throws Exception {
    train(run);
    assertCurrent("noisy", north, west);
    for (Machine partner : List.of(north, west)) {
      assertThat(file(partner, "series").toFile().list()).containsExactly("first");
      assertThat(new ModelStore(home(partner)).verdict(run.getRunId()).originGap()).isPresent();
      assertThat(joins.get(partner).output()).contains(run.getRunId() + " is stored, but", why);
      assertThat(card(partner, run.getRunId()))
          .content()
          .contains("NOT verified", why)
          .doesNotContain("you rely on the signatures");
    }
  }

  private static void assertCurrent(String run, Machine... partners) {
    for (Machine partner : partners) {
      assertThat(new ModelStore(home(partner)).current())
          .as(partner::output)
          .isIn(run, run + ".adapted");
    }
  }

  /** One round from the last model of a run, with something added to its first weight. */
  private TrainingRun continuation(String id, String from, float added) {
    TrainingPlan earlier = run(from);
    TrainingRun run =
        TrainingRun.newBuilder(template)
            .setRunId(id)
            .setRounds(1)
            .setCreatedAt(Instant.now())
            .build();
    Weights values =
        ContinuedModel.weights(earlier, RunModels.newest(log, earlier).orElseThrow(), run);
    values.values()[0] += added;
    weights.put(id, values);
    if (added != 0) {
      forged.add(id);
    }
    run.setModel(ContinuedModel.toLog(earlier, lastRound(earlier), 2, false, _ -> values));
    return run;
  }

  private EarlierRound lastRound(TrainingPlan run) {
    try (KafkaEvidence evidence = KafkaEvidence.live(log, run)) {
      return Lineage.round(evidence, run, run.lastRound());
    }
  }

  private void train(TrainingRun run) throws IOException, InterruptedException {
    String id = run.getRunId();
    TrainingPlans.define(
        log,
        run,
        partitions -> InitialModel.toLog(TrainingPlan.of(run, 0), weights.get(id), partitions));
    if (forged.contains(id)) {
      for (Machine.Command join : joins.values()) {
        join.await(QUESTION);
        join.answer("yes");
      }
    }
    awaitChoices(id);
  }

  /** No audit covers evaluations, so the operator repeats a good one. */
  private void awaitChoices(String id) {
    RoundEvaluated good = RunView.of(log, run("first")).newestVerdict().orElseThrow().evaluated();
    log.tell(id, RoundEvaluated.newBuilder(good).setRound(0).build());
    joins.keySet().forEach(partner -> awaitChoice(partner, id));
  }

  private TrainingPlan run(String id) {
    return TrainingPlans.find(log, Optional.of(id)).orElseThrow();
  }

  private static PartnerHome home(Machine partner) {
    String name = partner.file("").getFileName().toString();
    return new PartnerHome(name, partner.file(name));
  }

  private static Path file(Machine partner, String name) {
    return home(partner).file(name);
  }

  private static Path card(Machine partner, String run) {
    return file(partner, "models/" + run + "/model.onnx.card.json");
  }
}
