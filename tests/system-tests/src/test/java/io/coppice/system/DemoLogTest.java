package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.common.Figures;
import io.coppice.console.CommandRun;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.experiments.demo.Demo;
import io.coppice.learning.export.OnnxFile;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogPosition;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Topic;
import io.coppice.testing.Definitions;
import io.coppice.testing.ShownOutput;
import io.coppice.testing.SmallMnist;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads the log of a small demo with every command. Most share a broker, which takes long to start.
 */
@Tag("slow")
class DemoLogTest {

  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir private Path temporary;
  private Path directory;
  private String run;
  private ClusterConfig log;

  @Test
  void everyCommandReadsTheLogOfADemo() throws Exception {
    Path data = SmallMnist.write(temporary.resolve("data"), 60, 20);
    directory = temporary.resolve("run");
    Path report = temporary.resolve("report.json");
    List<String> demo = new ArrayList<>(List.of("demo", "--data", data.toString()));
    demo.addAll(List.of("--dir", directory.toString(), "--report", report.toString()));
    demo.addAll(
        List.of("--agents", "2", "--batch", "5", "--local-steps", "1", "--pruning", "prunefl"));
    demo.addAll(List.of("--set", "evaluation.every=1", "--set", "pruning.reconfigure-every=1"));
    demo.add("--rounds");

    CommandRun trained = CommandRun.of(with(demo, "2"));
    assertThat(trained.err()).isEmpty();
    assertThat(trained.exitCode()).isZero();
    assertThat(trained.out())
        .contains(
            "After 2 rounds", "Verified: 4 updates", "  coppice tail rounds --dir " + directory);
    // Unlike the guides' runs, this one has a rare class, and is too short to save traffic.
    String usual =
        trained.out().replaceAll("balanced accuracy .*?\\), | and cost| \\(a cost\\)", "");
    ShownOutput.in("docs/demo.md", "What pruning saved").assertPrinted(usual);
    ShownOutput.in("docs/improve.md", "Recall:")
        .varying("AUC 0.9997, ", "benign", "malignant")
        .assertPrinted(trained.out());
    JsonNode figures = JSON.readTree(report.toFile());
    run = figures.get("run").textValue();
    assertThat(figures.get("rounds")).hasSize(2);
    assertThat(figures.get("settings").get("agents.expected").asInt()).isEqualTo(2);

    demo.add("3");
    Path named = Files.writeString(temporary.resolve("run.yaml"), "run: " + run);
    CommandRun other = CommandRun.of(with(demo, "--file=" + named));
    assertThat(other.exitCode()).isEqualTo(2);
    assertThat(other.err().strip())
        .isEqualTo(
            "%s holds run %s with rounds 2, not 3: give the same options as then, or another"
                + " --dir.",
            directory, run);

    Path bundle = exportedRunEqualsTheOneInTheLog();
    namesAChangedUpdate(bundle);
    reportsErrorsInOneSentence(bundle);

    try (EmbeddedCluster cluster = EmbeddedCluster.startDemo(directory, 0)) {
      log = cluster.config();
      CommandRun audit = onLog("audit", "verify");
      assertThat(audit.err()).isEmpty();
      assertThat(audit.exitCode()).isZero();
      assertThat(audit.out())
          .contains("Recomputed bit for bit: 2 rounds, 4 updates, 3 aggregates and 1 mask")
          .containsPattern("Seal: [0-9a-f]{64}");
      ShownOutput.in("docs/audit.md", "Seal:")
          .varying("comparison-prunefl")
          .assertPrinted(audit.out());
      ShownOutput.in("docs/docker.md", "is verified")
          .varying("digits")
          .assertPrinted(usual + audit.out());
      ShownOutput.in("README.md", "$ docker compose up")
          .varying("run-1  | ", "Watch the run in a browser: http://localhost:8085", "digits")
          .assertPrinted(usual + audit.out());
      ShownOutput.in("docs/kubernetes.md", "is verified")
          .varying("digits")
          .assertPrinted(audit.out());
      itsLogCanBeTailed();
      aRoundIsExplained();
      aModelOfTheLogPredicts(data, figures.get("rounds"));
      anExportedModelPredictsAsThatOfTheLog(data);
      assertThat(trained.out())
          .containsPattern(
              "ONNX file, 8-bit weights +"
                  + Figures.bytes(Files.size(temporary.resolve("model.ONNX"))));

      exportsAreModelsOfTheRun(bundle);

      writeAnUnreadableSubmission();
      CommandRun undisturbed = onLog("audit", "verify");
      assertThat(undisturbed.err()).isEmpty();
      assertThat(withoutTime(undisturbed)).isEqualTo(withoutTime(audit));
      verifiesAllRunsIfNoneIsNamed();
      junkAfterTheEndIsNamed();

      LogPosition position = forgeAnAggregate(run);
      CommandRun forged = onLog("audit", "verify", run);
      assertThat(forged.exitCode()).isOne();
      assertThat(forged.out()).contains(position + ": The run has no further aggregate.");
      assertThat(forged.err().strip())
          .isEqualTo(
              "Run %s is NOT verified: An aggregate of round 1 is not the sum of the signed"
                  + " updates. (%s)",
              run, position);
      CommandRun json = onLog("audit", "verify", run, "--json");
      assertThat(json.exitCode()).isOne();
      assertThat(JSON.readTree(json.out()).at("/violation/offset").longValue())
          .isEqualTo(position.offset());
      assertThat(JSON.readTree(json.out()).at("/verdicts")).hasSize(2);
    }
  }

