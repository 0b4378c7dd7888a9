package io.coppice.console.names;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.audit.RoundVerdict;
import io.coppice.audit.Verification;
import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.explain.Explanation;
import io.coppice.common.model.Weights;
import io.coppice.console.CommandRun;
import io.coppice.console.tail.JsonFormat;
import io.coppice.data.DataSpec;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Evaluation;
import io.coppice.learning.training.Metrics;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.partner.card.ModelCard;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.RunJson;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentExcluded;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.WarmStartEffort;
import io.coppice.serving.Stays;
import io.coppice.testing.Definitions;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The output of {@code --json} keeps its keys. Commands that need a broker are replaced by the
 * class that writes their JSON, which gets the records of the stored bundles.
 */
class JsonNamesTest {

  private static final Path BUNDLES = Repository.file("core/audit/src/test/resources/bundles");
  private static final List<String> REPLAYED =
      List.of(
          "dpsgd",
          "dpsgd-table",
          "fedavg-open",
          "fedavg-private",
          "fedavg-table",
          "magnitude",
          "solve",
          "units");
  private static final List<Topic> SHOWN =
      List.of(Topic.ROUNDS, Topic.MASKS, Topic.METRICS, Topic.SUBMISSIONS);

  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
  private final JsonKeys keys = new JsonKeys();
  @TempDir private Path directory;

  @Test
  void audit() throws Exception {
    Path bundle = BUNDLES.resolve("fedavg-open");
    Path model = Stays.write(directory.resolve("model.onnx"), "fedavg-open", 1);
    keys.add("verify", printed("audit", "verify", "--bundle=" + bundle, "--model=" + model));
    keys.add("explain", printed("audit", "explain", "--bundle=" + bundle));

    Path changed = Files.createDirectory(directory.resolve("changed"));
    for (Path file : children(bundle)) {
      Files.copy(file, changed.resolve(file.getFileName()));
    }
    byte[] ledger = Files.readAllBytes(changed.resolve("rounds-0.avro"));
    ledger[ledger.length - 30] ^= 1; // in the last entry's digest
    Files.write(changed.resolve("rounds-0.avro"), ledger);
    keys.add("verify", printed("audit", "verify", "--bundle=" + changed));

    // Some keys appear only after faults and outages.
    ObjectNode all = Filled.of(Verification.class).json();
    all.putArray("verdicts")
        .add(new ObjectMapper().<JsonNode>valueToTree(Filled.of(RoundVerdict.class)));
    keys.add("verify", all);
    keys.add("explain", Filled.of(Explanation.class).json());
    keys.check("json-audit");
  }

  @Test
  void predict() throws IOException {
    for (int window : List.of(1, 2)) {
      Path model = Stays.write(directory.resolve("model.onnx"), "stays", window, 1, 1);
      Path rows = Files.writeString(directory.resolve("rows.csv"), "crp,oxygen\n9,mask\n9000,x\n");
      keys.add("table", printed("predict", "--model=" + model, "--data=" + rows));
    }
    keys.add(
        "images",
        printed(
            "predict",
            "--model=" + pictureModel(),
            "--data=" + Repository.file("cli/console/src/test/resources/cases/eleven-pictures"),
            "--region=corner=0,0,4,4"));
    keys.check("json-predict");
  }

  private Path pictureModel() throws IOException {
    Architecture network = new Architecture("logistic", 3, 8, 8, 2);
    Weights weights = Weights.full(network.layout(), new float[network.layout().size()]);
    DataSpec data = DataSpec.ofClasses(List.of("box", "disc"));
    Loss loss = Loss.SOFTMAX_CROSS_ENTROPY;
    Path file = directory.resolve("pictures.onnx");
    ModelCard.of(new TrainedModel("any", 0, 0, network, loss, data, weights, "", List.of()))
        .write(file);
    return file;
  }

  @Test
  void tail() throws IOException {
    JsonFormat format = new JsonFormat();
    for (Path bundle : children(BUNDLES)) {
      for (LogRecord record : records(bundle, List.of(Topic.values()))) {
        if (!record.topic().isInternal()) {
          keys.add(record.topic().suffix(), format.line(record));
        }
      }
    }
    Entry junk = new Entry(Topic.RUNS, 0, 0, 0, "run", new byte[1]);
    keys.add("junk", format.line(LogRecord.of(junk, serdes)));
    keys.check("json-tail");
  }

  @Test
  void runListAndStatus() throws IOException {
    for (String name : REPLAYED) {
      RunView view = view(definition(BUNDLES.resolve(name)).definition());
      records(BUNDLES.resolve(name), SHOWN).forEach(record -> show(view, record));
    }
    showInterruptedRun();
    showContinuedRun();
    showExclusion();
    showScores(
        DataDefinition.newBuilder().setClasses(List.of("common", "frequent", "rare")),
        new ClassMetrics(
            List.of(60, 38, 2), List.of(62, 37, 1), List.of(60, 37, 1), OptionalDouble.empty()));
    showScores(
        DataDefinition.newBuilder()
            .setClasses(List.of())
            .setTargetMean(0.0)
            .setTargetDeviation(1.0)
            .setTargetUnit("kg"),
        new NumberMetrics(1, 5, 400, 10, 10_100));
    keys.check("json-run");
  }

