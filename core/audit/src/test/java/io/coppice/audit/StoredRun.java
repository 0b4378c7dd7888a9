package io.coppice.audit;

import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.bundle.BundleManifest;
import io.coppice.audit.records.MemoryEvidence;
import io.coppice.learning.export.ExportedFile;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RunView;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;

/** A stored bundle with the result of its audit. Each is replayed once for all tests. */
record StoredRun(
    TrainingPlan plan,
    BundleManifest manifest,
    MemoryEvidence records,
    Verification verification,
    List<RunModel> models) {

  private static final Map<String, StoredRun> REPLAYED = new HashMap<>();

  static List<String> names() throws IOException {
    return ReleasedBundleTest.bundles().stream().map(dir -> dir.getFileName().toString()).toList();
  }

  static synchronized StoredRun of(String name) throws IOException, InterruptedException {
    if (!REPLAYED.containsKey(name)) {
      try (BundleEvidence evidence =
          BundleEvidence.open(ReleasedBundleTest.BUNDLES.resolve(name))) {
        TrainingPlan plan =
            evidence.find(Optional.empty()).map(TrainingPlans::require).orElseThrow();
        List<RunModel> models = new ArrayList<>();
        RunVerifier verifier = new RunVerifier(evidence, plan, RunVerifier.Options.all(), _ -> {});
        verifier.onModel(models::add);
        REPLAYED.put(
            name,
            new StoredRun(
                plan,
                evidence.manifest(),
                new MemoryEvidence(evidence, plan),
                verifier.verify(),
                models));
      }
    }
    return REPLAYED.get(name);
  }

  /** The verdict of {@code audit verify --model}. */
  ModelVerifier.Verdict check(Path onnx) throws IOException {
    ModelVerifier verifier = ModelVerifier.of(new ExportedFile(onnx), plan);
    models.forEach(verifier::offer);
    return verifier.verify(verification, List.of(plan));
  }

  <T> Stream<T> values(Topic topic, Class<T> type) {
    return records.all(topic).stream()
        .map(LogRecord::value)
        .filter(type::isInstance)
        .map(type::cast);
  }

  <T> Stream<T> events(Class<T> type) {
    return values(plan.ledger(), LedgerEntry.class)
        .map(LedgerEntry::getEvent)
        .filter(type::isInstance)
        .map(type::cast);
  }

  /**
   * The rounds that {@code coppice result} chooses while the run proceeds. The last is its result.
   *
   * @param all the other runs of the log
   */
  List<Integer> results(List<TrainingPlan> all) {
    LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
    // The view needs no reader, because it is handed the records.
    RunView view = new RunView(serdes, plan, null, () -> all);
    List<LogRecord> log =
        Stream.of(plan.ledger(), Topic.MASKS, Topic.METRICS)
            .flatMap(topic -> records.all(topic).stream())
            .sorted(Comparator.comparingLong(LogRecord::timestamp))
            .toList();
    List<Integer> chosen = new ArrayList<>();
    for (LogRecord record : log) {
      view.take(
          new LogReader.Entry(
              record.topic(),
              record.partition(),
              record.offset(),
              record.timestamp(),
              record.key(),
              encode(serdes, record)));
      int round = ResultChoice.of(view).round();
      if (chosen.isEmpty() || chosen.getLast() != round) {
        chosen.add(round);
      }
    }
    return chosen;
  }

  @SuppressWarnings("unchecked") // each topic's serde takes the records of that topic
  private static byte[] encode(LogSerdes serdes, LogRecord record) {
    return ((RecordSerde<SpecificRecord>) serdes.of(record.topic()))
        .serialize(record.topic().suffix(), record.value());
  }
}