  private static CommandRun audit(String command, Object... arguments) {
    return CommandRun.of(
        Stream.concat(Stream.of("audit", command), Stream.of(arguments).map(Object::toString))
            .toArray(String[]::new));
  }

  private static void refused(CommandRun call, String sentence) {
    assertThat(call.err()).startsWith(sentence);
    assertThat(call.exitCode()).isEqualTo(2);
    assertThat(call.out()).isEmpty();
  }

  private Path exportedRunEqualsTheOneInTheLog() throws Exception {
    Path bundle = temporary.resolve("bundle");

    CommandRun export = audit("export", "--dir", directory, "--out", bundle);

    assertThat(export.err()).isEmpty();
    assertThat(export.exitCode()).isZero();
    JsonNode manifest = JSON.readTree(bundle.resolve("manifest.json").toFile());
    assertThat(export.out()).startsWith("Warning: " + bundle + " can reveal images");
    List<String> lines = export.out().lines().skip(1).toList();
    assertThat(lines.get(0))
        .startsWith("Run " + run + " is in " + bundle + ": " + manifest.get("files").size());
    assertThat(lines.get(1))
        .isEqualTo(
            "The run is finished. Its seal is "
                + manifest.get("ledger").get("digest").textValue()
                + ".");
    assertThat(lines.get(2))
        .isEqualTo("Digest of the bundle: " + manifest.get("digest").textValue());
    assertThat(manifest.get("log").textValue()).isEqualTo("the log in " + directory);

    CommandRun verified = audit("verify", "--bundle", bundle);
    assertThat(verified.err()).isEmpty();
    assertThat(verified.out())
        .contains("round 1         verified", "2 rounds, 4 updates")
        .contains("Not proved: accuracy", "Write it down")
        .endsWith("Run " + run + " is verified.\n");
    assertThat(verified.exitCode()).isZero();
    String seal = manifest.at("/ledger/digest").textValue();
    assertThat(audit("verify", "--bundle", bundle, "--seal", seal).out())
        .contains("It matches --seal");
    CommandRun begun = audit("verify", "--bundle", bundle, "--to-round", "0", "--json");
    String early = JSON.readTree(begun.out()).get("head").textValue();
    assertThat(audit("verify", "--bundle", bundle, "--seal", early).out())
        .contains("protects the run only up to there");

    Path copy = temporary.resolve("copy");
    assertThat(audit("export", run, "--bundle", bundle, "--out", copy).exitCode()).isZero();
    for (JsonNode file : manifest.get("files")) {
      String name = file.get("name").textValue();
      assertThat(copy.resolve(name)).hasSameBinaryContentAs(bundle.resolve(name));
    }
    Files.createFile(copy.resolve("notes.txt"));
    CommandRun extra = audit("verify", "--bundle", copy);
    assertThat(extra.err().lines())
        .containsExactly(
            "The bundle has changed since its export: notes.txt is not listed in manifest.json.",
            "Run %s is NOT verified: The bundle has changed since its export.".formatted(run));
    assertThat(extra.out()).doesNotContain("is verified");
    assertThat(extra.exitCode()).isOne();
    CommandRun document = audit("verify", "--bundle", copy, "--json");
    assertThat(JSON.readTree(document.out()).get("files").findValuesAsText("file"))
        .containsExactly("notes.txt");
    assertThat(JSON.readTree(document.out()).get("holds").asBoolean()).isFalse();
    assertThat(document.exitCode()).isOne();
    return bundle;
  }