  /** Stops the stored run in its last round, which is moved into the future to keep it punctual. */
  private void showInterruptedRun() {
    Path bundle = BUNDLES.resolve("fedavg-table");
    RunView view = view(definition(bundle).definition());
    int last = view.run().lastRound();
    for (LogRecord record : records(bundle, SHOWN)) {
      if (record.value() instanceof LedgerEntry entry
          && entry.getEvent() instanceof RoundOpened round
          && round.getRound() == last) {
        Duration shift = Duration.between(round.getOpenedAt(), Instant.now()).plusDays(1);
        round.setOpenedAt(round.getOpenedAt().plus(shift));
        round.setDeadlineAt(round.getDeadlineAt().plus(shift));
        show(view, record);
        for (boolean finishes : List.of(false, true)) {
          showEvent(
              view, new RunStopped(last, "", "", Instant.EPOCH, finishes, StopCause.OPERATOR));
        }
        return;
      }
      show(view, record);
    }
  }

  private void showContinuedRun() {
    Path bundle = BUNDLES.resolve("fedavg-open");
    TrainingRun run = definition(bundle).definition();
    run.getModel().setWarmStart(new WarmStartEffort(1, 1, 1.0, 1.0));
    run.getModel().setFrom(new EarlierRound("earlier", 0, ByteBuffer.allocate(32)));
    RunView view = view(run);
    records(bundle, SHOWN).forEach(record -> show(view, record));
  }

  private void showExclusion() {
    RunView view = view(Definitions.run("run").build());
    RunState state = new RunState(view.run());
    Consumer<Object> append =
        event -> {
          state.apply(new LedgerEntry("run", event));
          showEvent(view, event);
        };
    append.accept(new RunAccepted(view.run().digestBytes(), Instant.EPOCH));
    for (String agent : List.of("a", "b")) {
      append.accept(new AgentAccepted(agent, Definitions.anyKey(), 1, 1L, Instant.EPOCH));
    }
    append.accept(state.opening(Instant.EPOCH).orElseThrow());
    append.accept(new AgentExcluded(0, "a", false, "", "", Instant.EPOCH));
  }

  private void showScores(DataDefinition.Builder data, Metrics answers) {
    data.setMeans(List.of()).setDeviations(List.of());
    TrainingPlan run = TrainingPlan.of(Definitions.run("run").setData(data.build()).build(), 0);
    Evaluation scores = new Evaluation(answers, 0.25, 100);
    ObjectNode json = new ObjectMapper().createObjectNode();
    new MetricsSummary(run, EvaluationRecords.toLog(run, 0, "evaluator", scores, 1, 0))
        .writeTo(json);
    keys.add("status", json);
  }

  private void showEvent(RunView view, Object event) {
    String run = view.run().id();
    show(
        view,
        new LogRecord(Topic.ROUNDS, 0, 0, 0, run, new LedgerEntry(run, event), null, 0, null));
  }

  private RunView view(TrainingRun run) {
    return new RunView(serdes, TrainingPlan.of(run, 0), null, List::of).withSubmissions();
  }

  @SuppressWarnings("unchecked") // the record was read from this topic
  private void show(RunView view, LogRecord record) {
    Topic topic = record.topic();
    byte[] value =
        ((RecordSerde<SpecificRecord>) serdes.of(topic)).serialize(topic.suffix(), record.value());
    view.take(
        new Entry(
            topic, record.partition(), record.offset(), record.timestamp(), record.key(), value));
    if (topic != Topic.SUBMISSIONS) { // they are many, and add no key
      keys.add("list", RunJson.of(view));
      keys.add("status", RunJson.of(view, view.answers()));
    }
  }

  private static RunDefinition definition(Path bundle) {
    return BundleEvidence.open(bundle).find(Optional.empty()).orElseThrow();
  }

  /** The records of a bundle's run, in the order in which they were written. */
  private static List<LogRecord> records(Path bundle, List<Topic> topics) {
    BundleEvidence evidence = BundleEvidence.open(bundle);
    RunDefinition run = definition(bundle);
    List<LogRecord> records = new ArrayList<>();
    for (Topic topic : topics) {
      evidence.forEach(run, topic, SpecificRecord.class, (record, _) -> records.add(record));
    }
    records.sort(Comparator.comparingLong(LogRecord::timestamp));
    return records;
  }

  private static List<Path> children(Path parent) throws IOException {
    try (Stream<Path> files = Files.list(parent)) {
      return files.toList();
    }
  }

  private static String printed(String... words) {
    return CommandRun.of(
            Stream.concat(Stream.of(words), Stream.of("--json")).toArray(String[]::new))
        .out();
  }
}