  private void namesAChangedUpdate(Path bundle) throws IOException {
    Path copy = temporary.resolve("changed");
    assertThat(audit("export", run, "--bundle", bundle, "--out", copy).exitCode()).isZero();
    Path updates;
    try (Stream<Path> files = Files.list(copy)) {
      updates =
          files
              .filter(file -> file.getFileName().toString().startsWith("updates-"))
              .max(Comparator.comparingLong(file -> file.toFile().length()))
              .orElseThrow();
    }
    byte[] bytes = Files.readAllBytes(updates);
    bytes[12_000] ^= 1; // after the file's header, among the first shard's values
    Files.write(updates, bytes);

    CommandRun changed = audit("verify", "--bundle", copy);
    ShownOutput.in("README.md", "NOT verified").varying("digits").assertPrinted(changed.err());
    assertThat(changed.exitCode()).isOne();
  }

  private void exportsAreModelsOfTheRun(Path bundle) throws IOException {
    String verified = " is verified: it is the model of run " + run + " after round ";
    Path ofDemo = Demo.modelFile(directory, run);
    assertThat(onLog("audit", "verify", "--model=" + ofDemo).out()).contains(ofDemo + verified);

    Path file = temporary.resolve("checked.onnx");
    for (int round : List.of(0, 1)) {
      onLog("model", "export", "--round=" + round, "--float", "--out=" + file);
      CommandRun check = audit("verify", "--bundle", bundle, "--model", file);
      assertThat(check.out()).endsWith(file + verified + round + ".\n");
      assertThat(check.exitCode()).isZero();
    }
    assertThat(audit("verify", "--bundle", bundle, "--model", file, "--to-round=0").err())
        .startsWith(file + " cannot be checked: ");
    assertThat(
            audit("verify", "--bundle", bundle, "--model", file, "--seal=" + "0".repeat(16)).out())
        .doesNotContain("is verified");

    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length / 2] ^= 1;
    Files.write(file, bytes);
    CommandRun changed = audit("verify", "--bundle", bundle, "--model", file);
    assertThat(changed.err())
        .startsWith(file + " is NOT verified: its weights differ")
        .hasLineCount(1);
    assertThat(changed.exitCode()).isOne();
    JsonNode json =
        JSON.readTree(audit("verify", "--bundle", bundle, "--model", file, "--json").out());
    assertThat(json.get("holds").asBoolean()).isFalse();
    assertThat(json.at("/model/status").asText()).isEqualTo("DIFFERENT");

    Files.writeString(file, "junk");
    refused(
        audit("verify", "--bundle", bundle, "--model", file),
        "--model: " + file + " is not an ONNX model");
  }

  private void verifiesAllRunsIfNoneIsNamed() throws Exception {
    EventLog kafka = EventLog.of(log);
    TrainingPlans.define(kafka, Definitions.run("second").build());

    assertThat(onLog("audit", "verify", "--quiet").out())
        .contains("Run " + run + " is verified.")
        .endsWith("Run second is verified so far: no round is closed yet.\n");
    refused(
        onLog("audit", "verify", "--to-round", "0"),
        "--seal and --to-round need the name of one run: " + run);
  }

  private void reportsErrorsInOneSentence(Path bundle) throws IOException {
    Path full = Files.createDirectory(temporary.resolve("full"));
    Files.createFile(full.resolve("x"));
    refused(
        audit("export", "--bundle", bundle, "--out", full),
        "--out: " + full + " is not empty; a bundle needs a new or empty directory.");
    refused(
        audit("export", "other", "--bundle", bundle, "--out", temporary.resolve("new")),
        "There is no run other in the bundle " + bundle + ".");
    assertThat(temporary.resolve("new")).doesNotExist();
    refused(
        audit("export", "--bundle", full, "--out", temporary.resolve("new")),
        "--bundle: " + full + " is not an evidence bundle: it has no manifest.json.");
    refused(
        audit("verify", "--dir", full), "--dir " + full + " has no log of a demo or a comparison.");
    refused(
        audit("export", "--bundle", full, "--dir", directory, "--out", full),
        "[--dir=DIR] and [[--bootstrap=HOST:PORT] [--command-config=FILE] [--registry=URL] [--topic-prefix=TEXT]] and [--bundle=DIR] are mutually exclusive");
  }

  /** Calls a command on the log of the running cluster. */
  private CommandRun onLog(String... arguments) {
    return CommandRun.of(
        Stream.concat(
                Stream.of(arguments),
                Stream.of("--command-config=" + directory.resolve("reader.properties")))
            .toArray(String[]::new));
  }

  private static List<String> withoutTime(CommandRun run) {
    return run.out().lines().filter(line -> !line.endsWith(" per second.")).toList();
  }

  private void itsLogCanBeTailed() throws IOException {
    CommandRun json = tail("rounds", "--json");
    List<String> events = new ArrayList<>();
    for (String line : json.out().lines().toList()) {
      events.add(JSON.readTree(line).get("value").get("event").textValue());
    }
    assertThat(events)
        .containsExactly(
            "RunAccepted",
            "AgentAccepted",
            "AgentAccepted",
            "RoundOpened",
            "RoundClosed",
            "RoundOpened",
            "RoundClosed",
            "RunFinished");

    List<String> lines = tail().out().lines().toList();
    assertThat(lines.stream().map(line -> line.split(" ")[0]).toList()).isSorted();
    assertThat(lines).noneMatch(line -> line.contains("  internal."));
    assertThat(lines.getFirst())
        .containsPattern("  runs-\\d+@0  ")
        .contains("  TrainingRun  ", "network lenet5");
    assertThat(lines)
        .anyMatch(
            line -> line.contains("RoundClosed") && line.contains("{agent id agent-0, weight 5,"))
        .anyMatch(line -> line.contains("MaskPublished") && line.contains("removed"));

    assertThat(tail("--round", "1", "--agent", "agent-1").out().lines())
        .anyMatch(line -> line.contains("  round 1, agent id agent-1,"))
        .anyMatch(line -> line.contains("RoundClosed"))
        .allMatch(line -> line.contains(" round 1, "))
        .noneMatch(line -> line.contains(" round 1, agent id agent-0,"));

    String withoutTimes = tail("updates", "masks").out().replaceAll("(?m)^\\S+", "");
    ShownOutput.in("README.md", "MaskPublished").varying("digits").assertPrinted(withoutTimes);

    assertThat(tail("masks", "rounds", "--limit", "3").out().lines()).hasSize(3);
    assertThat(tail("--run", "other").out()).isEmpty();
    assertThat(tail("internal.closes").out()).contains("RoundClosed");
  }

  private CommandRun tail(String... arguments) {
    CommandRun run = onLog(with(List.of("tail"), arguments));
    assertThat(run.err()).isEmpty();
    assertThat(run.exitCode()).isZero();
    return run;
  }

  private void aRoundIsExplained() throws IOException {
    CommandRun last = onLog("audit", "explain");
    assertThat(last.err()).isEmpty();
    assertThat(last.exitCode()).isZero();
    assertThat(last.out())
        .startsWith("Round 1 of run " + run)
        .contains("recomputed and equal, bit for bit");

    CommandRun json = onLog("audit", "explain", run, "--round=1", "--json");
    assertThat(json.exitCode()).isZero();
    assertThat(JSON.readTree(json.out()).at("/decision/version").intValue()).isEqualTo(1);

    CommandRun unknown = onLog("audit", "explain", "--round", "2");
    assertThat(unknown.exitCode()).isEqualTo(2);
    assertThat(unknown.err().strip())
        .isEqualTo("Run %s has closed rounds 0 to 1, but not round 2.", run);
  }

  /** Leaves the predictions of the newest model in a file. */
  private void aModelOfTheLogPredicts(Path data, JsonNode rounds) throws IOException {
    Path predictions = temporary.resolve("predictions.csv");
    List<String> predict = List.of("predict", "--data=" + data, "--predictions=" + predictions);

    // The first round was trained and evaluated under the full mask.
    assertThat(onLog(with(predict, "--round=0")).exitCode()).isZero();
    assertThat(accuracy(predictions)).isEqualTo(rounds.get(0).get("accuracy").doubleValue());

    assertRefused(
        with(predict, "--round=2"),
        "--round is 2; run " + run + " has models for -1 (the initial model) to 1.");
    assertRefused(with(predict, "other"), "The log has no run other.");
    assertThat(onLog(with(predict)).err()).contains("Answered: 20 of 20");
  }

  private void assertRefused(String[] call, String sentence) {
    CommandRun run = onLog(call);
    assertThat(run.err().strip()).isEqualTo(sentence);
    assertThat(run.exitCode()).isEqualTo(2);
    assertThat(run.out()).isEmpty();
  }

  /** Reads only the files. */
  private void anExportedModelPredictsAsThatOfTheLog(Path data) throws Exception {
    Path predictions = temporary.resolve("predictions.csv");
    List<String> predict = new ArrayList<>(List.of("predict", "--data", data.toString()));
    predict.addAll(List.of("--predictions", predictions.toString()));

    List<String> expected = Files.readAllLines(predictions);
    Files.delete(predictions);

    Path onnx = temporary.resolve("model.ONNX");
    CommandRun run = export(onnx, "--data=" + data);
    assertThat(run.out().lines())
        .first()
        .asString()
        .contains("after round 1: lenet5, mask 1, density 0.");
    ShownOutput.in("docs/model-files.md", "its model card")
        .varying("digits.onnx")
        .assertPrinted(run.out());
    assertThat(run.out()).containsPattern(onnx + " has [0-9.]+ kB");
    assertThat(run.out()).contains("rounded to 8 bits, the file has accuracy");
    assertThat(run.out()).contains("older runtimes", "--float").doesNotContain("memory to load");

    Path exact = temporary.resolve("exact.onnx");
    assertThat(export(exact, "--float").out()).doesNotContain("rounded");
    CommandRun alone = CommandRun.of(with(predict, "--model=" + exact));
    assertThat(alone.exitCode()).isZero();
    assertThat(Files.readAllLines(predictions)).isEqualTo(expected);

    Path c = temporary.resolve("my-digits.c");
    long right =
        expected.stream()
            .skip(1)
            .map(line -> line.split(",", -1))
            .filter(cells -> cells[1].equals(cells[2]))
            .count();
    String accuracy = String.format(Locale.ROOT, "accuracy %.4f", right / (expected.size() - 1.0));
    run = CommandRun.of("model", "export", "--model=" + exact, "--out=" + c, "--data=" + data);
    assertThat(run.out())
        .containsPattern(
            "my_digits_predict.. needs [0-9.]+ kB of flash for constants, .* kB of RAM")
        .contains("the exact model has " + accuracy);
    assertThat(c).content().contains("typedef signed char", "int my_digits_predict(");

    Path first = temporary.resolve("first.onnx");
    run = export(first, "--round", "0");
    assertThat(run.out()).contains("after round 0: lenet5, mask 0, density 1.0000");
    assertThat(OnnxFile.read(first).mask().density()).isEqualTo(1);
    run = export(first, "--round", "2");
    assertThat(run.exitCode()).isEqualTo(2);
    assertThat(run.err())
        .matches("--round is 2; run demo-.* has models for -1 .the initial model. to 1.\\R");
    run = export(onnx, "another");
    assertThat(run.exitCode()).isEqualTo(2);
    assertThat(run.err().strip()).isEqualTo("The log has no run another.");
    assertThat(Path.of(first + ".part")).doesNotExist();
  }

  private CommandRun export(Path out, String... more) {
    return onLog(with(List.of("model", "export", "--out", out.toString()), more));
  }

  /** The accuracy of a file of predictions. */
  private static double accuracy(Path predictions) throws IOException {
    List<String> lines = Files.readAllLines(predictions);
    assertThat(lines.getFirst()).startsWith("image,label,predicted,p_0,p_1,");
    int correct = 0;
    for (int i = 1; i < lines.size(); i++) {
      String[] fields = lines.get(i).split(",");
      assertThat(fields[0]).isEqualTo(String.valueOf(i - 1));
      assertThat(Double.parseDouble(fields[3 + Integer.parseInt(fields[2])])).isBetween(0.1, 1.0);
      correct += fields[1].equals(fields[2]) ? 1 : 0;
    }
    return (double) correct / (lines.size() - 1);
  }

  private void junkAfterTheEndIsNamed() throws Exception {
    try (var producer =
        new KafkaProducer<>(log.kafka(), new StringSerializer(), new StringSerializer())) {
      for (Topic topic : Topic.values()) {
        String name = log.name(topic);
        for (int p = 0; p < producer.partitionsFor(name).size(); p++) {
          producer.send(new ProducerRecord<>(name, p, run, "hello")).get();
          if (!topic.configs().containsValue("compact")) { // these refuse records without a key
            producer.send(new ProducerRecord<>(name, p, null, "hello")).get();
          }
        }
      }
    }
    CommandRun audit = onLog("audit", "verify", run);
    assertThat(audit.exitCode()).as(audit.err()).isZero();
    ShownOutput.in("docs/audit.md", "junk record")
        .varying("1 junk record", "rounds-0@57")
        .assertPrinted(audit.out());
    String named = audit.out().substring(audit.out().indexOf("Ignored "));
    assertThat(named).hasLineCount(1).contains(" junk records ", "rounds-");

    Path result = temporary.resolve("result");
    assertThat(onLog("result", run, "--out=" + result).out()).contains(named);
    Path model = result.resolve("model.onnx");
    assertThat(audit("verify", "--bundle", result.resolve("proof"), "--model", model).out())
        .contains(model + " is verified")
        .endsWith(named);
  }

  private void writeAnUnreadableSubmission() throws Exception {
    try (var producer =
        new KafkaProducer<>(log.kafka(), new StringSerializer(), new ByteArraySerializer())) {
      String topic = log.name(Topic.SUBMISSIONS);
      int partition = LogKeys.runPartition(run, producer.partitionsFor(topic).size());
      producer.send(new ProducerRecord<>(topic, partition, run, new byte[] {1, 2, 3})).get();
    }
  }

  /**
   * Writes the last aggregate again with one value changed and a matching digest. Returns its
   * position.
   */
  private LogPosition forgeAnAggregate(String runId) {
    try (LogReader reader = EventLog.of(log).reader()) {
      LogSerdes serdes = new LogSerdes(log.newRegistry());
      TrainingPlan run = TrainingPlans.find(EventLog.of(log), Optional.of(runId)).orElseThrow();
      int partition = run.partitionOf(0, reader.partitions(Topic.AGGREGATES));
      reader.followFrom(Topic.AGGREGATES, partition, 0);
      AggregateShard last = null;
      while (!reader.hasReachedEnd()) {
        for (LogReader.Entry entry : reader.poll(Duration.ofMillis(200))) {
          if (LogRecord.of(entry, serdes).value() instanceof AggregateShard aggregate) {
            last = aggregate;
          }
        }
      }
      last.getValues().put(3, (byte) (last.getValues().get(3) ^ 0x40));
      last.setDigest(ContentDigest.of(last));
      long end = reader.position(Topic.AGGREGATES, partition).getAsLong();
      try (TransactionalWriter writer = EventLog.of(log).writer("forger", last.getRunId())) {
        writer.begin();
        writer.sendByShard(
            run,
            Topic.AGGREGATES,
            serdes.aggregates,
            LogKeys.shard(last.getRunId(), last.getKind(), last.getShard()),
            last.getShard(),
            last);
        writer.commit();
      }
      return new LogPosition(Topic.AGGREGATES, partition, end);
    }
  }

  private static String[] with(List<String> arguments, String... more) {
    return Stream.concat(arguments.stream(), Stream.of(more)).toArray(String[]::new);
  }
}
